// Replica sets: which pods to create and delete, what the status says, whose pods are whose.

import t from 'tap'
import { planClaim } from '../../../../lib/kubernetes/controllers/pods/claim.js'
import { slowStart } from '../../../../lib/kubernetes/controllers/pods/pod-control.js'
import { nextAvailableMs } from '../../../../lib/kubernetes/controllers/pods/pod-state.js'
import { planReplicas, replicaSetStatus } from '../../../../lib/kubernetes/controllers/replica-set/replica-set-plan.js'
import type { Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { now, nowMs, pod, replicaSet } from './objects.js'

t.test('the order in which surplus pods go', async t => {
  const table: [string, Pod, Pod][] = [
    ['unassigned first', pod('b', { node: '', phase: 'Pending' }), pod('a', { phase: 'Pending' })],
    ['pending before running', pod('b', { phase: 'Pending' }), pod('a')],
    ['unknown before running', pod('b', { phase: 'Unknown' }), pod('a')],
    ['unready first', pod('b'), pod('a', { ready: 10 })],
    ['lower cost first', pod('b', { ready: 9999, cost: '-5' }), pod('a', { ready: 10 })],
    ['a malformed cost is none', pod('a', { ready: 10, cost: '-05' }), pod('b', { ready: 10 })],
    ['ready for less long', pod('b', { ready: 10 }), pod('a', { ready: 1000 })],
    ['of one order of magnitude the uid decides', pod('a', { ready: 1000 }), pod('b', { ready: 900 })],
    ['more restarts first', pod('b', { restarts: 3 }), pod('a')],
    ['newer first', pod('b', { age: 10 }), pod('a', { age: 1000 })]
  ]
  for (const [name, first, second] of table) {
    for (const pods of [
      [first, second],
      [second, first]
    ]) {
      t.strictSame(
        planReplicas(replicaSet(1), pods, pods, nowMs).remove.map(({ metadata }) => metadata.name),
        [first.metadata.name],
        name
      )
    }
  }
  const crowd = [pod('a', { ready: 10, node: 'n2' }), pod('b', { ready: 10, node: 'n1' }), pod('c', { ready: 10, node: 'n1' })]
  t.hasStrict(planReplicas(replicaSet(2), crowd, crowd, nowMs).remove, [{ metadata: { name: 'b' } }], 'doubled up on a node first')
})

t.test('how many pods to create, in which batches', async t => {
  t.strictSame(planReplicas(replicaSet(5), [pod('a')], [], nowMs), { create: 4, remove: [] })
  t.equal(planReplicas(replicaSet(2000), [], [], nowMs).create, 500)
  t.equal(planReplicas(replicaSet(0), [pod('a'), pod('b')], [], nowMs).remove.length, 2)
  t.strictSame(slowStart(10), [1, 2, 4, 3])
  t.strictSame(slowStart(0), [])
})

t.test('a replica set counts its pods', async t => {
  const set = { ...replicaSet(4), status: { replicas: 0 } }
  set.spec = { ...set.spec, minReadySeconds: 30 }
  const pods = [pod('a', { ready: 100 }), pod('b', { ready: 10 }), pod('c'), pod('d', { ready: 100, labels: {} })]
  t.strictSame(replicaSetStatus(set, pods, undefined, nowMs, now), {
    replicas: 4,
    fullyLabeledReplicas: 3,
    readyReplicas: 3,
    availableReplicas: 2,
    observedGeneration: 1
  })
  t.equal(nextAvailableMs(pods, set.spec.minReadySeconds ?? 0, nowMs), nowMs + 20_000)
  const failed = replicaSetStatus(set, [], { reason: 'FailedCreate', message: 'no' }, nowMs, now)
  t.hasStrict(failed.conditions, [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'no' }])
  t.notOk('conditions' in replicaSetStatus({ ...set, status: failed }, [], undefined, nowMs, now))
})

t.test('claims', async t => {
  const set = replicaSet(1)
  const mine = { owner: set.metadata.uid as string }
  const plan = planClaim(set, [
    pod('kept', mine),
    pod('relabelled', { ...mine, labels: { app: 'other' } }),
    pod('orphan'),
    pod('leaving', { deleted: true }),
    pod('foreign', { owner: 'someone' }),
    pod('unrelated', { labels: {} })
  ])
  const names = (pods: readonly Pod[]): (string | undefined)[] => pods.map(({ metadata }) => metadata.name)
  t.strictSame([names(plan.keep), names(plan.adopt), names(plan.release)], [['kept'], ['orphan'], ['relabelled']])
  const going = { ...set, metadata: { ...set.metadata, deletionTimestamp: now } }
  const none = planClaim(going, [pod('relabelled', { ...mine, labels: {} }), pod('orphan')])
  t.strictSame([none.adopt, none.release], [[], []])
})
