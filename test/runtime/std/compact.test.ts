import t from 'tap'
import { compacted, expanded, packed, seededRandom, unpacked, unpackedBytes, unpackedHead } from '../../../lib/runtime/std/index.js'

t.test('compressed bytes expand to the original', async t => {
  const random = seededRandom(1)
  let wrong = 0
  for (let round = 0; round < 2000; round++) {
    const letters = 1 + Math.floor(random() * 4)
    const bytes = Uint8Array.from({ length: Math.floor(random() * 300) }, () => Math.floor(random() * letters))
    if (Buffer.compare(expanded(compacted(bytes)), bytes) !== 0) wrong++
  }
  t.equal(wrong, 0)
})

t.test('repeated data compresses well, and random data barely grows', async t => {
  const random = seededRandom(2)
  const noise = Uint8Array.from({ length: 100_000 }, () => Math.floor(random() * 256))
  t.ok(compacted(noise).length < 100_100)
  const twice = Buffer.concat([noise, noise])
  t.ok(compacted(twice).length < 100_200, 'a repetition is found even at a long distance')
  t.equal(Buffer.compare(expanded(compacted(twice)), twice), 0)
})

t.test('any value round-trips through packing, including one that is already packed', async t => {
  const text = Buffer.from('again and again, '.repeat(10_000))
  const small = packed(text)
  t.ok(small.length * 100 < text.length)
  for (const value of [text, small, packed(small), small.subarray(0, 9), small.subarray(0, 8), text.subarray(0, 1000), Buffer.alloc(0)]) {
    t.strictSame(Buffer.from(unpacked(packed(value))), Buffer.from(value))
    t.equal(unpackedBytes(packed(value)), value.length)
    t.strictSame(Buffer.from(unpackedHead(packed(value), 100)), Buffer.from(value.subarray(0, 100)))
  }
  for (let cut = 9; cut < small.length; cut++) t.throws(() => unpacked(small.subarray(0, cut)), RangeError)
})
