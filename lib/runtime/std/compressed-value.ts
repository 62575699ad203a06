// Packs a value by compressing it (`lz77.ts`) if it is large and repetitive, and leaves other values unchanged. A
// magic prefix identifies compressed values.
//
// `decodePackedValue` always returns the original value. To ensure that, a value that happens to start with the prefix
// is always compressed.
//
// CustomResourceDefinitions shrink to between a tenth and a thirtieth of their size. A megabyte takes about 5 ms to
// pack and 2 ms to unpack.

import { concatBytes } from './bytes.js'
import { lzCompress, lzDecompress, lzDecompressedLength } from './lz77.js'

/** Smaller values are not worth the time to compress. */
export const packThresholdBytes = 64 << 10
const compressionRatioMax = 0.5

/** The bytes of `\0kabuki` followed by a version. Neither text nor any Kubernetes encoding starts this way. */
const magicPrefix = [0, 107, 97, 98, 117, 107, 105, 1] as const

export function packValue(value: Uint8Array): Uint8Array {
  const hasMagicPrefix = isPacked(value)
  if (value.length < packThresholdBytes && !hasMagicPrefix) return value
  const compressed = lzCompress(value)
  if (!hasMagicPrefix && compressed.length > value.length * compressionRatioMax) return value
  return concatBytes([Uint8Array.from(magicPrefix), compressed])
}

export function isPacked(value: Uint8Array): boolean {
  if (value[0] !== magicPrefix[0] || value.length <= magicPrefix.length) return false
  for (let at = 1; at < magicPrefix.length; at++) if (value[at] !== magicPrefix[at]) return false
  return true
}

/** Decompresses a packed value. A value that is not compressed is returned unchanged. */
export const decodePackedValue = (value: Uint8Array): Uint8Array =>
  isPacked(value) ? lzDecompress(value, magicPrefix.length) : value

/** Decompresses a packed value and inserts bytes at an offset. This saves copying the whole value again. */
export function unpackWithInsertion(packed: Uint8Array, at: number, insertion: Uint8Array): Uint8Array {
  const bytes = lzDecompress(packed, magicPrefix.length, Number.POSITIVE_INFINITY, insertion.length)
  bytes.copyWithin(0, insertion.length, insertion.length + at)
  bytes.set(insertion, at)
  return bytes
}

/** Returns at most the first `bytes` bytes of the unpacked value. */
export const unpackPrefix = (value: Uint8Array, bytes: number): Uint8Array =>
  isPacked(value) ? lzDecompress(value, magicPrefix.length, bytes) : value.subarray(0, bytes)

/** Returns the length of the unpacked value without decompressing it. */
export const unpackedLength = (value: Uint8Array): number =>
  isPacked(value) ? lzDecompressedLength(value, magicPrefix.length) : value.length
