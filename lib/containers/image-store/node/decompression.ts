// Decompresses gzip and zstd, and passes uncompressed data through. Like containerd, it detects the format from the
// first bytes, because media types are often wrong.
//
// Memory use stays small regardless of how much the data expands.

import { pipeline } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { createGunzip } from 'node:zlib'
import { type ByteChunks, ByteReader } from './byte-reader.js'

export const chunkBytes = 256 << 10
/** The largest window that fzstd supports. Image builders use 8 MiB. */
const windowBytesMax = 32 << 20
const blockBytesMax = 128 << 10
const zstdMagic = 0xfd2fb528
const isSkippable = (magic: number): boolean => magic >>> 4 === 0x184d2a5

export async function* decompress(chunks: ByteChunks): AsyncGenerator<Uint8Array> {
  const reader = new ByteReader(chunks)
  const head = Buffer.concat([await reader.peek(10)], 10)
  const text = head.toString('latin1')
  if (text.startsWith('\x1f\x8b\x08'))
    yield* pipeline(reader.rest(), createGunzip({ chunkSize: chunkBytes }), () => undefined)
  else if (head.readUInt32LE() === zstdMagic || isSkippable(head.readUInt32LE())) yield* zstdFrames(reader)
  else if (/^(BZh\d1AY&SY|\xfd7zXZ)/.test(text))
    throw new Error('it is compressed with bzip2 or xz: only gzip and zstd are supported')
  else yield* reader.rest()
}

/**
 * Decodes zstd frames (RFC 8878 §3.1). It passes fzstd one block at a time, because fzstd expands all of its input at
 * once.
 */
async function* zstdFrames(reader: ByteReader): AsyncGenerator<Uint8Array> {
  const { Decompress } = await import('fzstd')
  while ((await reader.peek(1)).length > 0) {
    const start = await reader.readExactly(4)
    if (isSkippable(start.readUInt32LE())) {
      await reader.skip((await reader.readExactly(4)).readUInt32LE())
      continue
    }
    if (start.readUInt32LE() !== zstdMagic) throw new Error('zstd: invalid input: magic number mismatch')
    const header = await frameHeader(reader)
    const checksumBytes = header.readUInt8() & 4
    const expanded: Uint8Array[] = []
    const frame = new Decompress(block => expanded.push(block))
    frame.push(Buffer.concat([start, header]))
    for (let isLast = false; !isLast; ) {
      const fields = Buffer.concat([await reader.peek(3)], 3).readUIntLE(0, 3)
      const [isRepeated, size] = [(fields & 6) === 2, fields >> 3]
      if (size > blockBytesMax) throw new Error('zstd: a block is too large')
      isLast = (fields & 1) === 1
      // Push each block in two pieces. fzstd retains every input until it has to join two, so whole blocks would keep
      // the whole layer in memory.
      frame.push(await reader.readExactly(1))
      frame.push(await reader.readExactly(2 + (isRepeated ? 1 : size) + (isLast ? checksumBytes : 0)), isLast)
      yield* expanded.splice(0)
      await setImmediate()
    }
  }
}

async function frameHeader(reader: ByteReader): Promise<Buffer> {
  const flags = (await reader.peek(1))[0] ?? 0
  const isOneSegment = (flags & 32) !== 0
  const sizeBytes = flags >> 6 === 0 ? Number(isOneSegment) : 1 << (flags >> 6)
  const header = await reader.readExactly((isOneSegment ? 1 : 2) + ([0, 1, 2, 4][flags & 3] ?? 0) + sizeBytes)
  const windowBytes = isOneSegment
    ? header.subarray(-sizeBytes).reduceRight((sum, byte) => sum * 256 + byte, 0)
    : 2 ** (10 + (header.readUInt8(1) >> 3)) * (1 + (header.readUInt8(1) & 7) / 8)
  if (windowBytes > windowBytesMax)
    throw new Error(`zstd: the window exceeds ${windowBytesMax >> 20} MiB: compress it without --long or --ultra`)
  return header
}
