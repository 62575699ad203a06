// Conformance cases for compression. Large values may be compressed on their way to and from a storage backend, but a
// client that does not ask for that sees the original values.

import { decodePackedValue, packThresholdBytes, packValue } from '../../../../lib/runtime/std/index.js'
import { mustSucceed, type StorageCase, write } from './harness.js'

const sentence = 'a sentence that is said again and again. '
const large = Buffer.from(sentence.repeat(2 * Math.ceil(packThresholdBytes / sentence.length)))
const small = packValue(large)
const text = (value: Uint8Array): string => Buffer.from(value).toString('latin1')

export const packedCases: readonly StorageCase[] = [
  {
    name: 'a value that was written compressed is returned uncompressed, unless the reader asks for compression',
    async run(t, storage, { key, all, revision: r }) {
      const [, body] = write({ type: 'put', key: key('a'), value: small })
      await mustSucceed(storage, 'txn', { ...body, packed: true })
      const last = { type: 'put', key: key('b'), value: Buffer.from('b') } as const
      const compares = [{ key: key('a'), target: 'value', result: 'equal', operand: large }]
      const success = [last, { type: 'range', key: key('a') }, { type: 'delete', key: key('a'), prevKv: true }]
      const { succeeded, results } = await mustSucceed(storage, 'txn', { compares, success, failure: [] })
      t.ok(succeeded, 'comparisons use the uncompressed value')
      t.strictSame([text(results[1].kvs[0].value), text(results[2].prevs[0].value)], [text(large), text(large)])
      const past = { key: key('a'), revision: r + 1 }
      t.equal(text((await mustSucceed(storage, 'range', past)).kvs[0].value), text(large))
      t.equal(
        text(decodePackedValue((await mustSucceed(storage, 'range', { ...past, packed: true })).kvs[0].value)),
        text(large)
      )
      for (const packed of [false, true]) {
        const name = `packed ${packed}`
        await storage.watch(name, { ...all, startRevision: r + 1, packed })
        const events = async () => (await storage.seen(name)).batches.flatMap(batch => batch.events)
        await storage.until('three events arrive', async () => (await events()).length === 3)
        const value = (await events())[0]?.kv.value ?? small
        t.equal(text(packed ? decodePackedValue(value) : value), text(large), name)
      }
    }
  },
  {
    name: 'a value that merely looks compressed is returned unchanged',
    async run(t, storage, { key }) {
      for (const value of [small, small.subarray(0, 12)]) {
        await mustSucceed(storage, ...write({ type: 'put', key: key('a'), value }))
        t.equal(text((await mustSucceed(storage, 'range', { key: key('a') })).kvs[0].value), text(value))
        t.equal(
          text(decodePackedValue((await mustSucceed(storage, 'range', { key: key('a'), packed: true })).kvs[0].value)),
          text(value)
        )
      }
    }
  }
]
