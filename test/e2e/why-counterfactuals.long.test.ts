// Checks the causes that `kabuki why` names on threads.
//
// Two runs on threads differ in their races, and not only in their faults. So the simulator repeats the run with fewer
// faults, and an answer is judged if its change also happens there.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { assertVerdicts, judgePlan } from '../unit/observability/history/counterfactuals/judge.js'
import { planFaults } from '../unit/observability/history/counterfactuals/plan.js'
import { simulatedRunOf } from '../unit/observability/history/counterfactuals/simulated-run.js'
import { answersOnThreads } from '../unit/observability/history/counterfactuals/threaded-run.js'
import { createPool } from './pool.js'

const { FIRST_SEED = '5001' } = process.env
const timeout = 3_000_000
const seedCount = 12
const answersMin = 50
/** If another fault has the same effect this much later, that is another change. */
const laterChangeMs = 60_000
const withCluster = createPool(2)

t.setTimeout(timeout)

async function judge(seed: number, plan, answers) {
  const simulate = simulatedRunOf(seed, plan.options)
  const whole = await simulate(plan.faults, { asks: false })
  const isSame = ([change, { timeMs }]) => timeMs < whole.changes.get(change)?.timeMs + laterChangeMs
  return judgePlan(seed, plan, async (faults, { asks }) => {
    if (asks) return whole && { ...whole, answers: answers.filter(({ change }) => whole.changes.has(change)) }
    const repeated = await simulate(faults, { asks })
    return repeated && { changes: new Map([...repeated.changes].filter(isSame)) }
  })
}

t.test('a change needs the faults that its answer names', { skip: skipUnlessLong, timeout }, async t => {
  const seeds = Array.from({ length: seedCount }, (_, index) => Number(FIRST_SEED) + index)
  const plans = seeds.map(seed => planFaults(seed, 'threads'))
  // The simulator blocks this process, so it runs after the clusters on threads.
  const answers = await Promise.all(plans.map(plan => withCluster(() => answersOnThreads(plan))))
  const verdicts = []
  for (const [at, seed] of seeds.entries()) verdicts.push(...(await judge(seed, plans[at], answers[at])))
  t.ok(verdicts.length >= answersMin, `${verdicts.length} of ${answers.flat().length} answers can be judged`)
  assertVerdicts(t, verdicts, 0.98)
})
