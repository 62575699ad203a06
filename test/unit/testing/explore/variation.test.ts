// Tests that what varies without faults is masked and reported, while progress is not.

import t from 'tap'
import {
  findAnomalies,
  findReferenceDefects,
  learnReference,
  stateFingerprint
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

type Tick = (s: RunScript, count: number) => unknown

function ticking(tick: Tick, { ticks = 8, everyMs = 30_000, step = {} } = {}) {
  const s = new RunScript()
  s.step('start')
  s.step('create', step)
  s.user.put('Widget web')
  s.operator.put('Secret web')
  for (let count = 0; count < ticks; count++) {
    s.nowMs += everyMs
    tick(s, count)
  }
  return s.run()
}

const referenceOf = (tick: Tick, options = {}) => learnReference([1, 2, 3].map(() => ticking(tick, options)))
const setStatus = (s: RunScript, status: object) => s.operator.put('Widget web', { status })
const setReady = (s: RunScript, isReady: boolean) =>
  setStatus(s, { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] })
const counter: Tick = (s, checks) => setStatus(s, { checks })
const recreate: Tick = s => s.operator.replace('Secret web')
const ready = 'Widget default/web .status.conditions[Ready].status'
const overdue = { step: { overdueAtMs: 60_000 } }

t.test('a field is masked if it keeps changing while nothing else happens', async t => {
  const rows: [title: string, tick: Tick, masks: string[], options?: object][] = [
    ['a counter', counter, ['Widget default/web .status.checks']],
    [
      'a label',
      (s, rv) => s.operator.put('Secret web', { metadata: { labels: { rv } } }),
      ['Secret default/web .metadata.labels.rv']
    ],
    [
      'a list that grows',
      (s, count) => setStatus(s, { log: Array(count).fill({ ok: 'yes' }) }),
      ['Widget default/web .status.log']
    ],
    ['a condition that flips slowly', (s, count) => setReady(s, count % 2 === 0), [ready]],
    ['a condition that flips in a loop', s => [false, true, false, true].map(value => setReady(s, value)), [ready]],
    ['a condition that each reconcile resets', s => [false, true].map(value => setReady(s, value)), []],
    ['a count of replicas', (s, replicas) => setStatus(s, { replicas, message: `${replicas} are up` }), []],
    ['a burst', counter, [], { everyMs: 50 }],
    ['a counter during a rollout', (s, count) => [counter(s, count), recreate(s, count)], []],
    ['an object that is recreated in an overdue step', recreate, ['Secret default/web'], overdue],
    ['slow progress in an overdue step', (s, count) => s.operator.put(`Pod web-${count}`), [], overdue]
  ]
  for (const [title, tick, masks, options] of rows) t.strictSame(referenceOf(tick, options).masks, masks, title)
})

t.test('a changing field keeps a step from ending only until it is recognized, or if a fault causes it', async t => {
  const isActivity = (ticks: number, options = {}) => {
    const run = ticking(counter, { ticks })
    const [start, step] = run.steps
    const objects = step.objects.map(object =>
      object.kind === 'Widget' ? { ...object, status: { checks: 99 } } : object
    )
    return (
      stateFingerprint(run, options) !== stateFingerprint({ ...run, steps: [start, { ...step, objects }] }, options)
    )
  }
  t.equal(isActivity(2), true)
  t.equal(isActivity(4), false)
  t.equal(isActivity(1, { reference: referenceOf(counter) }), false)
  t.equal(isActivity(1, { ignore: ['.status.checks'] }), false)
  t.equal(isActivity(8, { reference: referenceOf(counter, { ticks: 1 }) }), true)
})

t.test('an object that is recreated without end is a finding', async t => {
  t.hasStrict(findReferenceDefects(referenceOf(recreate, overdue), []), [
    { id: 'recreated:secret:default/web', verdict: 'finding' }
  ])
})

t.test('without a majority, a race is one finding and hides no other bug', async t => {
  const racing = (replicas: number, more = _ => {}) => ticking(s => [setStatus(s, { replicas }), more(s)], { ticks: 1 })
  const runs = [1, 2, 3, 4, 5, 6].map(replicas => racing(replicas))
  t.equal(learnReference(runs), undefined)
  const reference = learnReference(runs, { needsMajority: false })
  const ids = findReferenceDefects(reference, []).map(({ id }) => id)
  t.strictSame(ids, ['varies:widget:default/web.status.replicas'])
  t.strictSame(findAnomalies(reference, racing(7)), [])
  const faulty = racing(7, s => s.operator.remove('Secret web'))
  t.hasStrict(findAnomalies(reference, faulty), [{ key: 'missing:secret:default/web' }])
})
