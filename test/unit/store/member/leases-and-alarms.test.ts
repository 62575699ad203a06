import t from 'tap'
import { findCorruptMembers } from '../../../../lib/store/member/index.js'
import {
  acknowledgeLastAppend,
  type MemberHarness,
  peers,
  self,
  startLeader,
  startSingleMember
} from './member-harness.js'

const encoder = new TextEncoder()

function sendAndSettle(harness: MemberHarness, type: string, body?: unknown): any {
  const id = harness.deliver(type, body)
  for (let turn = 0; turn < 3; turn++) harness.settle()
  return harness.responseTo(id) ?? harness.failureOf(id)
}
const grant = (harness: MemberHarness, id: number, ttlSeconds: number): any =>
  sendAndSettle(harness, 'grantLease', { id, ttlSeconds })
const renew = (harness: MemberHarness, id: number): any => sendAndSettle(harness, 'keepAliveLease', { id })
const putWithLease = (harness: MemberHarness, key: string, lease: number): any =>
  sendAndSettle(harness, 'txn', {
    compares: [],
    success: [{ type: 'put', key, value: encoder.encode('v'), lease }],
    failure: []
  })
const advanceTime = (harness: MemberHarness, ms: number): void => harness.tick(Math.ceil(ms / 25))
const keys = (harness: MemberHarness): string[] =>
  sendAndSettle(harness, 'range', { key: '\0', end: '\0' }).kvs.map((kv: { key: string }) => kv.key)

t.test('a lease expires one TTL after its last renewal, and its keys are deleted in one revision', async t => {
  const harness = startSingleMember()
  t.hasStrict(grant(harness, 7, 10), { id: 7, ttlSeconds: 10, revision: 1 })
  t.hasStrict(grant(harness, 7, 10), {
    code: 'lease exists',
    definite: true,
    detail: 'etcdserver: lease already exists'
  })
  const chosen = grant(harness, 0, 100)
  t.ok(Number.isSafeInteger(chosen.id) && chosen.id > 0, 'the store chooses an id')
  for (const key of ['b', 'a']) putWithLease(harness, key, 7)
  putWithLease(harness, 'c', chosen.id)
  t.hasStrict(putWithLease(harness, 'd', 99), {
    code: 'lease not found',
    detail: 'etcdserver: requested lease not found'
  })
  t.hasStrict(sendAndSettle(harness, 'lease', { id: 7, keys: true }), {
    grantedTtlSeconds: 10,
    remainingTtlSeconds: 10,
    keys: ['a', 'b']
  })
  advanceTime(harness, 9_000)
  t.hasStrict(renew(harness, 7), { ttlSeconds: 10 })
  advanceTime(harness, 9_000)
  t.strictSame(keys(harness), ['a', 'b', 'c'], 'the renewed lease keeps its keys')
  t.hasStrict(sendAndSettle(harness, 'leases').ids, [7, chosen.id])
  advanceTime(harness, 1_100)
  t.strictSame(keys(harness), ['c'])
  t.equal(sendAndSettle(harness, 'revision').revision, 5, 'the three puts and the expiry take one revision each')
  t.hasStrict(renew(harness, 7), { ttlSeconds: 0 })
  t.match(sendAndSettle(harness, 'lease', { id: 7, keys: true }), {
    grantedTtlSeconds: 0,
    remainingTtlSeconds: -1,
    keys: { length: 0 }
  })
  t.hasStrict(sendAndSettle(harness, 'revokeLease', { id: 7 }), { code: 'lease not found' })
  t.hasStrict(sendAndSettle(harness, 'revokeLease', { id: chosen.id }), { revision: 6 })
  t.strictSame(keys(harness), [])
})

t.test('a grant with an invalid lease ID or TTL is rejected, and a short TTL is raised to the minimum', async t => {
  const harness = startSingleMember(undefined, { electionTimeoutMs: 1_000 })
  t.hasStrict(grant(harness, 1, 0), { ttlSeconds: 2 }, 'the minimum TTL is 2 s, as in etcd')
  for (const [id, ttlSeconds, code] of [
    [2 ** 53, 10, 'invalid'],
    [-1, 10, 'invalid'],
    [1.5, 10, 'invalid'],
    [2, 0.5, 'invalid'],
    [2, 9_000_000_001, 'lease ttl too large']
  ] as const)
    t.hasStrict(
      grant(harness, id, ttlSeconds),
      { code, definite: true },
      `a lease with ID ${id} and TTL ${ttlSeconds} is rejected`
    )
})

t.test('renewing an expired lease revokes it before the response is sent', async t => {
  const harness = startSingleMember()
  grant(harness, 7, 10)
  harness.nowMs += 10_000 // The clock advances without firing any timers, so the lease is not revoked yet.
  const from = harness.effects.length
  t.hasStrict(renew(harness, 7), { ttlSeconds: 0 })
  t.ok(
    harness.summarizeEffects(from).indexOf('save') <
      harness.summarizeEffects(from).findIndex(summary => summary.startsWith('answer')),
    'the revocation is saved before the response is sent'
  )
})

t.test('after a restart, a lease has the TTL from its latest checkpoint or renewal', async t => {
  const harness = startSingleMember(undefined, { leaseCheckpointEveryMs: 10_000 })
  grant(harness, 1, 100)
  grant(harness, 2, 100)
  advanceTime(harness, 61_000)
  const from = harness.effects.length
  t.hasStrict(renew(harness, 2), { ttlSeconds: 100 })
  const summaries = harness.summarizeEffects(from)
  t.ok(
    summaries.indexOf('save') >= 0 &&
      summaries.indexOf('save') < summaries.findIndex(summary => summary.startsWith('answer')),
    summaries.join()
  )
  const restarted = startSingleMember(harness.disk, undefined, 2)
  const remainingSeconds = sendAndSettle(restarted, 'lease', { id: 1 }).remainingTtlSeconds
  t.ok(
    remainingSeconds > 30 && remainingSeconds < 52,
    `a lease with 39 s left resumes from a checkpoint that is at most 12 s old (${remainingSeconds} s remain)`
  )
  t.ok(
    sendAndSettle(restarted, 'lease', { id: 2 }).remainingTtlSeconds > 95,
    'the renewed lease has its full TTL after the restart'
  )
})

t.test('a compaction at a negative revision is rejected as already compacted', async t => {
  t.hasStrict(sendAndSettle(startSingleMember(), 'compact', { revision: -1 }), { code: 'compacted', definite: true })
})

t.test('a lease that is not renewed expires despite frequent leader changes', async t => {
  let harness = startSingleMember()
  grant(harness, 1, 60)
  let livedMs = 0
  for (let incarnation = 2; incarnation < 12; incarnation++) {
    advanceTime(harness, 15_000)
    livedMs += 15_000
    harness = startSingleMember(harness.disk, undefined, incarnation)
    if (sendAndSettle(harness, 'leases').ids.length === 0) break
  }
  t.ok(
    livedMs >= 60_000 && livedMs <= 90_000,
    `a 60 s lease lasts 60 to 90 s with a new leader every 15 s (it lasted ${livedMs / 1000} s)`
  )
})

t.test('a leader only renews a lease after a majority confirms its leadership', async t => {
  const harness = startLeader()
  const granted = harness.deliver('grantLease', { id: 7, ttlSeconds: 10 })
  harness.settle()
  acknowledgeLastAppend(harness)
  t.hasStrict(harness.responseTo(granted), { id: 7 })
  const [renewal, lookup] = [harness.deliver('keepAliveLease', { id: 7 }), harness.deliver('lease', { id: 7 })]
  harness.settle()
  t.equal(harness.responseTo(renewal), undefined, 'the renewal waits for a majority')
  harness.deliverRaft({ type: 'heartbeat', from: peers[1], to: self, term: 99, commit: 0, round: 1 })
  harness.settle()
  for (const id of [renewal, lookup]) t.hasStrict(harness.failureOf(id), { code: 'no leader', definite: true })
  harness.deliver('keepAliveLease', { id: 7 })
  t.hasStrict(
    harness.effects.at(-1),
    { kind: 'ask', to: peers[1], type: 'renewLease' },
    'the deposed leader forwards renewals to the new leader'
  )
  const forwarded = harness.deliver('renewLease', { id: 7 })
  t.hasStrict(
    harness.failureOf(forwarded),
    { code: 'no leader', definite: true },
    'a forwarded renewal is not forwarded again'
  )
})

t.test('the NOSPACE alarm blocks growth, the CORRUPT alarm blocks all changes, and both survive a restart', async t => {
  const harness = startSingleMember()
  grant(harness, 7, 1000)
  putWithLease(harness, 'a', 7)
  const alarm = (action: string, fields: object = {}): any => sendAndSettle(harness, 'alarms', { action, ...fields })
  const full = { member: 'control-1/store', alarm: 'noSpace' }
  const corrupt = { member: 'control-2/store', alarm: 'corrupt' }
  const remove = (): any =>
    sendAndSettle(harness, 'txn', { compares: [], success: [{ type: 'delete', key: 'a' }], failure: [] })
  t.strictSame(alarm('activate', full).alarms, [full])
  t.hasStrict(putWithLease(harness, 'b', 7), {
    code: 'no space',
    detail: 'etcdserver: mvcc: database space exceeded',
    definite: true
  })
  t.hasStrict(grant(harness, 8, 10), { code: 'no space' })
  t.hasStrict(remove(), { succeeded: true }, 'a delete succeeds during a NOSPACE alarm')
  t.hasStrict(sendAndSettle(harness, 'compact', { revision: 2 }), { revision: 3 })
  t.strictSame(alarm('activate', corrupt).alarms, [corrupt])
  t.hasStrict(remove(), { code: 'corrupt', detail: 'etcdserver: corrupt cluster' })
  t.hasStrict(sendAndSettle(harness, 'revokeLease', { id: 7 }), { code: 'corrupt' })
  t.strictSame(alarm('get').alarms, [full, corrupt])
  t.strictSame(sendAndSettle(startSingleMember(harness.disk, undefined, 2), 'alarms', { action: 'get' }).alarms, [
    full,
    corrupt
  ])
  t.strictSame(alarm('deactivate', { alarm: 'corrupt' }).alarms, [corrupt])
  t.strictSame(alarm('deactivate').alarms, [full])
  t.hasStrict(putWithLease(harness, 'b', 7), { succeeded: true })
})

t.test("the leader raises a CORRUPT alarm for a member whose hash differs from the majority's", async t => {
  const harness = startLeader({ corruptionCheckEveryMs: 5000 })
  const acknowledgeHeartbeats = (): void => {
    const term = harness.sentRaftMessages().at(-1)?.term ?? 1
    for (const peer of peers) harness.deliverRaft({ type: 'heartbeatResponse', from: peer, to: self, term, round: 0 })
  }
  for (
    let at = 0;
    at < 210 && !harness.effects.some(({ kind, type }: any) => kind === 'ask' && type === 'hash');
    at++
  ) {
    harness.tick()
    acknowledgeHeartbeats()
  }
  const hashRequestId = harness.deliver('hash', { revision: 0 })
  const { hash, revision, compactRevision } = harness.responseTo(hashRequestId)
  t.ok(
    harness.reply(peers[0], 'hash', { hash, revision, compactRevision }),
    "the leader requests the first peer's hash"
  )
  t.ok(
    harness.reply(peers[1], 'hash', { hash: hash + 1, revision, compactRevision }),
    "the leader requests the second peer's hash"
  )
  harness.settle()
  t.hasStrict(harness.logs('corrupt member'), [{ member: peers[1] }])
  acknowledgeLastAppend(harness)
  const put = harness.write('a')
  t.hasStrict(harness.failureOf(put), { code: 'corrupt', definite: true })
})

t.test('a corrupt member is only identified if a majority agrees on another hash', async t => {
  const cases: readonly [readonly (readonly [string, number])[], number, readonly string[]][] = [
    [[['a', 1]], 3, []],
    [
      [
        ['a', 1],
        ['b', 1],
        ['c', 1]
      ],
      3,
      []
    ],
    [
      [
        ['a', 1],
        ['b', 2],
        ['c', 1]
      ],
      3,
      ['b']
    ],
    [
      [
        ['a', 1],
        ['b', 2],
        ['c', 2]
      ],
      3,
      ['a']
    ],
    [
      [
        ['a', 1],
        ['b', 2]
      ],
      3,
      ['']
    ],
    [
      [
        ['a', 1],
        ['b', 2],
        ['c', 3]
      ],
      3,
      ['']
    ],
    [
      [
        ['a', 1],
        ['b', 2],
        ['c', 1],
        ['d', 3]
      ],
      5,
      ['']
    ]
  ]
  for (const [hashes, members, corrupt] of cases)
    t.strictSame(findCorruptMembers(new Map(hashes), members), corrupt, JSON.stringify(hashes))
})
