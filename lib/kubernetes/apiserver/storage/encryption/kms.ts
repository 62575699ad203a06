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
import { decodeBase64, encodeBase64, hexOf, sha256 } from '../../../../runtime/std/index.js'
import { formatTime } from '../../../object/index.js'
import type { ServerContext } from '../../context/context.js'
import { makeUid } from '../../resources/uid.js'
import {
  type EncryptedKey,
  type Envelope,
  encryptedKeyFault,
  envelopeCiphers,
  envelopes,
  keyIdFault,
  type ServiceStatus,
  seedType
} from './kms-envelope.js'

/** A KMS plugin's settings from the encryption configuration. */
export interface KmsSettings {
  readonly name: string
  /** The path of the plugin's Unix socket, or `@name`. */
  readonly socket: string
  readonly timeoutMs: number
}

export interface WritingKey extends EncryptedKey {
  /** The plaintext data key, in base64. */
  readonly secret: string
}

const lookEveryMs = 60_000
const lookAgainMs = 10_000
const writesWithoutMs = 180_000
/** How long the result of a health check is cached for `/healthz`. */
const healthyMs = 20_000
const unhealthyMs = 3_000
const keysKnownMax = 4096
const graceMs = 1_000 // Extra time, so that the gRPC port reports the timeout first.
const waitMs = 20
const versions = ['v2', 'v2beta1']
const noAnswer = 'rpc error: code = DeadlineExceeded desc = context deadline exceeded'
const isAway = /code = (?:Unavailable|DeadlineExceeded) /

export type KmsContext = Pick<ServerContext, 'port' | 'nowMs' | 'clusterMs' | 'random' | 'log'>

export class KmsPlugin {
  readonly settings: KmsSettings
  readonly #ctx: KmsContext
  #writing: WritingKey | undefined
  #writesUntilMs = 0
  #version = ''
  /** Decrypted data keys, indexed by their encrypted form. */
  readonly #keys = new Map<string, string>()
  #fault: string | undefined = ''
  #lookedMs = Number.NEGATIVE_INFINITY
  #isLooking = false
  /** True if a decryption failed because the plugin was unavailable. */
  #isMissed = false
  #isClosed = false

  constructor(ctx: KmsContext, settings: KmsSettings) {
    this.#ctx = ctx
    this.settings = settings
  }

  /** The ID of the KMS key that is used for writes, or an empty string if there is none yet. */
  get keyId(): string {
    return this.#writing?.keyId ?? ''
  }

  close(): void {
    this.#isClosed = true
  }

  /**
   * Polls the plugin's health until this client is closed. It calls `recovered` when the plugin is healthy again after
   * a decryption found it unavailable.
   */
  *follow(recovered: () => void): Flow<void> {
    for (let before: string | undefined = ''; !this.#isClosed; ) {
      const fault = yield* this.look()
      if (this.#isClosed) return
      if (fault !== undefined && fault !== before) this.#ctx.log('key management service failed', { name: this.settings.name, why: fault })
      if (fault === undefined && this.#isMissed) {
        this.#isMissed = false
        recovered()
      }
      before = fault
      yield* sleep('real', fault === undefined ? lookEveryMs : lookAgainMs)
    }
  }

  /** Returns an error message, or undefined if the plugin is healthy. A recent result is reused. */
  *look(): Flow<string | undefined> {
    while (this.#isLooking) yield* sleep('real', waitMs)
    if (this.#ctx.nowMs - this.#lookedMs < (this.#fault === undefined ? healthyMs : unhealthyMs)) return this.#fault
    this.#isLooking = true
    try {
      this.#fault = yield* this.#faultNow()
    } finally {
      this.#isLooking = false
      this.#lookedMs = this.#ctx.nowMs
    }
    return this.#fault
  }

  *#faultNow(): Flow<string | undefined> {
    const { name } = this.settings
    const status = yield* this.#call<ServiceStatus>('Status', {})
    if (typeof status === 'string')
      return `failed to perform status section of the healthz check for KMS Provider ${name}, error: ${status}`
    const { healthz, version, keyId } = status
    const faults = healthz === 'ok' ? [] : [`got unexpected healthz status: ${healthz}`]
    if (!versions.includes(version)) faults.push(`expected KMSv2 API version v2, got ${version}`)
    else if (this.#version !== '' && this.#version !== version)
      faults.push(`KMSv2 API version should not change after the initial status response version ${this.#version}, got ${version}`)
    if (faults.length === 0) this.#version = version
    const unnamed = keyIdFault(keyId)
    if (unnamed !== '') faults.push(`got invalid KMSv2 KeyID hash ${JSON.stringify(hashOf(keyId))}: ${unnamed}`)
    else faults.push(...(yield* this.#renew(keyId)))
    if (faults.length === 0) return undefined
    return `kmsv2 Provider ${name} is not healthy, error: ${faults.length === 1 ? faults[0] : `[${faults.join(', ')}]`}`
  }

  /** Extends the validity of the write key, and first generates a new one if the plugin's key ID has changed. Returns any errors. */
  *#renew(keyId: string): Flow<readonly string[]> {
    const untilMs = this.#ctx.nowMs + writesWithoutMs
    if (this.#writing?.keyId !== keyId) {
      const made = yield* this.#made()
      const why = typeof made === 'string' ? made : made.keyId === keyId ? '' : 'it encrypts by another key than it says'
      if (why !== '' || typeof made === 'string')
        return [`failed to rotate DEK, errGen=${why}, statusKeyIDHash=${JSON.stringify(hashOf(keyId))}`]
      this.#writing = made
      this.#remember(nameOf(seedType, made.ciphertext, made.keyId), made.secret)
    }
    this.#writesUntilMs = untilMs
    return []
  }

  *#made(): Flow<WritingKey | string> {
    const key = yield* ask(this.#ctx.port(cryptoPort), this.settings.timeoutMs, 'key')
    if (!key.ok) return key.error.detail
    const plaintext = decodeBase64(key.value)
    const encrypted = yield* this.#call<EncryptedKey>('Encrypt', { plaintext, uid: makeUid(this.#ctx) })
    if (typeof encrypted === 'string') return `failed to encrypt DEK, error: ${encrypted}`
    return encryptedKeyFault(encrypted) || { ...encrypted, secret: key.value }
  }

  /** Returns the data key for encrypting objects, or an error message if there is no valid key. */
  *writing(): Flow<WritingKey | string> {
    if (this.#writing === undefined) yield* this.look()
    if (this.#writing === undefined) return 'got unexpected nil transformer'
    if (this.#ctx.nowMs <= this.#writesUntilMs) return this.#writing
    const { nowMs, clusterMs } = this.#ctx
    const [untilText, nowText] = [formatTime(clusterMs - nowMs + this.#writesUntilMs), formatTime(clusterMs)]
    return `encryptedDEKSource with keyID hash ${JSON.stringify(hashOf(this.keyId))} expired at ${untilText} (current time is ${nowText})`
  }

  /** Returns the cipher and data key that decrypt the envelope, or an error message. */
  *opening(envelope: Envelope): Flow<{ readonly cipher: Cipher; readonly secret: string } | string> {
    const { keyID: keyId, encryptedDEKSource: ciphertext, annotations, encryptedDEKSourceType: type } = envelope
    const cipher = envelopeCiphers[type] as Cipher
    const name = dataKeyOf(envelope)
    const known = this.#keys.get(name)
    if (known !== undefined) return { cipher, secret: known }
    const answer = yield* this.#call<{ plaintext: Uint8Array }>('Decrypt', { ciphertext, uid: makeUid(this.#ctx), keyId, annotations })
    if (typeof answer === 'string') {
      this.#isMissed ||= isAway.test(answer)
      return `failed to decrypt DEK, error: ${answer}`
    }
    const secret = encodeBase64(answer.plaintext)
    this.#remember(name, secret)
    return { cipher, secret }
  }

  #remember(name: string, secret: string): void {
    const [oldest] = this.#keys.keys()
    if (this.#keys.size >= keysKnownMax && oldest !== undefined) this.#keys.delete(oldest)
    this.#keys.set(name, secret)
  }

  *#call<T>(method: 'Status' | 'Encrypt' | 'Decrypt', request: object): Flow<T | string> {
    const { socket, timeoutMs } = this.settings
    const message = envelopes.encode(`${method}Request`, request)
    const call = { socket, method: `/v2.KeyManagementService/${method}`, message, timeoutMs }
    const answer = yield* ask(this.#ctx.port(localGrpcPort), timeoutMs + graceMs, 'call', call)
    if (!answer.ok) return answer.error.code === 'rpc' ? answer.error.detail : noAnswer
    try {
      return envelopes.decode<T>(`${method}Response`, answer.value)
    } catch {
      return 'rpc error: code = Internal desc = grpc: failed to unmarshal the received message'
    }
  }
}

export const dataKeyOf = ({ encryptedDEKSourceType: type, encryptedDEKSource, keyID }: Envelope): string =>
  nameOf(type, encryptedDEKSource, keyID)

const nameOf = (type: number, ciphertext: Uint8Array, keyId: string): string => `${type} ${encodeBase64(ciphertext)} ${keyId}`

const hashOf = (text: string): string => (text === '' ? '' : `sha256:${hexOf(sha256(text))}`)
