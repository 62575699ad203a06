// Tests when a plan may continue the run of another plan.

import t from 'tap'
import {
  continuationCost,
  endsLike,
  findReusableEnd,
  learnReference,
  mergeSteps,
  type PlanKind
} from '../../../../lib/testing/explore/analysis/index.js'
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

const reference = learnReference([1, 2, 3].map(() => runWith(noop)))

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
      [
        findReusableEnd(reference, runWith(work, 'refuse')) !== undefined,
        endsLike(reference, runWith(work), runWith(noop))
      ],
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
  for (const kind of ['leader', 'upgrade', 'rest', 'silent', 'drift', undefined] as const)
    t.equal(findReusableEnd(reference, runWith(noop, kind)), undefined, kind)
})

t.test("a run's end says whether the operator has restarted, and whether its last step has notes", async t => {
  const end = {
    steps: ['start', 'create', 'change'],
    lastStep: 'change',
    hasRestarted: false,
    hasNotesInLastStep: false
  }
  const kill: Work = s => Object.assign(s.facts, { marks: [{ what: 'ended' }] })
  const repeatCommand: Work = s => [s.exec('web-0', 'reload'), s.exec('web-0', 'reload')]
  const withCommand = learnReference([1, 2, 3].map(() => runWith(s => s.exec('web-0', 'reload'))))
  t.strictSame(findReusableEnd(reference, runWith(noop, 'refuse')), end)
  t.strictSame(findReusableEnd(reference, runWith(kill, 'kill')), { ...end, hasRestarted: true })
  t.strictSame(findReusableEnd(withCommand, runWith(repeatCommand, 'refuse')), { ...end, hasNotesInLastStep: true })
})

t.test('a plan continues a run that has not passed its fault, and needs the memory unless it erases it', async t => {
  const end = { steps: ['start', 'create', 'change', 'delete', 'again'], lastStep: 'change' }
  const rows = [
    ['refuse', 'delete', {}, 0],
    ['refuse', 'again', {}, 1],
    ['refuse', 'change', {}, undefined],
    ['refuse', 'delete', { hasNotesInLastStep: true }, 0],
    ['refuse', 'delete', { hasRestarted: true }, undefined],
    ['kill', 'delete', {}, 0.5],
    ['kill', 'delete', { hasRestarted: true }, 0],
    ['kill', 'change', { hasRestarted: true }, undefined],
    ['drift', 'change', {}, 0],
    ['drift', 'change', { hasNotesInLastStep: true }, undefined],
    ['drift', 'change', { hasRestarted: true }, undefined],
    ['old-list', 'change', { hasRestarted: true }, 0],
    ['old-list', 'delete', { hasRestarted: true }, 1],
    ['old-list', 'create', {}, undefined],
    ['upgrade', 'delete', {}, undefined]
  ] as const
  for (const [kind, step, facts, expected] of rows)
    t.equal(continuationCost({ kind, step }, { ...end, ...facts }), expected, `${kind}:${step} ${Object.keys(facts)}`)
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
