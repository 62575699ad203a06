// Probes a cluster in which the kubelet of `worker-1` fails.

import { type Experiment, inDefault, type Probes } from '../experiment.js'
import {
  conditionOf,
  createPod,
  faultOn,
  inApps,
  isReady,
  named,
  podSpecOf,
  pods,
  podsOf,
  requireReady,
  taintsOf,
  toleratesAll,
  toleratesFor,
  workloadOf
} from './objects.js'

const node = '/api/v1/nodes/worker-1'
const cordonOther = (probe: Probes, unschedulable: boolean) =>
  probe.request('PATCH', '/api/v1/nodes/worker-2', { spec: { unschedulable } })
const createService = (probe: Probes, app: string) =>
  probe.request('POST', `${inDefault}/services`, { ...named(app), spec: { selector: { app }, ports: [{ port: 80 }] } })

async function endpointsOf(probe: Probes, service: string) {
  const slices = await probe.list(
    `/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=kubernetes.io/service-name%3D${service}`
  )
  const endpoints = slices.flatMap(slice => slice.endpoints ?? [])
  return Object.fromEntries(endpoints.map(({ nodeName, conditions }) => [nodeName, conditions]))
}

const summaryOf = pod => ({
  phase: pod?.status.phase ?? 'gone',
  isReady: isReady(pod),
  isTerminating: pod?.metadata.deletionTimestamp !== undefined,
  disruption: conditionOf(pod, 'DisruptionTarget')?.reason
})

/** The matrix has the kubelet's other faults. It has no graceful stop, and its tolerance hides the Node's return. */
const ofKubelet = (['stop', 'pause'] as const).map(
  (action): Experiment => ({
    name: `kubelet, ${action}`,
    nodes: 2,
    async run(probe) {
      await cordonOther(probe, true)
      await probe.request('POST', `${inApps}/deployments`, workloadOf(probe, 'web', {}, toleratesFor(5)))
      await createPod(probe, 'patient', { nodeName: 'worker-1', ...toleratesAll })
      await createService(probe, 'web')
      for (const app of ['web', 'patient']) await requireReady(probe, app)
      await cordonOther(probe, false)
      const [{ metadata }] = await podsOf(probe, 'web')
      const oldPod = () => probe.get(`${pods}/${metadata.name}`)
      await probe.require('its start is reported', async () =>
        (await probe.reasonsOf(metadata.name)).includes('Started')
      )
      const beforeFault = await probe.reasonsOf(metadata.name)
      await probe.inject(faultOn(action, 'worker-1/kubelet'))
      const [unknown, replaced] = await Promise.all([
        probe.when(async () => conditionOf(await probe.get(node), 'Ready')?.status === 'Unknown', 70),
        probe.when(
          async () => (await podsOf(probe, 'web')).some(pod => pod.spec.nodeName === 'worker-2' && isReady(pod)),
          80
        )
      ])
      await probe.plane.sleep(2)
      const silent = await probe.get(node)
      const conditions = silent.status.conditions
        .map(({ type, status, reason }) => `${type} ${status} ${reason}`)
        .sort()
      probe.record('the Node', { unknown, conditions, taints: taintsOf(silent) })
      probe.record('its pods', {
        replaced,
        evicted: summaryOf(await oldPod()),
        tolerating: summaryOf(await probe.get(`${pods}/patient`)),
        endpoints: await endpointsOf(probe, 'web')
      })
      probe.record(
        'Events of the pod',
        (await probe.reasonsOf(metadata.name)).filter(reason => !beforeFault.includes(reason))
      )
      await probe.heal()
      probe.record('the Node returns', await probe.when(async () => isReady(await probe.get(node)), 60))
      probe.mark()
      const [untainted, gone, readyAgain] = await Promise.all([
        probe.when(async () => taintsOf(await probe.get(node)).length === 0, 30),
        probe.when(async () => (await probe.send('GET', `${pods}/${metadata.name}`)).status === 404, 60),
        probe.when(async () => isReady(await probe.get(`${pods}/patient`)), 30)
      ])
      const { restartCount } = (await probe.get(`${pods}/patient`)).status.containerStatuses[0]
      // The taints go at some point in the controller's period of 5 s, and the pods follow the kubelet's period of 10
      // s.
      probe.record('afterwards', {
        isUntainted: untainted !== 'never',
        isEvictedPodGone: gone !== 'never',
        isOtherPodReady: readyAgain !== 'never',
        restartCount
      })
    }
  })
)

const workloads: Experiment = {
  name: 'dead node, workloads',
  nodes: 2,
  async run(probe) {
    const toleration = toleratesFor(5)
    const job = workloadOf(probe, 'batch', { selector: undefined }, { ...toleration, restartPolicy: 'Never' })
    const statusOf = async (path: string, fields: string[]) => {
      const { status } = await probe.get(path)
      return Object.fromEntries(fields.map(field => [field, status[field] ?? 0]))
    }
    await cordonOther(probe, true)
    await probe.request('POST', `${inApps}/statefulsets`, workloadOf(probe, 'db', {}, toleration))
    await probe.request('POST', `${inApps}/daemonsets`, workloadOf(probe, 'agent'))
    await probe.request('POST', '/apis/batch/v1/namespaces/default/jobs', job)
    await probe.request('POST', `${inApps}/replicasets`, workloadOf(probe, 'guarded'))
    const budget = { ...named('guarded'), spec: { minAvailable: 1, selector: { matchLabels: { app: 'guarded' } } } }
    await probe.request('POST', '/apis/policy/v1/namespaces/default/poddisruptionbudgets', budget)
    for (const app of ['db', 'batch', 'guarded']) await requireReady(probe, app)
    await requireReady(probe, 'agent', 2)
    await cordonOther(probe, false)
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await probe.require('db-0 is evicted', async () => (await probe.get(`${pods}/db-0`))?.metadata.deletionTimestamp)
    await probe.plane.sleep(20)
    probe.record('a StatefulSet', {
      pods: (await podsOf(probe, 'db')).map(summaryOf),
      ...(await statusOf(`${inApps}/statefulsets/db`, ['replicas', 'readyReplicas']))
    })
    probe.record(
      'a DaemonSet',
      await statusOf(`${inApps}/daemonsets/agent`, ['desiredNumberScheduled', 'numberReady', 'numberMisscheduled'])
    )
    probe.record('a Job', {
      pods: (await podsOf(probe, 'batch')).length,
      ...(await statusOf('/apis/batch/v1/namespaces/default/jobs/batch', ['failed', 'terminating']))
    })
    const [{ metadata }] = await podsOf(probe, 'guarded')
    const eviction = await probe.send('POST', `${pods}/${metadata.name}/eviction`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      ...named(metadata.name)
    })
    probe.record('an eviction under a budget', [eviction.status, eviction.body.message])
    const { taints } = (await probe.get(node)).spec
    await probe.request('PATCH', node, {
      spec: { taints: [...taints, { key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }] }
    })
    probe.mark()
    // The pod garbage collector runs every 20 s.
    const moved = await probe.when(async () => (await probe.get(`${pods}/db-0`))?.spec.nodeName === 'worker-2', 25)
    probe.record('the out-of-service taint moves the StatefulSet', moved !== 'never')
  }
}

const allNodes: Experiment = {
  name: 'all nodes dead',
  nodes: 2,
  async run(probe) {
    const isTerminating = async () => (await probe.get(`${pods}/web`))?.metadata.deletionTimestamp
    await createPod(probe, 'web', { nodeName: 'worker-1', ...toleratesFor(25) })
    await requireReady(probe, 'web')
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' }, { action: 'kill', target: 'worker-2/kubelet' })
    await probe.at(90)
    probe.record('taints and pods', {
      taints: taintsOf(await probe.get(node)),
      pod: summaryOf(await probe.get(`${pods}/web`))
    })
    await probe.heal('worker-2/kubelet')
    const tainted = await probe.when(
      async () => taintsOf(await probe.get(node)).some(taint => taint.endsWith('NoExecute')),
      80
    )
    probe.record('the other node returns', { tainted, evicted: await probe.when(isTerminating, 110) })
  }
}

const deletedNode: Experiment = {
  name: 'dead node, deleted',
  nodes: 2,
  async run(probe) {
    await createPod(probe, 'web', { nodeName: 'worker-1' })
    await createService(probe, 'web')
    await requireReady(probe, 'web')
    const watch = await probe.watch(`${pods}?watch=1`)
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await probe.request('DELETE', node)
    await probe.request('PATCH', `${inDefault}/services/web`, { metadata: { labels: { synced: 'again' } } })
    await probe.at(8)
    probe.record('its endpoints', {
      endpoints: await endpointsOf(probe, 'web'),
      events: (await probe.reasonsOf('web')).filter(reason => /Endpoint/.test(reason))
    })
    const gone = await probe.when(() => watch.events.at(-1).type === 'DELETED', 90)
    probe.record('its pod', { gone, last: summaryOf(watch.events.at(-1).object) })
    const lease = await probe.send('GET', '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1')
    await probe.heal()
    probe.record('its Lease, and its return', {
      lease: lease.status,
      isRegistered: (await probe.when(() => probe.get(node), 30)) !== 'never'
    })
  }
}

const changedWhileDown: Experiment = {
  name: 'kubelet, restart after changes',
  nodes: 1,
  async run(probe) {
    const setLabel = (value: string | null) => probe.request('PATCH', node, { metadata: { labels: { disk: value } } })
    await setLabel('fast')
    await createPod(probe, 'picky', { nodeSelector: { disk: 'fast' } })
    await createPod(probe, 'deleted')
    for (const app of ['picky', 'deleted']) await requireReady(probe, app)
    await probe.inject({ action: 'kill', target: 'worker-1/kubelet' })
    await setLabel(null)
    await probe.request('DELETE', `${pods}/deleted`)
    await createPod(probe, 'added')
    const events = await probe.watch(
      `/api/v1/events?watch=1&fieldSelector=involvedObject.kind%3DNode&resourceVersion=${(await probe.get(pods)).metadata.resourceVersion}`
    )
    await probe.heal()
    await probe.at(20)
    const { status } = await probe.get(`${pods}/picky`)
    probe.record('a pod whose node selector no longer matches', [status.phase, status.reason])
    probe.record('a new pod and a deleted one', [
      summaryOf(await probe.get(`${pods}/added`)),
      summaryOf(await probe.get(`${pods}/deleted`))
    ])
    const normal = events.events.filter(({ object }) => object.type === 'Normal')
    probe.record('Events of the Node', [...new Set(normal.map(({ object }) => object.reason))].sort())
  }
}

const isolatedServer: Experiment = {
  name: 'kubelet, isolated API server',
  nodes: 1,
  async run(probe) {
    await probe.inject({ action: 'partition', target: 'control-0' })
    await probe.at(45)
    const pod = { ...named('web'), spec: podSpecOf(probe, { nodeName: 'worker-1', ...toleratesAll }) }
    await probe.require('the pod exists', async () =>
      [201, 409].includes((await probe.send('POST', pods, pod, { timeoutS: 1 })).status)
    )
    probe.record(
      'a new pod runs',
      (await probe.when(async () => isReady(await probe.get(`${pods}/web`)), 110)) !== 'never'
    )
    probe.record('the node is ready', isReady(await probe.get(node)))
  }
}

const secondDeletion: Experiment = {
  name: 'kubelet, second deletion',
  nodes: 1,
  async run(probe) {
    const container = { name: 'web', image: probe.plane.webImage, lifecycle: { preStop: { sleep: { seconds: 25 } } } }
    await createPod(probe, 'web', { containers: [container] })
    await requireReady(probe, 'web')
    await probe.request('DELETE', `${pods}/web`)
    probe.mark()
    await probe.at(5)
    await probe.request('DELETE', `${pods}/web`, { gracePeriodSeconds: 1 })
    probe.record(
      'the pod is gone',
      await probe.when(async () => (await probe.send('GET', `${pods}/web`)).status === 404, 40)
    )
  }
}

export const kubeletExperiments = [
  ...ofKubelet,
  changedWhileDown,
  workloads,
  allNodes,
  deletedNode,
  isolatedServer,
  secondDeletion
]
