// Defines the messages of the crypto port that encrypt and decrypt bytes with a symmetric key.

export interface CipherProtocol {
  /** Generates a key of 32 random bytes, in base64. */
  key(): string
  /**
   * Encrypts each input. The same input never gives the same ciphertext twice. Rejects with `invalid` if the secret is
   * not a valid key for the cipher.
   */
  seal(request: CipherRequest): readonly Uint8Array[]
  /**
   * Decrypts each input. An input that this key cannot decrypt gives an error message instead of bytes. Rejects with
   * `invalid` if the secret is not a valid key for the cipher.
   */
  unseal(request: CipherRequest): readonly (Uint8Array | string)[]
}

/** `seedgcm` is `aesgcm` with a separate key for each value, derived from the secret and random bytes, as in KMS v2. */
export type Cipher = 'aescbc' | 'aesgcm' | 'secretbox' | 'seedgcm'

export interface CipherRequest {
  readonly cipher: Cipher
  /** The key in base64. It has 16, 24 or 32 bytes, and must have 32 for `secretbox` and `seedgcm`. */
  readonly secret: string
  readonly pieces: readonly CipherInput[]
}

export interface CipherInput {
  readonly bytes: Uint8Array
  /**
   * The additional authenticated data, with one byte per character. `aesgcm` can only decrypt a value with the context
   * that it was encrypted with.
   */
  readonly context: string
}
