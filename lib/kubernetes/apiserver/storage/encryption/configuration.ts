// Parses the `--encryption-provider-config` file (apiserver.config.k8s.io/v1), which specifies the resources that are
// encrypted at rest and their keys.
//
// A resource's first key encrypts new values, and any of its keys can decrypt. To rotate a key, add the new key in
// second position, roll it out to every server, move it to first position, rewrite all objects, and then remove the old
// key.

import type { Cipher } from '../../../../io/crypto/index.js'
import { tryAtob } from '../../../../runtime/std/index.js'
import { ConfigReader } from '../../../object/index.js'
import type { KmsSettings } from './kms.js'

/** One key of an encryption provider. `identity` has no key and stores objects unencrypted. */
export interface EncryptionProvider {
  /** The prefix of the values that this provider writes. It is '' for `identity`. */
  readonly prefix: string
  readonly cipher?: Cipher
  readonly secret?: string
  /** The KMS plugin that holds the key, if the key is not in the file. */
  readonly service?: KmsSettings
}

export interface EncryptedResource {
  /** A resource name or wildcard, such as `secrets`, `deployments.apps`, `*.apps`, `*.` or `*.*`. */
  readonly name: string
  readonly providers: readonly EncryptionProvider[]
}

export type EncryptedResources = readonly EncryptedResource[]

export interface EncryptionSettings {
  readonly sealings: EncryptedResources
  /** The configuration file's path. If absent, the file is not reloaded. */
  readonly file?: string
}

export type EncryptionConfigResult =
  | { readonly ok: true; readonly encryptedResources: EncryptedResources }
  | { readonly ok: false; readonly errors: readonly string[] }

/** The ciphers whose keys are in the configuration file itself. */
type KeyedCipher = Exclude<Cipher, 'seedgcm'>

export const encryptedPrefix = 'k8s:enc:'
const keyLengthsByCipher: Readonly<Record<KeyedCipher, readonly number[]>> = {
  aescbc: [16, 24, 32],
  aesgcm: [16, 24, 32],
  secretbox: [32]
}
const providerNames = ['aesgcm', 'aescbc', 'secretbox', 'identity', 'kms']
/** These storage resources have no API of their own, so the configuration may not name them. */
const nonApiResources = ['apiserveripinfo', 'serviceipallocations', 'servicenodeportallocations']

/** `value` is the parsed content of the file. */
export function parseEncryptionConfig(value: unknown): EncryptionConfigResult {
  const fields = new ConfigReader(value)
  if (fields.raw('apiVersion') !== 'apiserver.config.k8s.io/v1')
    fields.fault('apiVersion', 'must be apiserver.config.k8s.io/v1')
  if (fields.raw('kind') !== 'EncryptionConfiguration') fields.fault('kind', 'must be EncryptionConfiguration')
  const byName = new Map<string, EncryptionProvider[]>()
  const entries = fields.maps('resources')
  const kmsNames: string[] = []
  if (entries.length === 0) fields.fault('resources', 'there must be at least one')
  for (const entry of entries) {
    const resources = entry.texts('resources')
    const providers = entry.maps('providers').flatMap(provider => parseProvider(provider))
    kmsNames.push(...providers.flatMap(({ service }) => service?.name ?? []))
    if (resources.length === 0) entry.fault('resources', 'there must be at least one')
    if (providers.length === 0 && fields.faults.length === 0) entry.fault('providers', 'there must be at least one')
    checkOverlap(entry, resources)
    for (const [index, text] of resources.entries()) {
      const name = text.endsWith('.') && text !== '*.' ? text.slice(0, -1) : text
      const problem = validateResourceName(name) ?? checkMasked(name, byName)
      if (problem !== undefined) entry.fault(`resources[${index}]`, problem)
      byName.set(name, [...(byName.get(name) ?? []), ...providers])
    }
    entry.end()
  }
  fields.end()
  const duplicate = kmsNames.find((name, index) => kmsNames.indexOf(name) !== index)
  if (duplicate !== undefined)
    fields.fault('resources', `duplicate KMS provider name ${duplicate}, names must be unique`)
  const parsed = [...byName].map(([name, providers]) => ({ name, providers: providers }))
  return fields.faults.length === 0 ? { ok: true, encryptedResources: parsed } : { ok: false, errors: fields.faults }
}

function parseProvider(fields: ConfigReader): EncryptionProvider[] {
  const named = providerNames.filter(name => fields.raw(name) !== undefined)
  fields.end()
  const [name = ''] = named
  if (named.length !== 1) fields.fault('', `must be one of ${providerNames.join(', ')}`)
  else if (name === 'kms') return parseKmsProvider(fields.map(name))
  else if (name === 'identity') return [{ prefix: '' }]
  else return parseKeys(fields.map(name), name as KeyedCipher)
  return []
}

const defaultKmsTimeoutMs = 3_000

function parseKmsProvider(fields: ConfigReader): EncryptionProvider[] {
  const apiVersion = fields.text('apiVersion') || 'v1' // Upstream also defaults to v1.
  const name = fields.text('name')
  const endpoint = fields.text('endpoint')
  const timeoutMs = fields.duration('timeout') ?? defaultKmsTimeoutMs
  if (apiVersion === 'v1') fields.fault('apiVersion', 'v1 is deprecated, and off by default: use v2')
  else if (apiVersion !== 'v2') fields.fault('apiVersion', `${apiVersion} is not known: use v2`)
  else if (fields.raw('cachesize') !== undefined) fields.fault('cachesize', 'is not supported in v2')
  if (name === '' || name.includes(':')) fields.fault('name', name === '' ? 'is missing' : "must not contain ':'")
  const [, socket] = /^unix:(?:\/\/)?(\/.+)$/.exec(endpoint) ?? []
  if (socket === undefined)
    fields.fault('endpoint', endpoint === '' ? 'is missing' : 'must be a Unix socket: unix:///path')
  if (timeoutMs <= 0) fields.fault('timeout', 'should be a positive value')
  fields.end()
  const service = { name, socket: (socket ?? '').replace(/^\/@/, '@'), timeoutMs }
  return [{ prefix: `${encryptedPrefix}kms:v2:${name}:`, service }]
}

function parseKeys(fields: ConfigReader, cipher: KeyedCipher): EncryptionProvider[] {
  const keys = fields.maps('keys')
  const lengths = keyLengthsByCipher[cipher]
  if (keys.length === 0) fields.fault('keys', 'there must be at least one')
  fields.end()
  return keys.map(key => {
    const name = key.text('name')
    const secret = key.text('secret')
    if (name === '') key.fault('name', 'is missing')
    const bytes = tryAtob(secret)?.length
    if (secret === '') key.fault('secret', 'is missing')
    else if (bytes === undefined) key.fault('secret', 'must be in base64')
    else if (!lengths.includes(bytes)) key.fault('secret', `has ${bytes} bytes, and must have ${lengths.join(', ')}`)
    key.end()
    return { prefix: `${encryptedPrefix}${cipher}:v1:${name}:`, cipher, secret }
  })
}

// Resources ----------------------------------------------------------------------------------------

const groupOf = (name: string): string => (name.includes('.') ? name.slice(name.indexOf('.') + 1) : '')
const isWildcard = (name: string): boolean => name.startsWith('*.')

function validateResourceName(name: string): string | undefined {
  if (name !== name.toLowerCase()) return 'must be in lower case'
  if (name === '*') return "use '*.' for the core group, or '*.*' for all resources"
  if (nonApiResources.includes(name)) return 'is not an API resource and cannot be encrypted'
  const group = groupOf(name)
  if (group === 'events.k8s.io') return "is stored as events of the core group: use 'events'"
  if (group === 'extensions') return 'is a group that has been removed'
  return group === '*' && name !== '*.*' ? "a resource of all groups makes no sense: use 'resource.group'" : undefined
}

function checkOverlap(fields: ConfigReader, names: readonly string[]): void {
  const overlaps = names.some((name, index) =>
    names.some(
      (other, at) =>
        at !== index && (other === name || name === '*.*' || (isWildcard(name) && groupOf(name) === groupOf(other)))
    )
  )
  if (overlaps) fields.fault('resources', 'names a resource twice')
}

/** Returns an error if an earlier wildcard covers the name. The first match wins, so this entry would never apply. */
function checkMasked(name: string, earlier: ReadonlyMap<string, unknown>): string | undefined {
  const masks = [`*.${groupOf(name)}`, '*.*'].find(wildcard => wildcard !== name && earlier.has(wildcard))
  return masks === undefined ? undefined : `is masked by ${JSON.stringify(masks)}, which is listed before it`
}

/** Used for resources that the configuration does not name. */
export const identityProviders: readonly EncryptionProvider[] = [{ prefix: '' }]

/**
 * Returns the providers configured for the resource, or else for its group, or else for everything. The first one
 * encrypts writes.
 */
export function providersFor(all: EncryptedResources, group: string, resource: string): readonly EncryptionProvider[] {
  const providersNamed = (name: string): readonly EncryptionProvider[] | undefined =>
    all.find(entry => entry.name === name)?.providers
  return (
    providersNamed(group === '' ? resource : `${resource}.${group}`) ??
    providersNamed(`*.${group}`) ??
    providersNamed('*.*') ??
    identityProviders
  )
}
