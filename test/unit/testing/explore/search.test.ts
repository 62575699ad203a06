// Tests the outcomes and waits of a search, with scripted runs in place of clusters.

import t from 'tap'
import { learnReference } from '../../../../lib/testing/explore/analysis/index.js'
import { Search } from '../../../../lib/testing/explore/runner/run-all-plans.js'
import { watchIdleOperator } from '../../../../lib/testing/explore/runner/schedule-detection.js'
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
const learned = { reference: learnReference(runs), runs, quietMs: 3_000 }
const searchWith = (context: object, faults: object[] = []) =>
  new Search(
    { options: { steps: [] }, signal, patienceMs: 65_000, deadlineMs: Number.POSITIVE_INFINITY, ...context },
    learned,
    {
      updates: [],
      faults
    }
  )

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
  t.equal(
    searchWith({ options: { steps: [], patienceMs: 5_000 }, patienceMs: 5_000 }).confirmTimeoutFor(withClock()),
    5_000
  )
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

t.test('a plan that did not fire says why', async t => {
  const write = { verb: 'update', resource: 'secrets', namespace: 'default', name: 'web', nth: 2 }
  const rows: [plan: object, facts: object, why: RegExp][] = [
    [{ kind: 'kill', write }, {}, /did not make its 2nd update of secrets default\/web/],
    [{ kind: 'conflict', write }, { hasHitTarget: true }, /got no conflict/],
    [{ kind: 'leader' }, {}, /never took the lease/],
    [{ kind: 'kill', write, step: 'later' }, {}, /step create ended in another state/]
  ]
  for (const [details, facts, why] of rows) {
    const plan = { id: 'plan', step: 'create', ...details }
    const search = searchWith({ pool: { size: 1, run: async () => ({ run: { ...scriptedRun(), plan, ...facts } }) } }, [
      plan
    ])
    await search.runAll(false)
    t.match(search.planResults([])[0].why, why)
  }
})

t.test('the progress line counts the alarms that the summary counts', async t => {
  const exits = [{ step: 'create', user: 'operator', code: 1, signal: null, output: '' }]
  const plans = ['always', 'once'].map(id => ({ id, kind: 'kill', step: 'create' }))
  const run = async specOf => {
    const { plan, isPatient } = specOf()
    const fault = plan && { plan, fired: { step: 'create', revision: 100 } }
    const crash = plan?.id === 'always' && { exits }
    return { run: { ...scriptedRun({ isAtRest: plan?.id !== 'once' || isPatient === true }), ...fault, ...crash } }
  }
  const events = []
  const search = searchWith(
    { pool: { size: 1, run }, options: { steps: [], onProgress: event => events.push(event) } },
    plans
  )
  await search.runAll(false)
  const outcomes = search.planResults(search.findings).map(({ outcome }) => outcome)
  t.strictSame(outcomes, ['alarm', 'passed'])
  t.hasStrict(events.at(-1), { done: 2, alarms: 1 })
})
