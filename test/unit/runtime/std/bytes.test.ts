// Compares the byte and base64 functions with Node's `Buffer`.

import t from 'tap'
import * as std from '../../../../lib/runtime/std/index.js'

const samples = [0, 1, 2, 3, 4, 255, 8192, 200_000].map(length =>
  Uint8Array.from({ length }, (_, at) => (at * 67 + length) % 256)
)

t.test('base64 and hex encoding match Buffer, and base64 round-trips', async t => {
  for (const bytes of samples) {
    const [base64, base64Url, hex] = (['base64', 'base64url', 'hex'] as const).map(encoding =>
      Buffer.from(bytes).toString(encoding)
    )
    t.strictSame([std.encodeBase64(bytes), std.encodeBase64Url(bytes), std.hexOf(bytes)], [base64, base64Url, hex])
    t.ok(Buffer.from(bytes).equals(std.decodeBase64(base64 as string)))
    t.ok(Buffer.from(bytes).equals(std.decodeBase64Url(base64Url as string)))
  }
  t.throws(() => std.decodeBase64('a-b_'))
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
