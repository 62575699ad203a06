// Checks the answers of `kabuki why` by experiment. A seed injects two or three faults with different targets, and asks
// why of every pod that is deleted or becomes unready. The same cluster then runs again without the faults that the
// answer names, and with only those.
//
// The changes are observed through a watch, and not through the history. All pods have fixed names and nodes.

import { ApiClient, Informer, resources } from '../../../lib/kubernetes/client/index.js'
import { explain, formatExplanation, History } from '../../../lib/observability/history/why/index.js'
import { integerBelow, pick, seededRandom } from '../../../lib/runtime/std/index.js'
import { conditionOf, inDefault } from '../../failures/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

const nodes = ['worker-1', 'worker-2', 'worker-3', 'worker-4', 'worker-5']
const runSeconds = 170
const probe = { tcpSocket: { port: 80 }, periodSeconds: 5 }

/** With `nodeName`, a StatefulSet would replace its pod in a tight loop while the kubelet rejects it. */
const podSpec = (node: string) => ({
  nodeSelector: { 'kubernetes.io/hostname': node },
  tolerations: ['unreachable', 'not-ready'].map(name => ({
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: 20
  })),
  containers: [
    { name: 'main', image: 'nginx', readinessProbe: probe, livenessProbe: { httpGet: { port: 80 }, periodSeconds: 5 } }
  ]
})

/** Each of these strikes one node, or a pod on it. */
const nodeFaults = [
  (node, forMs) => ({ action: 'kill', targets: [node], forMs }),
  (node, forMs) => ({ action: 'kill', targets: [node], power: true, forMs }),
  node => ({ action: 'kill', targets: [node] }),
  (node, forMs) => ({ action: 'kill', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'pause', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'stop', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'partition', targets: [node], forMs }),
  (node, forMs) => ({ action: 'cut', targets: [node, 'control-*'], forMs }),
  (node, forMs) => ({ action: 'lose', targets: [node], share: 0.9, forMs }),
  (node, forMs) => ({ action: 'shutdown', targets: [node], forMs }),
  (node, forMs) => ({ action: 'exhaust', targets: [node, 'memory'], forMs }),
  (node, forMs) => ({ action: 'skew', targets: [node], byMs: -600_000, forMs }),
  (node, forMs) => ({ action: 'api', targets: [], user: `system:node:${node}`, fail: 500, forMs }),
  node => ({ action: 'kill', targets: [`pod/bare-${node}`] }),
  (node, forMs) => ({ action: 'crash', targets: [`pod/set-${node}-0`], forMs }),
  (node, forMs) => ({ action: 'pause', targets: [`pod/bare-${node}`], forMs }),
  (node, forMs) => ({ action: 'fail-probe', targets: [`pod/set-${node}-0`], probe: 'readiness', forMs }),
  (node, forMs) => ({ action: 'fail-probe', targets: [`pod/bare-${node}`], probe: 'liveness', forMs })
]

const controlPlaneFaults = [
  () => ({ action: 'kill', targets: ['control-0/store'] }),
  forMs => ({ action: 'kill', targets: ['control-2'], forMs }),
  forMs => ({ action: 'partition', targets: ['control-1'], forMs }),
  forMs => ({ action: 'partition', targets: ['control-0'], forMs }),
  forMs => ({ action: 'pause', targets: ['control-0/apiserver'], forMs }),
  () => ({ action: 'kill', targets: ['control-0/controller-manager'] }),
  forMs => ({ action: 'pause', targets: ['control-0/controller-manager'], forMs }),
  forMs => ({ action: 'kill', targets: ['control-0/scheduler'], forMs })
]

export function planFaults(seed: number) {
  const random = seededRandom(seed ^ 0x576879)
  const free = [...nodes]
  const duration = () => pick(random, [20_000, 70_000, 110_000, 600_000])
  const count = 2 + integerBelow(random, 2)
  const hasControlPlaneFault = random() < 0.4
  const faults = Array.from({ length: count }, (_, index) => {
    const [node] = free.splice(integerBelow(random, free.length), 1)
    const fault =
      index === 0 && hasControlPlaneFault
        ? pick(random, controlPlaneFaults)(duration())
        : pick(random, nodeFaults)(node, duration())
    return { atSeconds: integerBelow(random, 40), fault: { ...fault, id: `fault-${index}` } }
  })
  return faults.sort((a, b) => a.atSeconds - b.atSeconds)
}

function createPods(cluster): void {
  for (const node of nodes) {
    cluster.createPod(`bare-${node}`, podSpec(node))
    const labels = { app: `set-${node}` }
    const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec(node) } }
    cluster.request('POST', '/apis/apps/v1/namespaces/default/statefulsets', {
      metadata: { name: `set-${node}` },
      spec
    })
  }
  const readyCount = () =>
    cluster.get(`${inDefault}/pods`).items.filter(pod => conditionOf(pod, 'Ready') === 'True').length
  cluster.until('all pods are ready', () => readyCount() === 2 * nodes.length)
}

/** Returns the first change of each kind to each pod, with its revision. */
function observeChanges(cluster) {
  const changes = new Map<string, { pod: string; revision: number }>()
  const add = ({ metadata }, kind: string) => {
    const key = `${metadata.name} ${kind}`
    if (!changes.has(key)) changes.set(key, { pod: metadata.name, revision: Number(metadata.resourceVersion) })
  }
  cluster.world.client.run(function* (ctx) {
    const apiservers = cluster.components
      .flatMap(({ actor, address }) => (actor === 'apiserver' ? [address] : []))
      .reverse()
    const informer = new Informer(ctx, new ApiClient(ctx, { apiservers, skipsBackOff: true }), {
      resource: resources.pods,
      namespace: 'default'
    })
    informer.addHandler({
      update(old, pod) {
        if (conditionOf(old, 'Ready') === 'True' && conditionOf(pod, 'Ready') !== 'True') add(pod, 'unready')
        if (old.metadata.deletionTimestamp === undefined && pod.metadata.deletionTimestamp !== undefined)
          add(pod, 'deleted')
      },
      delete: pod => add(pod, 'deleted')
    })
    informer.start()
    yield* []
  })
  return changes
}

/** A replicated control plane takes longer to simulate, so only the seeds that break it have one. */
function shapeOf(seed: number) {
  const isReplicated = planFaults(seed).some(({ fault }) => fault.targets[0]?.startsWith('control-'))
  return isReplicated ? { stores: 3, apiservers: 3, controllerManagers: 2 } : { stores: 1 }
}

function run(seed: number, faults) {
  const cluster = new ExplainedCluster({ nodes: nodes.length, ...shapeOf(seed) }, seed)
  createPods(cluster)
  const changes = observeChanges(cluster)
  cluster.wait(5)
  const startedMs = cluster.world.nowMs
  const rejections: string[] = []
  for (const { atSeconds, fault } of faults) {
    cluster.world.run(Math.max(cluster.world.nowMs, startedMs + atSeconds * 1000))
    const injection = cluster.host.inject(fault)
    cluster.world.runUntil(() => injection.done, cluster.world.nowMs + 60_000)
    if (injection.error !== undefined) rejections.push(injection.error)
  }
  cluster.world.run(startedMs + runSeconds * 1000)
  return { cluster, changes, rejections }
}

/** Asks what a user would have been told right after the change. */
function askAt(cluster, pod: string, revision: number) {
  const end = cluster.records.findIndex(({ entry }) => entry.type === 'write' && entry.revision === revision)
  const records = cluster.records.slice(0, end < 0 ? undefined : end + 1)
  return explain(new History(records), `Pod/default/${pod}`, {
    components: cluster.components,
    nowMs: records.at(-1).clusterMs
  })
}

/**
 * Returns one verdict for each answer. `when` says whether it was given right after the change, or at the end of the
 * run.
 */
export function checkSeed(seed: number) {
  const faults = planFaults(seed)
  const { cluster, changes, rejections } = run(seed, faults)
  // A fault on a pod needs the API. If another fault has taken that away, the two are not independent.
  if (rejections.some(error => !error.startsWith('cannot list the pods'))) throw new Error(rejections.join())
  if (rejections.length > 0) return []
  const runs = new Map([[faults.map(({ fault }) => fault.id).join(), changes]])
  const changesWith = (keeps: (id: string) => boolean) => {
    const kept = faults.filter(({ fault }) => keeps(fault.id))
    const key = kept.map(({ fault }) => fault.id).join()
    if (!runs.has(key)) runs.set(key, run(seed, kept).changes)
    return runs.get(key)
  }
  const judge = (when: string, change: string, answer) => {
    const isNecessary = !changesWith(id => !answer.faults.includes(id)).has(change)
    const isSufficient = changesWith(id => answer.faults.includes(id)).has(change)
    return {
      seed,
      when,
      change,
      isNecessary,
      isSufficient,
      named: answer.faults,
      faults,
      text: formatExplanation(answer)
    }
  }
  const atChange = [...changes].map(([change, { pod, revision }]) =>
    judge('change', change, askAt(cluster, pod, revision))
  )
  const lastChanges = new Map([...changes].map(([change, { pod }]) => [pod, change]))
  return [...atChange, ...[...lastChanges].map(([pod, change]) => judge('end', change, cluster.why(`pod/${pod}`)))]
}
