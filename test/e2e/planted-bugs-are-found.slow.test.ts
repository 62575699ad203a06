// Tests that `explore` finds each planted bug without any user-written assertion, and finds nothing in the fixed
// operators.
//
// `npm run test:slow` runs one plan of one operator. For every operator, `test:long` runs all plans of the kind that
// exposes its bug. The first fixed operator of each kind must pass them all, and the others the plan that found their
// bug.
// - `PLANS='*'` runs every plan, which takes hours.
// - `ONLY=python` selects tests by their title.

import t from 'tap'
import { explore } from '../../lib/index.js'
import {
  commandOf,
  crds,
  oldVersionOf,
  type PlantedOperator,
  plantedOperators,
  skipReasonFor,
  stepsOf
} from '../mutation/operators/operators.js'
import { skipUnlessLong } from '../support/long.js'

/** These operators retry within one second, and client-go relists within four seconds. */
const patienceMs = 8_000

const titleOf = ({ language, name }: PlantedOperator): string => `${language}: ${name}`
const matching = plantedOperators.filter(operator => titleOf(operator).includes(process.env.ONLY ?? ''))
if (matching.length === 0) t.fail(`no operator matches ONLY=${process.env.ONLY}`)
// A build blocks this process, so it must not happen while an exploration runs.
for (const operator of matching) if (!skipUnlessLong && !skipReasonFor(operator.language)) commandOf(operator)

t.jobs = 4 // An exploration spends most of its time waiting for an idle operator.

t.test('explore finds the missing Secret, and names the write after which the operator was killed', async t => {
  const operator = plantedOperators.find(({ name }) => name === 'crash-skips-second-secret') as PlantedOperator
  const plan = 'kill:database:create:secrets:orders-ssl:1'
  const report = await explore({
    steps: stepsOf(operator),
    crds,
    command: commandOf(operator),
    plans: [plan],
    patienceMs: 300,
    jobs: 1
  })
  t.strictSame(
    report.findings.map(({ id, plan }) => [id, plan?.id]),
    [[operator.finding, plan]],
    'there is exactly one finding, and it comes from the selected plan',
    { text: report.text }
  )
})

const passedCounts: number[] = []
const tests = matching.map(operator => {
  const { language, finding, clock } = operator
  const isFirstOfKind = plantedOperators.find(({ plans }) => plans === operator.plans) === operator
  const run = (isFixed: boolean, selection: string) =>
    explore({
      steps: stepsOf(operator),
      crds,
      command: commandOf(operator, { isMended: isFixed }),
      plans: [process.env.PLANS ?? selection],
      patienceMs,
      jobs: 3,
      fields: operator.plans.startsWith('field:'),
      ...(clock && { clock }),
      ...oldVersionOf(operator, isFixed)
    })

  return t.test(titleOf(operator), { skip: skipUnlessLong || skipReasonFor(language), timeout: 0 }, async t => {
    const { findings, text } = await run(false, operator.plans)
    const found = findings.find(({ id }) => id.startsWith(finding))
    t.ok(found, `${finding} is found by ${(found?.plan ?? found?.change)?.id}`, { text })
    t.notOk(
      findings.some(
        ({ plan, change, withoutFault }) => change === undefined && (plan === undefined || withoutFault.times > 0)
      ),
      'no finding occurs without a fault or an update',
      { text }
    )
    const fixed = await run(true, isFirstOfKind ? operator.plans : (found?.plan?.id ?? operator.plans))
    const passed = fixed.plans.filter(({ outcome }) => outcome === 'passed').length
    passedCounts.push(passed)
    t.ok(fixed.ok && passed > 0, `the fixed operator passes ${passed} plans`, { text: fixed.text })
  })
})

await Promise.all(tests)
if (process.env.PLANS === '*' && passedCounts.length === plantedOperators.length) {
  const total = passedCounts.reduce((sum, count) => sum + count)
  t.ok(total >= 1_000, `the fixed operators pass ${total} plans in all`)
}
