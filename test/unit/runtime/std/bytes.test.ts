// Compares the byte and base64 functions with Node's `Buffer`.

import t from 'tap'
import * as std from '../../../../lib/runtime/std/index.js'

const samples = [0, 1, 2, 3, 4, 255, 8192, 200_000].map(length =>
  Uint8Array.from({ length }, (_, at) => (at * 67 + length) % 256)
)

t.test('URL-safe base64 matches Buffer, and is decoded from both alphabets', async t => {
  for (const bytes of samples) {
    const buffer = Buffer.from(bytes)
    t.equal(std.encodeBase64Url(bytes), buffer.toString('base64url'))
    t.ok(buffer.equals(std.decodeBase64Url(buffer.toString('base64url'))))
    t.ok(buffer.equals(std.decodeBase64Url(buffer.toString('base64'))))
  }
  t.throws(() => std.decodeBase64Url('a*b_'))
  t.strictSame(['aGk=', 'a', '*'].map(std.tryAtob), ['hi', undefined, undefined])
})

t.test('concatenation and comparison match Buffer', async t => {
  t.ok(Buffer.concat(samples).equals(std.concatBytes(samples)))
  const all = [[], [0], [0, 0], [0, 9], [1], [1]].map(bytes => Uint8Array.from(bytes))
  const table = <T>(compare: (a: Uint8Array, b: Uint8Array) => T): T[][] => all.map(a => all.map(b => compare(a, b)))
  t.strictSame(table(std.compareBytes), table(Buffer.compare))
  t.strictSame(
    table(std.equalBytes),
    table((a, b) => Buffer.from(a).equals(b))
  )
})
