// Tests the rollout steps, revisions, status and template hashes of Deployments.

import * as fc from 'fast-check'
import t from 'tap'
import {
  desiredReplicasAnnotation,
  maxReplicasAnnotation,
  newReplicaSetAnnotations
} from '../../../../../lib/kubernetes/controllers/deployment/deployment-annotations.js'
import {
  isScalingEvent,
  planCleanup,
  planRollingUpdate,
  planScale,
  sizeOf,
  totalAvailable,
  totalSize
} from '../../../../../lib/kubernetes/controllers/deployment/deployment-plan.js'
import {
  explainResize,
  explainRolloutStep
} from '../../../../../lib/kubernetes/controllers/deployment/deployment-reasons.js'
import {
  calculateBaseStatus,
  calculateRolloutStatus,
  pausedCondition
} from '../../../../../lib/kubernetes/controllers/deployment/deployment-status.js'
import { resolveRolloutBounds } from '../../../../../lib/kubernetes/controllers/deployment/rollout-bounds.js'
import { sameTemplate, templateHash } from '../../../../../lib/kubernetes/controllers/pods/template-hash.js'
import type { Deployment, ReplicaSet } from '../../../../../lib/kubernetes/kinds/index.js'
import type { IntOrString } from '../../../../../lib/kubernetes/object/index.js'
import { deployment, nowMs, replicaSet } from './fixture-objects.js'

t.test(
  'maxSurge rounds up and maxUnavailable rounds down, but a rollout can always replace at least one pod',
  async t => {
    const table: [number, IntOrString, IntOrString, number, number][] = [
      [10, '25%', '25%', 3, 2],
      [3, '25%', '25%', 1, 0],
      [4, '25%', '25%', 1, 1],
      [1, '25%', '25%', 1, 0],
      [10, 0, 0, 0, 1],
      [10, '0%', '0%', 0, 1],
      [2, 0, '10%', 0, 1],
      [5, '100%', '100%', 5, 5],
      [2, 1, 5, 1, 2],
      [0, '25%', '25%', 0, 0],
      [7, '30%', '50%', 3, 3]
    ]
    for (const [replicas, surge, unavailable, maxSurge, maxUnavailable] of table) {
      t.strictSame(
        resolveRolloutBounds(deployment(replicas, surge, unavailable)),
        { maxSurge, maxUnavailable },
        `${replicas} replicas with maxSurge ${surge} and maxUnavailable ${unavailable}`
      )
    }
    t.strictSame(resolveRolloutBounds(deployment(5, 1, 1, { strategy: { type: 'Recreate' } })), {
      maxSurge: 0,
      maxUnavailable: 0
    })
  }
)

// Just after an old ReplicaSet is scaled down, its stale status still counts the pods that are about to be deleted.
// Upstream treats those pods as available, but this controller must not.
t.test('each step of a rolling update scales the right ReplicaSet', async t => {
  // Each row has a title, the Deployment, the [size, available] pair of the new ReplicaSet, the pairs of the old ones,
  // and the expected new sizes.
  const table: [string, Deployment, [number, number], [number, number][], Record<string, number>][] = [
    ['the new ReplicaSet first grows by maxSurge', deployment(10, 3, 2), [0, 0], [[10, 10]], { new: 3 }],
    ['the old ReplicaSet then shrinks by maxUnavailable', deployment(10, 3, 2), [3, 0], [[10, 10]], { old0: 8 }],
    ['the new ReplicaSet grows into the freed capacity', deployment(10, 3, 2), [3, 0], [[8, 8]], { new: 5 }],
    ['nothing changes until a new pod becomes available', deployment(10, 3, 2), [5, 0], [[8, 8]], {}],
    ['old pods are removed as new pods become available', deployment(10, 3, 2), [5, 3], [[8, 8]], { old0: 5 }],
    [
      'unavailable old pods are removed first, regardless of age',
      deployment(10, 0, 2),
      [2, 2],
      [
        [4, 4],
        [4, 2]
      ],
      { old1: 2 }
    ],
    ['unready new pods do not count as available', deployment(10, 3, 2), [3, 0], [[10, 5]], { old0: 8 }],
    [
      'surplus old pods in a stale status do not count as available',
      deployment(4, 1, 1),
      [2, 1],
      [[3, 4]],
      { old0: 2 }
    ],
    ['the last old pod is removed', deployment(10, 3, 2), [10, 10], [[1, 1]], { old0: 0 }],
    ['without surge, the old ReplicaSet shrinks first', deployment(3, 0, 1), [0, 0], [[3, 3]], { old0: 2 }],
    ['without surge, the new ReplicaSet grows afterwards', deployment(3, 0, 1), [0, 0], [[2, 2]], { new: 1 }],
    ['an oversized new ReplicaSet is scaled down', deployment(2, 1, 0), [5, 5], [[0, 0]], { new: 2 }],
    ['a complete rollout changes nothing', deployment(3, 1, 0), [3, 3], [[0, 0]], {}]
  ]
  for (const [name, desired, [size, available], oldSizes, expected] of table) {
    const newest = replicaSet(size, available)
    const old = oldSizes.map(([oldSize, oldAvailable]) => replicaSet(oldSize, oldAvailable))
    const actual: Record<string, number> = {}
    for (const { replicaSet: item, replicas } of planRollingUpdate(desired, newest, old))
      actual[item === newest ? 'new' : `old${old.indexOf(item)}`] = replicas
    t.strictSame(actual, expected, name)
  }
})

t.test('a rolling update always completes and never violates maxSurge or maxUnavailable', async () => {
  const amount = fc.oneof(
    fc.integer({ min: 0, max: 5 }),
    fc.integer({ min: 0, max: 100 }).map(percent => `${percent}%`)
  )
  const scenario = fc.record({
    replicas: fc.integer({ min: 1, max: 20 }),
    surge: amount,
    unavailable: amount,
    old: fc.array(fc.integer({ min: 0, max: 8 }), { maxLength: 3 }),
    luck: fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 200, maxLength: 200 })
  })
  await fc.assert(
    fc.property(scenario, ({ replicas, surge, unavailable, old, luck: readinessSteps }) => {
      const desired = deployment(replicas, surge, unavailable)
      const { maxSurge, maxUnavailable } = resolveRolloutBounds(desired)
      const total = old.reduce((sum, item) => sum + item, 0)
      const sets = old.map(size => replicaSet(size))
      const newest = replicaSet(0)
      const ceiling = Math.max(replicas + maxSurge, total)
      const floor = Math.min(replicas - maxUnavailable, total)
      for (const step of readinessSteps) {
        for (const { replicaSet: item, replicas: size } of planRollingUpdate(desired, newest, sets)) {
          item.spec.replicas = size
          const status = item.status as NonNullable<ReplicaSet['status']>
          status.availableReplicas = Math.min(status.availableReplicas ?? 0, size)
        }
        if (totalSize([...sets, newest]) > ceiling) throw new Error('more pods than desired + maxSurge')
        if (totalAvailable([...sets, newest]) < floor) throw new Error('fewer available than desired - maxUnavailable')
        const status = newest.status as NonNullable<ReplicaSet['status']>
        status.availableReplicas = Math.min(sizeOf(newest), (status.availableReplicas ?? 0) + step)
      }
      return sizeOf(newest) === replicas && totalSize(sets) === 0
    }),
    { seed: 1 }
  )
})

t.test('scaling during a rollout is distributed proportionally across the ReplicaSets', async t => {
  const sizeAnnotations = (desired: number, max: number) => ({
    [desiredReplicasAnnotation]: String(desired),
    [maxReplicasAnnotation]: String(max)
  })
  // This is the example from upstream's documentation. A Deployment with 10 replicas, maxSurge 3 and maxUnavailable 2
  // has 8 old and 5 new pods, and is scaled to 15.
  const newest = replicaSet(5, 0, sizeAnnotations(10, 13))
  const old = replicaSet(8, 8, sizeAnnotations(10, 13))
  const grown = deployment(15, 3, 2)
  t.ok(isScalingEvent(grown, [newest, old]))
  t.notOk(isScalingEvent(deployment(10, 3, 2), [newest, old]))
  const sizes = new Map(planScale(grown, newest, [old]).map(({ replicaSet: item, replicas }) => [item, replicas]))
  t.strictSame(
    [sizes.get(old), sizes.get(newest)],
    [11, 7],
    'the larger ReplicaSet gets three of the five extra replicas'
  )
  const shrunk = new Map(
    planScale(deployment(5, 3, 2), newest, [old]).map(({ replicaSet: item, replicas }) => [item, replicas])
  )
  t.strictSame([shrunk.get(old), shrunk.get(newest)], [5, 3])
  const scaledToZero = new Map(
    planScale(deployment(0, 3, 2), newest, [old]).map(({ replicaSet: item, replicas }) => [item, replicas])
  )
  t.strictSame([scaledToZero.get(old), scaledToZero.get(newest)], [0, 0])
  const only = replicaSet(3)
  t.strictSame(
    planScale(deployment(6), only, [replicaSet(0)]),
    [{ replicaSet: only, replicas: 6 }],
    'the only active ReplicaSet gets all replicas'
  )
  const saturated = replicaSet(4, 4, sizeAnnotations(4, 5))
  const remaining = replicaSet(1)
  t.strictSame(
    planScale(deployment(4), saturated, [remaining]),
    [{ replicaSet: remaining, replicas: 0, rule: 'complete' }],
    'old ReplicaSets are scaled to zero once the new one is saturated'
  )
})

t.test('ReplicaSets get revision annotations and are pruned to the history limit', async t => {
  const desired = {
    ...deployment(4),
    metadata: { ...deployment(4).metadata, annotations: { note: 'x', 'deployment.kubernetes.io/revision': '9' } }
  }
  const first = newReplicaSetAnnotations(desired, {}, 1n, false)
  t.strictSame(first, {
    note: 'x',
    'deployment.kubernetes.io/revision': '1',
    [desiredReplicasAnnotation]: '4',
    [maxReplicasAnnotation]: '5'
  })
  const again = newReplicaSetAnnotations(desired, first, 3n, true)
  t.hasStrict(again, { 'deployment.kubernetes.io/revision': '3', 'deployment.kubernetes.io/revision-history': '1' })
  t.strictSame(newReplicaSetAnnotations(desired, again, 2n, true), again, 'the revision never decreases')
  const old = [1, 2, 3].map(revision => replicaSet(0, 0, { revision: String(revision) }))
  const revisionOf = ({ metadata }: ReplicaSet): bigint => BigInt(metadata.annotations?.revision ?? 0)
  t.strictSame(planCleanup(deployment(1, 1, 1, { revisionHistoryLimit: 1 }), old, revisionOf), [old[0], old[1]])
  const busy = replicaSet(1, 1, { revision: '0' })
  t.strictSame(
    planCleanup(deployment(1, 1, 1, { revisionHistoryLimit: 3 }), [...old, busy], revisionOf),
    [],
    'a ReplicaSet with pods is never pruned'
  )
})

t.test('the status of a Deployment reports the progress of its rollout', async t => {
  const withDeadline = { progressDeadlineSeconds: 600 }
  const fresh = deployment(3, 1, 0, withDeadline)
  const newest = replicaSet(3, 0, {}, 'web-1')
  const progressing = calculateRolloutStatus(fresh, [newest], newest, nowMs)
  t.hasStrict(progressing, { replicas: 3, updatedReplicas: 3, unavailableReplicas: 3, observedGeneration: 1 })
  t.hasStrict(progressing.conditions, [
    {
      type: 'Available',
      status: 'False',
      reason: 'MinimumReplicasUnavailable',
      message: 'Deployment does not have minimum availability.'
    },
    { type: 'Progressing', status: 'True', reason: 'ReplicaSetUpdated', message: 'ReplicaSet "web-1" is progressing.' }
  ])
  t.notOk('availableReplicas' in progressing, 'a zero count is omitted, as in Go')
  const only = replicaSet(1, 0, {}, 'web-1')
  const { conditions } = calculateRolloutStatus(deployment(1, 1, 0, withDeadline), [only], only, nowMs)
  t.hasStrict(
    conditions?.[1],
    { reason: 'ReplicaSetUpdated' },
    'an omitted count is not mistaken for one available replica'
  )
  const stuck = { ...fresh, status: progressing }
  const late = calculateRolloutStatus(stuck, [newest], newest, nowMs + 601_000)
  t.hasStrict(late.conditions?.[1], {
    status: 'False',
    reason: 'ProgressDeadlineExceeded',
    message: 'ReplicaSet "web-1" has timed out progressing.'
  })
  t.strictSame(
    calculateRolloutStatus(stuck, [newest], newest, nowMs + 500_000),
    progressing,
    'the status does not change before the progress deadline'
  )
  const ready = replicaSet(3, 3, {}, 'web-1')
  const done = calculateRolloutStatus(stuck, [ready], ready, nowMs + 5000)
  t.hasStrict(done.conditions?.at(-1), {
    reason: 'NewReplicaSetAvailable',
    message: 'ReplicaSet "web-1" has successfully progressed.'
  })
  const degraded = replicaSet(3, 2, {}, 'web-1')
  t.hasStrict(
    calculateRolloutStatus({ ...fresh, status: done }, [degraded], degraded, nowMs + 9_000_000).conditions?.find(
      ({ type }) => type === 'Progressing'
    ),
    {
      reason: 'NewReplicaSetAvailable'
    }
  )
  const failing = {
    ...newest,
    status: {
      ...newest.status,
      replicas: 0,
      conditions: [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'quota' }]
    }
  }
  t.hasStrict(calculateRolloutStatus(fresh, [failing], failing, nowMs).conditions?.at(-1), {
    type: 'ReplicaFailure',
    reason: 'FailedCreate'
  })
  t.hasStrict(pausedCondition(deployment(1, 1, 1, { ...withDeadline, paused: true }), nowMs), {
    status: 'Unknown',
    reason: 'DeploymentPaused',
    message: 'Deployment is paused'
  })
  t.equal(pausedCondition(deployment(1, 1, 1, { paused: true }), nowMs), undefined)
  t.hasStrict(calculateBaseStatus(deployment(4, 1, 1), [replicaSet(4, 3)], undefined, nowMs).conditions, [
    { type: 'Available', status: 'True' }
  ])
})

t.test('template comparison ignores the hash label, and template hashes are stable', async t => {
  const { template } = deployment(1).spec
  const labelled = { ...template, metadata: { labels: { 'pod-template-hash': 'x', app: 'web' } } }
  t.ok(sameTemplate(template, labelled))
  t.notOk(sameTemplate(template, { ...template, spec: { containers: [{ name: 'c', image: 'i' }] } }))
  const hash = templateHash(template, undefined)
  t.match(hash, /^[bcdfghjklmnpqrstvwxz2456789]{1,10}$/)
  t.equal(
    templateHash(
      { spec: template.spec, ...(template.metadata === undefined ? {} : { metadata: template.metadata }) },
      undefined
    ),
    hash,
    'the order of fields does not affect the hash'
  )
  t.not(templateHash(template, 1), hash)
})

t.test('the reason for scaling a ReplicaSet names the rule that the plan applied', async t => {
  const sized = (replicas: number, desired: number) =>
    replicaSet(replicas, replicas, {
      [desiredReplicasAnnotation]: `${desired}`,
      [maxReplicasAnnotation]: `${desired + 1}`
    })
  const reasonOfResize = (input: Deployment, newest: ReplicaSet, old: ReplicaSet[]) =>
    explainResize({ deployment: input, newest, old }, planScale(input, newest, old)[0]).reason
  t.equal(reasonOfResize(deployment(6, 1), sized(4, 4), []), 'Deployment web wanted 6 replicas')
  t.equal(
    reasonOfResize(deployment(4, 1), sized(4, 4), [sized(1, 4)]),
    'the new ReplicaSet of Deployment web had all its pods available'
  )
  t.equal(
    reasonOfResize(deployment(8, 1), sized(2, 4), [sized(3, 4)]),
    'Deployment web wanted 8 replicas, and an unfinished rollout divides those and its maxSurge of 1 among its ReplicaSets'
  )
  const state = { deployment: deployment(4, 1), newest: sized(9, 4), old: [sized(1, 4)] }
  const [step] = planRollingUpdate(state.deployment, state.newest, state.old)
  t.equal(explainRolloutStep(state, step).reason, 'Deployment web wanted 4 replicas')
})
