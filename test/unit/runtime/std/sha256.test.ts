// Compares the one-shot and incremental SHA-256 with `node:crypto`.

import { createHash } from 'node:crypto'
import t from 'tap'
import { newSha256, seededRandom, sha256 } from '../../../../lib/runtime/std/index.js'

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

t.test('the hash matches node:crypto however the input is split', async t => {
  t.equal(hex(sha256('')), 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855')
  const random = seededRandom(1)
  for (const length of [1, 3, 55, 56, 63, 64, 65, 119, 120, 128, 1000, 70_000]) {
    const bytes = Uint8Array.from({ length }, () => Math.floor(random() * 256))
    const expected = createHash('sha256').update(bytes).digest('hex')
    t.equal(hex(sha256(bytes)), expected, `${length} bytes`)
    const hasher = newSha256()
    for (let offset = 0; offset < length;) {
      const size = Math.floor(random() * 150)
      hasher.update(bytes.subarray(offset, offset + size))
      offset += size
    }
    t.equal(hex(hasher.digest()), expected, `${length} bytes in parts`)
  }
})
