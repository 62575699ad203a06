import t from 'tap'
import { findCorruptMembers } from '../../../lib/store/member/index.js'
import { acknowledge, alone, type Bench, leading, peers, self } from './bench.js'

const encoder = new TextEncoder()

function asked(bench: Bench, type: string, body?: unknown): any {
  const id = bench.put(type, body)
  for (let turn = 0; turn < 3; turn++) bench.settle()
  return bench.answer(id) ?? bench.failure(id)
}
const grant = (bench: Bench, id: number, ttlSeconds: number): any => asked(bench, 'grantLease', { id, ttlSeconds })
const renew = (bench: Bench, id: number): any => asked(bench, 'keepAliveLease', { id })
const attach = (bench: Bench, key: string, lease: number): any =>
  asked(bench, 'txn', { compares: [], success: [{ type: 'put', key, value: encoder.encode('v'), lease }], failure: [] })
const pass = (bench: Bench, ms: number): void => bench.tick(Math.ceil(ms / 25))
const keys = (bench: Bench): string[] => asked(bench, 'range', { key: '\0', end: '\0' }).kvs.map((kv: { key: string }) => kv.key)

t.test('a lease expires one TTL after its last renewal, and its keys are deleted in one revision', async t => {
  const bench = alone()
  t.hasStrict(grant(bench, 7, 10), { id: 7, ttlSeconds: 10, revision: 1 })
  t.hasStrict(grant(bench, 7, 10), { code: 'lease exists', definite: true, detail: 'etcdserver: lease already exists' })
  const chosen = grant(bench, 0, 100)
  t.ok(Number.isSafeInteger(chosen.id) && chosen.id > 0, 'the store chooses an id')
  for (const key of ['b', 'a']) attach(bench, key, 7)
  attach(bench, 'c', chosen.id)
  t.hasStrict(attach(bench, 'd', 99), { code: 'lease not found', detail: 'etcdserver: requested lease not found' })
  t.hasStrict(asked(bench, 'lease', { id: 7, keys: true }), { grantedTtlSeconds: 10, remainingTtlSeconds: 10, keys: ['a', 'b'] })
  pass(bench, 9_000)
  t.hasStrict(renew(bench, 7), { ttlSeconds: 10 })
  pass(bench, 9_000)
  t.strictSame(keys(bench), ['a', 'b', 'c'], 'the renewed lease keeps its keys')
  t.hasStrict(asked(bench, 'leases').ids, [7, chosen.id])
  pass(bench, 1_100)
  t.strictSame(keys(bench), ['c'])
  t.equal(asked(bench, 'revision').revision, 5, 'the three puts and the expiry take one revision each')
  t.hasStrict(renew(bench, 7), { ttlSeconds: 0 })
  t.match(asked(bench, 'lease', { id: 7, keys: true }), { grantedTtlSeconds: 0, remainingTtlSeconds: -1, keys: { length: 0 } })
  t.hasStrict(asked(bench, 'revokeLease', { id: 7 }), { code: 'lease not found' })
  t.hasStrict(asked(bench, 'revokeLease', { id: chosen.id }), { revision: 6 })
  t.strictSame(keys(bench), [])
})

t.test('a grant with an invalid lease ID or TTL is rejected, and a short TTL is raised to the minimum', async t => {
  const bench = alone()
  t.hasStrict(grant(bench, 1, 0), { ttlSeconds: 2 }, 'the minimum TTL is 2 s, as in etcd')
  for (const [id, ttlSeconds, code] of [
    [2 ** 53, 10, 'invalid'],
    [-1, 10, 'invalid'],
    [1.5, 10, 'invalid'],
    [2, 0.5, 'invalid'],
    [2, 9_000_000_001, 'lease ttl too large']
  ] as const)
    t.hasStrict(grant(bench, id, ttlSeconds), { code, definite: true }, `a lease with ID ${id} and TTL ${ttlSeconds} is rejected`)
})

t.test('a late renewal revokes the lease before it reports the lease as expired', async t => {
  const bench = alone()
  grant(bench, 7, 10)
  bench.nowMs += 10_000 // The clock advances without firing any timers, so the lease is not revoked yet.
  const from = bench.effects.length
  t.hasStrict(renew(bench, 7), { ttlSeconds: 0 })
  t.ok(
    bench.words(from).indexOf('save') < bench.words(from).findIndex(word => word.startsWith('answer')),
    'the revocation is saved before the response is sent'
  )
})

t.test('a lease resumes from its checkpoint after a restart, and a renewal clears the checkpoint before it responds', async t => {
  const bench = alone(undefined, { leaseCheckpointEveryMs: 10_000 })
  grant(bench, 1, 100)
  grant(bench, 2, 100)
  pass(bench, 61_000)
  const from = bench.effects.length
  t.hasStrict(renew(bench, 2), { ttlSeconds: 100 })
  const words = bench.words(from)
  t.ok(words.indexOf('save') >= 0 && words.indexOf('save') < words.findIndex(word => word.startsWith('answer')), words.join())
  const next = alone(bench.disk, undefined, 2)
  const left = asked(next, 'lease', { id: 1 }).remainingTtlSeconds
  t.ok(left > 30 && left < 52, `a lease with 39 s left resumes from a checkpoint that is at most 12 s old (${left} s remain)`)
  t.ok(asked(next, 'lease', { id: 2 }).remainingTtlSeconds > 95, 'the renewed lease has its full TTL after the restart')
})

t.test('a compaction at a negative revision is rejected as already compacted', async t => {
  t.hasStrict(asked(alone(), 'compact', { revision: -1 }), { code: 'compacted', definite: true })
})

t.test('a lease that is not renewed expires despite frequent leader changes', async t => {
  let bench = alone()
  grant(bench, 1, 60)
  let livedMs = 0
  for (let life = 2; life < 12; life++) {
    pass(bench, 15_000)
    livedMs += 15_000
    bench = alone(bench.disk, undefined, life)
    if (asked(bench, 'leases').ids.length === 0) break
  }
  t.ok(livedMs >= 60_000 && livedMs <= 90_000, `a 60 s lease lasts 60 to 90 s with a new leader every 15 s (it lasted ${livedMs / 1000} s)`)
})

t.test('a leader only renews a lease after a majority confirms its leadership', async t => {
  const bench = leading()
  const granted = bench.put('grantLease', { id: 7, ttlSeconds: 10 })
  bench.settle()
  acknowledge(bench)
  t.hasStrict(bench.answer(granted), { id: 7 })
  const [renewal, look] = [bench.put('keepAliveLease', { id: 7 }), bench.put('lease', { id: 7 })]
  bench.settle()
  t.equal(bench.answer(renewal), undefined, 'the renewal waits for a majority')
  bench.raft({ type: 'heartbeat', from: peers[1], to: self, term: 99, commit: 0, round: 1 })
  bench.settle()
  for (const id of [renewal, look]) t.hasStrict(bench.failure(id), { code: 'no leader', definite: true })
  bench.put('keepAliveLease', { id: 7 })
  t.hasStrict(
    bench.effects.at(-1),
    { kind: 'ask', to: peers[1], type: 'renewLease' },
    'the deposed leader forwards renewals to the new leader'
  )
  const passedOn = bench.put('renewLease', { id: 7 })
  t.hasStrict(bench.failure(passedOn), { code: 'no leader', definite: true }, 'a forwarded renewal is not forwarded again')
})

t.test('the NOSPACE alarm blocks growth, the CORRUPT alarm blocks all changes, and both survive a restart', async t => {
  const bench = alone()
  grant(bench, 7, 1000)
  attach(bench, 'a', 7)
  const alarm = (action: string, of: object = {}): any => asked(bench, 'alarms', { action, ...of })
  const full = { member: 'control-1/store', alarm: 'noSpace' }
  const corrupt = { member: 'control-2/store', alarm: 'corrupt' }
  const remove = (): any => asked(bench, 'txn', { compares: [], success: [{ type: 'delete', key: 'a' }], failure: [] })
  t.strictSame(alarm('activate', full).alarms, [full])
  t.hasStrict(attach(bench, 'b', 7), { code: 'no space', detail: 'etcdserver: mvcc: database space exceeded', definite: true })
  t.hasStrict(grant(bench, 8, 10), { code: 'no space' })
  t.hasStrict(remove(), { succeeded: true }, 'a delete succeeds during a NOSPACE alarm')
  t.hasStrict(asked(bench, 'compact', { revision: 2 }), { revision: 3 })
  t.strictSame(alarm('activate', corrupt).alarms, [corrupt])
  t.hasStrict(remove(), { code: 'corrupt', detail: 'etcdserver: corrupt cluster' })
  t.hasStrict(asked(bench, 'revokeLease', { id: 7 }), { code: 'corrupt' })
  t.strictSame(alarm('get').alarms, [full, corrupt])
  t.strictSame(asked(alone(bench.disk, undefined, 2), 'alarms', { action: 'get' }).alarms, [full, corrupt])
  t.strictSame(alarm('deactivate', { alarm: 'corrupt' }).alarms, [corrupt])
  t.strictSame(alarm('deactivate').alarms, [full])
  t.hasStrict(attach(bench, 'b', 7), { succeeded: true })
})

t.test("the leader raises a CORRUPT alarm for a member whose hash differs from the majority's", async t => {
  const bench = leading({ corruptionCheckEveryMs: 5000 })
  const alive = (): void => {
    const term = bench.messages().at(-1)?.term ?? 1
    for (const peer of peers) bench.raft({ type: 'heartbeatResponse', from: peer, to: self, term, round: 0 })
  }
  for (let at = 0; at < 210 && !bench.effects.some(({ kind, type }: any) => kind === 'ask' && type === 'hash'); at++) {
    bench.tick()
    alive()
  }
  const own = bench.put('hash', { revision: 0 })
  const { hash, revision, compactRevision } = bench.answer(own)
  t.ok(bench.reply(peers[0], 'hash', { hash, revision, compactRevision }), "the leader requests the first peer's hash")
  t.ok(bench.reply(peers[1], 'hash', { hash: hash + 1, revision, compactRevision }), "the leader requests the second peer's hash")
  bench.settle()
  t.hasStrict(bench.logs('corrupt member'), [{ member: peers[1] }])
  acknowledge(bench)
  const put = bench.write('a')
  t.hasStrict(bench.failure(put), { code: 'corrupt', definite: true })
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
