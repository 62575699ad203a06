import t from 'tap'
import {
  decodePackedValue,
  lzCompress,
  lzDecompress,
  packValue,
  seededRandom,
  unpackedLength,
  unpackPrefix,
  unpackWithInsertion
} from '../../../../lib/runtime/std/index.js'

t.test('compressed bytes expand to the original', async t => {
  const random = seededRandom(1)
  let mismatches = 0
  for (let round = 0; round < 2000; round++) {
    const alphabetSize = 1 + Math.floor(random() * 4)
    const bytes = Uint8Array.from({ length: Math.floor(random() * 300) }, () => Math.floor(random() * alphabetSize))
    if (Buffer.compare(lzDecompress(lzCompress(bytes)), bytes) !== 0) mismatches++
  }
  t.equal(mismatches, 0)
})

t.test('repeated data compresses well, and random data barely grows', async t => {
  const random = seededRandom(2)
  const noise = Uint8Array.from({ length: 100_000 }, () => Math.floor(random() * 256))
  t.ok(lzCompress(noise).length < 100_100)
  const twice = Buffer.concat([noise, noise])
  t.ok(lzCompress(twice).length < 100_200, 'a repetition is found even at a long distance')
  t.equal(Buffer.compare(lzDecompress(lzCompress(twice)), twice), 0)
})

t.test(
  'any value round-trips through compression with `packValue`, including one that is already compressed',
  async t => {
    const text = Buffer.from('again and again, '.repeat(10_000))
    const compressed = packValue(text)
    t.ok(compressed.length * 100 < text.length)
    for (const value of [
      text,
      compressed,
      packValue(compressed),
      compressed.subarray(0, 9),
      compressed.subarray(0, 8),
      text.subarray(0, 1000),
      Buffer.alloc(0)
    ]) {
      t.strictSame(Buffer.from(decodePackedValue(packValue(value))), Buffer.from(value))
      t.equal(unpackedLength(packValue(value)), value.length)
      t.strictSame(Buffer.from(unpackPrefix(packValue(value), 100)), Buffer.from(value.subarray(0, 100)))
    }
    for (let cut = 9; cut < compressed.length; cut++)
      t.throws(() => decodePackedValue(compressed.subarray(0, cut)), RangeError)
  }
)

t.test('a prefix of any length, and a value with an insertion, match the original', async t => {
  const random = seededRandom(3)
  const text = Array.from({ length: 9_000 }, () => `port: ${Math.floor(random() * 20)}\n`).join('')
  const packed = packValue(Buffer.from(text))
  const textOf = bytes => Buffer.from(bytes).toString()
  const lengths = Array.from({ length: 300 }, (_, length) => length)
  t.ok(packed.length < text.length / 2)
  t.strictSame(
    lengths.filter(length => textOf(unpackPrefix(packed, length)) !== text.slice(0, length)),
    []
  )
  for (const at of [0, 2, 50])
    t.equal(textOf(unpackWithInsertion(packed, at, Buffer.from('new'))), `${text.slice(0, at)}new${text.slice(at)}`)
})
