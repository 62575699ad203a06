// Encrypts objects as they are written to the store and decrypts them as they are read (apiserver, pkg/storage/value).
// The rest of the server, including the watch cache, sees plaintext.
//
// An object that cannot be decrypted is never treated as missing. Every request for it fails with an error, and its
// stored value is left unchanged.

import { type Cipher, cryptoPort } from '../../../../io/crypto/index.js'
import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import { addTo, concatBytes } from '../../../../runtime/std/index.js'
import type { StoreKeyValue, StoreOp } from '../../../../store/storage/index.js'
import type { Gates } from '../../../gates/index.js'
import { errors, StatusError } from '../../../object/index.js'
import type { ServerContext } from '../../context/context.js'
import { type Catalogue, registryRoot } from '../../resources/catalogue.js'
import { type EncryptedResources, encryptedHead, type Provider, providersFor, unencrypted } from './configuration.js'
import { dataKeyOf, type KmsContext, KmsPlugin } from './kms.js'
import { envelopeOf, envelopes, seedType } from './kms-envelope.js'

const timeoutMs = 10_000
const retryMs = 10
const listedFaultsMax = 100
const headLength = encryptedHead.length
const decoder = new TextDecoder('latin1')
const encoder = new TextEncoder()
/** This exceeds the length of any provider prefix with a reasonable key name. */
const prefixLengthMax = 512

type Stored = Pick<StoreKeyValue, 'key' | 'value'>
type TransformerContext = KmsContext & Pick<ServerContext, 'run'>

/** An encrypted value, with the cipher and key that decrypt it. */
interface Locked<T extends Stored> {
  readonly kv: T
  readonly bytes: Uint8Array
  readonly cipher: Cipher
  readonly secret: string
}

export class EncryptionTransformer {
  readonly #ctx: TransformerContext
  readonly #catalogue: Catalogue
  /** If true, errors describe an unreadable object as corrupt, and list errors name each such object so that it can be deleted. */
  readonly #namesCorrupt: boolean
  #resources: EncryptedResources
  /** The decryption error of each unreadable object, by store key. */
  readonly #faults = new Map<string, string>()
  /** The KMS plugins, by name. */
  #services: ReadonlyMap<string, KmsPlugin> = new Map()
  #readAnew: (() => void) | undefined
  /**
   * Records, by store key, the provider prefix and KMS key ID with which an object was last read. It covers only
   * resources that are configured for encryption.
   */
  readonly #seen = new Map<string, string>()
  #places: { readonly edition: number; readonly byRoot: ReadonlyMap<string, readonly [string, string]> } | undefined

  constructor(ctx: TransformerContext, catalogue: Catalogue, resources: EncryptedResources = [], gates?: Gates) {
    this.#namesCorrupt = gates?.has('AllowUnsafeMalformedObjectDeletion') === true
    this.#ctx = ctx
    this.#catalogue = catalogue
    this.#resources = resources
  }

  /** `readAnew` is called when objects that could not be decrypted may have become readable. */
  start(readAnew: () => void): void {
    this.#readAnew = readAnew
    this.use(this.#resources)
  }

  use(resources: EncryptedResources): void {
    this.#resources = resources
    const before = this.#services
    const wanted = resources.flatMap(one => one.providers.flatMap(({ service }) => service ?? []))
    this.#services = new Map(
      wanted.map(settings => {
        const known = before.get(settings.name)
        const isSame = known?.settings.socket === settings.socket && known.settings.timeoutMs === settings.timeoutMs
        return [settings.name, isSame ? known : new KmsPlugin(this.#ctx, settings)]
      })
    )
    const now = new Set(this.#services.values())
    for (const service of before.values()) if (!now.has(service)) service.close()
    const recovered = (): void => void (this.hasFaults && this.#readAnew?.())
    if (this.hasFaults) this.#readAnew?.()
    for (const service of now) if (before.get(service.settings.name) !== service) this.#ctx.run(service.follow(recovered))
  }

  /** Returns the errors of unhealthy KMS plugins, or undefined if no plugin is configured. */
  *health(): Flow<readonly string[] | undefined> {
    if (this.#services.size === 0) return undefined
    const faults: string[] = []
    for (const [index, service] of [...this.#services.values()].entries()) {
      const fault = yield* service.look()
      if (fault !== undefined) faults.push(`kms-provider-${index}: ${fault}`)
    }
    return faults
  }

  /** True if at least one object cannot be decrypted. */
  get hasFaults(): boolean {
    return this.#faults.size > 0
  }

  /** Returns why an object cannot be decrypted, or undefined if it is readable or does not exist. */
  faultOf(key: string): string | undefined {
    return this.#faults.size === 0 ? undefined : this.#faults.get(key)
  }

  unreadableUnder(prefix: string): string[] {
    return [...this.#faults.keys()].filter(key => key.startsWith(prefix))
  }

  /** Returns the API error for an object that cannot be decrypted. */
  readError(key: string): StatusError {
    const why = this.faultOf(key) ?? ''
    return errors.internalError(this.#namesCorrupt ? corruptText(key.slice(registryRoot.length - 1), why) : why)
  }

  /** Returns the API error for a list that contains objects that cannot be decrypted. */
  listError(keys: readonly string[]): StatusError {
    const [first = ''] = keys
    if (!this.#namesCorrupt) return errors.internalError(`unable to transform key ${JSON.stringify(first)}: ${this.faultOf(first) ?? ''}`)
    const listed = [...keys].sort().slice(0, listedFaultsMax)
    const causes = listed.map(key => ({ reason: 'UnexpectedServerResponse', message: corruptText(key, this.faultOf(key)), field: key }))
    const cut = keys.length < listedFaultsMax ? [] : [{ reason: 'FieldValueTooMany', message: 'too many errors, the list is truncated' }]
    const [group, resource] = this.#resourceOf(first)
    const more = listed.length > 1 ? ` (and ${listed.length - 1} more)` : ''
    const message = `failed to read one or more ${errors.resourceText({ group, resource })} from the storage: ${causes[0]?.message}${more}`
    const details = { name: 'list', ...(group && { group }), kind: resource, causes: [...causes, ...cut] }
    return new StatusError({ ...errors.storageError(message).status, reason: 'StoreReadError', details })
  }

  /** Returns whether rewriting the object would encrypt it with a different provider or key. */
  isStale(key: string): boolean {
    const seen = this.#seen.get(key)
    const [provider] = this.#providersOf(key)
    return seen !== undefined && seen !== `${provider?.prefix}${this.#serviceOf(provider)?.keyId ?? ''}`
  }

  /** Encrypts the values of put operations as configured. Returns an error message on failure. */
  *encrypted(ops: readonly StoreOp[]): Flow<readonly StoreOp[] | string> {
    if (this.#resources.length === 0) return ops
    const made: StoreOp[] = []
    for (const op of ops) {
      const [provider] = op.type === 'put' ? this.#providersOf(op.key) : []
      if (op.type !== 'put' || provider === undefined || provider.prefix === '' || op.value === undefined) {
        made.push(op)
        continue
      }
      const value = yield* this.#encrypt(provider, op.key, op.value)
      if (typeof value === 'string') return value
      made.push({ ...op, value: concatBytes([encoder.encode(provider.prefix), value]) })
    }
    return made
  }

  *#encrypt(provider: Provider, key: string, bytes: Uint8Array): Flow<Uint8Array | string> {
    const service = this.#serviceOf(provider)
    const writing = yield* service?.writing() ?? none()
    if (typeof writing === 'string') return writing
    const { cipher = 'seedgcm', secret = writing?.secret ?? '' } = provider
    const encrypted = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'seal', { cipher, secret, pieces: [{ bytes, context: key }] })
    if (!encrypted.ok) return `it cannot be encrypted: ${encrypted.error.detail}`
    const encryptedData = encrypted.value[0] as Uint8Array
    if (writing === undefined) return encryptedData
    const { keyId: keyID, ciphertext: encryptedDEKSource, annotations } = writing
    const envelope = { encryptedData, keyID, encryptedDEKSource, annotations, encryptedDEKSourceType: seedType }
    return envelopes.encode('Envelope', envelope)
  }

  #serviceOf(provider: Provider | undefined): KmsPlugin | undefined {
    return provider?.service && this.#services.get(provider.service.name)
  }

  /** Returns the plaintext of the readable values. The others are omitted, and `faultOf` reports their errors. */
  *decrypted<T extends Stored>(kvs: readonly T[]): Flow<readonly T[]> {
    if (this.#resources.length === 0 && !kvs.some(({ value }) => isEncrypted(value))) {
      if (this.#faults.size > 0) for (const { key } of kvs) this.#faults.delete(key)
      return kvs
    }
    const values = new Map<T, Uint8Array>()
    const left = new Map<Provider, T[]>() // The encrypted values, grouped by each provider that may decrypt them.
    for (const kv of kvs) {
      const text = isEncrypted(kv.value) ? decoder.decode(kv.value.subarray(0, prefixLengthMax)) : ''
      const providers = this.#providersOf(kv.key)
      const own = providers.filter(({ prefix }) => prefix !== '' && text.startsWith(prefix))
      if (providers !== unencrypted) this.#seen.set(kv.key, own[0]?.prefix ?? '')
      if (text === '') values.set(kv, kv.value)
      else if (own[0] === undefined) this.#faults.set(kv.key, unknownFault(providers, text))
      for (const provider of own) left.set(provider, [...(left.get(provider) ?? []), kv])
    }
    // Two providers may have keys with the same name. The first one that decrypts a value wins.
    for (const [provider, its] of left)
      yield* this.#open(
        provider,
        its.filter(kv => !values.has(kv)),
        values
      )
    const readable = kvs.filter(kv => values.has(kv))
    for (const { key } of readable) this.#faults.delete(key)
    return readable.map(kv => (values.get(kv) === kv.value ? kv : { ...kv, value: values.get(kv) as Uint8Array }))
  }

  /**
   * Decrypts old values, regardless of the current state of their objects. Returns null for a value that can no longer
   * be decrypted.
   */
  *revealed(kvs: readonly Stored[]): Flow<readonly (Uint8Array | null)[]> {
    // Use a separate instance, so that results for old values do not affect the state of current objects.
    const reader = new EncryptionTransformer(this.#ctx, this.#catalogue, this.#resources)
    reader.#services = this.#services
    const found = yield* reader.decrypted(kvs.map((kv, index) => ({ ...kv, index })))
    const values = new Map(found.map(({ index, value }) => [index, value]))
    return kvs.map((_, index) => values.get(index) ?? null)
  }

  /** Discards the state of a deleted object. */
  forget(key: string): void {
    this.#seen.delete(key)
    this.#faults.delete(key)
  }

  *#open<T extends Stored>(provider: Provider, kvs: readonly T[], values: Map<T, Uint8Array>): Flow<void> {
    const { cipher, secret = '', prefix } = provider
    const service = this.#serviceOf(provider)
    let locked: Locked<T>[] = []
    if (service !== undefined) locked = yield* this.#unwrapped(service, prefix, kvs)
    else if (cipher !== undefined) locked = kvs.map(kv => ({ kv, bytes: kv.value.subarray(prefix.length), cipher, secret }))
    const byKey = new Map<string, Locked<T>[]>()
    for (const one of locked) {
      const name = `${one.cipher} ${one.secret}`
      addTo(byKey, name, one)
    }
    for (const its of byKey.values()) yield* this.#decrypt(its, values)
  }

  /** Parses the KMS envelopes and gets their data keys. The plugin is called once for each key that is not cached. */
  *#unwrapped<T extends Stored>(service: KmsPlugin, prefix: string, kvs: readonly T[]): Flow<Locked<T>[]> {
    const locked: Locked<T>[] = []
    const refused = new Map<string, string>() // Remember failures, so that an unavailable plugin causes only one timeout per key.
    for (const kv of kvs) {
      const envelope = envelopeOf(kv.value.subarray(prefix.length))
      if (typeof envelope === 'string') {
        this.#faults.set(kv.key, envelope)
        continue
      }
      const found = refused.get(dataKeyOf(envelope)) ?? (yield* service.opening(envelope))
      if (typeof found === 'string') {
        refused.set(dataKeyOf(envelope), found)
        this.#faults.set(kv.key, found)
        continue
      }
      this.#seen.set(kv.key, `${prefix}${envelope.keyID}`)
      locked.push({ kv, bytes: envelope.encryptedData, ...found })
    }
    return locked
  }

  /** Decrypts values that all use the same key. */
  *#decrypt<T extends Stored>(locked: readonly Locked<T>[], values: Map<T, Uint8Array>): Flow<void> {
    const [first] = locked
    if (first === undefined) return
    const { cipher, secret } = first
    const pieces = locked.map(({ kv, bytes }) => ({ bytes, context: kv.key }))
    let opened = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'unseal', { cipher, secret, pieces })
    // Retry other errors, because an overloaded crypto thread does not mean that the key is wrong.
    while (!opened.ok && opened.error.code !== 'invalid') {
      yield* sleep('real', retryMs)
      opened = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'unseal', { cipher, secret, pieces })
    }
    for (const [index, { kv }] of locked.entries()) {
      const found = opened.ok ? opened.value[index] : opened.error.detail
      // Check the plaintext, because decryption with a wrong key can succeed by chance.
      if (found instanceof Uint8Array && isObject(found)) values.set(kv, found)
      else this.#faults.set(kv.key, typeof found === 'string' ? found : 'invalid padding on input')
    }
  }

  #providersOf(key: string): readonly Provider[] {
    if (this.#resources.length === 0) return unencrypted
    if (!key.startsWith(registryRoot) || key.startsWith('ranges/', registryRoot.length)) return unencrypted
    return providersFor(this.#resources, ...this.#resourceOf(key))
  }

  #resourceOf(key: string): readonly [group: string, resource: string] {
    const [first = '', second = ''] = key.slice(registryRoot.length).split('/', 2)
    const places = this.#placesNow()
    return places.get(first) ?? places.get(`${first}/${second}`) ?? (first.includes('.') ? [first, second] : ['', first])
  }

  /** Maps the storage path of each served resource to its group and plural name. */
  #placesNow(): ReadonlyMap<string, readonly [string, string]> {
    const { edition, all } = this.#catalogue
    if (this.#places?.edition !== edition) {
      const byRoot = new Map(all.map(({ stored: { storedUnder, group, plural } }) => [storedUnder, [group, plural] as const]))
      this.#places = { edition, byRoot }
    }
    return this.#places.byRoot
  }
}

// biome-ignore lint/correctness/useYield: a flow that never has to wait.
function* none(): Flow<undefined> {
  return undefined
}

const corruptText = (key: string, why = ''): string =>
  `StorageError: corrupt object, Code: 7, Key: ${key}, ResourceVersion: 0, ` +
  `AdditionalErrorMsg: data from the storage is not transformable revision=0: ${why}`

const unknownFault = (providers: readonly Provider[], text: string): string => {
  if (providers.every(({ prefix }) => prefix === '')) return 'identity transformer tried to read encrypted data'
  const [, cipher = ''] = /^k8s:enc:(\w+):v1:/.exec(text) ?? []
  const knows = providers.some(({ prefix }) => prefix.startsWith(`${encryptedHead}${cipher}:`))
  const kind = cipher === 'secretbox' ? 'Secretbox' : 'AES'
  return knows ? `no matching key was found for the provided ${kind} transformer` : 'no matching prefix found'
}

const head = encoder.encode(encryptedHead)

function isEncrypted(value: Uint8Array): boolean {
  for (let at = 0; at < headLength; at++) if (value[at] !== head[at]) return false
  return true
}

const brace = 123

/** Returns whether the bytes start like kabuki's stored JSON or like upstream's protobuf. */
const isObject = (bytes: Uint8Array): boolean => bytes[0] === brace || decoder.decode(bytes.subarray(0, 4)) === 'k8s\0'
