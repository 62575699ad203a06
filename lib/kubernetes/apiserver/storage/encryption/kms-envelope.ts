// Defines the stored format of KMS v2 envelope encryption (apiserver, pkg/storage/value/encrypt/envelope/kmsv2) and the
// messages of the KMS plugin API (k8s.io/kms, apis/v2). The server encrypts a value with its own data key, and stores
// that key next to the value, encrypted by the KMS.

import type { Cipher } from '../../../../io/crypto/index.js'
import { ProtobufCodec, type WireField, WireFormatError } from '../../../../runtime/protobuf/index.js'

export interface KmsAnnotation {
  readonly key: string
  readonly value: Uint8Array
}

export interface KmsEnvelope {
  readonly encryptedData: Uint8Array
  readonly keyID: string
  /** The data encryption key, or the seed from which it is derived, encrypted by the KMS. */
  readonly encryptedDEKSource: Uint8Array
  readonly annotations: readonly KmsAnnotation[]
  readonly encryptedDEKSourceType: number
}

/** The cipher for each value of `encryptedDEKSourceType`. Upstream wrote the first one before 1.29. */
export const envelopeCiphers: readonly Cipher[] = ['aesgcm', 'seedgcm']
export const seedSourceType = envelopeCiphers.indexOf('seedgcm')

export interface KmsStatus {
  readonly version: string
  readonly healthz: string
  readonly keyId: string
}

export interface EncryptedKey {
  readonly ciphertext: Uint8Array
  readonly keyId: string
  readonly annotations: readonly KmsAnnotation[]
}

const annotations = (number: number): WireField => [number, 'annotations', 'message', 1, 'Annotation']

export const kmsCodec = new ProtobufCodec(
  {
    messages: {
      Annotation: [
        [1, 'key', 'string', 0],
        [2, 'value', 'bytes', 0]
      ],
      Envelope: [
        [1, 'encryptedData', 'bytes', 0],
        [2, 'keyID', 'string', 0],
        [3, 'encryptedDEKSource', 'bytes', 0],
        annotations(4),
        [5, 'encryptedDEKSourceType', 'enum', 0]
      ],
      StatusRequest: [],
      StatusResponse: [
        [1, 'version', 'string', 0],
        [2, 'healthz', 'string', 0],
        [3, 'keyId', 'string', 0]
      ],
      DecryptRequest: [
        [1, 'ciphertext', 'bytes', 0],
        [2, 'uid', 'string', 0],
        [3, 'keyId', 'string', 0],
        annotations(4)
      ],
      DecryptResponse: [[1, 'plaintext', 'bytes', 0]],
      EncryptRequest: [
        [1, 'plaintext', 'bytes', 0],
        [2, 'uid', 'string', 0]
      ],
      EncryptResponse: [[1, 'ciphertext', 'bytes', 0], [2, 'keyId', 'string', 0], annotations(3)]
    }
  },
  { isKey: () => false }
)

const keyBytesMax = 1024
const annotationsBytesMax = 32 << 10
const domainPattern = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)+\.?$/
const encoder = new TextEncoder()

/** Returns an error message, or an empty string if the key ID is valid. */
export function validateKeyId(keyId: string): string {
  const { length } = encoder.encode(keyId)
  if (length === 0) return 'keyID is empty'
  return length > keyBytesMax ? `keyID is ${length} bytes, which exceeds the max size of ${keyBytesMax}` : ''
}

/** Validates a data key that the KMS has encrypted. Returns an error message, or an empty string if it is valid. */
export function validateEncryptedKey({ ciphertext, keyId, annotations: keyAnnotations }: EncryptedKey): string {
  const { length } = ciphertext
  const source = 'failed to validate encrypted DEK source: encrypted DEK source is'
  if (length === 0) return `${source} empty`
  if (length > keyBytesMax) return `${source} ${length} bytes, which exceeds the max size of ${keyBytesMax}`
  const problem = validateKeyId(keyId)
  if (problem !== '') return `failed to validate key id: ${problem}`
  const invalid = keyAnnotations.find(({ key }) => !domainPattern.test(key))
  if (invalid !== undefined)
    return `failed to validate annotations: annotations: Invalid value: ${JSON.stringify(invalid.key)}: should be a domain with at least two segments separated by dots`
  const bytes = keyAnnotations.reduce((sum, { key, value }) => sum + encoder.encode(key).length + value.length, 0)
  return bytes > annotationsBytesMax
    ? `failed to validate annotations: total size of annotations is ${bytes}, which exceeds the max size of ${annotationsBytesMax}`
    : ''
}

/** Returns the envelope, or an error message if the bytes are not a valid envelope. */
export function parseEnvelope(bytes: Uint8Array): KmsEnvelope | string {
  try {
    const envelope = kmsCodec.decode<KmsEnvelope>('Envelope', bytes)
    const { encryptedDEKSourceType: type, encryptedDEKSource: ciphertext, keyID: keyId } = envelope
    if (envelopeCiphers[type] === undefined) return `unknown encryptedDEKSourceType: ${type}`
    if (envelope.encryptedData.length === 0) return 'encrypted data is empty'
    return validateEncryptedKey({ ciphertext, keyId, annotations: envelope.annotations }) || envelope
  } catch (error) {
    if (error instanceof WireFormatError) return `proto: cannot parse invalid wire-format data: ${error.message}`
    throw error
  }
}
