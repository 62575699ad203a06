// The client of a KMS v2 plugin, which is a `kms` provider in the encryption configuration (apiserver,
// encryptionconfig/config.go and envelope/kmsv2). The server encrypts objects with its own data key and the plugin
// encrypts only that key, so one plugin call covers many objects.
//
// While the plugin is unavailable, objects whose data key is cached can still be read. Writes continue for three
// minutes and are then rejected, so an operator who rotates the KMS key knows when the old one is no longer used for
// writes.

import { type Cipher, cryptoPort } from '../../../../io/crypto/index.js'
import { localGrpcPort } from '../../../../io/local-grpc/index.js'
import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import { sha256 } from '../../../../runtime/std/index.js'
import { formatTime } from '../../../object/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import { makeUid } from '../../resources/uid.js'
import {
  type EncryptedKey,
  envelopeCiphers,
  type KmsEnvelope,
  type KmsStatus,
  kmsCodec,
  seedSourceType,
  validateEncryptedKey,
  validateKeyId
} from './kms-envelope.js'

/** A KMS plugin's settings from the encryption configuration. */
export interface KmsSettings {
  readonly name: string
  /** The path of the plugin's Unix socket, or `@name`. */
  readonly socket: string
  readonly timeoutMs: number
}

export interface WriteKey extends EncryptedKey {
  /** The plaintext data key, in base64. */
  readonly secret: string
}

const healthyPollIntervalMs = 60_000
const unhealthyPollIntervalMs = 10_000
const writeKeyTtlMs = 180_000
/** How long the result of a health check is cached for `/healthz`. */
const healthyCacheMs = 20_000
const unhealthyCacheMs = 3_000
const cachedKeysMax = 4096
const graceMs = 1_000 // Extra time, so that the gRPC port reports the timeout first.
const waitMs = 20
const versions = ['v2', 'v2beta1']
const deadlineExceededMessage = 'rpc error: code = DeadlineExceeded desc = context deadline exceeded'
const unavailablePattern = /code = (?:Unavailable|DeadlineExceeded) /

export type KmsContext = Pick<ServerContext, 'port' | 'nowMs' | 'clusterMs' | 'random' | 'log'>

export class KmsPlugin {
  readonly settings: KmsSettings
  readonly #ctx: KmsContext
  #writeKey: WriteKey | undefined
  #writeKeyExpiresMs = 0
  #version = ''
  /** Decrypted data keys, indexed by their encrypted form. */
  readonly #keys = new Map<string, string>()
  #healthError: string | undefined = ''
  #lastCheckMs = Number.NEGATIVE_INFINITY
  #isChecking = false
  /** True if a decryption failed because the plugin was unavailable. */
  #hasMissedDecrypt = false
  #isClosed = false

  constructor(ctx: KmsContext, settings: KmsSettings) {
    this.#ctx = ctx
    this.settings = settings
  }

  /** The ID of the KMS key that is used for writes, or an empty string if there is none yet. */
  get keyId(): string {
    return this.#writeKey?.keyId ?? ''
  }

  close(): void {
    this.#isClosed = true
  }

  /**
   * Polls the plugin's health until this client is closed. It calls `onRecovered` when the plugin is healthy again
   * after a decryption found it unavailable.
   */
  *pollHealth(onRecovered: () => void): Flow<void> {
    for (let previousProblem: string | undefined = ''; !this.#isClosed;) {
      const problem = yield* this.checkHealth()
      if (this.#isClosed) return
      if (problem !== undefined && problem !== previousProblem)
        this.#ctx.log('key management service failed', { name: this.settings.name, why: problem })
      if (problem === undefined && this.#hasMissedDecrypt) {
        this.#hasMissedDecrypt = false
        onRecovered()
      }
      previousProblem = problem
      yield* sleep('monotonic', problem === undefined ? healthyPollIntervalMs : unhealthyPollIntervalMs)
    }
  }

  /** Returns an error message, or undefined if the plugin is healthy. A recent result is reused. */
  *checkHealth(): Flow<string | undefined> {
    while (this.#isChecking) yield* sleep('monotonic', waitMs)
    if (this.#ctx.nowMs - this.#lastCheckMs < (this.#healthError === undefined ? healthyCacheMs : unhealthyCacheMs))
      return this.#healthError
    this.#isChecking = true
    try {
      this.#healthError = yield* this.#probe()
    } finally {
      this.#isChecking = false
      this.#lastCheckMs = this.#ctx.nowMs
    }
    return this.#healthError
  }

  *#probe(): Flow<string | undefined> {
    const { name } = this.settings
    const status = yield* this.#call<KmsStatus>('Status', {})
    if (typeof status === 'string')
      return `failed to perform status section of the healthz check for KMS Provider ${name}, error: ${status}`
    const { healthz, version, keyId } = status
    const problems = healthz === 'ok' ? [] : [`got unexpected healthz status: ${healthz}`]
    if (!versions.includes(version)) problems.push(`expected KMSv2 API version v2, got ${version}`)
    else if (this.#version !== '' && this.#version !== version)
      problems.push(
        `KMSv2 API version should not change after the initial status response version ${this.#version}, got ${version}`
      )
    if (problems.length === 0) this.#version = version
    const keyIdError = validateKeyId(keyId)
    if (keyIdError !== '') problems.push(`got invalid KMSv2 KeyID hash ${JSON.stringify(hashOf(keyId))}: ${keyIdError}`)
    else problems.push(...(yield* this.#renewWriteKey(keyId)))
    if (problems.length === 0) return undefined
    return `kmsv2 Provider ${name} is not healthy, error: ${problems.length === 1 ? problems[0] : `[${problems.join(', ')}]`}`
  }

  /**
   * Extends the validity of the write key, and first generates a new one if the plugin's key ID has changed. Returns
   * any errors.
   */
  *#renewWriteKey(keyId: string): Flow<readonly string[]> {
    const untilMs = this.#ctx.nowMs + writeKeyTtlMs
    if (this.#writeKey?.keyId !== keyId) {
      const generated = yield* this.#generateWriteKey()
      const reason =
        typeof generated === 'string'
          ? generated
          : generated.keyId === keyId
            ? ''
            : 'it encrypts by another key than it says'
      if (reason !== '' || typeof generated === 'string')
        return [`failed to rotate DEK, errGen=${reason}, statusKeyIDHash=${JSON.stringify(hashOf(keyId))}`]
      this.#writeKey = generated
      this.#cacheKey(cacheKeyOf(seedSourceType, generated.ciphertext, generated.keyId), generated.secret)
    }
    this.#writeKeyExpiresMs = untilMs
    return []
  }

  *#generateWriteKey(): Flow<WriteKey | string> {
    const key = yield* ask(this.#ctx.port(cryptoPort), this.settings.timeoutMs, 'key')
    if (!key.ok) return key.error.detail
    const plaintext = Uint8Array.fromBase64(key.value)
    const encrypted = yield* this.#call<EncryptedKey>('Encrypt', { plaintext, uid: makeUid(this.#ctx) })
    if (typeof encrypted === 'string') return `failed to encrypt DEK, error: ${encrypted}`
    return validateEncryptedKey(encrypted) || { ...encrypted, secret: key.value }
  }

  /** Returns the data key for encrypting objects, or an error message if there is no valid key. */
  *getWriteKey(): Flow<WriteKey | string> {
    if (this.#writeKey === undefined) yield* this.checkHealth()
    if (this.#writeKey === undefined) return 'got unexpected nil transformer'
    if (this.#ctx.nowMs <= this.#writeKeyExpiresMs) return this.#writeKey
    const { nowMs, clusterMs } = this.#ctx
    const [untilText, nowText] = [formatTime(clusterMs - nowMs + this.#writeKeyExpiresMs), formatTime(clusterMs)]
    return `encryptedDEKSource with keyID hash ${JSON.stringify(hashOf(this.keyId))} expired at ${untilText} (current time is ${nowText})`
  }

  /** Returns the cipher and data key that decrypt the envelope, or an error message. */
  *getReadKey(envelope: KmsEnvelope): Flow<{ readonly cipher: Cipher; readonly secret: string } | string> {
    const { keyID: keyId, encryptedDEKSource: ciphertext, annotations, encryptedDEKSourceType: type } = envelope
    const cipher = envelopeCiphers[type] as Cipher
    const name = dataKeyIdOf(envelope)
    const cached = this.#keys.get(name)
    if (cached !== undefined) return { cipher, secret: cached }
    const response = yield* this.#call<{ plaintext: Uint8Array }>('Decrypt', {
      ciphertext,
      uid: makeUid(this.#ctx),
      keyId,
      annotations
    })
    if (typeof response === 'string') {
      this.#hasMissedDecrypt ||= unavailablePattern.test(response)
      return `failed to decrypt DEK, error: ${response}`
    }
    const secret = response.plaintext.toBase64()
    this.#cacheKey(name, secret)
    return { cipher, secret }
  }

  #cacheKey(name: string, secret: string): void {
    const [oldest] = this.#keys.keys()
    if (this.#keys.size >= cachedKeysMax && oldest !== undefined) this.#keys.delete(oldest)
    this.#keys.set(name, secret)
  }

  *#call<T>(method: 'Status' | 'Encrypt' | 'Decrypt', request: object): Flow<T | string> {
    const { socket, timeoutMs } = this.settings
    const message = kmsCodec.encode(`${method}Request`, request)
    const call = { socket, method: `/v2.KeyManagementService/${method}`, message, timeoutMs }
    const response = yield* ask(this.#ctx.port(localGrpcPort), timeoutMs + graceMs, 'call', call)
    if (!response.ok) return response.error.code === 'rpc' ? response.error.detail : deadlineExceededMessage
    try {
      return kmsCodec.decode<T>(`${method}Response`, response.value)
    } catch {
      return 'rpc error: code = Internal desc = grpc: failed to unmarshal the received message'
    }
  }
}

export const dataKeyIdOf = ({ encryptedDEKSourceType: type, encryptedDEKSource, keyID }: KmsEnvelope): string =>
  cacheKeyOf(type, encryptedDEKSource, keyID)

const cacheKeyOf = (type: number, ciphertext: Uint8Array, keyId: string): string =>
  `${type} ${ciphertext.toBase64()} ${keyId}`

const hashOf = (text: string): string => (text === '' ? '' : `sha256:${sha256(text).toHex()}`)
