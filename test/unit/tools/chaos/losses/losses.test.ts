// Tests what a run's pods and nodes show: the losses and their reasons, and whether the cluster has settled.

import t from 'tap'
import {
  beforeRunMs,
  findAwaitedChange,
  findLosses,
  NodeTracker,
  PodTracker
} from '../../../../../lib/tools/chaos/losses/index.js'
import { describeRejection } from '../../../../../lib/tools/chaos/losses/scheduler-reasons.js'
import { podsOf, zonedNode } from '../../exports/exported-objects.js'

const faultMs = 1_000
const noticedMs = 51_000
const unready = pod => ({ ...pod, status: { phase: 'Running' } })
const terminating = pod => ({ ...unready(pod), metadata: { ...pod.metadata, deletionTimestamp: 'now' } })
const tolerating = tolerationSeconds => ({ tolerations: [{ operator: 'Exists', tolerationSeconds }] })

/** The node a1 dies under the pods. `changes` are later versions of pods, each with its time. */
function loseNode(initial, changes = [], { isNoticed = true, isTainted = true } = {}) {
  const pods = new PodTracker()
  const nodes = new NodeTracker()
  const hits = new Map([['a1', faultMs]])
  pods.recordAll(beforeRunMs, initial)
  nodes.record(faultMs, [zonedNode('a1'), zonedNode('b1')], hits)
  if (!isNoticed) return { pods, nodes }
  const taints = isTainted ? [{ key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' }] : []
  nodes.record(noticedMs, [{ ...zonedNode('a1'), spec: { taints }, status: {} }, zonedNode('b1')], hits)
  for (const pod of initial) if (pod.spec.nodeName === 'a1') pods.record(noticedMs, unready(pod), false)
  for (const [atMs, pod] of changes) pods.record(atMs, pod, false)
  return { pods, nodes }
}

const lossesOf = ({ pods, nodes }, { events = [], desired = [] } = {}) =>
  findLosses({
    records: pods.all,
    nodes,
    fromMs: faultMs,
    untilMs: 500_000,
    events: new Map(events),
    desired: new Map(desired)
  })

const [onA, onB, replacement] = podsOf('web', ['a1', 'b1', 'b1'])
const evicted = [351_000, terminating(onA)]

t.test('a replica is lost from the fault until its replacement is Ready', async t => {
  const losses = lossesOf(loseNode([onA, onB], [evicted, [361_000, replacement]]))
  t.hasStrict(losses, [
    { workload: 'deployment/web', replicas: 2, lost: 1, lostForMs: 360_000, outageMs: 0, neverReturn: 0 }
  ])
  t.strictSame(losses[0].ready, [
    { atMs: 0, count: 1 },
    { atMs: 360_000, count: 2 }
  ])
})

t.test(
  'pods that were Pending or crashing, that belong to the node, or that are no longer wanted are no loss',
  async t => {
    const [crashing] = podsOf('crashing', ['b1'])
    const waiting = { containerStatuses: [{ state: { waiting: { reason: 'CrashLoopBackOff' } } }] }
    const initial = [
      ...podsOf('huge', [undefined]),
      ...podsOf('agent', ['a1', 'b1'], { kind: 'DaemonSet' }),
      ...podsOf('once', ['a1'], { kind: 'Job' }),
      { ...crashing, status: waiting },
      onA,
      onB
    ]
    const run = loseNode(initial, [
      [500, crashing],
      [60_000, unready(crashing)]
    ])
    t.strictSame(lossesOf(run, { desired: [['deployment/web', 1]] }), [])
  }
)

const [member] = podsOf('db', ['a1'], { kind: 'StatefulSet' })
const multiAttach = [replacement.metadata.uid, [{ type: 'Warning', message: 'Multi-Attach error for volume' }]]
const quota = ['uid-web', [{ reason: 'FailedCreate', message: 'exceeded quota' }]]
const reasons = [
  [/bare pod/, loseNode(podsOf('alone', ['a1'], { kind: 'Pod' }))],
  [/^Terminating: a StatefulSet/, loseNode([member], [[351_000, terminating(member)]])],
  [/tolerates a lost node forever/, loseNode(podsOf('web', ['a1'], tolerating(undefined)))],
  [/tolerates a lost node for 2h/, loseNode(podsOf('web', ['a1'], tolerating(7_200)))],
  [/waits while most nodes are down/, loseNode([onA], [], { isTainted: false })],
  [/attached to another node/, loseNode([onA], [evicted, [352_000, unready(replacement)]]), [multiAttach]],
  [/exceeded quota/, loseNode([onA], [evicted]), [quota]]
]
t.test('a replica that never returns has its reason', async t => {
  for (const [pattern, run, events] of reasons) t.match(lossesOf(run, { events })[0].reasons.join(), pattern)
})

t.test("the scheduler's message becomes the obstacles of the nodes that were left", async t => {
  const messages = {
    "0/9 nodes are available: 2 Insufficient cpu, 3 zonedNode(s) had untolerated taint(s), 4 zonedNode(s) didn't match pod topology spread constraints. preemption: 2 No preemption victims found for incoming pod.":
      'its topology spread or a lack of cpu rules out every node',
    "0/2 nodes are available: 2 Insufficient cpu. preemption: 0/2 nodes are available: 2 zonedNode(s) didn't match pod topology spread constraints.":
      'its topology spread rules out every node',
    '0/2 nodes are available: 1 Insufficient example.com/gpu, 1 Insufficient memory.':
      'a lack of example.com/gpu or memory rules out every node',
    "0/3 nodes are available: 1 zonedNode(s) had untolerated taint(s), 2 zonedNode(s) didn't match Pod's node affinity/selector.":
      'no node that it may use is left'
  }
  for (const [message, clause] of Object.entries(messages)) t.equal(describeRejection(message), clause)
})

/** Each case has a run, the last time at which it has not settled, and the first at which it has. */
const settlings = {
  'a node whose loss is not noticed': [loseNode([onB], [], { isNoticed: false }), 600_000, 601_000],
  'a toleration that runs': [loseNode([onA], [evicted]), 370_000, 371_000],
  'a toleration without an end': [loseNode(podsOf('web', ['a1'], tolerating(undefined))), 70_000, 71_000],
  'a zone that gets no taints': [loseNode([onA], [], { isTainted: false }), 160_000, 161_000],
  'a new pod that does not start': [loseNode([onA], [evicted, [352_000, unready(replacement)]]), 951_000, 952_000],
  'a long grace period': [
    loseNode([onB], [[60_000, terminating({ ...onB, spec: { ...onB.spec, terminationGracePeriodSeconds: 100 } })]]),
    179_000,
    180_000
  ]
}
t.test('a cluster settles once no timer can change a pod', async t => {
  const isSettled = (run, nowMs) => findAwaitedChange({ ...run, nowMs, actedMs: faultMs }) === undefined
  for (const [title, [run, earlyMs, lateMs]] of Object.entries(settlings))
    t.strictSame([isSettled(run, earlyMs), isSettled(run, lateMs)], [false, true], title)
  t.equal(isSettled(loseNode([onA]), 340_000), false, 'a pod that awaits its eviction')
})
