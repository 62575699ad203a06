// Tests that values stored as deltas read back unchanged and use less memory.

import t from 'tap'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import { Codec } from '../../../../lib/runtime/threads/links/codec.js'
import { applyDelta, DeltaBase, deltaValueBytesMax } from '../../../../lib/store/mvcc/encode-value-as-delta.js'
import {
  type Command,
  CommandWriter,
  hashStore,
  type KeyValue,
  Mvcc,
  restore,
  snapshot,
  WatchHub
} from '../../../../lib/store/mvcc/index.js'

/** Some of these alphabets produce 8-byte words that are 0, -0 or NaN when read as floats. */
function randomBytes(random: Random, length: number, alphabet = integerBelow(random, 4)): Uint8Array {
  const letters = [[0, 0, 0, 0, 0, 0, 0, 128], [255, 255, 255, 127], [97, 98], undefined][alphabet]
  return new Uint8Array(length).map(() => letters?.[integerBelow(random, letters.length)] ?? integerBelow(random, 256))
}

function randomlyEdited(random: Random, bytes: Uint8Array): Uint8Array {
  let result = bytes
  for (let edits = integerBelow(random, 5); edits > 0; edits--) {
    const at = integerBelow(random, result.length + 1)
    result = Buffer.concat([
      result.subarray(0, at),
      randomBytes(random, integerBelow(random, 12)),
      result.subarray(at + integerBelow(random, 12))
    ])
  }
  return new Uint8Array(result.subarray(0, deltaValueBytesMax))
}

const isDelta = (kv: KeyValue): boolean => Object.getOwnPropertyDescriptor(kv, 'value')?.get !== undefined
const formatKv = ({ key, value, createRevision, modRevision, version, lease }: KeyValue): string =>
  `${key} ${createRevision} ${modRevision} ${version} ${lease} ${Buffer.from(value).toString('base64')}`
const all = { key: '\0', end: '\0' }

t.test('a delta reconstructs its value and stays within its size limit', async t => {
  const random = seededRandom(1)
  const failedRounds: number[] = []
  let deltaCount = 0
  for (let round = 0; round < 1500; round++) {
    const base = randomBytes(random, round % 100 === 0 ? deltaValueBytesMax : integerBelow(random, 600))
    const value = round % 7 === 0 ? randomBytes(random, base.length) : randomlyEdited(random, base)
    const delta = new DeltaBase(base).deltaOf(value, value.length / 2)
    if (delta === undefined) continue
    deltaCount++
    const decoded = new Uint8Array(value.length)
    applyDelta(base, delta, decoded)
    if (delta.length > value.length / 2 || Buffer.compare(decoded, value) !== 0) failedRounds.push(round)
  }
  t.strictSame(failedRounds, [])
  t.ok(deltaCount > 400, `enough deltas are created (${deltaCount})`)
})

t.test('a store that keeps values as deltas returns the same results as one that does not', async t => {
  const random = seededRandom(2)
  const patterns = [0, 40, 300, 2000, 2000, 5000, 40_000].map(length => randomBytes(random, length, 3))
  const [shrinking, simple] = [new Mvcc(), new Mvcc()]
  const writer = new CommandWriter('life')
  const commandOf = (): Command => {
    const key = `/registry/${integerBelow(random, 2)}/${integerBelow(random, 60)}`
    const choice = random()
    if (choice < 0.05) return { type: 'delete', key }
    if (choice < 0.1) return { type: 'put', key, value: new Uint8Array(0), ignoreValue: true }
    if (choice < 0.102) return { type: 'compact', revision: Math.max(1, simple.revision - integerBelow(random, 200)) }
    return {
      type: 'put',
      key,
      value: randomlyEdited(random, patterns[integerBelow(random, patterns.length)] as Uint8Array)
    }
  }
  const observableState = (store: Mvcc) => {
    const hub = new WatchHub(store)
    hub.add({ id: 'w', ...all, startRevision: Math.max(1, store.compactRevision), prevKv: true })
    const events = hub.take().flatMap(delivery => (delivery.type === 'events' ? delivery.events : []))
    const kvs = [
      ...store.keyspace.range(all, store.revision - 20).kvs,
      ...events.flatMap(({ kv, prev }) => (prev ? [kv, prev] : [kv]))
    ]
    return [
      hashStore(store),
      store.keyspace.bytes,
      store.keyspace.logBytes,
      store.keyspace.revisionWithin(1e5),
      kvs.map(formatKv).join()
    ]
  }
  for (let number = 1; number <= 1500; number++) {
    writer.add(number, commandOf())
    if (random() < 0.8) continue
    const entry = writer.take()
    for (const store of [shrinking, simple]) store.applyEntry(entry)
    shrinking.keyspace.shrink()
  }
  t.ok(simple.compactRevision > 0)
  t.strictSame(observableState(shrinking), observableState(simple))
  t.strictSame(observableState(restore([...snapshot(shrinking)])), observableState(simple))

  const { kvs } = shrinking.keyspace.range(all, shrinking.revision)
  t.ok(kvs.filter(isDelta).length > kvs.length / 4)
  const envelope = {
    kind: 'answer',
    from: 'a',
    to: 'b',
    incarnation: 1,
    id: 1,
    type: 'range',
    body: kvs,
    count: 0
  } as const
  const sent = new Codec().unpack(new Codec().pack([envelope]))[0]?.body as KeyValue[]
  t.strictSame(sent.map(formatKv), kvs.map(formatKv), 'the values survive being sent to another thread')
  t.strictSame(structuredClone(kvs).map(formatKv), kvs.map(formatKv))
})

t.test('`shrink` stores similar values as deltas and copies the others into their own buffers', async t => {
  const random = seededRandom(3)
  const pod = randomBytes(random, 4000, 3)
  const writer = new CommandWriter('life')
  for (let number = 0; number < 700; number++) {
    writer.add(number, { type: 'put', key: `/registry/pods/${number}`, value: randomlyEdited(random, pod) })
    writer.add(number, { type: 'put', key: `/registry/secrets/${number}`, value: randomBytes(random, 300, 3) })
  }
  const store = new Mvcc()
  store.applyEntry(writer.take())
  t.strictSame([store.keyspace.shrink(), store.keyspace.shrink(), store.keyspace.shrink()], [true, false, false])
  const whole = store.keyspace.range(all, store.revision).kvs.filter(kv => !isDelta(kv))
  t.ok(whole.filter(({ key }) => key.includes('pods')).length < 20)
  t.ok(whole.every(({ value }) => value.buffer.byteLength === value.length))
})
