// Tests watches through the etcd gateway: sharing between identical watches, slow clients, progress notifications and member failures.

import t from 'tap'
import { grpcCodes } from '../../../lib/io/grpc/index.js'
import { refuse } from '../../../lib/runtime/actor/index.js'
import { kv, member, Scene, store } from './scene.js'

const put = (key: string, modRevision: number) => ({ type: 'put', kv: kv(key, modRevision) })

t.test('identical watches share one store watch and receive the same encoded frame', async t => {
  const scene = await new Scene().ready()
  const calls = [1, 2, 3].map(() => scene.call('Watch/Watch', null))
  for (const id of calls) scene.message(id, { createRequest: { key: 'a', rangeEnd: 'b' } })
  await scene.until('three watches are created', () => calls.every(id => scene.of(id).length === 1))
  t.strictSame(
    calls.map(id => [scene.of(id)[0].watchId, scene.of(id)[0].created, scene.of(id)[0].header.revision]),
    [
      [0, true, 10],
      [0, true, 10],
      [0, true, 10]
    ]
  )
  await scene.until('the store watch opens', () => scene.watched.length > 0)
  t.hasStrict(
    scene.watched.map(({ request }) => request),
    [{ key: 'a', end: 'b', startRevision: 11 }]
  )
  scene.tell(member, 'push', {
    at: 0,
    batch: { revision: 12, events: [put('a1', 11), { type: 'delete', kv: kv('a2', 12), prev: kv('a2', 3) }] }
  })
  await scene.until('all clients receive the events', () => calls.every(id => scene.of(id).length === 2))
  t.hasStrict(scene.of(calls[2] as number)[1], {
    watchId: 0,
    events: [
      { type: 0, kv: { key: 'a1' } },
      { type: 1, kv: { key: 'a2' }, prevKv: { modRevision: 3 } }
    ]
  })
  const frames = scene.sent.filter(({ message }) => message.events.length > 0).map(({ frame }) => frame)
  t.equal(new Set(frames).size, 1, 'the events are encoded once')

  scene.message(calls[0] as number, { createRequest: { key: 'a', rangeEnd: 'b', startRevision: 5 } })
  await scene.until('a watch from an old revision gets its own store watch', () => scene.watched.length === 2)
  t.hasStrict(scene.watched[1]?.request, { startRevision: 5 })
  scene.message(calls[0] as number, { createRequest: { key: 'x', watchId: 1 } })
  await scene.until('a duplicate watch id is rejected', () => scene.of(calls[0] as number).at(-1).canceled)
  t.match(scene.of(calls[0] as number).at(-1), { watchId: -1, created: true, canceled: true, cancelReason: /duplicate watch ID/ })
  scene.message(calls[0] as number, { cancelRequest: { watchId: 1 } })
  await scene.until('the watch is cancelled', () => scene.of(calls[0] as number).at(-1).watchId === 1)
  await scene.until('its store watch closes', () => scene.watched[1]?.sink.open === false)
  t.ok(scene.watched[0]?.sink.open)
  for (const id of calls) scene.tell('control-1/etcd', 'grpcClosed', { id })
  await scene.until('the shared store watch closes', () => scene.watched[0]?.sink.open === false)
  scene.host.close()
})

t.test('a stalled client leaves the shared watch, and later resumes from its own revision', async t => {
  const scene = await new Scene().ready()
  const [slow, fast] = [scene.call('Watch/Watch', null), scene.call('Watch/Watch', null)] as [number, number]
  for (const id of [slow, fast]) scene.message(id, { createRequest: { key: 'a' } })
  await scene.until('the store watch opens', () => scene.watched.length === 1 && scene.of(fast).length === 1 && scene.of(slow).length === 1)
  scene.tell(member, 'push', { at: 0, batch: { revision: 11, events: [put('a', 11)] } })
  await scene.until('both clients receive the event', () => scene.of(slow).length === 2 && scene.of(fast).length === 2)
  scene.tell('control-1/etcd', 'grpcStalled', { id: slow, bufferedBytes: 5 })
  scene.tell(member, 'push', { at: 0, batch: { revision: 12, events: [put('a', 12)] } })
  await scene.until('the fast client receives the next event', () => scene.of(fast).length === 3)
  t.equal(scene.of(slow).length, 2)
  scene.tell('control-1/etcd', 'grpcDrained', { id: slow })
  await scene.until('the slow client gets its own store watch', () => scene.watched.length === 2)
  t.hasStrict(scene.watched[1]?.request, { startRevision: 12 })
  scene.host.close()
})

t.test(
  'a stream that requires a leader ends with "no leader" after a long election, or "server stopped" if the member is down',
  async t => {
    const lose = async (isAway: boolean): Promise<void> => {
      const scene = await new Scene().ready()
      const [needs, other] = [scene.call('Watch/Watch', null, { hasleader: 'true' }), scene.call('Watch/Watch', null)]
      for (const id of [needs, other]) scene.message(id, { createRequest: { key: 'a' } })
      await scene.until('both watches are created', () => scene.of(needs).length + scene.of(other).length === 2)
      scene.leader = null
      if (isAway) scene.host.kill(member)
      else scene.tell(member, 'stand', undefined)
      t.hasStrict(await scene.answer(needs), {
        code: grpcCodes.unavailable,
        text: isAway ? 'etcdserver: server stopped' : 'etcdserver: no leader'
      })
      t.notOk(scene.ended.has(other))
      scene.host.close()
    }
    await Promise.all([lose(true), lose(false)])
  }
)

t.test('a watch survives a restart of the member, and is cancelled if its revision was compacted', async t => {
  const scene = await new Scene().ready()
  const id = scene.call('Watch/Watch', null)
  scene.message(id, { createRequest: { key: 'a' } })
  await scene.until('the store watch opens', () => scene.watched.length === 1)
  scene.tell(member, 'push', { at: 0, batch: { revision: 15, events: [put('a', 15)] } })
  await scene.until('the client receives the event', () => scene.of(id).length === 2)
  scene.host.kill(member)
  scene.startStore({ status: () => ({ ...store(30), compactRevision: 20 }), watch: () => refuse('compacted', 'gone') })
  await scene.until('the watch is cancelled', () => scene.of(id).at(-1).canceled)
  t.match(scene.of(id).at(-1), { watchId: 0, canceled: true, compactRevision: 20, cancelReason: /^$/ })
  t.notOk(scene.ended.has(id), 'the stream stays open')
  scene.host.close()
})

t.test('a progress request gets one response for the stream, once the store has reported progress for each watch', async t => {
  const scene = await new Scene({ requestProgress: () => ({ watches: 2 }) }).ready()
  const id = scene.call('Watch/Watch', null)
  scene.message(id, { createRequest: { key: 'a' } })
  scene.message(id, { createRequest: { key: 'b', progressNotify: true } })
  scene.message(id, { progressRequest: {} })
  await scene.until('the store receives the progress request', () => scene.asked.length === 1)
  t.hasStrict(
    scene.watched.map(({ request }) => request),
    [
      { key: 'a', progressNotify: false },
      { key: 'b', progressNotify: true }
    ]
  )
  t.strictSame(scene.asked[0], ['requestProgress', { group: scene.watched[0]?.request.group, caller: {} }])
  scene.tell(member, 'push', { at: 0, batch: { revision: 14, events: [] } })
  scene.tell(member, 'push', { at: 1, batch: { revision: 13, events: [] } })
  await scene.until('the client receives the progress response', () => scene.of(id).some(message => message.watchId === -1))
  t.strictSame(
    scene
      .of(id)
      .slice(2)
      .map(({ watchId, header }) => [watchId, header.revision]),
    [
      [1, 13],
      [-1, 13]
    ],
    'a watch with progressNotify also gets its own notification'
  )
  scene.host.close()
})

t.test('an unauthorized watch is cancelled with the reason, and its stream stays open', async t => {
  const refusals = ['permission denied', 'user empty', 'invalid auth token', 'auth revision old']
  let asked = -1
  const admit = () => {
    asked++
    return refusals[asked] === undefined ? { revision: 10 } : refuse(refusals[asked] as string, 'detail')
  }
  const scene = await new Scene({ admit }).ready()
  asked = -1
  const id = scene.call('Watch/Watch', null)
  for (let at = 0; at < 4; at++) scene.message(id, { createRequest: { key: 'a', rangeEnd: 'c' } })
  await scene.until('four responses arrive', () => scene.sent.length === 4)
  const reasons = [
    'PermissionDenied desc = etcdserver: permission denied',
    'InvalidArgument desc = etcdserver: user name is empty',
    'Unauthenticated desc = etcdserver: invalid auth token'
  ]
  for (const [at, reason] of reasons.entries())
    t.hasStrict(scene.sent[at]?.message, { watchId: -1, created: true, canceled: true, cancelReason: `rpc error: code = ${reason}` })
  t.hasStrict(scene.sent[3]?.message, { watchId: 0, created: true, canceled: false })
  t.equal(asked, 4, 'the permission check is retried if the auth revision was stale')
  t.hasStrict(scene.asked.at(-1), ['admit', { need: { key: 'a', end: 'c' }, caller: {} }])
  scene.host.close()
})

t.test('a client that half-closes its stream still receives events, and watches that can match nothing are rejected', async t => {
  const scene = await new Scene().ready()
  const id = scene.call('Watch/Watch', null)
  const refused: readonly (readonly [create: object, cancelReason: string])[] = [
    [{ key: 'b', rangeEnd: 'a' }, 'mvcc: watcher range is empty'],
    [{ key: 'b', rangeEnd: 'b', watchId: 7 }, 'mvcc: watcher range is empty'],
    [{ key: 'b', startRevision: -1 }, 'etcdserver: mvcc: required revision has been compacted']
  ]
  for (const [createRequest] of refused) scene.message(id, { createRequest })
  scene.message(id, { createRequest: { key: 'b', rangeEnd: '\0' } })
  scene.tell('control-1/etcd', 'grpcHalfClosed', { id })
  await scene.until('all requests get a response', () => scene.of(id).length === 4)
  for (const [at, [, cancelReason]] of refused.entries()) {
    t.hasStrict(scene.of(id)[at], { watchId: -1, created: true, canceled: true, cancelReason })
  }
  t.hasStrict(scene.of(id)[3], { watchId: 0, created: true, canceled: false })
  await scene.until('the store watch opens', () => scene.watched.length > 0)
  scene.tell(member, 'push', { at: 0, batch: { revision: 11, events: [put('b', 11)] } })
  await scene.until('the client receives the event', () => scene.of(id).length === 5)
  t.hasStrict(scene.of(id)[4], { watchId: 0, events: [{ kv: { key: 'b' } }] })
  t.notOk(scene.ended.has(id))
  scene.host.close()
})
