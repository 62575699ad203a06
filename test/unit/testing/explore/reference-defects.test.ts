// Tests the bugs that every run has, and that failed calls to an application are not blamed on the operator.

import t from 'tap'
import {
  accountForFailedCalls,
  findReferenceDefects,
  learnReference
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

function runWith(onDelete, onCreate = _ => {}) {
  const s = new RunScript()
  s.step('start')
  s.step('create')
  s.user.put('Widget web')
  s.operator.put('ConfigMap web')
  onCreate(s)
  s.step('delete', { ms: 3_000 })
  onDelete(s)
  return s.run()
}

const referenceOf = (...works) => learnReference([1, 2, 3].map(() => runWith(...works)))
const defectsOf = (work, ...patientWork) =>
  findReferenceDefects(
    referenceOf(work),
    patientWork.map(item => runWith(item))
  ).map(({ id, verdict }) => `${verdict} ${id}`)
const finalize = (finalizer: string) => s =>
  s.user.put('Widget web', { metadata: { deletionTimestamp: s.time(), finalizers: [finalizer] } })
const stuck = finalize('example.com/clean')
const deleted = s => s.user.remove('Widget web')

t.test('a finalizer is reported only if it is still stuck after the full timeout', async t => {
  t.strictSame(defectsOf(stuck), ['unconfirmed stuck:widget:default/web'])
  t.strictSame(defectsOf(stuck, stuck), ['finding stuck:widget:default/web'])
  t.strictSame(defectsOf(stuck, deleted), [])
  t.strictSame(defectsOf(finalize('foregroundDeletion')), [])
})

t.test('a write loop is reported, but a heartbeat is not', async t => {
  const writes = (length: number) => s =>
    Array.from({ length }, () => s.operator.put('ConfigMap web', { data: { at: s.time() } }))
  t.strictSame(defectsOf(writes(60), writes(60)), ['finding restless:update.configmaps.default/web'])
  t.strictSame(defectsOf(writes(3)), [])
  const counting = s => Array.from({ length: 60 }, (_, count) => s.operator.put('ConfigMap web', { data: { count } }))
  const countWith = (pattern: string) =>
    findReferenceDefects(learnReference(referenceOf(counting).runs, { ignore: [pattern] }), []).length
  t.strictSame(
    [countWith('.data.count'), countWith('.data.other')],
    [0, 1],
    'a loop in an ignored field is not reported'
  )
})

t.test('a denied request is reported', async t => {
  const denied = { verb: 'list', apiGroup: '', resource: 'secrets', subresource: '', namespace: '', name: '' }
  t.strictSame(
    defectsOf(s => s.record({ requests: [{ ...denied, denied, changes: [] }] })),
    ['finding denied:list:secrets']
  )
})

t.test('failed calls excuse a command that varies without faults, but not one that only a fault changes', async t => {
  const call = s => s.record({ failedCalls: [{ target: 'db.default:5432', reason: 'simulated' }] })
  const finding = { verdict: 'finding', step: 'delete', lines: [], plan: {}, run: runWith(call) }
  const verdictOf = (id: string, times: number) =>
    accountForFailedCalls(referenceOf(deleted, call), { ...finding, id, withoutFault: { times, of: 9 } }).verdict
  t.strictSame([verdictOf('not-run:exec', 3), verdictOf('also-run:exec', 1)], ['note', 'note'])
  t.strictSame([verdictOf('not-run:exec', 0), verdictOf('differs:pod', 3)], ['finding', 'finding'])
})

t.test('failed calls excuse a difference, unless the operator does its work despite them', async t => {
  const call = s => s.record({ failedCalls: [{ target: 'db.default:5432', reason: 'simulated' }] })
  const finding = { id: 'x', verdict: 'finding', step: 'delete', lines: [], change: {}, run: runWith(call) }
  const [quiet, calling] = [referenceOf(deleted), referenceOf(deleted, call)]
  t.match(accountForFailedCalls(quiet, finding), {
    verdict: 'note',
    isBlocked: true,
    why: /db.default:5432.*pods are simulated/
  })
  t.equal(accountForFailedCalls(calling, finding).verdict, 'finding')
  t.equal(accountForFailedCalls(quiet, finding, runWith(call).steps).verdict, 'finding')
  const telemetry = s => s.record({ failedCalls: [{ target: 'lookup of example.com', reason: 'isolated' }] })
  t.equal(accountForFailedCalls(referenceOf(deleted, telemetry), finding).verdict, 'note')
  t.equal(accountForFailedCalls(calling, { ...finding, mayNeedApplication: true }).verdict, 'note')
  t.equal(accountForFailedCalls(quiet, { ...finding, lines: ['panic: runtime error: nil'] }).verdict, 'finding')
  t.equal(accountForFailedCalls(quiet, { ...finding, run: runWith(deleted) }).verdict, 'finding')
})

t.test('a pod that keeps its old configuration is a finding, or a note if its program could reload it', async t => {
  const verdictsOf = (container, after = _ => {}) => {
    const spec = {
      restartPolicy: 'Always',
      containers: [container],
      volumes: [{ name: 'v', configMap: { name: 'web' } }]
    }
    const works = [
      s => [s.operator.put('ConfigMap web', { data: { level: 'debug' } }), after(s)],
      s => [
        s.operator.put('ConfigMap web', { data: { level: 'info' } }),
        s.kubernetes.put('Pod web-0', { spec, status: { phase: 'Running' } })
      ]
    ]
    return findReferenceDefects(referenceOf(...works), [runWith(...works)])
      .map(({ verdict }) => verdict)
      .join()
  }
  const variable = key => ({ env: [{ valueFrom: { configMapKeyRef: { name: 'web', key } } }] })
  const mount = subPath => ({ volumeMounts: [{ name: 'v', subPath }] })
  const containers = [
    { envFrom: [{ configMapRef: { name: 'web' } }] },
    variable('level'),
    mount('level'),
    mount(''),
    variable('other'),
    mount('other'),
    {}
  ]
  t.strictSame(
    containers.map(container => verdictsOf(container)),
    ['finding', 'finding', 'finding', 'note', '', '', '']
  )
  t.equal(
    verdictsOf(variable('level'), s => s.operator.replace('Pod web-0')),
    ''
  )
  t.equal(
    verdictsOf(variable('level'), s => s.exec('web-0', 'set level')),
    'note'
  )
})
