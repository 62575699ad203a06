// Decompresses gzip and zstd, and passes uncompressed data through. Like containerd, it detects the format from the
// first bytes, because media types are often wrong.
//
// Memory use stays small regardless of how much the data expands.

import { pipeline } from 'node:stream'
import { createGunzip, createZstdDecompress } from 'node:zlib'
import { type ByteChunks, ByteReader } from './byte-reader.js'

export const chunkBytes = 256 << 10
const zstdMagic = 0xfd2fb528
const isSkippable = (magic: number): boolean => magic >>> 4 === 0x184d2a5

export async function* decompress(chunks: ByteChunks): AsyncGenerator<Uint8Array> {
  const reader = new ByteReader(chunks)
  const head = Buffer.concat([await reader.peek(10)], 10)
  const text = head.toString('latin1')
  if (text.startsWith('\x1f\x8b\x08'))
    yield* pipeline(reader.rest(), createGunzip({ chunkSize: chunkBytes }), () => undefined)
  else if (head.readUInt32LE() === zstdMagic || isSkippable(head.readUInt32LE()))
    yield* pipeline(reader.rest(), createZstdDecompress({ chunkSize: chunkBytes }), () => undefined)
  else if (/^(BZh\d1AY&SY|\xfd7zXZ)/.test(text))
    throw new Error('it is compressed with bzip2 or xz: only gzip and zstd are supported')
  else yield* reader.rest()
}
