// Tests the lease checker on valid histories, and on histories that violate a known guarantee. The times in the rows
// are in seconds.

import t from 'tap'
import { runSeed } from '../../../../lib/hosts/simulator/node/store-seed.js'
import {
  checkHistory,
  checkLeases,
  decodeHistory,
  encodeLeaseHistory,
  guarantees,
  type LeaseHistory,
  type LeaseOperation
} from '../../../../lib/tools/checkers/index.js'

type Row = readonly [from: number, until: number, kind: string, answer: unknown, more?: object]

const rejected = (code: string): object => ({ ok: false, error: { code, definite: true, detail: '' } })

/**
 * Builds a history from rows. A string response is a rejection code, and undefined means that the outcome is
 * indeterminate.
 */
function history(rows: readonly Row[], rest: Partial<LeaseHistory> = {}): LeaseHistory {
  const operations = rows.map(([from, until, kind, response, overrides = {}]) => ({
    client: 'c',
    to: 'm',
    id: 1,
    invokedUs: from * 1e6,
    returnedUs: response === undefined ? Number.POSITIVE_INFINITY : until * 1e6,
    kind,
    outcome:
      response === undefined
        ? undefined
        : typeof response === 'string'
          ? rejected(response)
          : { ok: true, value: response },
    ...overrides
  }))
  return { operations: operations as unknown as LeaseOperation[], clocks: { rateMax: 1, jumps: [] }, ...rest }
}

const granted: Row = [0, 0.1, 'grant', { ttlSeconds: 10 }, { ttlSeconds: 10 }]
const renewed = (at: number): Row => [at, at + 0.1, 'keepAlive', { ttlSeconds: 10 }]
const reportedExpired = (at: number): Row => [at, at + 0.1, 'keepAlive', { ttlSeconds: 0 }]
const attached: Row = [1, 1.1, 'attach', {}, { key: 'a' }]
const attachedSecond: Row = [1.2, 1.3, 'attach', {}, { key: 'b' }]
const read = (at: number, ...keys: string[]): Row => [at, at + 0.1, 'read', { keys }]
const timeToLive = (at: number, remainingTtlSeconds: number, keys: readonly string[] = []): Row => [
  at,
  at + 0.1,
  'look',
  { grantedTtlSeconds: remainingTtlSeconds < 0 ? 0 : 10, remainingTtlSeconds, keys }
]

const good: readonly [string, LeaseHistory][] = [
  ['a lease may expire after its TTL', history([granted, renewed(9), reportedExpired(19)])],
  [
    'a revoked lease may end before its TTL',
    history([granted, attached, [2, 2.1, 'revoke', {}], read(2.2), reportedExpired(3), timeToLive(4, -1)])
  ],
  [
    'an indeterminate revocation may have taken effect',
    history([granted, [2, 2.1, 'revoke', undefined], reportedExpired(3)])
  ],
  [
    'an indeterminate renewal may have had no effect',
    history([granted, [9, 9.1, 'keepAlive', undefined], reportedExpired(10.1)])
  ],
  [
    'a rejected renewal does not extend the lease',
    history([granted, [9, 9.1, 'keepAlive', 'no leader'], reportedExpired(10.1)])
  ],
  [
    'a lease is absent before it is granted',
    history([
      timeToLive(-1, -1),
      [-0.5, 0.05, 'look', { grantedTtlSeconds: 0, remainingTtlSeconds: -1, keys: [] }],
      granted,
      timeToLive(1, 8)
    ])
  ],
  [
    'a fast clock may end a lease early',
    history([granted, reportedExpired(9)], { clocks: { rateMax: 1.2, jumps: [] } })
  ],
  [
    'a clock jump may end a lease early',
    history([granted, reportedExpired(6)], { clocks: { rateMax: 1, jumps: [{ atUs: 3e6, byUs: 4e6 }] } })
  ],
  [
    'a key that is being attached may be present or absent',
    history([granted, attached, [2, 4, 'attach', {}, { key: 'b' }], read(3, 'a'), timeToLive(3, 6, ['a', 'b'])])
  ],
  ['a lease that expires on time is valid', history([granted, renewed(5), reportedExpired(16)], { steadyUs: 0 })],
  ['a lease may outlive its TTL while there is no stable leader', history([granted, timeToLive(100, 3)])]
]

const bad: readonly [string, keyof typeof guarantees, LeaseHistory][] = [
  ['expiry before the TTL is a violation', 'leaseLives', history([granted, reportedExpired(9)])],
  [
    'expiry before the TTL of the last renewal is a violation',
    'leaseLives',
    history([granted, renewed(9), reportedExpired(15)])
  ],
  [
    'a not-found error for a live lease is a violation',
    'leaseLives',
    history([granted, [2, 2.1, 'attach', 'lease not found', { key: 'a' }]])
  ],
  ['losing the key of a live lease is a violation', 'leaseLives', history([granted, attached, read(2)])],
  [
    'expiry earlier than clock drift explains is a violation',
    'leaseLives',
    history([granted, reportedExpired(8)], { clocks: { rateMax: 1.2, jumps: [] } })
  ],
  [
    'renewing a lease that was reported expired is a violation',
    'leaseGoneForEver',
    history([granted, reportedExpired(11), renewed(12)])
  ],
  [
    'a lease that exists after its revocation is a violation',
    'leaseGoneForEver',
    history([granted, [2, 2.1, 'revoke', {}], timeToLive(3, 4)])
  ],
  [
    'a key that outlives its lease is a violation',
    'leaseKeysGone',
    history([granted, attached, reportedExpired(11), read(12, 'a')])
  ],
  [
    'losing only one key of a lease is a violation',
    'leaseKeysTogether',
    history([granted, attached, attachedSecond, read(2, 'b')])
  ],
  ['omitting an attached key is a violation', 'leaseKeysTrue', history([granted, attached, timeToLive(2, 8, [])])],
  [
    'listing a key that was never attached is a violation',
    'leaseKeysTrue',
    history([granted, timeToLive(2, 8, ['z'])])
  ],
  [
    'expiry before the reported remaining TTL is a violation',
    'leaseTimeTrue',
    history([granted, timeToLive(8, 5), reportedExpired(11)])
  ],
  ['a remaining TTL above the granted TTL is a violation', 'leaseTimeTrue', history([granted, timeToLive(1, 11)])],
  [
    'a lease that lasts long after its TTL is a violation',
    'leaseEnds',
    history([granted, renewed(5), timeToLive(21, 1)], { steadyUs: 0 })
  ]
]

for (const [name, leases] of good) t.test(name, async t => t.strictSame(checkLeases(leases), []))
for (const [name, guarantee, leases] of bad) {
  t.test(name, async t => {
    const violations = checkLeases(leases)
    t.ok(
      violations.some(violation => violation.guarantee === guarantees[guarantee]),
      JSON.stringify(violations)
    )
  })
}

t.test('a recorded lease history with clock faults round-trips through JSON Lines and still passes', async t => {
  const { leases } = runSeed(1, {
    workload: 'lease',
    options: { forMs: 6000, faults: ['drift', 'jump', 'isolate'] },
    history: true
  })
  if (leases === undefined) return t.fail('the run must return a lease history')
  t.ok(leases.operations.length > 50 && leases.clocks.jumps.length > 0 && leases.steadyUs !== undefined)
  const decoded = decodeHistory(encodeLeaseHistory(leases, { about: 'a run' }))
  if (typeof decoded === 'string' || decoded.kind !== 'lease') return t.fail(String(decoded))
  t.hasStrict(decoded.history.clocks, leases.clocks)
  t.strictSame(
    [...encodeLeaseHistory(decoded.history, decoded.header)],
    [...encodeLeaseHistory(leases, { about: 'a run' })]
  )
  t.match(checkHistory(decoded), { verdict: 'passed', violations: { length: 0 } })
})
