// Tests that a race in a status hides no other bug, and never ends in a pass.

import t from 'tap'
import { learnReference } from '../../lib/explore/analysis/index.js'
import { DisagreementError, exploreDespiteStatus } from '../../lib/explore/runner/varying-status.js'
import { RunScript } from './fake-run-builder.js'

function exploreWith(work, findings, options = {}) {
  const runs = [true, false, true, false].map(hasWon => {
    const s = new RunScript()
    s.step('start')
    s.step('create')
    s.user.put('Widget web')
    s.operator.put('Widget web', { status: { ready: hasWon } })
    if (hasWon) work(s)
    return s.run()
  })
  return exploreDespiteStatus(options, async given => {
    const { differences } = learnReference(runs, given)
    if (differences) throw new DisagreementError(runs.length, differences, '')
    return { findings, notices: [], ms: 0 }
  })
}

const findings = [{ verdict: 'finding', ids: ['bug'] }]

t.test('other findings are reported, with a notice about the race', async t => {
  t.match(await exploreWith(String, findings), { findings, notices: [/without comparing Widget default\/web .status/] })
})

t.test('the race stays the error without a new finding, or if more than a status differs', async t => {
  await t.rejects(exploreWith(String, []), /status.ready/)
  await t.rejects(exploreWith(String, findings, { accepted: ['bug'] }), /status.ready/)
  await t.rejects(
    exploreWith(s => s.operator.put('Secret web'), findings),
    /status.ready/
  )
})
