// Tests watches through the etcd gateway: sharing between identical watches, slow clients, progress notifications and
// member failures.

import t from 'tap'
import { grpcCodes } from '../../../../lib/io/grpc/index.js'
import { reject } from '../../../../lib/runtime/actor/index.js'
import { GatewayFixture, kv, member, storeStatus } from './gateway-fixture.js'

const put = (key: string, modRevision: number) => ({ type: 'put', kv: kv(key, modRevision) })

t.test('identical watches share one store watch and receive the same encoded frame', async t => {
  const fixture = await new GatewayFixture().ready()
  const calls = [1, 2, 3].map(() => fixture.call('Watch/Watch', null))
  for (const id of calls) fixture.message(id, { createRequest: { key: 'a', rangeEnd: 'b' } })
  await fixture.until('three watches are created', () => calls.every(id => fixture.messagesOf(id).length === 1))
  t.strictSame(
    calls.map(id => [
      fixture.messagesOf(id)[0].watchId,
      fixture.messagesOf(id)[0].created,
      fixture.messagesOf(id)[0].header.revision
    ]),
    [
      [0, true, 10],
      [0, true, 10],
      [0, true, 10]
    ]
  )
  await fixture.until('the store watch opens', () => fixture.storeWatches.length > 0)
  t.hasStrict(
    fixture.storeWatches.map(({ request }) => request),
    [{ key: 'a', end: 'b', startRevision: 11 }]
  )
  fixture.tell(member, 'push', {
    at: 0,
    batch: { revision: 12, events: [put('a1', 11), { type: 'delete', kv: kv('a2', 12), prev: kv('a2', 3) }] }
  })
  await fixture.until('all clients receive the events', () => calls.every(id => fixture.messagesOf(id).length === 2))
  t.hasStrict(fixture.messagesOf(calls[2] as number)[1], {
    watchId: 0,
    events: [
      { type: 0, kv: { key: 'a1' } },
      { type: 1, kv: { key: 'a2' }, prevKv: { modRevision: 3 } }
    ]
  })
  const frames = fixture.sent.filter(({ message }) => message.events.length > 0).map(({ frame }) => frame)
  t.equal(new Set(frames).size, 1, 'the events are encoded once')

  fixture.message(calls[0] as number, { createRequest: { key: 'a', rangeEnd: 'b', startRevision: 5 } })
  await fixture.until('a watch from an old revision gets its own store watch', () => fixture.storeWatches.length === 2)
  t.hasStrict(fixture.storeWatches[1]?.request, { startRevision: 5 })
  fixture.message(calls[0] as number, { createRequest: { key: 'x', watchId: 1 } })
  await fixture.until('a duplicate watch id is rejected', () => fixture.messagesOf(calls[0] as number).at(-1).canceled)
  t.match(fixture.messagesOf(calls[0] as number).at(-1), {
    watchId: -1,
    created: true,
    canceled: true,
    cancelReason: /duplicate watch ID/
  })
  fixture.message(calls[0] as number, { cancelRequest: { watchId: 1 } })
  await fixture.until('the watch is cancelled', () => fixture.messagesOf(calls[0] as number).at(-1).watchId === 1)
  await fixture.until('its store watch closes', () => fixture.storeWatches[1]?.sink.open === false)
  t.ok(fixture.storeWatches[0]?.sink.open)
  for (const id of calls) fixture.tell('control-1/etcd', 'grpcClosed', { id })
  await fixture.until('the shared store watch closes', () => fixture.storeWatches[0]?.sink.open === false)
  fixture.host.close()
})

t.test('a stalled client leaves the shared watch, and later resumes from its own revision', async t => {
  const fixture = await new GatewayFixture().ready()
  const [slow, fast] = [fixture.call('Watch/Watch', null), fixture.call('Watch/Watch', null)] as [number, number]
  for (const id of [slow, fast]) fixture.message(id, { createRequest: { key: 'a' } })
  await fixture.until(
    'the store watch opens',
    () =>
      fixture.storeWatches.length === 1 &&
      fixture.messagesOf(fast).length === 1 &&
      fixture.messagesOf(slow).length === 1
  )
  fixture.tell(member, 'push', { at: 0, batch: { revision: 11, events: [put('a', 11)] } })
  await fixture.until(
    'both clients receive the event',
    () => fixture.messagesOf(slow).length === 2 && fixture.messagesOf(fast).length === 2
  )
  fixture.tell('control-1/etcd', 'grpcStalled', { id: slow, bufferedBytes: 5 })
  fixture.tell(member, 'push', { at: 0, batch: { revision: 12, events: [put('a', 12)] } })
  await fixture.until('the fast client receives the next event', () => fixture.messagesOf(fast).length === 3)
  t.equal(fixture.messagesOf(slow).length, 2)
  fixture.tell('control-1/etcd', 'grpcDrained', { id: slow })
  await fixture.until('the slow client gets its own store watch', () => fixture.storeWatches.length === 2)
  t.hasStrict(fixture.storeWatches[1]?.request, { startRevision: 12 })
  fixture.host.close()
})

t.test('a stream that requires a leader ends when its member loses the leader or stops', async t => {
  const loseLeader = async (isDown: boolean): Promise<void> => {
    const fixture = await new GatewayFixture().ready()
    const [requiresLeader, other] = [
      fixture.call('Watch/Watch', null, { hasleader: 'true' }),
      fixture.call('Watch/Watch', null)
    ]
    for (const id of [requiresLeader, other]) fixture.message(id, { createRequest: { key: 'a' } })
    await fixture.until(
      'both watches are created',
      () => fixture.messagesOf(requiresLeader).length + fixture.messagesOf(other).length === 2
    )
    fixture.leader = null
    if (isDown) fixture.host.kill(member)
    else fixture.tell(member, 'stand', undefined)
    t.hasStrict(await fixture.awaitResponse(requiresLeader), {
      code: grpcCodes.unavailable,
      text: isDown ? 'etcdserver: server stopped' : 'etcdserver: no leader'
    })
    t.notOk(fixture.ended.has(other))
    fixture.host.close()
  }
  await Promise.all([loseLeader(true), loseLeader(false)])
})

t.test('a watch that resumes after a member restart is cancelled if its revision was compacted', async t => {
  const fixture = await new GatewayFixture().ready()
  const id = fixture.call('Watch/Watch', null)
  fixture.message(id, { createRequest: { key: 'a' } })
  await fixture.until('the store watch opens', () => fixture.storeWatches.length === 1)
  fixture.tell(member, 'push', { at: 0, batch: { revision: 15, events: [put('a', 15)] } })
  await fixture.until('the client receives the event', () => fixture.messagesOf(id).length === 2)
  fixture.host.kill(member)
  fixture.startStore({
    status: () => ({ ...storeStatus(30), compactRevision: 20 }),
    watch: () => reject('compacted', 'gone')
  })
  await fixture.until('the watch is cancelled', () => fixture.messagesOf(id).at(-1).canceled)
  t.match(fixture.messagesOf(id).at(-1), { watchId: 0, canceled: true, compactRevision: 20, cancelReason: /^$/ })
  t.notOk(fixture.ended.has(id), 'the stream stays open')
  fixture.host.close()
})

t.test(
  'a progress request gets one response for the stream, once the store has reported progress for each watch',
  async t => {
    const fixture = await new GatewayFixture({ requestProgress: () => ({ watches: 2 }) }).ready()
    const id = fixture.call('Watch/Watch', null)
    fixture.message(id, { createRequest: { key: 'a' } })
    fixture.message(id, { createRequest: { key: 'b', progressNotify: true } })
    fixture.message(id, { progressRequest: {} })
    await fixture.until('the store receives the progress request', () => fixture.storeRequests.length === 1)
    t.hasStrict(
      fixture.storeWatches.map(({ request }) => request),
      [
        { key: 'a', progressNotify: false },
        { key: 'b', progressNotify: true }
      ]
    )
    t.strictSame(fixture.storeRequests[0], [
      'requestProgress',
      { group: fixture.storeWatches[0]?.request.group, caller: {} }
    ])
    fixture.tell(member, 'push', { at: 0, batch: { revision: 14, events: [] } })
    fixture.tell(member, 'push', { at: 1, batch: { revision: 13, events: [] } })
    await fixture.until('the client receives the progress response', () =>
      fixture.messagesOf(id).some(message => message.watchId === -1)
    )
    t.strictSame(
      fixture
        .messagesOf(id)
        .slice(2)
        .map(({ watchId, header }) => [watchId, header.revision]),
      [
        [1, 13],
        [-1, 13]
      ],
      'a watch with progressNotify also gets its own notification'
    )
    fixture.host.close()
  }
)

t.test('an unauthorized watch is cancelled with the reason, and its stream stays open', async t => {
  const rejections = ['permission denied', 'user empty', 'invalid auth token', 'auth revision old']
  let admitCalls = -1
  const admit = () => {
    admitCalls++
    return rejections[admitCalls] === undefined ? { revision: 10 } : reject(rejections[admitCalls] as string, 'detail')
  }
  const fixture = await new GatewayFixture({ admit }).ready()
  admitCalls = -1
  const id = fixture.call('Watch/Watch', null)
  for (let at = 0; at < 4; at++) fixture.message(id, { createRequest: { key: 'a', rangeEnd: 'c' } })
  await fixture.until('four responses arrive', () => fixture.sent.length === 4)
  const reasons = [
    'PermissionDenied desc = etcdserver: permission denied',
    'InvalidArgument desc = etcdserver: user name is empty',
    'Unauthenticated desc = etcdserver: invalid auth token'
  ]
  for (const [at, reason] of reasons.entries())
    t.hasStrict(fixture.sent[at]?.message, {
      watchId: -1,
      created: true,
      canceled: true,
      cancelReason: `rpc error: code = ${reason}`
    })
  t.hasStrict(fixture.sent[3]?.message, { watchId: 0, created: true, canceled: false })
  t.equal(admitCalls, 4, 'the permission check is retried if the auth revision was stale')
  t.hasStrict(fixture.storeRequests.at(-1), ['admit', { need: { key: 'a', end: 'c' }, caller: {} }])
  fixture.host.close()
})

t.test('a half-closed stream still receives events for its valid watches', async t => {
  const fixture = await new GatewayFixture().ready()
  const id = fixture.call('Watch/Watch', null)
  const invalid: readonly (readonly [create: object, cancelReason: string])[] = [
    [{ key: 'b', rangeEnd: 'a' }, 'mvcc: watcher range is empty'],
    [{ key: 'b', rangeEnd: 'b', watchId: 7 }, 'mvcc: watcher range is empty'],
    [{ key: 'b', startRevision: -1 }, 'etcdserver: mvcc: required revision has been compacted']
  ]
  for (const [createRequest] of invalid) fixture.message(id, { createRequest })
  fixture.message(id, { createRequest: { key: 'b', rangeEnd: '\0' } })
  fixture.tell('control-1/etcd', 'grpcHalfClosed', { id })
  await fixture.until('all requests get a response', () => fixture.messagesOf(id).length === 4)
  for (const [at, [, cancelReason]] of invalid.entries()) {
    t.hasStrict(fixture.messagesOf(id)[at], { watchId: -1, created: true, canceled: true, cancelReason })
  }
  t.hasStrict(fixture.messagesOf(id)[3], { watchId: 0, created: true, canceled: false })
  await fixture.until('the store watch opens', () => fixture.storeWatches.length > 0)
  fixture.tell(member, 'push', { at: 0, batch: { revision: 11, events: [put('b', 11)] } })
  await fixture.until('the client receives the event', () => fixture.messagesOf(id).length === 5)
  t.hasStrict(fixture.messagesOf(id)[4], { watchId: 0, events: [{ kv: { key: 'b' } }] })
  t.notOk(fixture.ended.has(id))
  fixture.host.close()
})
