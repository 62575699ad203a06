// Tests when a plan may continue the run of another plan.

import t from 'tap'
import { comesAfter, endsLike, hasFullyRecovered, learnReference, mergeSteps, type PlanKind } from '../../lib/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

type Work = (script: RunScript) => unknown
const noop: Work = () => {}

function runWith(work: Work, kind?: PlanKind) {
  const s = new RunScript()
  s.step('start')
  s.step('create')
  s.user.put('Widget web', { spec: { size: 1, enabled: false } })
  s.operator.put('Service web', { spec: { port: 80, enabled: false } })
  s.step('change')
  if (kind !== undefined) s.fire()
  work(s)
  return s.run(kind && { kind, step: 'change' })
}

const { reference } = learnReference([1, 2, 3].map(() => runWith(noop)))

t.test('a run is continued only if it is healthy and has left no trace', async t => {
  const rows: [title: string, Work, afterFault: boolean, afterEdit: boolean][] = [
    ['no difference', noop, true, true],
    ['a failed request', s => s.fail('update', 'services', 500), true, true],
    ['a recreated child', s => s.operator.replace('Service web'), false, true],
    ['another spec', s => s.operator.put('Widget web', { spec: { size: 2 } }), false, false],
    ['a wrong field', s => s.operator.put('Service web', { spec: { port: 81 } }), false, false],
    ['a retained claim', s => s.operator.put('PersistentVolumeClaim web'), false, false],
    ['an exit', s => s.facts.exits.push({ step: 'change', code: 1, output: '' }), false, false],
    ['a panic', s => Object.assign(s.facts, { log: 'panic: nil map' }), false, false],
    ['a step that never settles', s => s.record({ isAtRest: false }), false, false],
    ['a missed step', s => s.record({ isUnseen: true }), false, false],
    ['a rejected step', s => s.record({ refusal: 'invalid' }), false, false],
    ['a restart after the step', s => s.restart(), false, false]
  ]
  for (const [title, work, ...expected] of rows)
    t.strictSame(
      [hasFullyRecovered(reference, runWith(work, 'refuse')), endsLike(reference, runWith(work), runWith(noop))],
      expected,
      title
    )
})

t.test("a dropped false is no trace in the user's spec, but it is one in a child", async t => {
  const dropFrom = (key: string) => runWith(s => s.operator.put(key, { spec: { enabled: null } }))
  t.ok(endsLike(reference, dropFrom('Widget web'), runWith(noop)))
  t.notOk(endsLike(reference, dropFrom('Service web'), runWith(noop)))
})

t.test('a run with a lasting fault or without a plan is never continued', async t => {
  for (const kind of ['kill', 'down', 'leader', 'upgrade', 'rest', 'silent', 'old-list', 'drift', undefined] as const)
    t.notOk(hasFullyRecovered(reference, runWith(noop, kind)), kind)
})

t.test('only a plan for a later step continues a run, unless it is an upgrade', async t => {
  const rows = [
    ['kill', 'delete', true],
    ['kill', 'change', false],
    ['kill', 'create', false],
    ['upgrade', 'delete', false]
  ] as const
  for (const [kind, step, expected] of rows) t.equal(comesAfter({ kind, step }, runWith(noop)), expected, `${kind}:${step}`)
})

t.test('merged steps keep their writes and the last state, but not the failed requests of an earlier plan', async t => {
  const [, first, second] = runWith(s => [s.operator.put('Secret web'), s.fail('update', 'services', 422)]).steps
  const [requests, changes] = [
    [...first.requests, second.requests[0]],
    [...first.changes, ...second.changes]
  ]
  t.strictSame(mergeSteps(first, [second]), { ...first, requests, changes, objects: second.objects })
  t.strictSame(mergeSteps(first, []), first)
})
