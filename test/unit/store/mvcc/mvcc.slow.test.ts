import { deepStrictEqual } from 'node:assert'
import t from 'tap'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { toTxnCommand } from '../../../../lib/store/member/index.js'
import {
  bytesOfKey,
  type Command,
  CommandReader,
  type CommandResult,
  CommandWriter,
  type Compare,
  hashStore,
  keyOfBytes,
  keyOfText,
  Mvcc,
  type Op,
  prefixEnd,
  restore,
  snapshot,
  type Txn,
  textOfKey
} from '../../../../lib/store/mvcc/index.js'
import type { StoreCompare, StoreOp, StoreTxn } from '../../../../lib/store/storage/index.js'
import { StoreModel as CheckerModel } from '../../../../lib/tools/checkers/index.js'
import { CommandGenerator, ReferenceModel } from './reference-model.js'

const value = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes)
const put = (key: string, ...bytes: number[]): Command => ({ type: 'put', key, value: value(...bytes) })
const all = { key: '\0', end: '\0' }

/** Deep equality in which an absent field and one that is undefined are the same. */
function assertEquivalent(a: unknown, b: unknown): void {
  const [one, other] = [textOf(a), textOf(b)]
  // The texts may differ only in the order of their fields.
  if (one !== other) deepStrictEqual(JSON.parse(one), JSON.parse(other))
}
const textOf = (data: unknown): string =>
  JSON.stringify(data, (_key, child: unknown) =>
    child instanceof Uint8Array ? Buffer.from(child).toString('hex') : child
  )

t.test('the MVCC store agrees with the reference model across encoding, compaction and restores', async t => {
  const seen = new Map<string, number>()
  for (let seed = 0; seed < 60; seed++) {
    const generator = new CommandGenerator(seededRandom(seed))
    const model = new ReferenceModel()
    const follower = new Mvcc()
    let store = new Mvcc()
    for (let step = 0; step < 120; step++) {
      const commands = Array.from({ length: 1 + generator.below(4) }, () => generator.command(model))
      const writer = new CommandWriter(`life-${seed}`)
      const expected: CommandResult[] = []
      for (const [at, command] of commands.entries()) {
        writer.add(step * 10 + at, command)
        expected.push(model.apply(command))
      }
      const entry = writer.take()
      const results: CommandResult[] = []
      store.applyEntry(entry, (incarnation, number, result) => {
        assertEquivalent([incarnation, number], [`life-${seed}`, step * 10 + results.length])
        results.push(result)
      })
      assertEquivalent(results, expected)
      follower.applyEntry(entry)
      for (const result of expected) {
        const name = result.type === 'failed' ? result.code : result.type
        seen.set(name, (seen.get(name) ?? 0) + 1)
      }
      assertEquivalent([store.revision, store.compactRevision], [model.revision, model.compactRevision])
      for (let i = 0; i < 4; i++) {
        const query = generator.query(model)
        assertEquivalent(store.range(query), model.range(query))
      }
      if (generator.maybe(0.05)) store = restore([...snapshot(store)])
    }
    assertEquivalent(hashStore(store), hashStore(follower))
    assertEquivalent([...snapshot(store)], [...snapshot(follower)])
  }
  for (const name of [
    'put',
    'delete',
    'txn',
    'compact',
    'leaseGrant',
    'leaseRevoke',
    'compacted',
    'future',
    'keyNotFound',
    'leaseNotFound',
    'leaseExists',
    'duplicateKey',
    'valueProvided',
    'alarm',
    'noSpace',
    'corrupt'
  ]) {
    t.ok((seen.get(name) ?? 0) > 20, `the result ${name} is exercised often enough (${seen.get(name)} times)`)
  }
})

/**
 * Converts a transaction to the store's protocol. Leases are dropped, because the checker's model does not support
 * them.
 */
function asStoreTxn({ compares, success, failure }: Txn): StoreTxn {
  const opOf = (op: Op): StoreOp => {
    if (op.type === 'txn') return { type: 'txn', ...asStoreTxn(op) }
    return op.type === 'put' ? { ...op, lease: 0 } : op
  }
  const compareOf = (compare: Compare): StoreCompare => {
    const { key, end, result } = compare
    if (compare.target === 'value') return { key, end, result, target: 'value', operand: compare.value }
    return { key, end, result, target: compare.target, operand: compare.number }
  }
  return { compares: compares.map(compareOf), success: success.map(opOf), failure: failure.map(opOf) }
}

t.test(
  "the checker's model agrees with the MVCC store on random transactions, including nested ones and sorted ranges",
  async t => {
    let done = 0
    let nested = 0
    for (let seed = 0; seed < 60; seed++) {
      const generator = new CommandGenerator(seededRandom(1000 + seed))
      const naive = new ReferenceModel() // This model only supplies the revision for generating commands.
      const store = new Mvcc()
      const checker = new CheckerModel()
      for (let step = 0; step < 150; step++) {
        const txn = asStoreTxn(generator.txn(naive))
        const result = store.apply(toTxnCommand(txn))
        // A failed transaction changes nothing. The previous test checks that failures are correct.
        if (result.type === 'failed') continue
        if (result.type !== 'txn') return t.fail(result.type)
        done++
        if ([...txn.success, ...txn.failure].some(({ type }) => type === 'txn')) nested++
        naive.revision = store.revision
        assertEquivalent(checker.apply(txn), {
          succeeded: result.succeeded,
          revision: store.revision,
          results: result.results
        })
      }
    }
    t.ok(done > 3000 && nested > 500, `enough transactions succeed (${done}, of which ${nested} are nested)`)
  }
)

t.test("revisions, versions and error messages match etcd's", async t => {
  const store = new Mvcc({ txnOpsMax: 2 })
  t.equal(store.revision, 1, 'an empty store is at revision 1')
  const compact = (revision: number): Command => ({ type: 'compact', revision })
  const cases: readonly [Command, object, number][] = [
    [put('a', 1), { type: 'put', prev: undefined }, 2],
    [put('a', 2), {}, 3],
    [{ type: 'delete', key: 'x' }, { deleted: 0 }, 3],
    [
      { type: 'delete', key: 'a', prevKv: true },
      { deleted: 1, prevs: [{ createRevision: 2, modRevision: 3, version: 2 }] },
      4
    ],
    [put('a', 3), {}, 5],
    [{ type: 'txn', compares: [], success: [], failure: [] }, { succeeded: true, results: [] }, 5],
    [{ type: 'txn', compares: [], success: [put('b'), put('c')] as never, failure: [] }, { succeeded: true }, 6],
    [
      { type: 'txn', compares: [], success: [put('b'), put('c'), put('d')] as never, failure: [] },
      { message: 'etcdserver: too many operations in txn request' },
      6
    ],
    [
      { type: 'txn', compares: [], success: [put('b'), put('b')] as never, failure: [] },
      { message: 'etcdserver: duplicate key given in txn request' },
      6
    ],
    [put(''), { message: 'etcdserver: key is not provided' }, 6],
    [{ type: 'put', key: 'a', value: value(), lease: 7 }, { message: 'etcdserver: requested lease not found' }, 6],
    [compact(7), { message: 'etcdserver: mvcc: required revision is a future revision' }, 6],
    [compact(4), { type: 'compact' }, 6],
    [compact(4), { message: 'etcdserver: mvcc: required revision has been compacted' }, 6]
  ]
  for (const [command, result, revision] of cases) {
    t.hasStrict(store.apply(command), result, JSON.stringify(command))
    t.equal(store.revision, revision)
  }
  t.hasStrict(
    store.range({ key: 'a' }),
    { kvs: [{ createRevision: 5, version: 1 }], count: 1, more: false },
    'a recreated key starts again at version 1'
  )
  t.hasStrict(store.range({ key: 'a', revision: 4 }), { count: 0 }, 'the key is absent at revision 4')
  t.hasStrict(store.range({ key: 'a', revision: 3 }), { code: 'compacted' })
  t.hasStrict(store.range({ key: 'a', revision: 7 }), { code: 'future' })
})

t.test('a range in a transaction sees the earlier operations, and a failed transaction changes nothing', async t => {
  const store = new Mvcc()
  store.apply(put('a', 1))
  const txn = (...success: object[]): Command => ({ type: 'txn', compares: [], success: success as never, failure: [] })
  const result = store.apply(
    txn({ type: 'range', ...all }, put('b', 1), { type: 'range', ...all }, { type: 'range', ...all, revision: 2 })
  )
  t.hasStrict(result, { results: [{ count: 1 }, {}, { count: 2 }, { count: 1 }] })
  const before = [...snapshot(store)]
  t.hasStrict(store.apply(txn(put('c', 1), { type: 'range', ...all, revision: 4 })), { code: 'future' })
  t.hasStrict(store.apply(txn(put('c', 1), { type: 'put', key: 'd', value: value(), lease: 1 })), {
    code: 'leaseNotFound'
  })
  t.strictSame([...snapshot(store)], before)
})

t.test('revoking a lease deletes the keys still attached to it, in one revision', async t => {
  const store = new Mvcc()
  const leased = (key: string, lease: number): Command => ({ type: 'put', key, value: value(), lease })
  for (const id of [1, 2]) store.apply({ type: 'leaseGrant', id, ttlSeconds: 10 })
  for (const command of [leased('c', 1), leased('a', 1), leased('b', 1), leased('d', 1), leased('b', 2), put('d')])
    store.apply(command)
  t.strictSame([...(store.leases.get(1)?.keys ?? [])].sort(), ['a', 'c'])
  const revision = store.revision
  store.apply({ type: 'leaseRevoke', id: 1 })
  t.equal(store.revision, revision + 1)
  t.hasStrict(store.range({ ...all, keysOnly: true }), { kvs: [{ key: 'b' }, { key: 'd' }] })
  store.apply({ type: 'leaseGrant', id: 3, ttlSeconds: 10 })
  store.apply({ type: 'leaseRevoke', id: 3 })
  t.equal(store.revision, revision + 1, 'revoking a lease without keys creates no revision')
  const restored = restore([...snapshot(store)])
  t.strictSame([...(restored.leases.get(2)?.keys ?? [])], ['b'], 'a restored lease knows its keys')
})

t.test('a restored store continues from the last revision, even if all keys were deleted and compacted', async t => {
  const store = new Mvcc()
  for (const command of [
    put('a', 1),
    put('b', 1),
    { type: 'delete', key: 'b' },
    put('a', 2),
    { type: 'delete', key: 'a' }
  ] as Command[])
    store.apply(command)
  store.apply(put('c', 1))
  store.apply({ type: 'delete', key: 'c' })
  store.apply({ type: 'compact', revision: store.revision })
  const restored = restore([...snapshot(store)])
  t.equal(restored.revision, 8)
  restored.apply(put('n'))
  t.hasStrict(restored.range({ key: 'n' }), { kvs: [{ createRevision: 9, modRevision: 9 }] })
})

t.test('a truncated or corrupted snapshot is rejected, and an intact one is read in chunks of any size', async t => {
  const store = new Mvcc()
  store.apply({ type: 'leaseGrant', id: 5, ttlSeconds: 5 })
  for (let i = 0; i < 2000; i++)
    store.apply({ type: 'put', key: `k${i % 50}`, value: new Uint8Array(1500).fill(i), lease: i % 7 === 0 ? 5 : 0 })
  store.apply({ type: 'compact', revision: 1000 })
  const chunks = [...snapshot(store)]
  t.ok(chunks.length > 4, `the snapshot has several chunks (${chunks.length})`)
  const bytes = Buffer.concat(chunks)
  const pieces = Array.from({ length: Math.ceil(bytes.length / 1000) }, (_, i) =>
    bytes.subarray(i * 1000, i * 1000 + 1000)
  )
  const restored = restore(pieces)
  t.strictSame(hashStore(restored), hashStore(store))
  t.ok(Buffer.concat([...snapshot(restored)]).equals(bytes), 'the restored store produces an identical snapshot')
  for (const cut of [0, 7, 100, bytes.length - 1, bytes.length - 12, (chunks[0] as Uint8Array).length]) {
    t.throws(() => restore([bytes.subarray(0, cut)]), `cut at ${cut}`)
  }
  for (const at of [3, 4]) t.throws(() => restore(chunks.toSpliced(at, 1)), `chunk ${at} is missing`)
  for (let at = 0; at < bytes.length; at += 70_001) {
    const changed = Buffer.from(bytes)
    changed[at] = (changed[at] as number) ^ 4
    t.throws(() => restore([changed]), `changed at ${at}`)
  }
})

t.test('a snapshot is not affected by writes that happen while it is read', async t => {
  const store = new Mvcc()
  for (let i = 0; i < 3000; i++) store.apply({ type: 'put', key: `k${i % 700}`, value: new Uint8Array(1000).fill(i) })
  store.apply({ type: 'leaseGrant', id: 1, ttlSeconds: 3 })
  store.apply({ type: 'compact', revision: 900 })
  const atOnce = Buffer.concat([...snapshot(store)])
  const pieces: Uint8Array[] = []
  for (const piece of snapshot(store)) {
    pieces.push(piece)
    for (let i = 0; i < 50; i++) store.apply({ type: 'delete', key: `k${i + pieces.length * 50}` })
    store.apply({ type: 'leaseRevoke', id: 1 })
    store.apply({ type: 'compact', revision: store.revision })
  }
  t.ok(pieces.length > 4)
  t.ok(Buffer.concat(pieces).equals(atOnce))
})

t.test('after a compaction, a value does not keep the rest of its log entry in memory', async t => {
  const writer = new CommandWriter('life')
  writer.add(1, put('small', 1, 2, 3))
  writer.add(2, { type: 'put', key: 'large', value: new Uint8Array(1 << 20) })
  const store = new Mvcc()
  store.applyEntry(writer.take())
  const bufferBytes = (): number | undefined => store.keyspace.current('small')?.value.buffer.byteLength
  t.ok((bufferBytes() ?? 0) > 1 << 20, 'before the compaction, the value is a view into the entry')
  store.apply(put('other'))
  store.apply(put('other'))
  store.apply({ type: 'compact', revision: store.revision })
  t.strictSame([bufferBytes(), store.keyspace.current('small')?.value], [3, value(1, 2, 3)])
})

t.test('compaction keeps the later versions of a key that was deleted and recreated', async t => {
  const store = new Mvcc()
  for (const command of [put('a', 1), { type: 'delete', key: 'a' }, put('b', 1), put('a', 2), put('a', 3)] as Command[])
    store.apply(command)
  store.apply({ type: 'compact', revision: 4 })
  t.hasStrict(store.range({ key: 'a', revision: 5 }), { kvs: [{ value: value(2), createRevision: 5, version: 1 }] })
  t.hasStrict(store.range({ key: 'a' }), { kvs: [{ value: value(3), version: 2 }] })
})

t.test('the hash at a revision is not affected by later writes', async t => {
  const store = new Mvcc()
  for (let i = 0; i < 10; i++) store.apply(put('a', i))
  const earlier = hashStore(store)
  t.not(hashStore(store, 5).hash, earlier.hash)
  store.apply({ type: 'delete', key: 'a' })
  t.strictSame(hashStore(store, earlier.revision), earlier)
  t.not(hashStore(store).hash, earlier.hash)
})

t.test('keys round-trip as bytes and sort in byte order', async t => {
  const texts = ['a', 'é', '日本', '\uffee', '\u{1F600}', '']
  for (const text of texts) {
    t.equal(textOfKey(keyOfText(text)), text)
    t.strictSame(bytesOfKey(keyOfText(text)), new TextEncoder().encode(text))
    t.equal(keyOfBytes(bytesOfKey(keyOfText(text))), keyOfText(text))
  }
  const byBytes = [...texts].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  t.strictSame(texts.map(keyOfText).sort().map(textOfKey), byBytes)
  const long = 'x'.repeat(10_000)
  t.equal(keyOfBytes(bytesOfKey(long)), long)
  const ends: readonly [string, string][] = [
    ['a', 'b'],
    ['/x/', '/x0'],
    ['a\xff', 'b'],
    ['\xff\xff', '\0']
  ]
  for (const [prefix, end] of ends) t.equal(prefixEnd(prefix), end)
})

t.test('keys that collide in the cache of recent keys are not confused', async t => {
  const keys = Array.from({ length: 20_000 }, (_, i) => `key-${100_000 + i}`)
  const writer = new CommandWriter('x')
  for (const [at, key] of keys.entries()) writer.add(at, put(key))
  const store = new Mvcc()
  store.applyEntry(writer.take())
  t.strictSame(
    store.keyspace.range(all, store.revision).kvs.map(kv => kv.key),
    keys
  )
})

t.test('concatenated command batches decode to the original commands, and invalid batches are rejected', async t => {
  const one = new CommandWriter('one')
  const two = new CommandWriter('two')
  one.add(2 ** 40, put('a', 1))
  t.throws(() => one.add(2 ** 40 + 1, put('日', 1)), RangeError, 'a key that is not a byte string is rejected')
  t.throws(() => one.add(5, put('x')), 'numbers ascend')
  one.add(2 ** 40 + 7, { type: 'compact', revision: 2 ** 50 })
  two.add(3, { type: 'leaseGrant', id: 2 ** 53 - 1, ttlSeconds: 128 })
  t.equal(one.count, 2)
  const joined = Buffer.concat([one.take(), two.take()])
  t.equal(one.count, 0)
  const reader = new CommandReader()
  const read = (bytes: Uint8Array): unknown[] => {
    const found: unknown[] = []
    reader.reset(bytes)
    for (let command = reader.next(); command !== undefined; command = reader.next())
      found.push([reader.incarnation, reader.number, command])
    return found
  }
  t.strictSame(read(joined), [
    ['one', 2 ** 40, { type: 'put', key: 'a', value: Buffer.of(1) }],
    ['one', 2 ** 40 + 7, { type: 'compact', revision: 2 ** 50 }],
    ['two', 3, { type: 'leaseGrant', id: 2 ** 53 - 1, ttlSeconds: 128 }]
  ])
  for (let cut = 1; cut < joined.length; cut++) {
    try {
      t.ok(read(joined.subarray(0, cut)).length < 3)
    } catch {}
  }
  t.throws(() => read(value(31, 0)), /unknown command 31/)
  t.throws(() => read(value(99, 0)), /unknown flags 96/)
  t.throws(() => read(value(1, 5, 0)), /format/)
})
