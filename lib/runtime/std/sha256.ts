// SHA-256 for pure code, which cannot use node:crypto.

import { sha256 as hash } from '@noble/hashes/sha2.js'

interface Sha256 {
  update(bytes: Uint8Array): Sha256
  /** Returns the hash. `update` must not be called afterwards. */
  digest(): Uint8Array
}

/** Creates an incremental hasher, for data that arrives in chunks. */
export const newSha256 = (): Sha256 => hash.create()

/** Hashes bytes, or the UTF-8 encoding of a string. */
export const sha256 = (data: Uint8Array | string): Uint8Array =>
  hash(typeof data === 'string' ? new TextEncoder().encode(data) : data)
