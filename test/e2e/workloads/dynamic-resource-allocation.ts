import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const driver = 'devices.example.com'
const template = {
  apiVersion: 'resource.k8s.io/v1',
  kind: 'ResourceClaimTemplate',
  metadata: { name: 'one' },
  spec: { spec: { devices: { requests: [{ name: 'r', exactly: { deviceClassName: driver } }] } } }
}

const podWithClaim = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [
      { name, image: 'busybox', command: ['sh', '-c', 'env; sleep 1000'], resources: { claims: [{ name: 'device' }] } }
    ],
    resourceClaims: [{ name: 'device', resourceClaimTemplateName: 'one' }]
  }
})

export const dynamicResourceAllocation: WorkloadScenario = {
  name: 'dynamic-resource-allocation',
  title: 'ResourceClaims allocate devices to pods and are deleted with them',
  async run(t, { kubectl, apply, cluster }) {
    const annotate = (text: string) => cluster.kubectlOk('annotate', 'node', 'worker-3', text)
    await apply(template, podWithClaim('first'))
    await annotate(`kabuki.dev/devices=${driver}=1`)
    await kubectl('wait', 'pod/first', '--for=condition=Ready')
    t.equal(await kubectl('get', 'pod', 'first', '-o', 'jsonpath={.spec.nodeName}'), 'worker-3')
    await until('the container logs its device', async () =>
      /DEVICES_DEVICE_0=devices-0/.test(await kubectl('logs', 'first'))
    )

    await apply(podWithClaim('second'))
    const conditionMessageArgs = ['get', 'pod', 'second', '-o', 'jsonpath={.status.conditions[0].message}']
    await until('the second pod is unschedulable', async () =>
      /cannot allocate all claims/.test(await kubectl(...conditionMessageArgs))
    )
    await kubectl('delete', 'pod', 'first')
    await kubectl('wait', 'pod/second', '--for=condition=Ready')
    await kubectl('delete', 'pod', 'second')
    await annotate('kabuki.dev/devices-')
    await cluster.kubectlOk('delete', 'deviceclass', driver)
    await until(
      'the claims are deleted with their pods',
      async () => (await kubectl('get', 'resourceclaims', '-o', 'name')) === ''
    )
  }
}
