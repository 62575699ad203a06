// Encrypts and decrypts values in the storage formats of kube-apiserver's providers aescbc, aesgcm, secretbox and kms
// (apiserver, pkg/storage/value/encrypt). Each value is a random prefix followed by the ciphertext. Error messages
// match upstream's, because people search for them.

import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js'
import type { Cipher, SealOrder, SealPiece } from '../index.js'

const newKeyBytes = 32
const blockBytes = 16
const secretboxNonceBytes = 24
const gcmNonceBytes = 12
const gcmTagBytes = 16
const seedInfoBytes = 32
const tooShort = 'the stored data was shorter than the required size'

export const newKey = (): string => randomBytes(newKeyBytes).toString('base64')

/** Throws if the secret is not a valid key for the cipher. */
export const seal = ({ cipher, secret, pieces }: SealOrder) => pieces.map(piece => forms[cipher].seal(Buffer.from(secret, 'base64'), piece))
export const unseal = ({ cipher, secret, pieces }: SealOrder) =>
  pieces.map(piece => forms[cipher].unseal(Buffer.from(secret, 'base64'), piece))

interface Form {
  seal(key: Buffer, piece: SealPiece): Uint8Array
  /** Returns the plaintext, or an error message. */
  unseal(key: Buffer, piece: SealPiece): Uint8Array | string
}

const aesgcm: Form = {
  seal(key, { bytes, context }) {
    const nonce = randomBytes(gcmNonceBytes)
    const cipher = createCipheriv(`aes-${key.length * 8}-gcm` as 'aes-256-gcm', key, nonce).setAAD(Buffer.from(context, 'latin1'))
    return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()])
  },
  unseal(key, { bytes, context }) {
    if (bytes.length < gcmNonceBytes + gcmTagBytes) return tooShort
    const decipher = createDecipheriv(`aes-${key.length * 8}-gcm` as 'aes-256-gcm', key, bytes.subarray(0, gcmNonceBytes), {
      authTagLength: gcmTagBytes
    })
      .setAAD(Buffer.from(context, 'latin1'))
      .setAuthTag(bytes.subarray(-gcmTagBytes))
    const text = bytes.subarray(gcmNonceBytes, -gcmTagBytes)
    return attempt('cipher: message authentication failed', () => [decipher.update(text), decipher.final()])
  }
}

/** Derives a 32-byte key with HKDF-Expand (RFC 5869), which needs only one block for that length. */
const derived = (seed: Buffer, info: Uint8Array): Buffer => createHmac('sha256', seed).update(info).update(Uint8Array.of(1)).digest()

const forms: Readonly<Record<Cipher, Form>> = {
  aesgcm,
  seedgcm: {
    seal(seed, piece) {
      const info = randomBytes(seedInfoBytes)
      return Buffer.concat([info, aesgcm.seal(derived(seed, info), piece)])
    },
    unseal(seed, { bytes, context }) {
      if (bytes.length < seedInfoBytes) return tooShort
      return aesgcm.unseal(derived(seed, bytes.subarray(0, seedInfoBytes)), { bytes: bytes.subarray(seedInfoBytes), context })
    }
  },
  aescbc: {
    seal(key, { bytes }) {
      const iv = randomBytes(blockBytes)
      const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, iv)
      return Buffer.concat([iv, cipher.update(bytes), cipher.final()])
    },
    unseal(key, { bytes }) {
      if (bytes.length < blockBytes) return tooShort
      if (bytes.length % blockBytes !== 0) return 'the stored data is not a multiple of the block size'
      const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, bytes.subarray(0, blockBytes))
      return attempt('invalid padding on input', () => [decipher.update(bytes.subarray(blockBytes)), decipher.final()])
    }
  },
  secretbox: {
    seal(key, { bytes }) {
      const nonce = randomBytes(secretboxNonceBytes)
      return Buffer.concat([nonce, xsalsa20poly1305(key, nonce).encrypt(bytes)])
    },
    unseal(key, { bytes }) {
      if (bytes.length < secretboxNonceBytes) return tooShort
      const box = xsalsa20poly1305(key, bytes.subarray(0, secretboxNonceBytes))
      return attempt('output array was not large enough for encryption', () => [box.decrypt(bytes.subarray(secretboxNonceBytes))])
    }
  }
}

function attempt(fault: string, parts: () => readonly Uint8Array[]): Uint8Array | string {
  try {
    return Buffer.concat(parts())
  } catch {
    return fault
  }
}
