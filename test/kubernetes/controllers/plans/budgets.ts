// Tests how many disruptions a PodDisruptionBudget allows.

import t from 'tap'
import { expectedOf, judgeBudget, needsScale, staleAtMs } from '../../../../lib/kubernetes/controllers/disruption/budget-plan.js'
import type { Pod, PodDisruptionBudget } from '../../../../lib/kubernetes/kinds/index.js'
import { ago, nowMs, pod } from './objects.js'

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
  const three = [ready('a'), ready('b'), ready('c')]
  const table: [what: string, spec: PodDisruptionBudget['spec'], pods: Pod[], scale: number, desired: number, allowed: number][] = [
    ['maxUnavailable 1 allows one disruption', { maxUnavailable: 1 }, three, 3, 2, 1],
    ['a missing pod uses up the budget', { maxUnavailable: 1 }, three.slice(1), 3, 2, 0],
    ['a maxUnavailable percentage is rounded up', { maxUnavailable: '34%' }, three, 3, 1, 2],
    ['all', { maxUnavailable: '100%' }, three, 3, 0, 3],
    ['minAvailable 2 of three pods allows one disruption', { minAvailable: 2 }, three, 0, 2, 1],
    ['a minAvailable percentage is rounded up', { minAvailable: '50%' }, three, 3, 2, 1],
    ['unready pods do not count as healthy', { minAvailable: 2 }, [ready('a'), ready('b'), pod('c')], 0, 2, 0],
    ['terminating pods do not count as healthy', { minAvailable: 1 }, [ready('a'), pod('b', { ready: 10, deleted: true })], 0, 1, 0],
    ['a budget without pods allows no disruption', { maxUnavailable: 1 }, [], 0, 0, 0],
    ['an empty spec allows no disruption', {}, three, 0, 0, 0]
  ]
  for (const [what, spec, pods, scale, desiredHealthy, disruptionsAllowed] of table) {
    const one = budget(spec)
    const { status } = judgeBudget(one, pods, expectedOf(one, pods.length, scale), nowMs)
    const reason = disruptionsAllowed > 0 ? 'SufficientPods' : 'InsufficientPods'
    t.hasStrict(
      status,
      { desiredHealthy, disruptionsAllowed, observedGeneration: 4, conditions: [{ type: 'DisruptionAllowed', reason }] },
      what
    )
  }
  t.strictSame(
    [{ maxUnavailable: 1 }, { minAvailable: '1%' }, { minAvailable: 1 }].map(spec => needsScale(budget(spec))),
    [true, true, false]
  )
})

t.test('a granted eviction counts against the budget until the pod is deleted or the eviction expires', async t => {
  const one = budget({ minAvailable: 1 }, { a: ago(5), b: ago(500), gone: ago(5) })
  const { status, kept, recheckMs } = judgeBudget(one, [ready('a'), ready('b'), ready('c')], { expectedPods: 3, desiredHealthy: 1 }, nowMs)
  t.hasStrict(status, { currentHealthy: 2, disruptionsAllowed: 1, disruptedPods: { a: ago(5) } })
  t.notOk('gone' in (status.disruptedPods ?? {}))
  t.strictSame([kept.map(({ metadata }) => metadata.name), recheckMs], [['b'], nowMs + 115_000])
  const said = (reason: string, extra = {}) => {
    const made = pod('a', extra)
    return {
      ...made,
      status: { ...made.status, conditions: [{ type: 'DisruptionTarget', status: 'True', reason, lastTransitionTime: ago(60) }] }
    }
  }
  t.equal(staleAtMs(said('EvictionByEvictionAPI')), nowMs + 60_000)
  t.equal(staleAtMs(said('TerminationByKubelet')), undefined)
  t.equal(staleAtMs(said('EvictionByEvictionAPI', { deleted: true })), undefined)
})
