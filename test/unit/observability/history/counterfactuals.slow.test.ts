// The simulator confirms the causes that `kabuki why` names. `counterfactuals/judge.ts` describes the experiment.

import t from 'tap'
import { catalogue } from '../../../../lib/faults/index.js'
import { isLong } from '../../../support/long.js'
import { assertVerdicts, judgePlan } from './counterfactuals/judge.js'
import { planFaults } from './counterfactuals/plan.js'
import { simulatedRunOf } from './counterfactuals/simulated-run.js'

/** The explanations were corrected on the seeds up to 1,080. To measure them, set `FIRST_SEED` to a fresh one. */
const { FIRST_SEED = '1001', ANSWERS = isLong ? '1000' : '20' } = process.env

t.test('the plans draw from every kind of fault', async t => {
  const plans = Array.from({ length: 200 }, (_, seed) => planFaults(seed, 'simulator'))
  const drawn = new Set(plans.flatMap(({ faults }) => faults.map(({ fault }) => fault.action)))
  const kinds = Object.values<any>(catalogue).filter(({ endsFaults }) => endsFaults !== true)
  t.strictSame(
    kinds.map(({ name }) => name).filter(name => !drawn.has(name)),
    ['flood'],
    'a flood changes other objects only by overload, for which the clusters of these plans have too few objects'
  )
})

t.test('a change needs the faults that its answer names, and no others', async t => {
  const verdicts = []
  for (let seed = Number(FIRST_SEED); verdicts.length < Number(ANSWERS); seed++) {
    const plan = planFaults(seed, 'simulator')
    verdicts.push(...(await judgePlan(seed, plan, simulatedRunOf(seed, plan.options))))
  }
  assertVerdicts(t, verdicts, 1)
})
