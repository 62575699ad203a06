// Tests that the kubelet reports the data that a container writes outside its volumes, and counts it against the
// ephemeral storage limit.

import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const container = (name: string) => ({
  name,
  image: 'busybox',
  command: ['sleep', 'infinity'],
  resources: { limits: { 'ephemeral-storage': '1Mi' } }
})

const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'hoarder' },
  spec: { terminationGracePeriodSeconds: 0, containers: [container('one'), container('other')] }
}

interface Summary {
  readonly pods: readonly {
    readonly podRef: { readonly name: string }
    readonly containers: readonly { readonly name: string; readonly rootfs: { readonly usedBytes: number } }[]
  }[]
}

export const ephemeralStorage: WorkloadScenario = {
  name: 'ephemeral-storage',
  title: 'the files that a container writes count against its ephemeral storage limit',
  async run(t, { kubectl, apply }) {
    await apply(pod)
    await kubectl('wait', 'pod/hoarder', '--for=condition=Ready', '--timeout=120s')
    const write = (file: string) =>
      kubectl('exec', 'hoarder', '-c', 'one', '--', 'dd', 'if=/dev/zero', `of=/tmp/${file}`, 'bs=1000', 'count=600')
    await write('a')
    const node = await kubectl('get', 'pod', 'hoarder', '-o', 'jsonpath={.spec.nodeName}')
    await until('the kubelet reports the disk usage of the container', async () => {
      const { pods } = JSON.parse(await kubectl('get', '--raw', `/api/v1/nodes/${node}/proxy/stats/summary`)) as Summary
      const containers = pods.find(({ podRef }) => podRef.name === 'hoarder')?.containers
      return containers?.some(({ name, rootfs }) => name === 'one' && rootfs.usedBytes >= 600_000)
    })
    await write('b')
    await kubectl('wait', 'pod/hoarder', '--for=jsonpath={.status.reason}=Evicted', '--timeout=120s')
    const message = await kubectl('get', 'pod', 'hoarder', '-o', 'jsonpath={.status.message}')
    t.equal(message, 'Container one exceeded its local ephemeral storage limit "1Mi". ')
  }
}
