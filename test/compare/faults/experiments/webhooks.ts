// Probes a cluster with an admission webhook that cannot be reached, because its Service does not exist.

import type { Experiment, Probes } from '../experiment.js'
import {
  conditionOf,
  createNode,
  createPod,
  holdersOf,
  inApps,
  keptLeases,
  named,
  pods,
  podsOf,
  requireReady,
  taintsOf,
  toleratesAll,
  toleratesFor,
  workloadOf
} from './objects.js'

const configurations = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'

export async function addDeadWebhook(probe: Probes, group: string, resource: string, operation: string): Promise<void> {
  const webhook = {
    name: 'dead.example.com',
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: { service: { namespace: 'default', name: 'missing' } },
    rules: [{ apiGroups: [group], apiVersions: ['v1'], resources: [resource], operations: [operation] }]
  }
  await probe.request('POST', configurations, { ...named('dead'), webhooks: [webhook] })
  probe.mark()
}

export async function removeDeadWebhook(probe: Probes): Promise<void> {
  await probe.request('DELETE', `${configurations}/dead`)
  probe.mark()
}

const onLeases: Experiment = {
  name: 'dead webhook, Leases',
  nodes: 0,
  async run(probe) {
    const holders = await holdersOf(probe)
    const hasPods = async () => (await podsOf(probe, 'web')).length > 0
    await addDeadWebhook(probe, 'coordination.k8s.io', 'leases', 'UPDATE')
    await probe.at(16)
    await probe.request('POST', `${inApps}/replicasets`, workloadOf(probe, 'web'))
    probe.record('a ReplicaSet gets pods', await probe.when(hasPods, 35))
    await removeDeadWebhook(probe)
    const isRecovered = (await probe.when(hasPods, 30)) !== 'never'
    await probe.plane.sleep(5)
    probe.record('after its removal', { isRecovered, ...(await keptLeases(probe, holders)) })
  }
}

const onPods: Experiment = {
  name: 'dead webhook, pods',
  nodes: 0,
  async run(probe) {
    const replicaSets = '/apis/apps/v1/namespaces/kube-system/replicasets'
    await addDeadWebhook(probe, '', 'pods', 'CREATE')
    await probe.at(2)
    await probe.request('POST', replicaSets, workloadOf(probe, 'web'))
    await probe.at(6)
    const replicaSet = await probe.get(`${replicaSets}/web`)
    probe.record('a ReplicaSet in kube-system', {
      replicas: replicaSet.status.replicas,
      failure: conditionOf(replicaSet, 'ReplicaFailure')?.reason,
      events: await probe.reasonsOf('web')
    })
  }
}

const onEvictions: Experiment = {
  name: 'dead webhook, eviction',
  nodes: 2,
  async run(probe) {
    await createPod(probe, 'web', { nodeName: 'worker-1', ...toleratesFor(1) })
    await requireReady(probe, 'web')
    await addDeadWebhook(probe, '', 'pods', 'DELETE')
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await probe.require(
      'the node is tainted',
      async () => taintsOf(await probe.get('/api/v1/nodes/worker-1')).length === 2
    )
    await probe.plane.sleep(8)
    await removeDeadWebhook(probe)
    const deleted = await probe.when(async () => (await probe.get(`${pods}/web`)).metadata.deletionTimestamp, 20)
    probe.record('the pod is deleted after its removal', {
      deleted,
      reason: conditionOf(await probe.get(`${pods}/web`), 'DisruptionTarget')?.reason
    })
  }
}

const onBindings: Experiment = {
  name: 'dead webhook, bindings',
  nodes: 0,
  async run(probe) {
    await createNode(probe, 'plain')
    await addDeadWebhook(probe, '', 'pods/binding', 'CREATE')
    await probe.at(2)
    await createPod(probe, 'web', toleratesAll)
    await probe.at(14) // This is between two of the scheduler's attempts.
    const { status, reason } = conditionOf(await probe.get(`${pods}/web`), 'PodScheduled') ?? {}
    probe.record('a new pod', { status, reason, events: await probe.reasonsOf('web') })
    await removeDeadWebhook(probe)
    probe.record(
      'it is bound after the removal',
      await probe.when(async () => (await probe.get(`${pods}/web`)).spec.nodeName, 40)
    )
  }
}

const onNodeStatus: Experiment = {
  name: 'dead webhook, node status',
  nodes: 0,
  async run(probe) {
    const statusOf = async () => conditionOf(await probe.get('/api/v1/nodes/silent'), 'Ready').status
    await createNode(probe, 'silent')
    await addDeadWebhook(probe, '', 'nodes/status', 'UPDATE')
    await probe.at(65)
    const status = await statusOf()
    await removeDeadWebhook(probe)
    await probe.at(7)
    probe.record('a silent node, before and after the removal', [status, await statusOf()])
  }
}

export const webhookExperiments = [onLeases, onPods, onEvictions, onBindings, onNodeStatus]
