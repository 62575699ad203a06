// Tests which lines of an operator's log count as an error that lasts.

import t from 'tap'
import { findLoggedErrors, learnReference } from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

function runWith(line: string, count: number) {
  const s = new RunScript()
  s.step('create')
  s.operator.put('Secret web', { data: { password: btoa('swordfish') } })
  s.facts.log = `${line.replaceAll('#', String(s.number))}\n`.repeat(count)
  return s.run()
}

function lastingErrors(line: string, { early = 2, late = 1, ignore = [] } = {}) {
  const runs = [1, 2, 3].map(() => runWith(line, early))
  return findLoggedErrors(learnReference(runs, { ignore }), [runWith(line, late)]).filter(({ isBlocked }) => isBlocked)
}

t.test('an error has the same id in the formats of common loggers', async t => {
  for (const line of [
    '{"level":"error","ts":#,"msg":"Reconciler error","reconcileID":"a#","error":"no file #"}',
    '{"level":50,"time":#,"msg":"no file"}',
    '2027-01-02T10:00:#Z\tERROR\tReconciler error\t{"reconcileID": "a#", "error": "no file"}',
    '2027-01-02T10:00:#Z\terror\tno file\r',
    'E0102 10:00:00.#   12 controller.go:316] "Reconciler error" err="no file" name="web"',
    'E0102 10:00:00.#   12 controller.go:316] no file',
    'time="#" level=error msg="no file"',
    '\x1b[31mERRO\x1b[0m[00#] no file',
    '[2027-01-02 10:00:00,#] kopf.objects [ERROR   ] no file'
  ])
    t.equal(lastingErrors(line)[0]?.id, 'error:no-file', line)
  t.equal(lastingErrors('TypeError: no file')[0]?.id, 'error:typeerror-no-file')
})

t.test('other levels, stack traces and conflicts are no errors', async t => {
  for (const line of [
    '{"level":"info","msg":"retrying after an ERROR","error":"no file"}',
    '2027-01-02T10:00:00Z\tDEBUG\tevents\tfailed to read',
    'W0102 10:00:00.1   12 reflector.go:1] failed to list',
    '    at onError (file.js:1)',
    'github.com/go-logr/zapr.(*zapLogger).Error',
    'reconciled: failed=0 error=<nil>',
    'ERROR Operation cannot be fulfilled: the object has been modified'
  ])
    t.strictSame(lastingErrors(line), [], line)
})

t.test('an error does not count if it ends, is logged once by each process, or is ignored', async t => {
  t.strictSame(lastingErrors('ERROR no file', { early: 20, late: 0 }), [])
  t.strictSame(lastingErrors('ERROR no file', { early: 1, late: 1 }), [])
  t.strictSame(lastingErrors('ERROR no file', { ignore: ['no f*e'] }), [])
})

t.test('an error is reported without the values of Secrets', async t => {
  t.hasStrict(lastingErrors('ERROR bad login swordfish'), [
    { id: 'error:bad-login-secret', lines: ['bad login <secret>'] }
  ])
})
