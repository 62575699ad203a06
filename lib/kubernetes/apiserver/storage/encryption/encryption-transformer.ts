// Encrypts objects as they are written to the store and decrypts them as they are read (apiserver, pkg/storage/value).
// The rest of the server, including the watch cache, sees plaintext.
//
// An object that cannot be decrypted is never treated as missing. Every request for it except an unsafe delete fails
// with an error, and leaves its stored value unchanged.

import { type Cipher, cryptoPort } from '../../../../io/crypto/index.js'
import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import { concatBytes } from '../../../../runtime/std/index.js'
import type { StoreKeyValue, StoreOp } from '../../../../store/storage/index.js'
import type { Gates } from '../../../feature-gates/index.js'
import { errors, StatusError } from '../../../object/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import { type Catalogue, registryRoot } from '../../resources/catalogue.js'
import {
  type EncryptedResources,
  type EncryptionProvider,
  encryptedPrefix,
  identityProviders,
  providersFor
} from './configuration.js'
import { dataKeyIdOf, type KmsContext, KmsPlugin } from './kms.js'
import { kmsCodec, parseEnvelope, seedSourceType } from './kms-envelope.js'

const timeoutMs = 10_000
const retryMs = 10
const listedErrorsMax = 100
const prefixLength = encryptedPrefix.length
const decoder = new TextDecoder('latin1')
const encoder = new TextEncoder()
/** This exceeds the length of any provider prefix with a reasonable key name. */
const prefixLengthMax = 512

type StoredValue = Pick<StoreKeyValue, 'key' | 'value'>
type TransformerContext = KmsContext & Pick<ServerContext, 'run'>

/** An encrypted value, with the cipher and key that decrypt it. */
interface EncryptedValue<T extends StoredValue> {
  readonly kv: T
  readonly bytes: Uint8Array
  readonly cipher: Cipher
  readonly secret: string
}

export class EncryptionTransformer {
  readonly #ctx: TransformerContext
  readonly #catalogue: Catalogue
  /**
   * If true, errors describe an unreadable object as corrupt, and list errors name each such object so that it can be
   * deleted.
   */
  readonly #reportsCorruptObjects: boolean
  #resources: EncryptedResources
  /** The decryption error of each unreadable object, by store key. */
  readonly #decryptErrors = new Map<string, string>()
  /** The KMS plugins, by name. */
  #kmsPlugins: ReadonlyMap<string, KmsPlugin> = new Map()
  #reload: (() => void) | undefined
  /**
   * Records, by store key, the provider prefix and KMS key ID with which an object was last read. It covers only
   * resources that are configured for encryption.
   */
  readonly #lastEncryptedWith = new Map<string, string>()
  #resourceIndex:
    | { readonly edition: number; readonly byRoot: ReadonlyMap<string, readonly [string, string]> }
    | undefined

  constructor(ctx: TransformerContext, catalogue: Catalogue, resources: EncryptedResources = [], gates?: Gates) {
    this.#reportsCorruptObjects = gates?.has('AllowUnsafeMalformedObjectDeletion') === true
    this.#ctx = ctx
    this.#catalogue = catalogue
    this.#resources = resources
  }

  /** `reload` is called when objects that could not be decrypted may have become readable. */
  start(reload: () => void): void {
    this.#reload = reload
    this.configure(this.#resources)
  }

  configure(resources: EncryptedResources): void {
    this.#resources = resources
    const previous = this.#kmsPlugins
    const kmsSettings = resources.flatMap(item => item.providers.flatMap(({ service }) => service ?? []))
    this.#kmsPlugins = new Map(
      kmsSettings.map(settings => {
        const existing = previous.get(settings.name)
        const isSame =
          existing?.settings.socket === settings.socket && existing.settings.timeoutMs === settings.timeoutMs
        return [settings.name, isSame ? existing : new KmsPlugin(this.#ctx, settings)]
      })
    )
    const current = new Set(this.#kmsPlugins.values())
    for (const service of previous.values()) if (!current.has(service)) service.close()
    const onRecovered = (): void => void (this.hasUnreadableObjects && this.#reload?.())
    if (this.hasUnreadableObjects) this.#reload?.()
    for (const service of current)
      if (previous.get(service.settings.name) !== service) this.#ctx.run(service.pollHealth(onRecovered))
  }

  /** Returns the errors of unhealthy KMS plugins, or undefined if no plugin is configured. */
  *health(): Flow<readonly string[] | undefined> {
    if (this.#kmsPlugins.size === 0) return undefined
    const problems: string[] = []
    for (const [index, service] of [...this.#kmsPlugins.values()].entries()) {
      const problem = yield* service.checkHealth()
      if (problem !== undefined) problems.push(`kms-provider-${index}: ${problem}`)
    }
    return problems
  }

  /** True if at least one object cannot be decrypted. */
  get hasUnreadableObjects(): boolean {
    return this.#decryptErrors.size > 0
  }

  /** Returns why an object cannot be decrypted, or undefined if it is readable or does not exist. */
  decryptErrorOf(key: string): string | undefined {
    return this.#decryptErrors.size === 0 ? undefined : this.#decryptErrors.get(key)
  }

  unreadableUnder(prefix: string): string[] {
    return [...this.#decryptErrors.keys()].filter(key => key.startsWith(prefix))
  }

  /** Returns the API error for an object that cannot be decrypted. */
  readError(key: string): StatusError {
    const reason = this.decryptErrorOf(key) ?? ''
    return errors.internalError(
      this.#reportsCorruptObjects ? corruptObjectMessage(key.slice(registryRoot.length - 1), reason) : reason
    )
  }

  /** Returns the API error for a list that contains objects that cannot be decrypted. */
  listError(keys: readonly string[]): StatusError {
    const [first = ''] = keys
    if (!this.#reportsCorruptObjects)
      return errors.internalError(
        `unable to transform key ${JSON.stringify(first)}: ${this.decryptErrorOf(first) ?? ''}`
      )
    const listed = keys.toSorted().slice(0, listedErrorsMax)
    const causes = listed.map(key => ({
      reason: 'UnexpectedServerResponse',
      message: corruptObjectMessage(key, this.decryptErrorOf(key)),
      field: key
    }))
    const truncation =
      keys.length < listedErrorsMax
        ? []
        : [{ reason: 'FieldValueTooMany', message: 'too many errors, the list is truncated' }]
    const [group, resource] = this.#resourceOf(first)
    const more = listed.length > 1 ? ` (and ${listed.length - 1} more)` : ''
    const message = `failed to read one or more ${errors.resourceText({ group, resource })} from the storage: ${causes[0]?.message}${more}`
    const details = { name: 'list', ...(group && { group }), kind: resource, causes: [...causes, ...truncation] }
    return new StatusError({ ...errors.storageError(message).status, reason: 'StoreReadError', details })
  }

  /** Returns whether rewriting the object would encrypt it with a different provider or key. */
  isStale(key: string): boolean {
    const seen = this.#lastEncryptedWith.get(key)
    const [provider] = this.#providersOf(key)
    return seen !== undefined && seen !== `${provider?.prefix}${this.#kmsPluginOf(provider)?.keyId ?? ''}`
  }

  /** Encrypts the values of put operations as configured. Returns an error message on failure. */
  *encryptOps(ops: readonly StoreOp[]): Flow<readonly StoreOp[] | string> {
    if (this.#resources.length === 0) return ops
    const result: StoreOp[] = []
    for (const op of ops) {
      const [provider] = op.type === 'put' ? this.#providersOf(op.key) : []
      if (op.type !== 'put' || provider === undefined || provider.prefix === '' || op.value === undefined) {
        result.push(op)
        continue
      }
      const value = yield* this.#encrypt(provider, op.key, op.value)
      if (typeof value === 'string') return value
      result.push({ ...op, value: concatBytes([encoder.encode(provider.prefix), value]) })
    }
    return result
  }

  *#encrypt(provider: EncryptionProvider, key: string, bytes: Uint8Array): Flow<Uint8Array | string> {
    const service = this.#kmsPluginOf(provider)
    const writeKey = yield* service?.getWriteKey() ?? noWriteKey()
    if (typeof writeKey === 'string') return writeKey
    const { cipher = 'seedgcm', secret = writeKey?.secret ?? '' } = provider
    const encrypted = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'seal', {
      cipher,
      secret,
      pieces: [{ bytes, context: key }]
    })
    if (!encrypted.ok) return `it cannot be encrypted: ${encrypted.error.detail}`
    const encryptedData = encrypted.value[0] as Uint8Array
    if (writeKey === undefined) return encryptedData
    const { keyId: keyID, ciphertext: encryptedDEKSource, annotations } = writeKey
    const envelope = { encryptedData, keyID, encryptedDEKSource, annotations, encryptedDEKSourceType: seedSourceType }
    return kmsCodec.encode('Envelope', envelope)
  }

  #kmsPluginOf(provider: EncryptionProvider | undefined): KmsPlugin | undefined {
    return provider?.service && this.#kmsPlugins.get(provider.service.name)
  }

  /**
   * Returns the plaintext of the readable values. The others are omitted, and `decryptErrorOf` reports their errors.
   */
  *decryptValues<T extends StoredValue>(kvs: readonly T[]): Flow<readonly T[]> {
    if (this.#resources.length === 0 && !kvs.some(({ value }) => isEncrypted(value))) {
      if (this.#decryptErrors.size > 0) for (const { key } of kvs) this.#decryptErrors.delete(key)
      return kvs
    }
    const values = new Map<T, Uint8Array>()
    // The encrypted values, grouped by each provider that may decrypt them.
    const pendingByProvider = new Map<EncryptionProvider, T[]>()
    for (const kv of kvs) {
      const text = isEncrypted(kv.value) ? decoder.decode(kv.value.subarray(0, prefixLengthMax)) : ''
      const providers = this.#providersOf(kv.key)
      const matching = providers.filter(({ prefix }) => prefix !== '' && text.startsWith(prefix))
      if (providers !== identityProviders) this.#lastEncryptedWith.set(kv.key, matching[0]?.prefix ?? '')
      if (text === '') values.set(kv, kv.value)
      else if (matching[0] === undefined) this.#decryptErrors.set(kv.key, noMatchingProviderMessage(providers, text))
      for (const provider of matching) pendingByProvider.getOrInsert(provider, []).push(kv)
    }
    // Two providers may have keys with the same name. The first one that decrypts a value wins.
    for (const [provider, batch] of pendingByProvider)
      yield* this.#decryptWithProvider(
        provider,
        batch.filter(kv => !values.has(kv)),
        values
      )
    const readable = kvs.filter(kv => values.has(kv))
    for (const { key } of readable) this.#decryptErrors.delete(key)
    return readable.map(kv => (values.get(kv) === kv.value ? kv : { ...kv, value: values.get(kv) as Uint8Array }))
  }

  /**
   * Decrypts old values, regardless of the current state of their objects. Returns null for a value that can no longer
   * be decrypted.
   */
  *decryptHistorical(kvs: readonly StoredValue[]): Flow<readonly (Uint8Array | null)[]> {
    // Use a separate instance, so that results for old values do not affect the state of current objects.
    const reader = new EncryptionTransformer(this.#ctx, this.#catalogue, this.#resources)
    reader.#kmsPlugins = this.#kmsPlugins
    const found = yield* reader.decryptValues(kvs.map((kv, index) => ({ ...kv, index })))
    const values = new Map(found.map(({ index, value }) => [index, value]))
    return kvs.map((_, index) => values.get(index) ?? null)
  }

  /** Discards the state of a deleted object. */
  forget(key: string): void {
    this.#lastEncryptedWith.delete(key)
    this.#decryptErrors.delete(key)
  }

  *#decryptWithProvider<T extends StoredValue>(
    provider: EncryptionProvider,
    kvs: readonly T[],
    values: Map<T, Uint8Array>
  ): Flow<void> {
    const { cipher, secret = '', prefix } = provider
    const service = this.#kmsPluginOf(provider)
    let encryptedValues: EncryptedValue<T>[] = []
    if (service !== undefined) encryptedValues = yield* this.#unwrapDataKeys(service, prefix, kvs)
    else if (cipher !== undefined)
      encryptedValues = kvs.map(kv => ({ kv, bytes: kv.value.subarray(prefix.length), cipher, secret }))
    const byKey = Map.groupBy(encryptedValues, item => `${item.cipher} ${item.secret}`)
    for (const batch of byKey.values()) yield* this.#decrypt(batch, values)
  }

  /** Parses the KMS envelopes and gets their data keys. The plugin is called once for each key that is not cached. */
  *#unwrapDataKeys<T extends StoredValue>(
    service: KmsPlugin,
    prefix: string,
    kvs: readonly T[]
  ): Flow<EncryptedValue<T>[]> {
    const encryptedValues: EncryptedValue<T>[] = []
    // Remember failures, so that an unavailable plugin causes only one timeout per key.
    const errorsByDataKey = new Map<string, string>()
    for (const kv of kvs) {
      const envelope = parseEnvelope(kv.value.subarray(prefix.length))
      if (typeof envelope === 'string') {
        this.#decryptErrors.set(kv.key, envelope)
        continue
      }
      const found = errorsByDataKey.get(dataKeyIdOf(envelope)) ?? (yield* service.getReadKey(envelope))
      if (typeof found === 'string') {
        errorsByDataKey.set(dataKeyIdOf(envelope), found)
        this.#decryptErrors.set(kv.key, found)
        continue
      }
      this.#lastEncryptedWith.set(kv.key, `${prefix}${envelope.keyID}`)
      encryptedValues.push({ kv, bytes: envelope.encryptedData, ...found })
    }
    return encryptedValues
  }

  /** Decrypts values that all use the same key. */
  *#decrypt<T extends StoredValue>(
    encryptedValues: readonly EncryptedValue<T>[],
    values: Map<T, Uint8Array>
  ): Flow<void> {
    const [first] = encryptedValues
    if (first === undefined) return
    const { cipher, secret } = first
    const pieces = encryptedValues.map(({ kv, bytes }) => ({ bytes, context: kv.key }))
    let decryption = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'unseal', { cipher, secret, pieces })
    // Retry every error except `invalid`, because an overloaded crypto thread does not mean that the key is wrong.
    while (!decryption.ok && decryption.error.code !== 'invalid') {
      yield* sleep('monotonic', retryMs)
      decryption = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'unseal', { cipher, secret, pieces })
    }
    for (const [index, { kv }] of encryptedValues.entries()) {
      const found = decryption.ok ? decryption.value[index] : decryption.error.detail
      // Check the plaintext, because decryption with a wrong key can succeed by chance.
      if (found instanceof Uint8Array && looksLikeObject(found)) values.set(kv, found)
      else this.#decryptErrors.set(kv.key, typeof found === 'string' ? found : 'invalid padding on input')
    }
  }

  #providersOf(key: string): readonly EncryptionProvider[] {
    if (this.#resources.length === 0) return identityProviders
    if (!key.startsWith(registryRoot) || key.startsWith('ranges/', registryRoot.length)) return identityProviders
    return providersFor(this.#resources, ...this.#resourceOf(key))
  }

  #resourceOf(key: string): readonly [group: string, resource: string] {
    const [first = '', second = ''] = key.slice(registryRoot.length).split('/', 2)
    const resourcesByPath = this.#resourcesByStoragePath()
    return (
      resourcesByPath.get(first) ??
      resourcesByPath.get(`${first}/${second}`) ??
      (first.includes('.') ? [first, second] : ['', first])
    )
  }

  /** Maps the storage path of each served resource to its group and plural name. */
  #resourcesByStoragePath(): ReadonlyMap<string, readonly [string, string]> {
    const { generation, all } = this.#catalogue
    if (this.#resourceIndex?.edition !== generation) {
      const byRoot = new Map(
        all.map(({ stored: { storagePrefix, group, plural } }) => [storagePrefix, [group, plural] as const])
      )
      this.#resourceIndex = { edition: generation, byRoot }
    }
    return this.#resourceIndex.byRoot
  }
}

// biome-ignore lint/correctness/useYield: a flow that never has to wait.
function* noWriteKey(): Flow<undefined> {
  return undefined
}

const corruptObjectMessage = (key: string, reason = ''): string =>
  `StorageError: corrupt object, Code: 7, Key: ${key}, ResourceVersion: 0, ` +
  `AdditionalErrorMsg: data from the storage is not transformable revision=0: ${reason}`

const noMatchingProviderMessage = (providers: readonly EncryptionProvider[], text: string): string => {
  if (providers.every(({ prefix }) => prefix === '')) return 'identity transformer tried to read encrypted data'
  const [, cipher = ''] = /^k8s:enc:(\w+):v1:/.exec(text) ?? []
  const hasCipher = providers.some(({ prefix }) => prefix.startsWith(`${encryptedPrefix}${cipher}:`))
  const kind = cipher === 'secretbox' ? 'Secretbox' : 'AES'
  return hasCipher ? `no matching key was found for the provided ${kind} transformer` : 'no matching prefix found'
}

const prefixBytes = encoder.encode(encryptedPrefix)

function isEncrypted(value: Uint8Array): boolean {
  for (let at = 0; at < prefixLength; at++) if (value[at] !== prefixBytes[at]) return false
  return true
}

const brace = 123

/** Returns whether the bytes start like kabuki's stored JSON or like upstream's protobuf. */
const looksLikeObject = (bytes: Uint8Array): boolean =>
  bytes[0] === brace || decoder.decode(bytes.subarray(0, 4)) === 'k8s\0'
