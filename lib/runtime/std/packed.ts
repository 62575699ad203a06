// Packs a value by compressing it (`compact.ts`) if it is large and repetitive, and leaves other values unchanged. A
// magic prefix identifies compressed values.
//
// `unpacked` always returns the original value. To ensure that, a value that happens to start with the prefix is always
// compressed.
//
// CustomResourceDefinitions shrink to between a tenth and a thirtieth of their size. A megabyte takes about 5 ms to
// pack and 2 ms to unpack.

import { concatBytes } from './bytes.js'
import { compacted, expanded, expandedLength } from './compact.js'

/** Smaller values are not worth the time to compress. */
export const packedFromBytes = 64 << 10
const shareMax = 0.5

/** The bytes of `\0kabuki` followed by a version. Neither text nor any Kubernetes encoding starts this way. */
const mark = [0, 107, 97, 98, 117, 107, 105, 1] as const

export function packed(value: Uint8Array): Uint8Array {
  const isMarked = isPacked(value)
  if (value.length < packedFromBytes && !isMarked) return value
  const compact = compacted(value)
  if (!isMarked && compact.length > value.length * shareMax) return value
  return concatBytes([Uint8Array.from(mark), compact])
}

export function isPacked(value: Uint8Array): boolean {
  if (value[0] !== mark[0] || value.length <= mark.length) return false
  for (let at = 1; at < mark.length; at++) if (value[at] !== mark[at]) return false
  return true
}

/** Decompresses a packed value. A value that is not compressed is returned unchanged. */
export const unpacked = (value: Uint8Array): Uint8Array => (isPacked(value) ? expanded(value, mark.length) : value)

/** Returns at most the first `bytes` bytes of the unpacked value. */
export const unpackedHead = (value: Uint8Array, bytes: number): Uint8Array =>
  isPacked(value) ? expanded(value, mark.length, bytes) : value.subarray(0, bytes)

/** Returns the length of the unpacked value without decompressing it. */
export const unpackedBytes = (value: Uint8Array): number => (isPacked(value) ? expandedLength(value, mark.length) : value.length)
