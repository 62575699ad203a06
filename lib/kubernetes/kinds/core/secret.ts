// Defines the Secret kind, which holds confidential data. Values are base64-encoded, which is not encryption.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  checkJsonObject,
  column,
  configKeyErrors,
  type FieldError,
  nameColumn,
  setOwn
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { base64Bytes, checkImmutable } from '../validation.js'
import { dataBytesMax, validateImmutableData } from './config-map.js'

export interface Secret extends ApiObject {
  data?: Record<string, string> // The values are base64-encoded.
  immutable?: boolean
  stringData?: Record<string, string> // This field is write-only, and is merged into `data`.
  type?: string
}

export const secretKind: Kind<Secret> = defineKind<Secret>({
  ...names.secrets,
  defaults: secret => {
    secret.type ||= 'Opaque'
    if (secret.stringData === undefined) return
    secret.data = { ...secret.data }
    for (const [key, value] of Object.entries(secret.stringData)) setOwn(secret.data, key, toBase64(value))
    delete secret.stringData
  },
  prepareForUpdate: (secret, old) => {
    // As in upstream, an empty type falls back to the old one. However, `defaults` runs first and sets an omitted type
    // to Opaque.
    if (!secret.type && old.type) secret.type = old.type
  },
  validate: validateSecret,
  validateUpdate: (secret, old) => {
    const validator = new FieldValidator()
    checkImmutable(validator, 'type', secret.type, old.type)
    return [...validator.errors, ...validateImmutableData(secret, old)]
  },
  warnings: tlsWarnings,
  selectableFields: ['type'],
  fields: secret => ({ type: secret.type ?? '' }),
  columns: [nameColumn, column('Type', 'What the data is for.'), column('Data', 'The number of keys.'), ageColumn],
  cells: (secret, nowMs) => [
    secret.metadata.name ?? '',
    secret.type ?? '',
    Object.keys(secret.data ?? {}).length,
    age(secret.metadata.creationTimestamp, nowMs)
  ]
})

// The keys that each type of Secret requires.
const requiredKeys: Readonly<Record<string, readonly string[]>> = {
  'kubernetes.io/dockercfg': ['.dockercfg'],
  'kubernetes.io/dockerconfigjson': ['.dockerconfigjson'],
  'kubernetes.io/ssh-auth': ['ssh-privatekey'],
  'kubernetes.io/tls': ['tls.crt', 'tls.key']
}

function validateSecret(secret: Secret): readonly FieldError[] {
  const validator = new FieldValidator()
  const { data = {}, type = '' } = secret
  let bytes = 0
  for (const key in data) {
    if (configKeyErrors(key).length > 0) validator.match(`data[${key}]`, key, configKeyErrors)
    bytes += base64Bytes(data[key] as string)
  }
  if (bytes > dataBytesMax) validator.tooLong('data', dataBytesMax)
  for (const key of Object.hasOwn(requiredKeys, type) ? (requiredKeys[type] ?? []) : []) {
    if (!Object.hasOwn(data, key) || (key === 'ssh-privatekey' && data[key] === '')) validator.required(`data[${key}]`)
  }
  switch (type) {
    case 'kubernetes.io/dockercfg':
    case 'kubernetes.io/dockerconfigjson':
      checkJson(validator, data, type === 'kubernetes.io/dockercfg' ? '.dockercfg' : '.dockerconfigjson')
      break
    case 'kubernetes.io/basic-auth':
      if (Object.hasOwn(data, 'username') || Object.hasOwn(data, 'password')) break
      validator.required('data[username]')
      validator.required('data[password]')
      break
    case 'kubernetes.io/service-account-token':
      if (!secret.metadata.annotations?.[accountAnnotation])
        validator.required(`metadata.annotations[${accountAnnotation}]`)
  }
  return validator.errors
}

const accountAnnotation = 'kubernetes.io/service-account.name'

function checkJson(validator: FieldValidator, data: Readonly<Record<string, string>>, key: string): void {
  const value = Object.hasOwn(data, key) ? data[key] : undefined
  const error = value === undefined ? undefined : checkJsonObject(fromBase64(value))
  if (error !== undefined) validator.invalid(`data[${key}]`, '<secret contents redacted>', error)
}

const noWarnings: readonly string[] = []
const pemBlock = '-----BEGIN '

/** This checks only for PEM data. Upstream also checks that the certificate and the key match. */
function tlsWarnings({ type, data = {} }: Secret): readonly string[] {
  if (type !== 'kubernetes.io/tls') return noWarnings
  for (const [key, label] of [['tls.crt', 'certificate'] as const, ['tls.key', 'key'] as const]) {
    if (!fromBase64(data[key] ?? '').includes(pemBlock)) return [`tls: failed to find any PEM data in ${label} input`]
  }
  return noWarnings
}

/** Returns '' for invalid base64, which schema validation has already rejected. */
function fromBase64(text: string): string {
  try {
    return new TextDecoder().decode(Uint8Array.fromBase64(text))
  } catch {
    return ''
  }
}

const toBase64 = (text: string): string => new TextEncoder().encode(text).toBase64()
