// Probes what waits for a dead node, and what a running kubelet does when its objects are deleted.

import { type Experiment, inDefault } from '../experiment.js'
import {
  conditionOf,
  createPod,
  inApps,
  isReady,
  named,
  podSpecOf,
  pods,
  podsOf,
  requireReady,
  workloadOf
} from './objects.js'

const node = '/api/v1/nodes/worker-1'

const waiting: Experiment = {
  name: 'dead node, waiting objects',
  nodes: 2,
  async run(probe) {
    const doomed = '/api/v1/namespaces/doomed'
    const cordonOther = (unschedulable: boolean) =>
      probe.request('PATCH', '/api/v1/nodes/worker-2', { spec: { unschedulable } })
    await cordonOther(true)
    await probe.request('POST', '/api/v1/namespaces', named('doomed'))
    await probe.require('the namespace is set up', () => probe.get(`${doomed}/serviceaccounts/default`))
    await probe.request('POST', `${doomed}/pods`, {
      ...named('web'),
      spec: podSpecOf(probe, { terminationGracePeriodSeconds: 2 })
    })
    await probe.request(
      'POST',
      `${inApps}/deployments`,
      workloadOf(probe, 'single', { strategy: { type: 'Recreate' } })
    )
    await probe.request('POST', `${inApps}/statefulsets`, workloadOf(probe, 'db'))
    await probe.request('POST', `${inApps}/replicasets`, workloadOf(probe, 'guarded'))
    const spec = {
      minAvailable: 1,
      unhealthyPodEvictionPolicy: 'AlwaysAllow',
      selector: { matchLabels: { app: 'guarded' } }
    }
    await probe.request('POST', '/apis/policy/v1/namespaces/default/poddisruptionbudgets', {
      ...named('guarded'),
      spec
    })
    for (const app of ['single', 'db', 'guarded']) await requireReady(probe, app)
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await probe.request('DELETE', doomed)
    await probe.request('PATCH', `${inApps}/deployments/single`, {
      spec: { template: { metadata: { annotations: { version: '2' } } } }
    })
    await probe.require('its pods are not ready', async () => !isReady(await probe.request('GET', `${pods}/db-0`)))
    await cordonOther(false)
    await probe.plane.sleep(3)
    const { conditions } = (await probe.get(doomed)).status
    probe.record(
      'a deleted namespace',
      conditions
        .filter(({ status }) => status === 'True')
        .map(({ type, reason, message }) => `${type} ${reason}: ${message}`)
    )
    const { status } = await probe.get(`${inApps}/deployments/single`)
    probe.record('a Recreate rollout', {
      pods: (await podsOf(probe, 'single')).length,
      conditions: status.conditions.map(({ type, reason }) => `${type} ${reason}`).sort()
    })
    const [{ metadata }] = await podsOf(probe, 'guarded')
    const eviction = await probe.send('POST', `${pods}/${metadata.name}/eviction`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      ...named(metadata.name)
    })
    probe.record('an eviction that the budget always allows', [
      eviction.status,
      conditionOf(await probe.get(`${pods}/${metadata.name}`), 'DisruptionTarget')?.reason
    ])
    await probe.request('DELETE', `${pods}/db-0`, { gracePeriodSeconds: 0 })
    probe.mark()
    probe.record(
      'a forced deletion moves a StatefulSet',
      await probe.when(async () => (await probe.get(`${pods}/db-0`))?.spec.nodeName === 'worker-2', 20)
    )
    await probe.heal()
    probe.record(
      'the rollout finishes when the kubelet returns',
      await probe.when(async () => (await podsOf(probe, 'single')).some(isReady), 60)
    )
  }
}

const managerFailover: Experiment = {
  name: 'dead node, controller-manager killed',
  nodes: 2,
  async run(probe) {
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await probe.at(35)
    await probe.inject({ action: 'kill', target: 'control-0/controller-manager' })
    probe.record(
      'the node becomes unknown',
      await probe.when(async () => conditionOf(await probe.get(node), 'Ready')?.status === 'Unknown', 100)
    )
  }
}

const deletedObjects: Experiment = {
  name: 'live node, deleted',
  nodes: 1,
  async run(probe) {
    const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1'
    await createPod(probe, 'web')
    await requireReady(probe, 'web')
    await probe.require('the Lease exists', () => probe.get(lease))
    await probe.request('DELETE', lease)
    probe.mark()
    await probe.at(12)
    probe.record(
      'its deleted Lease is created again',
      (await probe.get(lease))?.metadata.ownerReferences.map(({ kind, name }) => `${kind}/${name}`) ?? 'never'
    )
    await probe.request('DELETE', node)
    probe.mark()
    const gone = await probe.when(async () => (await probe.send('GET', `${inDefault}/pods/web`)).status === 404, 90)
    probe.record('its pod and Node', { gone, node: (await probe.send('GET', node)).status })
  }
}

export const stuckObjectExperiments = [waiting, managerFailover, deletedObjects]
