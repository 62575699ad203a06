// Clusters on threads confirm the causes that `kabuki why` names, while the test advances the clock.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { assertVerdicts, judgePlan } from '../unit/observability/history/counterfactuals/judge.js'
import { planFaults } from '../unit/observability/history/counterfactuals/plan.js'
import { threadedRunOf } from '../unit/observability/history/counterfactuals/threaded-run.js'
import { createPool } from './pool.js'

const timeout = 3_000_000
const firstSeed = 5_001
const answersMin = 50
const seedsAtOnce = 6
const withCluster = createPool(10)
/** Starting a cluster takes seconds of CPU time, which the running clusters must not feel. */
const withStart = createPool(1)

t.setTimeout(timeout)

function judgeSeed(seed: number) {
  const plan = planFaults(seed, 'threads')
  const run = threadedRunOf(plan.options, withStart)
  return judgePlan(seed, plan, (faults, options) => withCluster(() => run(faults, options)))
}

t.test('a change needs the faults that its answer names', { skip: skipUnlessLong, timeout }, async t => {
  const verdicts = []
  for (let seed = firstSeed; verdicts.length < answersMin; seed += seedsAtOnce) {
    const batch = Array.from({ length: seedsAtOnce }, (_, index) => judgeSeed(seed + index))
    verdicts.push(...(await Promise.all(batch)).flat())
  }
  assertVerdicts(t, verdicts, 0.98)
})
