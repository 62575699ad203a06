// Tests which pods a ReplicaSet creates, deletes, adopts and releases, and the status that it reports.

import t from 'tap'
import { planAdoption } from '../../../../../lib/kubernetes/controllers/pods/adoption.js'
import { slowStartBatchSizes } from '../../../../../lib/kubernetes/controllers/pods/pod-control.js'
import {
  isPodActive,
  isPodAvailable,
  isPodReady,
  nextAvailableMs,
  rankedDeletionOrder
} from '../../../../../lib/kubernetes/controllers/pods/pod-status-predicates.js'
import { PodCounter } from '../../../../../lib/kubernetes/controllers/replica-set/pod-counter.js'
import {
  podsToCreate,
  podsToRemove,
  replicaSetStatus
} from '../../../../../lib/kubernetes/controllers/replica-set/replica-set-plan.js'
import type { Pod } from '../../../../../lib/kubernetes/kinds/index.js'
import { integerBelow, seededRandom } from '../../../../../lib/runtime/std/index.js'
import { now, nowMs, pod, replicaSet } from './fixture-objects.js'

t.test('a ReplicaSet ranks its surplus pods for deletion', async t => {
  const table: [string, Pod, Pod][] = [
    ['an unscheduled pod is deleted first', pod('b', { node: '', phase: 'Pending' }), pod('a', { phase: 'Pending' })],
    ['a pending pod is deleted before a running one', pod('b', { phase: 'Pending' }), pod('a')],
    ['a pod in the Unknown phase is deleted before a running one', pod('b', { phase: 'Unknown' }), pod('a')],
    ['an unready pod is deleted first', pod('b'), pod('a', { ready: 10 })],
    [
      'the pod with the lower deletion cost is deleted first',
      pod('b', { ready: 9999, cost: '-5' }),
      pod('a', { ready: 10 })
    ],
    ['a malformed deletion cost counts as zero', pod('a', { ready: 10, cost: '-05' }), pod('b', { ready: 10 })],
    ['the pod that became ready more recently is deleted first', pod('b', { ready: 10 }), pod('a', { ready: 1000 })],
    ['the uid breaks the tie between similar ready times', pod('a', { ready: 1000 }), pod('b', { ready: 900 })],
    ['the pod with more restarts is deleted first', pod('b', { restarts: 3 }), pod('a')],
    ['the newer pod is deleted first', pod('b', { age: 10 }), pod('a', { age: 1000 })]
  ]
  for (const [name, first, second] of table) {
    for (const pods of [
      [first, second],
      [second, first]
    ]) {
      t.strictSame(
        podsToRemove(replicaSet(1), pods, pods, nowMs).map(({ metadata }) => metadata.name),
        [first.metadata.name],
        name
      )
    }
  }
  const colocatedPods = [
    pod('a', { ready: 10, node: 'n2' }),
    pod('b', { ready: 10, node: 'n1' }),
    pod('c', { ready: 10, node: 'n1' })
  ]
  t.hasStrict(
    podsToRemove(replicaSet(2), colocatedPods, colocatedPods, nowMs),
    [{ metadata: { name: 'b' } }],
    'a pod that shares its node with another replica is deleted first'
  )
})

t.test('selecting from thousands of surplus pods gives the same result as a full sort', async t => {
  const random = seededRandom(33)
  const traits = () => ({
    age: 1 + integerBelow(random, 5000),
    restarts: integerBelow(random, 2),
    cost: String(integerBelow(random, 3))
  })
  const pods = Array.from({ length: 3000 }, (_, n) => pod(`p${n}`, traits()))
  const names = (list: readonly Pod[]): string => list.map(({ metadata }) => metadata.name).join()
  const sorted = [...pods].sort(rankedDeletionOrder(() => 0, nowMs))
  t.equal(names(podsToRemove(replicaSet(3), pods, [], nowMs)), names(sorted.slice(0, 500)))
  t.equal(names(podsToRemove(replicaSet(2990), pods, [], nowMs)), names(sorted.slice(0, 10)))
})

t.test('a ReplicaSet creates at most 500 pods per sync, in slow-start batches', async t => {
  t.strictSame([podsToCreate(replicaSet(5), 1), podsToRemove(replicaSet(5), [pod('a')], [], nowMs)], [4, []])
  t.equal(podsToCreate(replicaSet(1), 2), 0)
  t.equal(podsToCreate(replicaSet(2000), 0), 500)
  t.equal(podsToRemove(replicaSet(0), [pod('a'), pod('b')], [], nowMs).length, 2)
  t.strictSame(slowStartBatchSizes(10, 64), [1, 2, 4, 3])
  t.strictSame(slowStartBatchSizes(200, 64), [1, 2, 4, 8, 16, 32, 64, 64, 9])
  t.strictSame(slowStartBatchSizes(500, Number.POSITIVE_INFINITY).slice(-3), [64, 128, 245])
  t.strictSame(slowStartBatchSizes(0, 64), [])
})

t.test('incremental pod counts match a full recount as pods are added, changed and deleted', async t => {
  const random = seededRandom(1)
  const pick = <T>(...list: readonly T[]): T => list[integerBelow(random, list.length)] as T
  const set = replicaSet(4)
  set.spec = { ...set.spec, minReadySeconds: 30 }
  const counter = new PodCounter(set, [])
  const pods = new Map<string, Pod>()
  const actual: unknown[] = []
  const expected: unknown[] = []
  for (let step = 0; step < 300; step++) {
    const name = pick('a', 'b', 'c', 'd')
    const labels = pick<Record<string, string>>({ app: 'web' }, { app: 'web' }, {})
    const changedPod = pod(name, {
      ...pick({}, { ready: 10 }, { ready: 20 }, { ready: 100 }),
      ...pick({}, {}, { deleted: true }),
      labels
    })
    if (random() < 0.2) {
      pods.delete(name)
      counter.delete(changedPod)
    } else {
      pods.set(name, changedPod)
      counter.set(changedPod)
    }
    const active = [...pods.values()].filter(isPodActive)
    const labeled = active.filter(({ metadata }) => metadata.labels?.app === 'web')
    actual.push({ ...counter.counts(nowMs), hasClaims: counter.hasPodsToAdoptOrRelease([]) })
    expected.push({
      replicas: active.length,
      fullyLabeledReplicas: labeled.length,
      readyReplicas: active.filter(isPodReady).length,
      availableReplicas: active.filter(activePod => isPodAvailable(activePod, 30, nowMs)).length,
      nextAvailableMs: nextAvailableMs(active, 30, nowMs),
      hasClaims: labeled.length < active.length
    })
  }
  t.equal(JSON.stringify(actual), JSON.stringify(expected))
})

t.test('the status of a ReplicaSet counts its labeled, ready and available pods', async t => {
  const set = { ...replicaSet(4), status: { replicas: 0 } }
  set.spec = { ...set.spec, minReadySeconds: 30 }
  const pods = [pod('a', { ready: 100 }), pod('b', { ready: 10 }), pod('c'), pod('d', { ready: 100, labels: {} })]
  const counts = new PodCounter(set, pods).counts(nowMs)
  t.equal(counts.nextAvailableMs, nowMs + 20_000)
  t.strictSame(replicaSetStatus(set, counts, undefined, now), {
    replicas: 4,
    fullyLabeledReplicas: 3,
    readyReplicas: 3,
    availableReplicas: 2,
    observedGeneration: 1
  })
  t.equal(nextAvailableMs(pods, set.spec.minReadySeconds ?? 0, nowMs), nowMs + 20_000)
  const failed = replicaSetStatus(set, counts, { reason: 'FailedCreate', message: 'no' }, now)
  t.hasStrict(failed.conditions, [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'no' }])
  t.notOk('conditions' in replicaSetStatus({ ...set, status: failed }, counts, undefined, now))
})

t.test('a ReplicaSet adopts matching orphans and releases pods that no longer match', async t => {
  const set = replicaSet(1)
  const ownedBySet = { owner: set.metadata.uid as string }
  const plan = planAdoption(set, [
    pod('kept', ownedBySet),
    pod('relabelled', { ...ownedBySet, labels: { app: 'other' } }),
    pod('orphan'),
    pod('leaving', { deleted: true }),
    pod('foreign', { owner: 'someone' }),
    pod('unrelated', { labels: {} })
  ])
  const names = (pods: readonly Pod[]): (string | undefined)[] => pods.map(({ metadata }) => metadata.name)
  t.strictSame([names(plan.keep), names(plan.adopt), names(plan.release)], [['kept'], ['orphan'], ['relabelled']])
  const terminatingSet = { ...set, metadata: { ...set.metadata, deletionTimestamp: now } }
  const terminatingPlan = planAdoption(terminatingSet, [
    pod('relabelled', { ...ownedBySet, labels: {} }),
    pod('orphan')
  ])
  t.strictSame([terminatingPlan.adopt, terminatingPlan.release], [[], []])
})
