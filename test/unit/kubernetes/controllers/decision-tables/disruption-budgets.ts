// Tests how many disruptions a PodDisruptionBudget allows.

import t from 'tap'
import {
  calculateExpectedPodCounts,
  disruptionTargetStaleAtMs,
  evaluateBudget,
  needsScale
} from '../../../../../lib/kubernetes/controllers/disruption/budget-plan.js'
import type { Pod, PodDisruptionBudget } from '../../../../../lib/kubernetes/kinds/index.js'
import { ago, nowMs, pod } from './fixture-objects.js'

const budget = (spec: PodDisruptionBudget['spec'], disruptedPods?: Record<string, string>): PodDisruptionBudget => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'b', namespace: 'default', generation: 4 },
  spec,
  status: {
    currentHealthy: 0,
    desiredHealthy: 0,
    expectedPods: 0,
    disruptionsAllowed: 0,
    ...(disruptedPods === undefined ? {} : { disruptedPods })
  }
})

const ready = (name: string): Pod => pod(name, { ready: 10 })

t.test('a PodDisruptionBudget allows disruptions according to its spec and its healthy pods', async t => {
  const threeReadyPods = [ready('a'), ready('b'), ready('c')]
  const table: [
    what: string,
    spec: PodDisruptionBudget['spec'],
    pods: Pod[],
    scale: number,
    desired: number,
    allowed: number
  ][] = [
    ['maxUnavailable 1 allows one disruption', { maxUnavailable: 1 }, threeReadyPods, 3, 2, 1],
    ['a missing pod uses up the budget', { maxUnavailable: 1 }, threeReadyPods.slice(1), 3, 2, 0],
    ['a maxUnavailable percentage is rounded up', { maxUnavailable: '34%' }, threeReadyPods, 3, 1, 2],
    ['all', { maxUnavailable: '100%' }, threeReadyPods, 3, 0, 3],
    ['minAvailable 2 of three pods allows one disruption', { minAvailable: 2 }, threeReadyPods, 0, 2, 1],
    ['a minAvailable percentage is rounded up', { minAvailable: '50%' }, threeReadyPods, 3, 2, 1],
    ['unready pods do not count as healthy', { minAvailable: 2 }, [ready('a'), ready('b'), pod('c')], 0, 2, 0],
    [
      'terminating pods do not count as healthy',
      { minAvailable: 1 },
      [ready('a'), pod('b', { ready: 10, deleted: true })],
      0,
      1,
      0
    ],
    ['a budget without pods allows no disruption', { maxUnavailable: 1 }, [], 0, 0, 0],
    ['an empty spec allows no disruption', {}, threeReadyPods, 0, 0, 0]
  ]
  for (const [title, spec, pods, scale, desiredHealthy, disruptionsAllowed] of table) {
    const pdb = budget(spec)
    const { status } = evaluateBudget(pdb, pods, calculateExpectedPodCounts(pdb, pods.length, scale), nowMs)
    const reason = disruptionsAllowed > 0 ? 'SufficientPods' : 'InsufficientPods'
    t.hasStrict(
      status,
      {
        desiredHealthy,
        disruptionsAllowed,
        observedGeneration: 4,
        conditions: [{ type: 'DisruptionAllowed', reason }]
      },
      title
    )
  }
  t.strictSame(
    [{ maxUnavailable: 1 }, { minAvailable: '1%' }, { minAvailable: 1 }].map(spec => needsScale(budget(spec))),
    [true, true, false]
  )
})

t.test('a granted eviction counts against the budget until the pod is deleted or the eviction expires', async t => {
  const pdb = budget({ minAvailable: 1 }, { a: ago(5), b: ago(500), gone: ago(5) })
  const { status, undeletedPods, recheckMs } = evaluateBudget(
    pdb,
    [ready('a'), ready('b'), ready('c')],
    { expectedPods: 3, desiredHealthy: 1 },
    nowMs
  )
  t.hasStrict(status, { currentHealthy: 2, disruptionsAllowed: 1, disruptedPods: { a: ago(5) } })
  t.notOk('gone' in (status.disruptedPods ?? {}))
  t.strictSame([undeletedPods.map(({ metadata }) => metadata.name), recheckMs], [['b'], nowMs + 115_000])
  const disruptedPod = (reason: string, extra = {}) => {
    const basePod = pod('a', extra)
    return {
      ...basePod,
      status: {
        ...basePod.status,
        conditions: [{ type: 'DisruptionTarget', status: 'True', reason, lastTransitionTime: ago(60) }]
      }
    }
  }
  t.equal(disruptionTargetStaleAtMs(disruptedPod('EvictionByEvictionAPI')), nowMs + 60_000)
  t.equal(disruptionTargetStaleAtMs(disruptedPod('TerminationByKubelet')), undefined)
  t.equal(disruptionTargetStaleAtMs(disruptedPod('EvictionByEvictionAPI', { deleted: true })), undefined)
})
