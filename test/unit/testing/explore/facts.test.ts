// Tests that a report says only what the recorded runs show.

import t from 'tap'
import {
  describeBrokenMocks,
  describeFacts,
  describeUnreadySample,
  findAnomalies,
  learnReference
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

function runWith(work) {
  const s = new RunScript()
  s.step('start')
  s.step('create')
  s.user.put('Widget web')
  work(s)
  return s.run()
}

const referenceOf = work => learnReference([1, 2, 3].map(() => runWith(work)))
const failedCalls = [{ target: 'web:80', reason: 'simulated' }]

t.test('the facts name unready pods and failed calls', async t => {
  const factsOf = work => describeFacts(referenceOf(work), 0).join(' ')
  t.match(
    factsOf(s => [s.operator.put('Pod web-0'), s.operator.remove('Pod web-0')]),
    /pods are gone/
  )
  t.match(factsOf(String), /no pods. No connection of the operator fails/)
  t.match(
    factsOf(s => s.operator.put('Pod web-0')),
    /not ready after step create \(Pod default\/web-0\)/
  )
  t.match(
    factsOf(s => s.record({ failedCalls })),
    /Calls to web:80 fail/
  )
})

t.test('the facts quote an error in the status, without its time', async t => {
  const status = { phase: 'Failed', message: 'cannot read the key at Thu, 31 Dec 2026 16:33:20 GMT' }
  t.match(
    describeFacts(
      referenceOf(s => s.operator.put('Widget web', { status })),
      0
    ).at(-1),
    /says: cannot read the key at <time> GMT$/
  )
})

t.test('an application is blamed only if the operator may have called one', async t => {
  const describe = work =>
    describeUnreadySample(
      referenceOf(s => {
        for (const phase of ['Running', 'Pending']) s.operator.put('Widget web', { status: { phase } })
        work(s)
      })
    )
  t.match(describe(String), /went from Running to phase=Pending .* no call failed/)
  for (const work of [
    s => s.record({ failedCalls }),
    s => s.exec('web-0', 'status'),
    s => Object.assign(s.facts, { hasUnseenCalls: true })
  ])
    t.match(describe(work), /Supply a mock/)
})

t.test('a write that was made is never called missing', async t => {
  const write =
    (...versions) =>
    s =>
      versions.map(data => s.operator.put('ConfigMap web', { data }))
  const harmOf = (expected, actual) => findAnomalies(referenceOf(expected), runWith(actual))[0].symptoms[0].harm()
  t.equal(harmOf(write({ a: 'x' }), write({})), 'create configmaps default/web')
  t.equal(
    harmOf(write({}, { a: 'x' }, { b: 'y' }), write({}, { a: 'x' })),
    'update configmaps default/web, made only 1 of 2 times'
  )
  t.equal(harmOf(write({}, { a: 'x' }), write({})), 'missing write: update configmaps default/web')
})

t.test('the write that would restore a child is missing, although the operator made it before', async t => {
  const create = s => s.operator.put('ConfigMap web')
  const run = runWith(s => [create(s), s.user.remove('ConfigMap web')])
  const plan = {
    kind: 'drift',
    step: 'create',
    child: { resource: 'configmaps', namespace: 'default', name: 'web', how: 'delete' }
  }
  const fired = { step: 'create', revision: run.steps[1].changes.at(-2).revision }
  const harms = findAnomalies(referenceOf(create), { ...run, plan, fired }).flatMap(({ symptoms }) =>
    symptoms.flatMap(({ harm }) => harm?.() ?? [])
  )
  t.strictSame(harms, ['missing write after the fault: create configmaps default/web'])
})

t.test('a mock is broken if it crashes, or is ready in no pod', async t => {
  const running = { state: { running: {} } }
  const after = exitCode => ({ ...running, ready: true, lastState: { terminated: { exitCode } } })
  const rows: [title: string, statuses: object[], expected: RegExp][] = [
    ['it crashes', [after(1)], /mock of db exits with code 1/],
    ['it answers 503', [running], /mock of db never becomes ready/],
    ['the kubelet has restarted it', [after(143)], /^$/],
    ['a standby is unready', [running, { ...running, ready: true }], /^$/],
    ['a Job has failed', [{ state: { terminated: { exitCode: 1 } } }], /^$/]
  ]
  for (const [title, statuses, expected] of rows) {
    const run = runWith(s =>
      statuses.map((status, at) =>
        s.operator.put(`Pod db-${at}`, { status: { containerStatuses: [{ name: 'app', image: 'db', ...status }] } })
      )
    )
    t.match(describeBrokenMocks([run]).join(), expected, title)
  }
})
