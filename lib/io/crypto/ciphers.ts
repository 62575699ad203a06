// Ciphers: bytes encrypted and decrypted with a symmetric key.

export interface CipherProtocol {
  /** A key that nobody has yet: 32 bytes of chance, in base64. */
  key(): string
  /** Each piece encrypted, never twice the same. Refused `invalid`: that is no key for it. */
  seal(order: SealOrder): readonly Uint8Array[]
  /** Each piece as it was; a text says why this key does not open it. Refused `invalid`: that is no key for it. */
  unseal(order: SealOrder): readonly (Uint8Array | string)[]
}

/** `seedgcm` is `aesgcm` with a separate key for each value, derived from the secret and random bytes, as in KMS v2. */
export type Cipher = 'aescbc' | 'aesgcm' | 'secretbox' | 'seedgcm'

export interface SealOrder {
  readonly cipher: Cipher
  /** In base64: 16, 24 or 32 bytes; for a secretbox or a seed 32. */
  readonly secret: string
  readonly pieces: readonly SealPiece[]
}

export interface SealPiece {
  readonly bytes: Uint8Array
  /** What it belongs to, a character a byte. With `aesgcm` it opens only there. */
  readonly context: string
}
