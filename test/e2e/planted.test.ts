// `explore` finds each planted bug without any assertion, and finds nothing in the fixed operators.
//
// `npm test` runs one plan of one operator. `test:long` runs, for every operator, all plans of the kind that exposes its bug.
// `PLANS='*'` runs every plan, which takes hours. `ONLY=python` selects tests by their title.

import t from 'tap'
import { explore } from '../../lib/index.js'
import { unlessLong } from '../long.js'
import { commandOf, crds, type Planted, planted, stepsOf, whyMissing } from '../planted/operators.js'

/** These operators retry within a second, and client-go lists again within four. */
const patienceMs = 8_000

t.setTimeout(0)
t.jobs = 4 // An exploration spends most of its time waiting for an idle operator.

t.test('a missing Secret is found, with the write after which the operator died', async t => {
  const operator = planted.find(({ name }) => name === 'second-secret') as Planted
  const plan = 'kill:database:create:secrets:orders-ssl:1'
  const report = await explore({ steps: stepsOf(operator), crds, command: commandOf(operator), plans: [plan], patienceMs: 300, jobs: 1 })
  t.strictSame(
    report.findings.map(({ id, plan }) => [id, plan?.id]),
    [[operator.finding, plan]],
    'one finding, from that plan',
    { text: report.text }
  )
})

for (const operator of planted) {
  const { name, language, finding } = operator
  const title = `${language}: ${name}`
  if (!title.includes(process.env.ONLY ?? '')) continue
  const plans = [process.env.PLANS ?? operator.plans]
  const run = (isMended: boolean) =>
    explore({ steps: stepsOf(operator), crds, command: commandOf(operator, { isMended }), plans, patienceMs, jobs: 3 })

  t.test(title, { skip: unlessLong || whyMissing(language), timeout: 0 }, async t => {
    const { findings, text } = await run(false)
    const found = findings.find(({ id }) => id.startsWith(finding))
    t.ok(found, `${finding} is found by ${found?.plan?.id}`, { text })
    t.notOk(
      findings.some(({ plan, withoutFault }) => plan === undefined || withoutFault.times > 0),
      'nothing is wrong without a fault',
      { text }
    )
    const fixed = await run(true)
    const passed = fixed.plans.filter(({ outcome }) => outcome === 'passed').length
    t.ok(fixed.ok && passed > 0, `the fixed operator passes ${passed} plans`, { text: fixed.text })
  })
}
