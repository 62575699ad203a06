// Tests the etcd gateway in isolation: its requests, responses and errors.

import { createHash } from 'node:crypto'
import t from 'tap'
import { grpcCodes } from '../../../../lib/io/grpc/index.js'
import { failIndefinitely, type Rejection, reject } from '../../../../lib/runtime/actor/index.js'
import { clusterIdOf, memberIdOf } from '../../../../lib/store/etcd/index.js'
import { GatewayFixture, kv, member, storeStatus } from './gateway-fixture.js'

t.test("the gateway listens on its machine's TCP port, and a range response has a complete header", async t => {
  const fixture = await new GatewayFixture({
    range: () => ({ kvs: [kv('a', 7)], count: 1, more: false, revision: 9 })
  }).ready()
  t.hasStrict(fixture.listened, {
    address: '127.0.0.1',
    port: 5001,
    methods: { '/etcdserverpb.Watch/Watch': { requestStream: true } }
  })
  const response = await fixture.awaitResponse(fixture.call('KV/Range', { key: 'a' }))
  t.strictSame(response.header, {
    clusterId: clusterIdOf('c'),
    memberId: memberIdOf('c', member),
    revision: 9,
    raftTerm: 3n
  })
  t.hasStrict(response.kvs, [{ key: 'a', modRevision: 7 }])
  t.not(memberIdOf('c', member), memberIdOf('d', member))
  t.not(memberIdOf('c', member), memberIdOf('c', 'control-2/store'))
  fixture.host.close()
})

t.test('valid etcd requests are translated for the store, and invalid ones never reach it', async t => {
  const fixture = await new GatewayFixture({
    range: () => ({ kvs: [], count: 0, more: false, revision: 9 }),
    txn: () => ({ succeeded: true, revision: 9, results: [] })
  }).ready()
  const ranges: [object, object][] = [
    [{ key: 'a' }, { key: 'a' }],
    [
      { key: 'a', rangeEnd: '\0', limit: 5, serializable: true },
      { key: 'a', end: '\0', limit: 5, serializable: true }
    ],
    [
      { key: 'a', sortTarget: 3, maxCreateRevision: 4 },
      { key: 'a', sortOrder: 'ascend', sortTarget: 'mod', maxCreateRevision: 4 }
    ],
    [
      { key: 'a', sortOrder: 2, limit: -1, revision: -1 },
      { key: 'a', sortOrder: 'descend', sortTarget: 'key' }
    ],
    [
      { key: 'a', minModRevision: -5 },
      { key: 'a', minModRevision: 0 }
    ],
    [
      { key: 'a', maxCreateRevision: -5 },
      { key: 'a', minModRevision: Number.MAX_SAFE_INTEGER, maxCreateRevision: 0 }
    ]
  ]
  for (const [request, query] of ranges) {
    await fixture.awaitResponse(fixture.call('KV/Range', request))
    t.hasStrict(fixture.storeRequests.at(-1), ['range', query])
  }
  t.notMatch(fixture.storeRequests.at(-1)?.[1], { limit: Number }, 'a request without a limit is forwarded without one')
  const rangeOf = (...end: readonly number[]): Uint8Array => Uint8Array.of(0x0a, 1, 97, ...end)
  for (const [message, end] of [
    [rangeOf(0x12, 0), '\0'],
    [rangeOf(0x12, 1, 98), 'b'],
    [rangeOf(), undefined]
  ] as const) {
    await fixture.awaitResponse(fixture.callRaw('KV/Range', message))
    const { end: forwarded } = (fixture.storeRequests.at(-1)?.[1] as { end?: string }) ?? {}
    t.equal(forwarded, end, 'a range end that is present but empty means no upper bound')
  }
  const many = Array.from({ length: 129 }, () => ({ requestRange: { key: 'a' } }))
  const before = fixture.storeRequests.length
  const invalid: [string, object, string][] = [
    ['KV/Range', {}, 'key is not provided'],
    ['KV/Range', { key: 'a', sortTarget: 9 }, 'invalid sort option'],
    ['KV/Put', { value: Uint8Array.of(1) }, 'key is not provided'],
    ['KV/Put', { key: 'a', value: Uint8Array.of(1), ignoreValue: true }, 'value is provided'],
    ['KV/Put', { key: 'a', lease: 5, ignoreLease: true }, 'lease is provided'],
    ['KV/Put', { key: 'a', lease: 2 ** 60 }, 'requested lease not found'],
    ['KV/Put', { key: 'a', value: new Uint8Array(1_572_865) }, 'request is too large'],
    ['KV/Txn', { success: many }, 'too many operations in txn request'],
    ['KV/Txn', { success: [{}] }, 'key not found'],
    ['KV/Txn', { compare: [{}] }, 'key is not provided'],
    ['Cluster/MemberAdd', { peerURLs: ['control-3'] }, 'given member URLs are invalid'],
    ['Cluster/MemberAdd', { peerURLs: ['http://elsewhere:2380'] }, 'given member URLs are invalid']
  ]
  for (const [method, request, text] of invalid) {
    t.equal(
      (await fixture.awaitResponse(fixture.call(method, request))).text,
      `etcdserver: ${text}`,
      `${method} fails with "${text}"`
    )
  }
  t.equal(fixture.storeRequests.length, before)
  t.match(await fixture.awaitResponse(fixture.call('Maintenance/Downgrade', {})), {
    code: grpcCodes.unimplemented,
    text: /Downgrade is not part/
  })
  t.hasStrict(await fixture.awaitResponse(fixture.call('Lease/LeaseLeases', {})), {
    code: grpcCodes.unimplemented,
    text: 'the store of kabuki has no such request'
  })
  const callId = fixture.call('KV/Range', { key: 'a' })
  await fixture.awaitResponse(callId)
  fixture.tell('control-1/etcd', 'grpcCall', {
    id: 900,
    method: '/etcdserverpb.KV/Put',
    message: Uint8Array.of(0xff),
    timeoutMs: 1000,
    metadata: {},
    client: null
  })
  await fixture.until('the malformed request is rejected', () => fixture.ended.has(900))
  t.match(fixture.ended.get(900), { code: grpcCodes.internal, text: /^grpc: error unmarshalling request/ })
  fixture.host.close()
})

t.test(
  'a learner serves only requests that need no quorum, and a client that requires a leader fails without one',
  async t => {
    const fixture = await new GatewayFixture({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) }).ready()
    fixture.leader = null
    fixture.tell(member, 'stand', undefined)
    await fixture.until('the gateway reports no leader', () => {
      const id = fixture.call('Watch/Watch', null, { hasleader: 'true' })
      return id > 0 && [...fixture.ended.values()].some(({ text }) => text === 'etcdserver: no leader')
    })
    fixture.host.kill(member)
    fixture.leader = member
    fixture.isLearner = true
    fixture.startStore({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) })
    const learner = { code: grpcCodes.unavailable, text: 'etcdserver: rpc not supported for learner' }
    let id = 0
    await fixture.until('the gateway learns that its member is a learner', () => {
      if (id === 0 || fixture.ended.has(id)) {
        if (fixture.ended.get(id)?.text === learner.text) return true
        id = fixture.call('KV/Range', { key: 'a' })
      }
      return false
    })
    t.hasStrict(await fixture.awaitResponse(fixture.call('KV/Range', { key: 'a', serializable: true })), {
      header: { revision: 9 }
    })
    t.match(await fixture.awaitResponse(fixture.call('Maintenance/Status', {})), { version: /^3\.5/ })
    t.strictSame(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' })), learner)
    t.strictSame(await fixture.awaitResponse(fixture.call('Watch/Watch', null)), learner)
    fixture.host.close()
  }
)

t.test('alarms are listed, and also appear among the errors in the status', async t => {
  const alarms = [
    { member, alarm: 'noSpace' },
    { member: 'control-2/store', alarm: 'corrupt' }
  ]
  const status = (): object => ({ ...storeStatus(10), alarms, errors: ['etcdserver: no leader'] })
  const fixture = await new GatewayFixture({ status, alarms: () => ({ alarms, revision: 10 }) }).ready()
  const listed = await fixture.awaitResponse(fixture.call('Maintenance/Alarm', {}))
  t.hasStrict(listed.alarms, [{ alarm: 1 }, { alarm: 2 }])
  const { errors } = await fixture.awaitResponse(fixture.call('Maintenance/Status', {}))
  const [first, second] = listed.alarms.map(({ memberID }: { memberID: bigint }) => memberID)
  t.strictSame(errors, [
    'etcdserver: no leader',
    `memberID:${first} alarm:NOSPACE `,
    `memberID:${second} alarm:CORRUPT `
  ])
  fixture.host.close()
})

t.test("the store's rejections are mapped to etcd's errors", async t => {
  let rejection: Rejection = reject('compacted', 'x')
  const fixture = await new GatewayFixture({ range: () => rejection, txn: () => rejection }).ready()
  const expected: [code: string, status: number, text: string][] = [
    ['compacted', grpcCodes.outOfRange, 'mvcc: required revision has been compacted'],
    ['future revision', grpcCodes.outOfRange, 'mvcc: required revision is a future revision'],
    ['no space', grpcCodes.resourceExhausted, 'mvcc: database space exceeded'],
    ['duplicate key', grpcCodes.invalidArgument, 'duplicate key given in txn request'],
    ['lease not found', grpcCodes.notFound, 'requested lease not found'],
    ['corrupt', grpcCodes.dataLoss, 'corrupt cluster'],
    ['overloaded', grpcCodes.resourceExhausted, 'too many requests']
  ]
  for (const [code, status, text] of expected) {
    rejection = reject(code, 'detail')
    t.strictSame(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' })), {
      code: status,
      text: `etcdserver: ${text}`
    })
  }
  fixture.host.close()
})

t.test('a request times out after 5 s and two election timeouts', async t => {
  const fixture = await new GatewayFixture({ txn: () => reject('no leader', '') }, { electionTimeoutMs: 5_000 }).ready()
  const call = fixture.call('KV/Put', { key: 'a' })
  await fixture.until('the first attempt', () => fixture.storeRequests.length > 0)
  fixture.host.advance(10_000)
  const attempts = fixture.storeRequests.length
  await fixture.until('more attempts', () => fixture.storeRequests.length > attempts + 1 || fixture.ended.has(call))
  t.notOk(fixture.ended.has(call))
  fixture.host.advance(5_000)
  t.hasStrict(await fixture.awaitResponse(call), { text: 'etcdserver: request timed out' })
  fixture.host.close()
})

t.test('a write is retried while there is no leader, but not if its outcome is unknown', async t => {
  let rejectionsLeft = 3
  let rejection = (): unknown => reject('no leader', '')
  const fixture = await new GatewayFixture({
    txn: () => (rejectionsLeft-- > 0 ? rejection() : { succeeded: true, revision: 12, results: [{ type: 'put' }] })
  }).ready()
  t.hasStrict(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' })), { header: { revision: 12 } })
  t.equal(fixture.storeRequests.length, 4)
  rejectionsLeft = Number.POSITIVE_INFINITY
  t.strictSame(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' }, {}, 100)), {
    code: grpcCodes.unavailable,
    text: 'etcdserver: request timed out'
  })
  const forwarded = fixture.storeRequests.length
  rejection = () => failIndefinitely('leader lost', '')
  t.strictSame(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' })), {
    code: grpcCodes.unavailable,
    text: 'etcdserver: request timed out, possibly due to previous leader failure'
  })
  t.equal(fixture.storeRequests.length, forwarded + 1)
  fixture.host.close()
})

t.test('an internal error fails only the call that caused it', async t => {
  const fixture = await new GatewayFixture({
    range: () => ({ kvs: [{ key: 'a', value: 5 }], count: 1, more: false, revision: 9 }),
    txn: () => ({ results: null })
  }).ready()
  t.strictSame(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'a' })), {
    code: grpcCodes.internal,
    text: 'etcdserver: internal error'
  })
  t.ok(fixture.host.logged.some(({ event }) => event === 'call failed'))
  t.match(await fixture.awaitResponse(fixture.call('Maintenance/Status', {})), { version: /^3/ })
  fixture.host.close()
})

t.test('large responses wait for earlier large ones, while small responses and writes do not', async t => {
  const large = { ...kv('a', 7), value: new Uint8Array(40 << 20) }
  const rangeResult = (kvs: object[]) => ({ kvs, count: kvs.length, more: false, revision: 9 })
  const fixture = await new GatewayFixture({
    range: ({ key }) => rangeResult([key === 'a' ? large : kv(key, 7)]),
    txn: () => ({ succeeded: true, revision: 9, results: [{ type: 'put' }] })
  }).ready()
  const reads = [1, 2, 3].map(() => fixture.call('KV/Range', { key: 'a', rangeEnd: 'b' }))
  const small = fixture.call('KV/Range', { key: 'b', rangeEnd: 'c' })
  t.hasStrict(await fixture.awaitResponse(small), { kvs: [{ key: 'b' }] })
  t.hasStrict(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'b' })), { header: {} })
  t.strictSame(
    [fixture.delivering.length, fixture.ended.has(reads[2] as number)],
    [2, false],
    'only two large responses are in flight'
  )
  const abandoned = fixture.call('KV/Range', { key: 'a', rangeEnd: 'b' })
  t.hasStrict(await fixture.awaitResponse(fixture.call('KV/Put', { key: 'b' })), { header: {} })
  fixture.tell('control-1/etcd', 'grpcClosed', { id: abandoned })
  fixture.delivering.shift()?.()
  await fixture.until('the third response is sent', () => fixture.ended.has(reads[2] as number))
  for (const deliver of fixture.delivering.splice(0)) deliver()
  const last = fixture.call('KV/Range', { key: 'a', rangeEnd: 'b' })
  await fixture.until('a later response is sent', () => fixture.ended.has(last))
  t.notOk(fixture.ended.has(abandoned), 'no response is sent to a client that has disconnected')
  fixture.host.close()
})

t.test('large watch responses are fragmented if the client asks for that', async t => {
  const fixture = await new GatewayFixture().ready()
  const id = fixture.call('Watch/Watch', null)
  fixture.message(id, { createRequest: { key: 'a', fragment: true } })
  await fixture.until('the store watch opens', () => fixture.storeWatches.length === 1)
  const events = [11, 12, 13].map(revision => ({
    type: 'put',
    kv: { ...kv('a', revision), value: new Uint8Array(900_000) }
  }))
  fixture.tell(member, 'push', { at: 0, batch: { revision: 13, events } })
  await fixture.until('three fragments arrive', () => fixture.messagesOf(id).length === 4)
  t.strictSame(
    fixture
      .messagesOf(id)
      .slice(1)
      .map(({ fragment, events: part }) => [fragment, part[0].kv.modRevision]),
    [
      [true, 11],
      [true, 12],
      [false, 13]
    ]
  )
  fixture.host.close()
})

t.test('a caller is identified by its token, or else by its certificate on a direct connection', async t => {
  const fixture = await new GatewayFixture({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) }).ready()
  const cases: readonly (readonly [metadata: Record<string, string>, client: string | null, caller: object])[] = [
    [{}, null, {}],
    [{ token: 't' }, null, { token: 't' }],
    [{ authorization: 't' }, null, { token: 't' }],
    [{ token: 't', authorization: 'other' }, 'cn', { token: 't' }],
    [{}, 'cn', { commonName: 'cn' }],
    [{ 'grpcgateway-accept': '*/*' }, 'cn', {}]
  ]
  for (const [metadata, client, caller] of cases) {
    await fixture.awaitResponse(fixture.call('KV/Range', { key: 'a' }, metadata, Number.POSITIVE_INFINITY, client))
    t.strictSame(fixture.storeRequests.at(-1), ['range', { key: 'a', caller }], JSON.stringify([metadata, client]))
  }
  fixture.host.close()
})

t.test('a snapshot is streamed in blobs, and then its SHA-256', async t => {
  const file = Buffer.alloc(300_000, 'abc')
  const fixture = await new GatewayFixture({
    freshSnapshot: () => ({ index: 4 }),
    snapshotPart: () => ({ index: 4, bytes: file, fileBytes: file.length })
  }).ready()
  t.teardown(() => fixture.host.close())
  const id = fixture.call('Maintenance/Snapshot', {})
  await fixture.until('the stream ends', () => fixture.ended.has(id))
  const blobs = fixture.messagesOf(id).map(({ blob }) => Buffer.from(blob))
  t.equal(blobs.length, 3)
  t.ok(Buffer.concat(blobs).equals(Buffer.concat([file, createHash('sha256').update(file).digest()])))
})
