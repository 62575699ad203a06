import { deepStrictEqual } from 'node:assert'
import t from 'tap'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  type Command,
  LeaseClock,
  Mvcc,
  rangeContains,
  restore,
  snapshot,
  type WatchDelivery,
  WatchHub,
  type WatchRequest,
  watchLimits
} from '../../../../lib/store/mvcc/index.js'
import { RangeIndex } from '../../../../lib/store/mvcc/range-index.js'
import { CommandGenerator, ReferenceModel } from './reference-model.js'

const value = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes)
const put = (key: string, ...bytes: number[]): Command => ({ type: 'put', key, value: value(...bytes) })
const all = { key: '\0', end: '\0' }

interface Client {
  readonly request: WatchRequest
  /** The client has received all events before this revision. */
  cursor: number
  credit: boolean
}

/**
 * Simulates watch clients that randomly gain and lose flow-control credit, and checks each delivery against the
 * reference model.
 */
class WatchSimulation {
  readonly generator: CommandGenerator
  readonly model = new ReferenceModel()
  readonly clients = new Map<string, Client>()
  readonly seen = { events: 0, pauses: 0, refusals: 0, compacted: 0, shared: 0, restored: 0, resumed: 0, split: 0 }
  store = new Mvcc()
  readonly hub: WatchHub
  #ids = 0

  constructor(seed: number) {
    this.generator = new CommandGenerator(seededRandom(seed))
    this.hub = new WatchHub(this.store, {
      deliveryEventsMax: 1 + this.generator.below(5),
      catchUpWatchersMax: 1 + this.generator.below(4),
      catchUpChangesMax: 1 + this.generator.below(9)
    })
  }

  step(): void {
    const { generator, hub, model } = this
    for (let count = generator.below(6); count > 0; count--) {
      const command = generator.command(model)
      model.apply(command)
      this.store.apply(command)
      if (generator.maybe(0.1)) this.#add()
      if (generator.maybe(0.1)) this.#toggleCredit()
    }
    if (generator.maybe(0.03)) {
      // Restore from another member that is further ahead.
      this.store = restore([...snapshot(this.store)])
      for (let count = generator.below(8); count > 0; count--) {
        const command = generator.command(model)
        model.apply(command)
        this.store.apply(command)
      }
      hub.replaceStore(this.store)
      this.seen.restored++
    }
    if (generator.maybe(0.3)) this.#add()
    if (generator.maybe(0.4)) this.#toggleCredit()
    if (generator.maybe(0.05)) this.#removeClient()
    if (generator.maybe(0.7)) this.take()
    this.#checkProgress()
  }

  take(): void {
    const rejected = new Set<string>()
    for (const delivery of this.hub.take()) {
      if (delivery.ids.length > 1) this.seen.shared++
      for (const id of delivery.ids) this.#receive(id, delivery, rejected)
    }
  }

  /** Gives every client credit, and checks that all outstanding events arrive. */
  finish(): void {
    for (const [id, client] of this.clients) {
      client.credit = true
      this.hub.resume(id)
    }
    for (let turn = 0; turn < 10_000; turn++) {
      this.take()
      if (!this.hub.needsCatchUp && [...this.clients.values()].every(client => client.credit)) break
      for (const [id, client] of this.clients) {
        client.credit = true
        this.hub.resume(id)
      }
    }
    for (const [id, client] of this.clients) {
      deepStrictEqual(
        this.model.events(client.request, client.cursor, this.model.revision),
        [],
        `${id} has missed events`
      )
    }
    deepStrictEqual(this.hub.progress([...this.clients.keys()]), this.model.revision)
  }

  #receive(id: string, delivery: WatchDelivery, rejected: Set<string>): void {
    const client = this.clients.get(id)
    if (client === undefined) throw new Error(`a delivery to ${id}, which is gone`)
    if (rejected.has(id)) {
      // A client may pause again for each delivery that it rejects.
      if (delivery.type === 'events' && this.generator.maybe(0.5))
        this.hub.pause(id, delivery.events[0]?.kv.modRevision)
      return
    }
    if (delivery.type === 'compacted') {
      if (client.cursor >= this.model.compactRevision)
        throw new Error(`${id} wants ${client.cursor} and was told ${delivery.compactRevision}`)
      this.clients.delete(id)
      this.seen.compacted++
      return
    }
    if (!client.credit) throw new Error(`a delivery to ${id}, which has no credit`)
    const first = delivery.events[0]?.kv.modRevision as number
    if (this.generator.maybe(0.1)) {
      rejected.add(id)
      client.credit = false
      this.hub.pause(id, first)
      this.seen.refusals++
      return
    }
    this.#check(client, delivery)
    client.cursor = delivery.revision + 1
    this.seen.events += delivery.events.length
    if (this.generator.maybe(0.1)) {
      client.credit = false
      // Treat the rest of this batch as rejected, because it may hold more deliveries for this client.
      rejected.add(id)
      this.hub.pause(id, client.cursor)
      this.seen.pauses++
    }
  }

  /**
   * Checks that the delivery has exactly the events from the client's cursor to the delivery's revision: in order,
   * without duplicates or gaps, and with whole transactions.
   */
  #check({ request, cursor }: Client, delivery: WatchDelivery & { type: 'events' }): void {
    const expected = this.model.events(request, cursor, delivery.revision)
    deepStrictEqual(
      delivery.events.map(({ type, kv }) => ({ type, kv: { ...kv } })),
      expected.map(({ type, kv }) => ({ type, kv }))
    )
    if (expected.some((event, at) => event.kv.modRevision === expected[at - 1]?.kv.modRevision)) this.seen.split++
    for (const [at, { kv, prev }] of delivery.events.entries()) {
      const expectedPrev = request.prevKv === true ? expected[at]?.prev : undefined
      const mayBeGone = kv.modRevision <= this.model.compactRevision
      if (prev !== undefined || !mayBeGone)
        deepStrictEqual(
          prev && { ...prev },
          expectedPrev,
          `the previous value of the event at ${kv.modRevision} is correct`
        )
    }
  }

  #checkProgress(): void {
    const ids = [...this.clients.keys()].filter(() => this.generator.maybe(0.3))
    const revision = this.hub.progress(ids)
    if (revision === undefined) return
    for (const id of ids) {
      const { request, cursor } = this.clients.get(id) as Client
      deepStrictEqual(
        this.model.events(request, cursor, revision),
        [],
        `${id} has received all events up to the progress revision ${revision}`
      )
    }
  }

  #add(): void {
    const { generator, model } = this
    const kind = generator.below(10)
    const startRevision =
      kind < 4 ? 0 : kind < 6 ? model.revision + generator.below(6) : 1 + generator.below(model.revision + 1)
    const template = generator.maybe(0.5) ? generator.pick([...this.clients.values()])?.request : undefined
    const fresh = {
      ...generator.range(),
      prevKv: generator.maybe(0.4),
      noPut: generator.maybe(0.1),
      noDelete: generator.maybe(0.1)
    }
    const request = {
      ...(template ?? fresh),
      id: generator.maybe(0.2) ? `w${generator.below(5)}` : `n${this.#ids++}`,
      startRevision
    }
    if (this.clients.has(request.id) || this.clients.size > 40) return
    this.hub.add(request)
    this.clients.set(request.id, {
      request,
      cursor: startRevision === 0 ? model.revision + 1 : startRevision,
      credit: true
    })
  }

  #toggleCredit(): void {
    const found = this.generator.pick([...this.clients])
    if (found === undefined) return
    const [id, client] = found
    client.credit = !client.credit
    if (client.credit) this.hub.resume(id)
    else this.hub.pause(id)
    if (client.credit) this.seen.resumed++
  }

  #removeClient(): void {
    const found = this.generator.pick([...this.clients.keys()])
    if (found === undefined) return
    this.hub.remove(found)
    this.clients.delete(found)
  }
}

t.test('every watcher gets exactly its events despite flow control, compactions and restores', async t => {
  const seen: Record<string, number> = {}
  for (let seed = 0; seed < 150; seed++) {
    const simulation = new WatchSimulation(seed)
    try {
      for (let step = 0; step < 80; step++) simulation.step()
      simulation.finish()
    } catch (error) {
      return t.fail(`seed ${seed}: ${error}`)
    }
    for (const [name, count] of Object.entries(simulation.seen)) seen[name] = (seen[name] ?? 0) + count
  }
  for (const [name, count] of Object.entries(seen))
    t.ok(count > 100, `the case "${name}" is exercised often enough (${count} times)`)
})

t.test('a watch from the compacted revision still receives a delete at that revision', async t => {
  const store = new Mvcc()
  for (const command of [
    put('a', 1),
    { type: 'delete', key: 'a' },
    put('b', 1),
    { type: 'compact', revision: 3 }
  ] as Command[])
    store.apply(command)
  const deliveries = (from: number): readonly WatchDelivery[] => {
    const hub = new WatchHub(store)
    hub.add({ id: 'w', ...all, startRevision: from })
    return hub.take()
  }
  t.hasStrict(deliveries(3), [
    {
      events: [
        { type: 'delete', kv: { key: 'a', modRevision: 3 } },
        { type: 'put', kv: { key: 'b' } }
      ],
      revision: 4
    }
  ])
  t.hasStrict(deliveries(2), [{ type: 'compacted', ids: ['w'], compactRevision: 3 }])
  t.strictSame(deliveries(5), [])
  store.apply({ type: 'compact', revision: 4 })
  t.equal(store.keyspace.keys, 1, 'the next compaction removes the deleted key')
})

t.test('a compaction does not lose events that are still waiting to be delivered', async t => {
  const store = new Mvcc()
  const hub = new WatchHub(store)
  hub.add({ id: 'w', ...all, startRevision: 0, prevKv: true })
  for (const command of [
    put('a', 1),
    put('a', 2),
    { type: 'delete', key: 'a' },
    put('b'),
    { type: 'compact', revision: 5 }
  ] as Command[])
    store.apply(command)
  t.hasStrict(hub.take(), [
    {
      type: 'events',
      events: [
        { kv: { modRevision: 2 } },
        { prev: { modRevision: 2 } },
        { type: 'delete', prev: { modRevision: 3 } },
        {}
      ]
    }
  ])
})

t.test('a history of large values is split into several deliveries', async t => {
  const store = new Mvcc()
  const value = new Uint8Array(1 << 20)
  for (let count = 0; count < 10; count++) store.apply({ type: 'put', key: 'a', value })
  const hub = new WatchHub(store)
  hub.add({ id: 'late', ...all, startRevision: 2 })
  const counts = [1, 2, 3].flatMap(() =>
    hub.take().map(delivery => delivery.type === 'events' && delivery.events.length)
  )
  t.strictSame(counts, [4, 4, 2])
})

t.test('the events of a transaction are never split across deliveries', async t => {
  const store = new Mvcc()
  const hub = new WatchHub(store, { ...watchLimits, deliveryEventsMax: 3 })
  hub.add({ id: 'w', ...all, startRevision: 0 })
  const ops = Array.from({ length: 10 }, (_, i) => put(`k${i}`))
  store.apply(put('a'))
  store.apply({ type: 'txn', compares: [], success: ops as never, failure: [] })
  store.apply(put('z'))
  t.strictSame(
    hub.take().map(delivery => delivery.type === 'events' && [delivery.events.length, delivery.revision]),
    [
      [11, 3],
      [1, 4]
    ]
  )
  hub.add({ id: 'late', ...all, startRevision: 3 })
  t.strictSame(
    hub.take().map(delivery => delivery.type === 'events' && [delivery.events.length, delivery.revision]),
    [[10, 3]]
  )
  t.ok(hub.needsCatchUp)
  t.strictSame(
    hub.take().map(delivery => delivery.type === 'events' && [delivery.events.length, delivery.revision]),
    [[1, 4]]
  )
  t.notOk(hub.needsCatchUp)
})

t.test('identical watchers share a delivery, and a paused watcher catches up after it resumes', async t => {
  const store = new Mvcc()
  const hub = new WatchHub(store)
  for (let i = 0; i < 100; i++) hub.add({ id: `w${i}`, key: 'a', end: 'b', startRevision: 0 })
  hub.add({ id: 'prev', key: 'a', end: 'b', startRevision: 0, prevKv: true })
  hub.add({ id: 'one', key: 'a', startRevision: 0 })
  hub.pause('w7')
  store.apply(put('a', 1))
  const [first, second, third, ...more] = hub.take()
  t.hasStrict([first?.ids.length, second?.ids.length, third?.ids.length].sort(), [1, 1, 99])
  t.strictSame(more, [])
  const events = [first, second, third].map(delivery =>
    delivery?.type === 'events' ? delivery.events[0]?.kv : undefined
  )
  t.ok(events[0] === events[1] && events[1] === events[2], 'all deliveries share one key-value object')
  for (let i = 0; i < 5000; i++) store.apply(put('a', i))
  t.ok(hub.take().every(delivery => !delivery.ids.includes('w7')))
  t.equal(hub.progress(['w7']), undefined)
  t.equal(hub.progress(['w8']), 5002)
  hub.resume('w7')
  let count = 0
  do for (const delivery of hub.take()) count += delivery.type === 'events' ? delivery.events.length : 0
  while (hub.needsCatchUp)
  t.equal(count, 5001)
  t.equal(hub.progress(['w7']), 5002)
  for (let i = 0; i < 100; i++) t.ok(hub.remove(`w${i}`))
  t.equal(hub.size, 2)
})

t.test('the range index finds the same ranges as a linear search', async t => {
  const generator = new CommandGenerator(seededRandom(5))
  const index = new RangeIndex<{ key: string; end?: string | undefined }>()
  let ranges: { key: string; end?: string | undefined }[] = []
  const random = (): string =>
    Array.from({ length: 1 + generator.below(3) }, () => generator.pick(['a', 'b', 'c', '\xff'])).join('')
  for (let step = 0; step < 6000; step++) {
    const growing = step % 2000 < 1200
    if (generator.maybe(growing ? 0.7 : 0.3)) {
      const key = random()
      const range = generator.pick<{ key: string; end?: string }>([
        { key },
        { key, end: '\0' },
        { key, end: random() },
        { key, end: key + random() }
      ])
      index.add(range)
      ranges.push(range)
    } else if (ranges.length > 0) {
      const removed = generator.pick(ranges)
      index.remove(removed)
      ranges = ranges.filter(range => range !== removed)
      if (generator.maybe(0.1)) {
        index.add(removed)
        ranges.push(removed)
      }
    }
    const key = random()
    const found = new Set(index.find(key))
    const expected = ranges.filter(range => rangeContains(range, key))
    if (found.size !== expected.length || expected.some(range => !found.has(range)))
      return t.fail(`the index should find the right ranges for key ${key} at step ${step}`)
  }
  t.pass(`the index is correct for 6000 steps (${ranges.length} ranges remain)`)
})

t.test("leases expire by the leader's clock", async t => {
  const clock = LeaseClock.forNewLeader(
    [
      { id: 1, ttlSeconds: 10, remainingTtlSeconds: 0, keys: new Set() },
      { id: 2, ttlSeconds: 10, remainingTtlSeconds: 4, keys: new Set() }
    ],
    1000,
    500
  )
  clock.grant(3, 2, 1000)
  t.equal(clock.nextMs, 3000)
  t.strictSame(clock.takeExpired(2999, 10, 100), [])
  t.equal(clock.keepAlive(3, 2999), 2)
  t.strictSame(clock.takeExpired(4998, 10, 100), [], 'a renewed lease is not due')
  t.strictSame(clock.takeExpired(5000, 10, 100), [3])
  t.equal(clock.keepAlive(3, 5001), undefined, 'an expired lease cannot be renewed')
  t.strictSame(clock.takeExpired(5050, 10, 100), [], 'a lease is not due again while its revocation is in progress')
  t.strictSame(clock.takeExpired(5100, 10, 100), [3], 'the revocation is retried later, in case it was lost')
  clock.revoke(3)
  t.equal(clock.remainingMs(2, 5000), 500, 'the remaining time is the checkpointed TTL plus the extension')
  t.strictSame(clock.takeExpired(20_000, 1, 100), [2], 'the number of due leases is limited')
  t.strictSame(clock.takeExpired(20_000, 5, 100), [1])
  t.equal(clock.keepAlive(9, 0), undefined)
  t.equal(clock.keepAlive(1, 20_000), undefined)
})

t.test('the remaining TTL of an unrenewed lease is checkpointed regularly for the next leader', async t => {
  const clock = new LeaseClock()
  const everyMs = 300_000
  const checkpoints = (nowMs: number, max = 9): string[] =>
    clock.takeCheckpoints(nowMs, everyMs, max).map(({ id, remainingTtlSeconds }) => `${id}: ${remainingTtlSeconds}`)
  for (const [id, ttlSeconds] of [
    [1, 60],
    [2, 60],
    [3, 2],
    [4, 36_000]
  ] as const)
    clock.grant(id, ttlSeconds, 0)
  clock.keepAlive(2, 0)
  t.strictSame(checkpoints(999), [])
  t.strictSame(checkpoints(1_000), ['3: 1'], 'a lease is checkpointed at most once per second')
  t.strictSame(checkpoints(6_000), ['1: 54'], 'a lease is checkpointed after a tenth of its TTL')
  t.strictSame(checkpoints(12_000), ['1: 48'])
  clock.keepAlive(2, 20_000)
  t.strictSame(checkpoints(49_999), ['1: 11'], 'a lease that is renewed after a third of its TTL needs no checkpoint')
  t.strictSame(checkpoints(50_000), ['2: 30'], 'a renewed lease is checkpointed once half of its TTL has passed')
  t.strictSame(checkpoints(56_000), ['1: 4', '2: 24'], 'from then on it is checkpointed like an unrenewed lease')
  t.strictSame(checkpoints(299_999), [])
  t.strictSame(checkpoints(300_000), ['4: 35700'], 'a long lease is checkpointed every five minutes, as in etcd')
  for (const id of [5, 6, 7]) clock.grant(id, 60, 400_000)
  t.strictSame(
    [checkpoints(406_000, 2), checkpoints(412_000, 2)],
    [
      ['5: 54', '6: 54'],
      ['7: 48', '5: 48']
    ],
    'leases take turns if checkpoints are limited'
  )
})
