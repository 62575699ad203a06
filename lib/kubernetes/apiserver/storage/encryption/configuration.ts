// Parses the `--encryption-provider-config` file (apiserver.config.k8s.io/v1), which specifies the resources that are
// encrypted at rest and their keys.
//
// A resource's first key encrypts new values, and any of its keys can decrypt. To rotate a key, add the new key in
// second position, roll it out to every server, move it to first position, rewrite all objects, and then remove the old
// key.

import type { Cipher } from '../../../../io/crypto/index.js'
import { binaryOfBase64 } from '../../../../runtime/std/index.js'
import { Fields } from '../../../object/index.js'
import type { KmsSettings } from './kms.js'

/** One key of an encryption provider. `identity` has no key and stores objects unencrypted. */
export interface Provider {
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
  readonly providers: readonly Provider[]
}

export type EncryptedResources = readonly EncryptedResource[]

export interface EncryptionSettings {
  readonly sealings: EncryptedResources
  /** The configuration file's path. If absent, the file is not reloaded. */
  readonly file?: string
}

export type ReadEncryption =
  | { readonly ok: true; readonly sealings: EncryptedResources }
  | { readonly ok: false; readonly faults: readonly string[] }

/** The ciphers whose keys are in the configuration file itself. */
type KeyedCipher = Exclude<Cipher, 'seedgcm'>

export const encryptedHead = 'k8s:enc:'
const ciphers: Readonly<Record<KeyedCipher, readonly number[]>> = { aescbc: [16, 24, 32], aesgcm: [16, 24, 32], secretbox: [32] }
const providerNames = ['aesgcm', 'aescbc', 'secretbox', 'identity', 'kms']
/** These storage resources have no API of their own, so the configuration may not name them. */
const unnamed = ['apiserveripinfo', 'serviceipallocations', 'servicenodeportallocations']

/** `value` is the parsed content of the file. */
export function encryptedResourcesOf(value: unknown): ReadEncryption {
  const fields = new Fields(value)
  if (fields.raw('apiVersion') !== 'apiserver.config.k8s.io/v1') fields.fault('apiVersion', 'must be apiserver.config.k8s.io/v1')
  if (fields.raw('kind') !== 'EncryptionConfiguration') fields.fault('kind', 'must be EncryptionConfiguration')
  const byName = new Map<string, Provider[]>()
  const given = fields.maps('resources')
  const services: string[] = []
  if (given.length === 0) fields.fault('resources', 'there must be at least one')
  for (const one of given) {
    const resources = one.texts('resources')
    const own = one.maps('providers').flatMap(provider => providerOf(provider))
    services.push(...own.flatMap(({ service }) => service?.name ?? []))
    if (resources.length === 0) one.fault('resources', 'there must be at least one')
    if (own.length === 0 && fields.faults.length === 0) one.fault('providers', 'there must be at least one')
    checkOverlap(one, resources)
    for (const [index, text] of resources.entries()) {
      const name = text.endsWith('.') && text !== '*.' ? text.slice(0, -1) : text
      const fault = nameFault(name) ?? maskedBy(name, byName)
      if (fault !== undefined) one.fault(`resources[${index}]`, fault)
      byName.set(name, [...(byName.get(name) ?? []), ...own])
    }
    one.end()
  }
  fields.end()
  const twice = services.find((name, index) => services.indexOf(name) !== index)
  if (twice !== undefined) fields.fault('resources', `duplicate KMS provider name ${twice}, names must be unique`)
  const found = [...byName].map(([name, own]) => ({ name, providers: own }))
  return fields.faults.length === 0 ? { ok: true, sealings: found } : { ok: false, faults: fields.faults }
}

function providerOf(fields: Fields): Provider[] {
  const named = providerNames.filter(name => fields.raw(name) !== undefined)
  fields.end()
  const [name = ''] = named
  if (named.length !== 1) fields.fault('', `must be one of ${providerNames.join(', ')}`)
  else if (name === 'kms') return serviceOf(fields.map(name))
  else if (name === 'identity') return [{ prefix: '' }]
  else return keysOf(fields.map(name), name as KeyedCipher)
  return []
}

const serviceTimeoutMs = 3_000

function serviceOf(fields: Fields): Provider[] {
  const apiVersion = fields.text('apiVersion') || 'v1' // Upstream also defaults to v1.
  const name = fields.text('name')
  const endpoint = fields.text('endpoint')
  const timeoutMs = fields.duration('timeout') ?? serviceTimeoutMs
  if (apiVersion === 'v1') fields.fault('apiVersion', 'v1 is deprecated, and off by default: use v2')
  else if (apiVersion !== 'v2') fields.fault('apiVersion', `${apiVersion} is not known: use v2`)
  else if (fields.raw('cachesize') !== undefined) fields.fault('cachesize', 'is not supported in v2')
  if (name === '' || name.includes(':')) fields.fault('name', name === '' ? 'is missing' : "must not contain ':'")
  const [, socket] = /^unix:(?:\/\/)?(\/.+)$/.exec(endpoint) ?? []
  if (socket === undefined) fields.fault('endpoint', endpoint === '' ? 'is missing' : 'must be a Unix socket: unix:///path')
  if (timeoutMs <= 0) fields.fault('timeout', 'should be a positive value')
  fields.end()
  const service = { name, socket: (socket ?? '').replace(/^\/@/, '@'), timeoutMs }
  return [{ prefix: `${encryptedHead}kms:v2:${name}:`, service }]
}

function keysOf(fields: Fields, cipher: KeyedCipher): Provider[] {
  const keys = fields.maps('keys')
  const lengths = ciphers[cipher]
  if (keys.length === 0) fields.fault('keys', 'there must be at least one')
  fields.end()
  return keys.map(key => {
    const name = key.text('name')
    const secret = key.text('secret')
    if (name === '') key.fault('name', 'is missing')
    const bytes = binaryOfBase64(secret)?.length
    if (secret === '') key.fault('secret', 'is missing')
    else if (bytes === undefined) key.fault('secret', 'must be in base64')
    else if (!lengths.includes(bytes)) key.fault('secret', `has ${bytes} bytes, and must have ${lengths.join(', ')}`)
    key.end()
    return { prefix: `${encryptedHead}${cipher}:v1:${name}:`, cipher, secret }
  })
}

// Resources ----------------------------------------------------------------------------------------

const groupOf = (name: string): string => (name.includes('.') ? name.slice(name.indexOf('.') + 1) : '')
const isWild = (name: string): boolean => name.startsWith('*.')

function nameFault(name: string): string | undefined {
  if (name !== name.toLowerCase()) return 'must be in lower case'
  if (name === '*') return "use '*.' for the core group, or '*.*' for all resources"
  if (unnamed.includes(name)) return 'is not an API resource and cannot be encrypted'
  const group = groupOf(name)
  if (group === 'events.k8s.io') return "is stored as events of the core group: use 'events'"
  if (group === 'extensions') return 'is a group that has been removed'
  return group === '*' && name !== '*.*' ? "a resource of all groups makes no sense: use 'resource.group'" : undefined
}

function checkOverlap(fields: Fields, names: readonly string[]): void {
  const overlaps = names.some((name, index) =>
    names.some((other, at) => at !== index && (other === name || name === '*.*' || (isWild(name) && groupOf(name) === groupOf(other))))
  )
  if (overlaps) fields.fault('resources', 'names a resource twice')
}

/** Returns an error if an earlier wildcard covers the name. The first match wins, so this entry would never apply. */
function maskedBy(name: string, earlier: ReadonlyMap<string, unknown>): string | undefined {
  const masks = [`*.${groupOf(name)}`, '*.*'].find(wild => wild !== name && earlier.has(wild))
  return masks === undefined ? undefined : `is masked by ${JSON.stringify(masks)}, which is listed before it`
}

/** Used for resources that the configuration does not name. */
export const unencrypted: readonly Provider[] = [{ prefix: '' }]

/** Returns the providers configured for the resource, or else for its group, or else for everything. The first one encrypts writes. */
export function providersFor(all: EncryptedResources, group: string, resource: string): readonly Provider[] {
  const of = (name: string): readonly Provider[] | undefined => all.find(one => one.name === name)?.providers
  return of(group === '' ? resource : `${resource}.${group}`) ?? of(`*.${group}`) ?? of('*.*') ?? unencrypted
}
