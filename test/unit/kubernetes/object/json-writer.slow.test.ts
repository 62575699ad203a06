// Tests that `JsonWriter` produces the same bytes as `writeJson`.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { JsonWriter, writeJson } from '../../../../lib/kubernetes/object/index.js'

const writer = new JsonWriter()

function write(value: unknown): Uint8Array {
  writer.start(Buffer.from('{'))
  writer.member('a', value)
  writer.member('b', 1)
  writer.close()
  return writer.take()
}

const check = (value: unknown): void =>
  assert.deepEqual(Buffer.from(write(value)), Buffer.from(writeJson({ a: value, b: 1 })))

t.test('JsonWriter matches writeJson for edge-case values', async t => {
  const rows: Readonly<Record<string, unknown>> = {
    nothing: undefined,
    'nothing within': { a: undefined, b: [undefined], c: { d: undefined } },
    numbers: [-0, 1e21, 1e-7, Number.NaN, Number.POSITIVE_INFINITY, -9223372036854775808n],
    escapes: { '"\\': '{', '\n': 'a\u007f\u0000', é: 'a"😀\u2028\ud800' },
    'a name of the prototype': JSON.parse('{"__proto__":{"constructor":1}}'),
    'a long text': '"é'.repeat(100_000),
    'more than it keeps room for': Array.from({ length: 20_000 }, (_, index) => `"${index}"`)
  }
  for (const [name, value] of Object.entries(rows)) t.doesNotThrow(() => check(value), name)
})

t.test('JsonWriter matches writeJson for random values', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit: 'binary' }), fc.jsonValue(), (a, b) => check([a, b])),
    { seed: 1, numRuns: 500 }
  )
})

t.test('the bytes that JsonWriter returns are not changed by later writes', async t => {
  const first = write('first')
  write('other')
  t.equal(Buffer.from(first).toString(), '{"a":"first","b":1}')
})
