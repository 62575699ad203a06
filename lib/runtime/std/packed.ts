// Packed: a value as it is, or a large one that repeats itself in compact form (compact.ts). It says of itself which.
//
// Guarantee: whatever was packed, `unpacked` gives it back. A value is compact if it begins with the mark. One that began with the mark before
// it was packed is made compact, too, whatever that takes.
// Text of definitions of custom kinds takes a tenth to a thirtieth, and each megabyte some 5 ms to pack and 2 ms to unpack.

import { concatBytes } from './bytes.js'
import { compacted, expanded, expandedLength } from './compact.js'

/** Shorter ones are not worth their time. */
export const packedFromBytes = 64 << 10
const shareMax = 0.5

/** `\0kabuki` and a version. No text begins so, and nothing that Kubernetes writes. */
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

/** The same bytes if they were not made compact. */
export const unpacked = (value: Uint8Array): Uint8Array => (isPacked(value) ? expanded(value, mark.length) : value)

/** At most so many bytes of its beginning. */
export const unpackedHead = (value: Uint8Array, bytes: number): Uint8Array =>
  isPacked(value) ? expanded(value, mark.length, bytes) : value.subarray(0, bytes)

/** Its length when it is unpacked. */
export const unpackedBytes = (value: Uint8Array): number => (isPacked(value) ? expandedLength(value, mark.length) : value.length)
