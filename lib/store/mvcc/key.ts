// Keys are binary strings, in which each character represents one byte (0 to 255). Any bytes can therefore be a key,
// and JavaScript sorts keys exactly as etcd does, which would not be true of non-ASCII text. ASCII text can be used
// directly. Other text must be converted with `keyOfText` and `textOfKey`. A character above 255 is rejected when a
// command is encoded.
//
// As in etcd, a range is `[key, end)`. Without an `end` it is a single key, and an `end` of one NUL means all keys from
// `key` on.

import { decodeUtf8 } from '../../runtime/std/index.js'

const encoder = new TextEncoder()
const charactersPerCall = 4096

/** The `end` of a range that has no upper bound. */
export const unbounded = '\0'

export interface KeyRange {
  readonly key: string
  readonly end?: string | undefined
}

export function keyOfText(text: string): string {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 127) return keyOfBytes(encoder.encode(text))
  return text
}

export function textOfKey(key: string): string {
  for (let at = 0; at < key.length; at++) if (key.charCodeAt(at) > 127) return decodeUtf8(bytesOfKey(key))
  return key
}

export function keyOfBytes(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  if (end - start <= charactersPerCall) {
    // Six times as fast as spreading the bytes.
    const codes = new Array<number>(end - start)
    for (let at = start; at < end; at++) codes[at - start] = bytes[at] as number
    return String.fromCharCode.apply(null, codes)
  }
  let key = ''
  for (let at = start; at < end; at += charactersPerCall)
    key += keyOfBytes(bytes, at, Math.min(end, at + charactersPerCall))
  return key
}

export function bytesOfKey(key: string): Uint8Array {
  const bytes = new Uint8Array(key.length)
  for (let at = 0; at < key.length; at++) bytes[at] = key.charCodeAt(at)
  return bytes
}

/** The `end` of the range of all keys that begin with `prefix`. */
export function prefixEnd(prefix: string): string {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix.charCodeAt(at)
    if (byte < 255) return prefix.slice(0, at) + String.fromCharCode(byte + 1)
  }
  return unbounded
}

export function rangeContains(range: KeyRange, key: string): boolean {
  const { key: start, end } = range
  if (end === undefined || end === '') return key === start
  return key >= start && (end === unbounded || key < end)
}
