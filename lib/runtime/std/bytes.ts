// Operations on `Uint8Array` for platform-independent code, which cannot use Node's `Buffer`.

import { binary } from '@peculiar/utils/encoding'

/** Concatenates byte arrays. A single array is returned without being copied. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0] as Uint8Array
  let length = 0
  for (const part of parts) length += part.length
  const bytes = new Uint8Array(length)
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

/** Returns -1, 0 or 1, like Go's `bytes.Compare`. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length)
  for (let at = 0; at < shared; at++) if (a[at] !== b[at]) return Math.sign((a[at] as number) - (b[at] as number))
  return Math.sign(a.length - b.length)
}

export const equalBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a === b || (a.length === b.length && compareBytes(a, b) === 0)

/** Returns a string with one character per byte, which is the format that `atob` and `btoa` use. */
export const toBinaryString = (bytes: Uint8Array): string => binary.encode(bytes)
