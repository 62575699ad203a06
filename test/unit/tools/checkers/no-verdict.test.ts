// Tests that a history without evidence does not pass, and that a shortened list of violations gives its total.

import t from 'tap'
import {
  checkHistory,
  checkInvariants,
  countViolations,
  type DecodedHistory,
  decodeHistory,
  InvariantChecker
} from '../../../../lib/tools/checkers/index.js'

const check = (kind: string, lines: readonly object[] = []) =>
  checkHistory(
    decodeHistory(
      [{ format: 'kabuki history', version: 1, kind }, ...lines].map(line => JSON.stringify(line))
    ) as DecodedHistory
  )
const write = { op: 'write', client: 'a', key: 'k', from: 1, until: 2, value: 'v' }

t.test('a history without a successful operation is undecided', async t => {
  for (const kind of ['register', 'store', 'api', 'lease', 'auth']) t.equal(check(kind).verdict, 'unknown', kind)
  for (const outcome of ['failed', 'unknown'])
    t.equal(check('register', [{ ...write, outcome }]).verdict, 'unknown', outcome)
  t.equal(check('register', [{ ...write, outcome: 'ok' }]).verdict, 'passed')
})

t.test('an async invariant is rejected', async t => {
  t.throws(
    () => checkInvariants({ late: (async () => 'wrong') as never }, new InvariantChecker({}).snapshot),
    /must not be async/
  )
})

t.test('a shortened list of violations gives the total', async t => {
  const { violations } = check(
    'register',
    Array.from({ length: 50 }, (_, at) => ({ ...write, op: 'read', key: `k${at}`, outcome: 'ok' }))
  )
  t.strictSame([violations.length, countViolations(violations)], [20, 50])
  t.match(violations.at(-1)?.excerpt, /20 of 50 such violations/)
})
