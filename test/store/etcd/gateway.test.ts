// Tests the etcd gateway in isolation: its requests, responses and errors.

import t from 'tap'
import { grpcCodes } from '../../../lib/io/grpc/index.js'
import { doubt, type Refusal, refuse } from '../../../lib/runtime/actor/index.js'
import { clusterIdOf, memberIdOf } from '../../../lib/store/etcd/index.js'
import { kv, member, Scene, store } from './scene.js'

t.test("the gateway listens on its machine's port, and every response has a complete header", async t => {
  const scene = await new Scene({ range: () => ({ kvs: [kv('a', 7)], count: 1, more: false, revision: 9 }) }).ready()
  t.hasStrict(scene.listened, { address: '127.0.0.1', port: 5001, methods: { '/etcdserverpb.Watch/Watch': { requestStream: true } } })
  const answer = await scene.answer(scene.call('KV/Range', { key: 'a' }))
  t.strictSame(answer.header, { clusterId: clusterIdOf('c'), memberId: memberIdOf('c', member), revision: 9, raftTerm: 3n })
  t.hasStrict(answer.kvs, [{ key: 'a', modRevision: 7 }])
  t.not(memberIdOf('c', member), memberIdOf('d', member))
  t.not(memberIdOf('c', member), memberIdOf('c', 'control-2/store'))
  scene.host.close()
})

t.test('valid etcd requests are translated for the store, and invalid ones never reach it', async t => {
  const scene = await new Scene({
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
    await scene.answer(scene.call('KV/Range', request))
    t.hasStrict(scene.asked.at(-1), ['range', query])
  }
  t.notMatch(scene.asked.at(-1)?.[1], { limit: Number }, 'a request without a limit is forwarded without one')
  const rangeOf = (...end: readonly number[]): Uint8Array => Uint8Array.of(0x0a, 1, 97, ...end)
  for (const [message, end] of [
    [rangeOf(0x12, 0), '\0'],
    [rangeOf(0x12, 1, 98), 'b'],
    [rangeOf(), undefined]
  ] as const) {
    await scene.answer(scene.raw('KV/Range', message))
    const { end: asked } = (scene.asked.at(-1)?.[1] as { end?: string }) ?? {}
    t.equal(asked, end, 'a range end that is present but empty means no upper bound')
  }
  const many = Array.from({ length: 129 }, () => ({ requestRange: { key: 'a' } }))
  const before = scene.asked.length
  const wrong: [string, object, string][] = [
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
  for (const [method, request, text] of wrong) {
    t.equal((await scene.answer(scene.call(method, request))).text, `etcdserver: ${text}`, `${method} fails with "${text}"`)
  }
  t.equal(scene.asked.length, before)
  t.match(await scene.answer(scene.call('Maintenance/Downgrade', {})), { code: grpcCodes.unimplemented, text: /Downgrade is not part/ })
  t.hasStrict(await scene.answer(scene.call('Lease/LeaseLeases', {})), {
    code: grpcCodes.unimplemented,
    text: 'the store of kabuki has no such request'
  })
  const tell = scene.call('KV/Range', { key: 'a' })
  await scene.answer(tell)
  scene.tell('control-1/etcd', 'grpcCall', {
    id: 900,
    method: '/etcdserverpb.KV/Put',
    message: Uint8Array.of(0xff),
    timeoutMs: 1000,
    metadata: {},
    client: null
  })
  await scene.until('the malformed request is rejected', () => scene.ended.has(900))
  t.match(scene.ended.get(900), { code: grpcCodes.internal, text: /^grpc: error unmarshalling request/ })
  scene.host.close()
})

t.test('a learner serves only requests that need no quorum, and a client that requires a leader fails without one', async t => {
  const scene = await new Scene({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) }).ready()
  scene.leader = null
  scene.tell(member, 'stand', undefined)
  await scene.until('the gateway reports no leader', () => {
    const id = scene.call('Watch/Watch', null, { hasleader: 'true' })
    return id > 0 && [...scene.ended.values()].some(({ text }) => text === 'etcdserver: no leader')
  })
  scene.host.kill(member)
  scene.leader = member
  scene.isLearner = true
  scene.startStore({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) })
  const learner = { code: grpcCodes.unavailable, text: 'etcdserver: rpc not supported for learner' }
  let id = 0
  await scene.until('the gateway learns that its member is a learner', () => {
    if (id === 0 || scene.ended.has(id)) {
      if (scene.ended.get(id)?.text === learner.text) return true
      id = scene.call('KV/Range', { key: 'a' })
    }
    return false
  })
  t.hasStrict(await scene.answer(scene.call('KV/Range', { key: 'a', serializable: true })), { header: { revision: 9 } })
  t.match(await scene.answer(scene.call('Maintenance/Status', {})), { version: /^3\.5/ })
  t.strictSame(await scene.answer(scene.call('KV/Put', { key: 'a' })), learner)
  t.strictSame(await scene.answer(scene.call('Watch/Watch', null)), learner)
  scene.host.close()
})

t.test('alarms are listed, and also appear among the errors in the status', async t => {
  const alarms = [
    { member, alarm: 'noSpace' },
    { member: 'control-2/store', alarm: 'corrupt' }
  ]
  const status = (): object => ({ ...store(10), alarms, errors: ['etcdserver: no leader'] })
  const scene = await new Scene({ status, alarms: () => ({ alarms, revision: 10 }) }).ready()
  const listed = await scene.answer(scene.call('Maintenance/Alarm', {}))
  t.hasStrict(listed.alarms, [{ alarm: 1 }, { alarm: 2 }])
  const { errors } = await scene.answer(scene.call('Maintenance/Status', {}))
  const [first, second] = listed.alarms.map(({ memberID }: { memberID: bigint }) => memberID)
  t.strictSame(errors, ['etcdserver: no leader', `memberID:${first} alarm:NOSPACE `, `memberID:${second} alarm:CORRUPT `])
  scene.host.close()
})

t.test("the store's rejections are mapped to etcd's errors", async t => {
  let refusal: Refusal = refuse('compacted', 'x')
  const scene = await new Scene({ range: () => refusal, txn: () => refusal }).ready()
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
    refusal = refuse(code, 'detail')
    t.strictSame(await scene.answer(scene.call('KV/Put', { key: 'a' })), { code: status, text: `etcdserver: ${text}` })
  }
  scene.host.close()
})

t.test('without a leader a write is retried until it times out, but an indeterminate write is not retried', async t => {
  let refused = 3
  let refusal = (): unknown => refuse('no leader', '')
  const scene = await new Scene({
    txn: () => (refused-- > 0 ? refusal() : { succeeded: true, revision: 12, results: [{ type: 'put' }] })
  }).ready()
  t.hasStrict(await scene.answer(scene.call('KV/Put', { key: 'a' })), { header: { revision: 12 } })
  t.equal(scene.asked.length, 4)
  refused = Number.POSITIVE_INFINITY
  t.strictSame(await scene.answer(scene.call('KV/Put', { key: 'a' }, {}, 100)), {
    code: grpcCodes.unavailable,
    text: 'etcdserver: request timed out'
  })
  const asked = scene.asked.length
  refusal = () => doubt('leader lost', '')
  t.strictSame(await scene.answer(scene.call('KV/Put', { key: 'a' })), {
    code: grpcCodes.unavailable,
    text: 'etcdserver: request timed out, possibly due to previous leader failure'
  })
  t.equal(scene.asked.length, asked + 1)
  scene.host.close()
})

t.test('an internal error fails only the call that caused it', async t => {
  const scene = await new Scene({
    range: () => ({ kvs: [{ key: 'a', value: 5 }], count: 1, more: false, revision: 9 }),
    txn: () => ({ results: null })
  }).ready()
  t.strictSame(await scene.answer(scene.call('KV/Put', { key: 'a' })), { code: grpcCodes.internal, text: 'etcdserver: internal error' })
  t.ok(scene.host.logged.some(({ event }) => event === 'call failed'))
  t.match(await scene.answer(scene.call('Maintenance/Status', {})), { version: /^3/ })
  scene.host.close()
})

t.test('large responses wait for earlier large ones, while small responses and writes do not', async t => {
  const large = { ...kv('a', 7), value: new Uint8Array(40 << 20) }
  const found = (kvs: object[]) => ({ kvs, count: kvs.length, more: false, revision: 9 })
  const scene = await new Scene({
    range: ({ key }) => found([key === 'a' ? large : kv(key, 7)]),
    txn: () => ({ succeeded: true, revision: 9, results: [{ type: 'put' }] })
  }).ready()
  const reads = [1, 2, 3].map(() => scene.call('KV/Range', { key: 'a', rangeEnd: 'b' }))
  const small = scene.call('KV/Range', { key: 'b', rangeEnd: 'c' })
  t.hasStrict(await scene.answer(small), { kvs: [{ key: 'b' }] })
  t.hasStrict(await scene.answer(scene.call('KV/Put', { key: 'b' })), { header: {} })
  t.strictSame([scene.delivering.length, scene.ended.has(reads[2] as number)], [2, false], 'only two large responses are in flight')
  const given = scene.call('KV/Range', { key: 'a', rangeEnd: 'b' })
  t.hasStrict(await scene.answer(scene.call('KV/Put', { key: 'b' })), { header: {} })
  scene.tell('control-1/etcd', 'grpcClosed', { id: given })
  scene.delivering.shift()?.()
  await scene.until('the third response is sent', () => scene.ended.has(reads[2] as number))
  for (const deliver of scene.delivering.splice(0)) deliver()
  const last = scene.call('KV/Range', { key: 'a', rangeEnd: 'b' })
  await scene.until('a later response is sent', () => scene.ended.has(last))
  t.notOk(scene.ended.has(given), 'no response is sent to a client that has disconnected')
  scene.host.close()
})

t.test('large watch responses are fragmented if the client asks for that', async t => {
  const scene = await new Scene().ready()
  const id = scene.call('Watch/Watch', null)
  scene.message(id, { createRequest: { key: 'a', fragment: true } })
  await scene.until('the store watch opens', () => scene.watched.length === 1)
  const events = [11, 12, 13].map(revision => ({ type: 'put', kv: { ...kv('a', revision), value: new Uint8Array(900_000) } }))
  scene.tell(member, 'push', { at: 0, batch: { revision: 13, events } })
  await scene.until('three fragments arrive', () => scene.of(id).length === 4)
  t.strictSame(
    scene
      .of(id)
      .slice(1)
      .map(({ fragment, events: part }) => [fragment, part[0].kv.modRevision]),
    [
      [true, 11],
      [true, 12],
      [false, 13]
    ]
  )
  scene.host.close()
})

t.test('the caller is identified to the store by its token, or by its certificate unless the request came through a proxy', async t => {
  const scene = await new Scene({ range: () => ({ kvs: [], count: 0, more: false, revision: 9 }) }).ready()
  const cases: readonly (readonly [metadata: Record<string, string>, client: string | null, caller: object])[] = [
    [{}, null, {}],
    [{ token: 't' }, null, { token: 't' }],
    [{ authorization: 't' }, null, { token: 't' }],
    [{ token: 't', authorization: 'other' }, 'cn', { token: 't' }],
    [{}, 'cn', { commonName: 'cn' }],
    [{ 'grpcgateway-accept': '*/*' }, 'cn', {}]
  ]
  for (const [metadata, client, caller] of cases) {
    await scene.answer(scene.call('KV/Range', { key: 'a' }, metadata, Number.POSITIVE_INFINITY, client))
    t.strictSame(scene.asked.at(-1), ['range', { key: 'a', caller }], JSON.stringify([metadata, client]))
  }
  scene.host.close()
})
