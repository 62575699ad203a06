// Encrypts and decrypts values in the storage formats of kube-apiserver's providers aescbc, aesgcm, secretbox and kms
// (apiserver, pkg/storage/value/encrypt). Each value is a random prefix followed by the ciphertext. Error messages
// match upstream's, because people search for them.

import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js'
import type { Cipher, CipherInput, CipherRequest } from '../index.js'

const newKeyBytes = 32
const blockBytes = 16
const secretboxNonceBytes = 24
const gcmNonceBytes = 12
const gcmTagBytes = 16
const seedInfoBytes = 32
const tooShortMessage = 'the stored data was shorter than the required size'

export const newKey = (): string => randomBytes(newKeyBytes).toString('base64')

/** Throws if the secret is not a valid key for the cipher. */
export const seal = ({ cipher, secret, pieces }: CipherRequest) =>
  pieces.map(input => ciphers[cipher].seal(Buffer.from(secret, 'base64'), input))
export const unseal = ({ cipher, secret, pieces }: CipherRequest) =>
  pieces.map(input => ciphers[cipher].unseal(Buffer.from(secret, 'base64'), input))

interface CipherImplementation {
  seal(key: Buffer, input: CipherInput): Uint8Array
  /** Returns the plaintext, or an error message. */
  unseal(key: Buffer, input: CipherInput): Uint8Array | string
}

const aesgcm: CipherImplementation = {
  seal(key, { bytes, context }) {
    const nonce = randomBytes(gcmNonceBytes)
    const cipher = createCipheriv(`aes-${key.length * 8}-gcm` as 'aes-256-gcm', key, nonce).setAAD(
      Buffer.from(context, 'latin1')
    )
    return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()])
  },
  unseal(key, { bytes, context }) {
    if (bytes.length < gcmNonceBytes + gcmTagBytes) return tooShortMessage
    const decipher = createDecipheriv(
      `aes-${key.length * 8}-gcm` as 'aes-256-gcm',
      key,
      bytes.subarray(0, gcmNonceBytes),
      {
        authTagLength: gcmTagBytes
      }
    )
      .setAAD(Buffer.from(context, 'latin1'))
      .setAuthTag(bytes.subarray(-gcmTagBytes))
    const ciphertext = bytes.subarray(gcmNonceBytes, -gcmTagBytes)
    return tryDecrypt('cipher: message authentication failed', () => [decipher.update(ciphertext), decipher.final()])
  }
}

/** Derives a 32-byte key with HKDF-Expand (RFC 5869), which needs only one block for that length. */
const deriveKey = (seed: Buffer, info: Uint8Array): Buffer =>
  createHmac('sha256', seed).update(info).update(Uint8Array.of(1)).digest()

const ciphers: Readonly<Record<Cipher, CipherImplementation>> = {
  aesgcm,
  seedgcm: {
    seal(seed, input) {
      const info = randomBytes(seedInfoBytes)
      return Buffer.concat([info, aesgcm.seal(deriveKey(seed, info), input)])
    },
    unseal(seed, { bytes, context }) {
      if (bytes.length < seedInfoBytes) return tooShortMessage
      return aesgcm.unseal(deriveKey(seed, bytes.subarray(0, seedInfoBytes)), {
        bytes: bytes.subarray(seedInfoBytes),
        context
      })
    }
  },
  aescbc: {
    seal(key, { bytes }) {
      const iv = randomBytes(blockBytes)
      const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, iv)
      return Buffer.concat([iv, cipher.update(bytes), cipher.final()])
    },
    unseal(key, { bytes }) {
      if (bytes.length < blockBytes) return tooShortMessage
      if (bytes.length % blockBytes !== 0) return 'the stored data is not a multiple of the block size'
      const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, bytes.subarray(0, blockBytes))
      return tryDecrypt('invalid padding on input', () => [
        decipher.update(bytes.subarray(blockBytes)),
        decipher.final()
      ])
    }
  },
  secretbox: {
    seal(key, { bytes }) {
      const nonce = randomBytes(secretboxNonceBytes)
      return Buffer.concat([nonce, xsalsa20poly1305(key, nonce).encrypt(bytes)])
    },
    unseal(key, { bytes }) {
      if (bytes.length < secretboxNonceBytes) return tooShortMessage
      const box = xsalsa20poly1305(key, bytes.subarray(0, secretboxNonceBytes))
      return tryDecrypt('output array was not large enough for encryption', () => [
        box.decrypt(bytes.subarray(secretboxNonceBytes))
      ])
    }
  }
}

function tryDecrypt(errorMessage: string, decrypt: () => readonly Uint8Array[]): Uint8Array | string {
  try {
    return Buffer.concat(decrypt())
  } catch {
    return errorMessage
  }
}
