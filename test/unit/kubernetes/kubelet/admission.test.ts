// Tests kubelet admission: rejection reasons and messages, resource accounting, and preemption.

import t from 'tap'
import type { Node, Pod, PodSpec } from '../../../../lib/kubernetes/kinds/index.js'
import {
  checkPodFits,
  checkPodOs,
  NodeLoad,
  reservationOf,
  shortageRejection
} from '../../../../lib/kubernetes/kubelet/admission/predicates.js'
import { selectPodsToPreempt } from '../../../../lib/kubernetes/kubelet/admission/preemption.js'
import { nodeFactsOf } from '../../../../lib/kubernetes/scheduler/index.js'
import { Cluster } from './single-node-cluster.js'

const requesting = (requests: Record<string, string>, more: Partial<PodSpec> = {}): Partial<PodSpec> => ({
  containers: [{ name: 'app', image: 'pause', resources: { requests } }],
  ...more
})
const onPort = (hostPort: number, hostIP = ''): Partial<PodSpec> => ({
  containers: [{ name: 'app', image: 'pause', ports: [{ containerPort: 80, hostPort, hostIP }] }]
})

let uidLast = 0
const podOf = (spec: Partial<PodSpec>, qosClass = 'Burstable', name = `pod-${++uidLast}`): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default', uid: name },
  spec: { restartPolicy: 'Always', containers: [{ name: 'app' }], ...spec },
  status: { qosClass }
})

const node = nodeFactsOf({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'worker-1', labels: { disk: 'ssd' } },
  spec: { taints: [{ key: 'closed', effect: 'NoExecute' }] },
  status: { allocatable: { cpu: '8', memory: '16Gi', pods: '3', 'hugepages-2Mi': '0', 'example.com/gpu': '1' } }
} as Node)

const tolerant: Partial<PodSpec> = { tolerations: [{ operator: 'Exists' }] }

t.test("a pod that does not fit is rejected with upstream's reason and message", async t => {
  const load = new NodeLoad()
  load.add(podOf(requesting({ cpu: '500m', memory: '1Gi' })))
  load.add(podOf(onPort(80)))
  const shortageMessage = (resource: string, requested: number, used: number, capacity: number): string =>
    `OutOf${resource}: Node didn't have enough resource: ${resource}, requested: ${requested}, used: ${used}, capacity: ${capacity}`
  const unfit = (name: string, detail: string): string => `${name}: Predicate ${name} failed: ${detail}`
  const cases: [spec: Partial<PodSpec>, expected: string][] = [
    [requesting({ cpu: '7500m' }), ''],
    [requesting({ cpu: '7501m' }), shortageMessage('cpu', 7501, 500, 8000)],
    [requesting({ memory: '16Gi' }), shortageMessage('memory', 2 ** 34, 2 ** 30, 2 ** 34)],
    [requesting({ 'hugepages-2Mi': '2Mi' }), shortageMessage('hugepages-2Mi', 2 ** 21, 0, 0)],
    [requesting({ 'example.com/gpu': '2' }), shortageMessage('example.com/gpu', 2, 0, 1)],
    [requesting({ 'example.com/unknown': '2' }), ''],
    [{ nodeSelector: { disk: 'ssd' } }, ''],
    [{ nodeSelector: { disk: 'hdd' } }, unfit('NodeAffinity', "node(s) didn't match Pod's node affinity/selector")],
    [onPort(80), unfit('NodePorts', "node(s) didn't have free ports for the requested pod ports")],
    [onPort(80, '127.0.0.1'), unfit('NodePorts', "node(s) didn't have free ports for the requested pod ports")],
    [onPort(81), ''],
    [{ tolerations: [] }, unfit('TaintToleration', "node(s) had taints that the pod didn't tolerate")],
    [{ os: { name: 'windows' } }, "PodOSNotSupported: Failed to admit pod as the OS field doesn't match node OS"]
  ]
  for (const [spec, expected] of cases) {
    const pod = podOf({ ...tolerant, ...spec })
    const { shortages, predicateFailure } = checkPodFits(pod, reservationOf(pod), node, load)
    const found = checkPodOs(pod) ?? (shortages[0] === undefined ? predicateFailure : shortageRejection(shortages[0]))
    t.equal(found === undefined ? '' : `${found.reason}: ${found.message}`, expected)
  }
  load.add(podOf({}))
  const late = podOf(tolerant)
  t.equal(checkPodFits(late, reservationOf(late), node, load).shortages[0]?.resource, 'pods')
})

t.test('preemption for a critical pod picks the fewest pods of the lowest QoS class', async t => {
  const critical = podOf({ priority: 2_000_000_000 })
  const others = [
    podOf(requesting({ cpu: '1' }), 'Guaranteed', 'guaranteed'),
    podOf(requesting({ cpu: '2' }), 'Burstable', 'large'),
    podOf(requesting({ cpu: '1' }), 'Burstable', 'small'),
    podOf({}, 'BestEffort', 'best-effort'),
    podOf(requesting({ cpu: '4' }, { priority: 2_000_000_000 }), 'Burstable', 'as critical')
  ]
  const cases: [resource: string, lacking: number, names: string][] = [
    ['cpu', 500, 'small'],
    ['cpu', 1500, 'large'],
    ['cpu', 3000, 'large small'],
    ['cpu', 3500, 'large small guaranteed'],
    ['pods', 1, 'best-effort'],
    [
      'cpu',
      4500,
      'preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: [(res: cpu, q: 500), ]'
    ]
  ]
  for (const [resource, requested, names] of cases) {
    const victims = selectPodsToPreempt(critical, others, [{ resource, requested, used: 8, capacity: 8 }])
    t.equal(victims.ok ? victims.pods.map(({ metadata }) => metadata.name).join(' ') : victims.message, names)
  }
})

t.test('a pod that does not fit fails, and its deletion does not wait for the grace period', async t => {
  const cluster = new Cluster()
  cluster.create('huge', requesting({ cpu: '5000' }))
  cluster.until('rejected', () => cluster.pod('huge')?.status?.phase === 'Failed')
  const message = "Node didn't have enough resource: cpu, requested: 5000000, used: 0, capacity: 8000"
  const { status } = cluster.pod('huge') ?? {}
  t.hasStrict(status, { reason: 'OutOfcpu', message: `Pod was rejected: ${message}` })
  t.equal(status?.containerStatuses, undefined)
  t.strictSame(cluster.events('huge'), [`OutOfcpu: ${message}`])
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/huge', {})
  cluster.until('gone', () => cluster.pod('huge') === undefined, 2_000)
})

t.test('admission reuses a released host port and sees node labels that other clients added', async t => {
  const cluster = new Cluster()
  cluster.create('first', onPort(80))
  cluster.until('ready', () => cluster.ready('first'))
  cluster.create('second', onPort(80))
  cluster.until('rejected', () => cluster.pod('second')?.status?.reason === 'NodePorts')
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/first', {})
  cluster.until('gone', () => cluster.pod('first') === undefined)
  cluster.world.killActor('worker-1/kubelet')
  cluster.create('third', onPort(80))
  cluster.until('ready', () => cluster.ready('third'))
  cluster.create('picky', { ...requesting({}), nodeSelector: { disk: 'ssd' } })
  cluster.until('rejected', () => cluster.pod('picky')?.status?.reason === 'NodeAffinity')
  cluster.call('PATCH', '/api/v1/nodes/worker-1', { metadata: { labels: { disk: 'ssd' } } })
  cluster.create('pleased', { ...requesting({}), nodeSelector: { disk: 'ssd' } })
  cluster.until('ready', () => cluster.ready('pleased'))
  t.equal(cluster.pod('second')?.status?.phase, 'Failed', 'a rejection is final')
})

t.test('a critical pod preempts another pod', async t => {
  const cluster = new Cluster()
  cluster.create('meek', requesting({ cpu: '6' }))
  cluster.until('ready', () => cluster.ready('meek'))
  cluster.create('critical', requesting({ cpu: '6' }, { priority: 2_000_001_000 }))
  cluster.until('preempted', () => cluster.pod('meek')?.status?.phase === 'Succeeded')
  t.equal(cluster.pod('meek')?.status?.reason, undefined, 'a pod that exits with 0 shows no reason')
  const disrupted = cluster.pod('meek')?.status?.conditions?.find(({ type }) => type === 'DisruptionTarget')
  t.hasStrict(disrupted, { status: 'True', reason: 'TerminationByKubelet' })
  cluster.until('ready', () => cluster.ready('critical'))
  cluster.create('greedy', requesting({ cpu: '60' }, { priority: 2_000_001_000 }))
  cluster.until('rejected', () => cluster.pod('greedy')?.status?.reason === 'UnexpectedAdmissionError')
})
