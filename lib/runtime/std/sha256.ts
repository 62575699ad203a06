// SHA-256 for pure code, which cannot use node:crypto.

import { sha256 as hash } from '@noble/hashes/sha2.js'

interface Sha256 {
  update(bytes: Uint8Array): Sha256
  /** Nothing may be added after it. */
  digest(): Uint8Array
}

/** For bytes that come in parts. */
export const newSha256 = (): Sha256 => hash.create()

/** A string is taken as UTF-8. */
export const sha256 = (data: Uint8Array | string): Uint8Array => hash(typeof data === 'string' ? new TextEncoder().encode(data) : data)
