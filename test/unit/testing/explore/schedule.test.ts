// Tests that the objects of a schedule are recognized, and that they hide no other difference.

import t from 'tap'
import {
  describeFacts,
  findAnomalies,
  findSchedule,
  learnReference,
  msUntilLead
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

const startMs = 1_800_000_000_000
const at = second => ({
  metadata: { creationTimestamp: new Date(startMs + 1_000 * second).toISOString().replace('.000', '') }
})

/** The Widget is created at second 20, and a Job at each of the `seconds`. The three newest are kept. */
function runWith(seconds, { schedule = undefined, status = {} } = {}) {
  const s = new RunScript()
  s.facts.schedule = schedule
  s.step('start')
  s.step('create')
  s.user.put('Widget web', at(20))
  const names = seconds.map(second => `web-${30_000_000 + second}`)
  for (const [index, name] of names.entries()) {
    s.operator.put(`Job ${name}`, at(seconds[index]))
    if (index >= 3) s.operator.remove(`Job ${names[index - 3]}`)
    s.operator.put('Widget web', {
      status: { active: names.slice(0, index + 1).map(name => ({ name })), phase: 'Running', ...status }
    })
  }
  return s.run()
}

const schedule = findSchedule(runWith([60, 121, 180, 240]), 4)

t.test('a schedule needs enough creations at even intervals', async t => {
  const shared = { keys: ['Job default/web-*'], fields: ['Widget default/web .status.active'], periodMs: 60_000 }
  t.strictSame(schedule, { ...shared, anchorMs: startMs + 240_000, delayMs: 0 })
  t.strictSame(findSchedule(runWith([80, 140, 200, 260]), 4), { ...shared, delayMs: 60_000 })
  for (const seconds of [
    [60, 120, 180],
    [30, 40, 60, 100],
    [20, 20, 21, 21]
  ])
    t.equal(findSchedule(runWith(seconds), 4), undefined)
})

t.test('one late tick does not hide a schedule', async t => {
  t.match(findSchedule(runWith([60, 175, 180, 240, 300, 360, 420, 480]), 6), { periodMs: 60_000, delayMs: 0 })
})

t.test('a step begins two seconds before a tick, at any time of day', async t => {
  t.strictSame(
    [0, 58, 59, 3_610].map(second => msUntilLead(schedule, startMs + 1_000 * second)),
    [58_000, 0, 59_000, 48_000]
  )
})

t.test('later ticks are no difference, but a duplicate, a missing Job and a wrong status are', async t => {
  const reference = learnReference([[60], [60, 120], [120]].map(seconds => runWith(seconds, { schedule })))
  const keysOf = (seconds, status?) =>
    findAnomalies(reference, runWith(seconds, { schedule, status })).map(({ key }) => key)
  t.strictSame(keysOf([60, 120, 180, 240, 300]), [])
  t.strictSame(keysOf([60, 61, 120]), ['extra:job:default/web-*'])
  t.strictSame(keysOf([]), ['missing:job:default/web-*'])
  t.strictSame(keysOf([60, 120], { phase: 'Degraded' }), ['differs:widget:default/web:status.phase:wrong'])
  t.match(
    describeFacts(reference, 0)[2],
    /creates Job default\/web-\* every 1m.* ignores Widget default\/web .status.active/
  )
})

t.test('the ticks during a rest are no write loop', async t => {
  const reference = learnReference([1, 2, 3].map(() => runWith([60], { schedule })))
  const run = runWith(
    Array.from({ length: 20 }, (_, tick) => 60 * (tick + 1)),
    { schedule }
  )
  t.strictSame(
    findAnomalies(reference, {
      ...run,
      plan: { kind: 'rest', step: 'create' },
      fired: { step: 'create', revision: 0 }
    }),
    []
  )
})
