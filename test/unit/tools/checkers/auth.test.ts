// Tests that an `auth` history gets the same verdict after encoding and decoding, and how the checker handles lost
// responses.

import t from 'tap'
import { runSeed } from '../../../../lib/hosts/simulator/node/store-seed.js'
import {
  type AuthHistory,
  type AuthOperation,
  checkAuth,
  checkHistory,
  decodeHistory,
  encodeAuthHistory
} from '../../../../lib/tools/checkers/index.js'

t.test('a recorded auth history round-trips through JSON Lines and still passes', async t => {
  const { auth } = runSeed(1, {
    workload: 'auth',
    options: { forMs: 4000, faults: ['isolate', 'crashMachine'] },
    history: true
  })
  if (auth === undefined) return t.fail('the run must return an auth history')
  t.ok(auth.operations.length > 100)
  const decoded = decodeHistory(encodeAuthHistory(auth, { about: 'a run' }))
  if (typeof decoded === 'string' || decoded.kind !== 'auth') return t.fail(String(decoded))
  t.strictSame(
    [...encodeAuthHistory(decoded.history, decoded.header)],
    [...encodeAuthHistory(auth, { about: 'a run' })]
  )
  t.match(checkHistory(decoded), { verdict: 'passed', violations: { length: 0 } })
})

t.test('auth changes with an unknown outcome may take effect in any order', async t => {
  const base = { client: 'a', to: 'm', returnedUs: Number.POSITIVE_INFINITY, outcome: undefined }
  const indeterminateAdd = (us: number, name: string): AuthOperation => ({
    ...base,
    kind: 'change',
    change: { type: 'addRole', name },
    invokedUs: us
  })
  const rolesQuery = (us: number, authRevision: number, roles: readonly string[]): AuthOperation => ({
    ...base,
    kind: 'query',
    query: { type: 'roles' },
    invokedUs: us,
    returnedUs: us + 1,
    outcome: { ok: true, value: { revision: 1, authRevision, isEnabled: false, roles } }
  })
  const names = Array.from({ length: 9 }, (_, index) => `r${index}`)
  const history = (roles: readonly string[]): AuthHistory => ({
    kind: 'auth',
    operations: [
      ...names.map((name, index) => indeterminateAdd(index, name)),
      rolesQuery(100, 1 + roles.length, roles),
      rolesQuery(200, 10, names)
    ]
  })
  t.strictSame(checkAuth(history(['r1', 'r4', 'r7', 'r8'])), {
    violations: [],
    unknown: undefined,
    indeterminateResolved: 9
  })
  const { violations, unknown } = checkAuth(history(['r1', 'r4', 'x']))
  t.equal(unknown, undefined)
  t.match(violations, [{ guarantee: /^what is told of users and roles/, excerpt: /"type":"roles"/ }])
})
