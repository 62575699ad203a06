// Tests the outcomes and waits of a search, with scripted runs in place of clusters.

import t from 'tap'
import { learnReference } from '../../lib/explore/analysis/index.js'
import { Search } from '../../lib/explore/runner/run-all-plans.js'
import { watchIdleOperator } from '../../lib/explore/runner/schedule-detection.js'
import { RunScript } from './fake-run-builder.js'

function scriptedRun(overrides = {}) {
  const s = new RunScript()
  s.step('start')
  s.step('create', overrides)
  s.user.put('Widget web')
  return s.run()
}

const { signal } = new AbortController()
const runs = [1, 2, 3].map(() => scriptedRun())
const learned = { reference: learnReference(runs).reference, runs, quietMs: 3_000 }
const searchWith = (context: object, faults: object[] = []) =>
  new Search({ options: { steps: [] }, signal, patienceMs: 65_000, deadlineMs: Number.POSITIVE_INFINITY, ...context }, learned, {
    updates: [],
    faults
  })

t.test('a plan that held nothing does not count as fired', async t => {
  const plan = { id: 'late:create', kind: 'late', step: 'create' }
  for (const [missed, outcome] of [
    [undefined, 'passed'],
    ['write', 'not-fired'],
    ['event', 'not-fired']
  ]) {
    const run = { ...scriptedRun(), plan, fired: { step: 'create', revision: 100, missed } }
    const search = searchWith({ pool: { size: 1, run: async () => ({ run }) } }, [plan])
    await search.runAll(false)
    t.match(search.planResults([]), [{ outcome, why: missed }])
  }
})

t.test('an alarm is confirmed for 125 s if waiting takes no real time, unless the user chose a time', async t => {
  const withClock = (step = {}) => ({ ...scriptedRun(step), followsClock: true })
  t.equal(searchWith({}).confirmTimeoutFor(withClock()), 125_000)
  t.equal(searchWith({}).confirmTimeoutFor(scriptedRun()), 65_000)
  t.equal(searchWith({}).confirmTimeoutFor(withClock({ failedCalls: [{}] })), 65_000)
  t.equal(searchWith({ options: { steps: [], patienceMs: 5_000 }, patienceMs: 5_000 }).confirmTimeoutFor(withClock()), 5_000)
})

t.test('the watch of an idle operator ends when skipping is slow, and begins no step after its deadline', async t => {
  let nowMs = 0
  t.capture(performance, 'now', () => nowMs)
  for (const time of ['skipped', 'real']) {
    const run = scriptedRun({ ms: 20_000 })
    async function runSpec(specOf) {
      const { route, mayBegin } = specOf()
      const at = (realMs: number, idleMs: number) => {
        nowMs = realMs
        return [route.isDone(run, idleMs), mayBegin()]
      }
      t.strictSame(at(0, 0), [false, true])
      t.strictSame(at(9_000, 15_000), [false, true])
      t.strictSame(at(11_000, 20_000), [time === 'skipped', false])
      return { run }
    }
    const context = { pool: { run: runSpec }, options: { steps: [{ name: 'create' }] }, signal }
    const { idleMs } = await watchIdleOperator(context, ['create'], { quietMs: 3_000, time, untilMs: 10_000 })
    t.equal(idleMs, 20_000, 'only the time that has passed is reported')
  }
})
