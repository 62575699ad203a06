// Decodes a request body into an object of the kind that the path names. The object is pruned, validated against its
// schema and defaulted.

import { hexOf, savedText, textIn } from '../../../runtime/std/index.js'
import { apiVersionOf, type Kind } from '../../kinds/index.js'
import {
  type ApiObject,
  decodeErrorText,
  duplicateFieldText,
  errors,
  faultsInOrder,
  field,
  findDuplicateFields,
  isMap,
  mayHaveDuplicates,
  parseJson,
  type StatusError,
  strictErrorText,
  unknownFieldText
} from '../../object/index.js'
import type { Decoder } from '../resources/schemas.js'
import { bodyType, yamlType } from './negotiation.js'
import type { Query } from './request-info.js'
import { parseYaml } from './yaml.js'

export type FieldValidation = 'Ignore' | 'Warn' | 'Strict'

/** The type that a request body must have. */
export interface Expected {
  readonly apiVersion: string
  /** An older API version with the same structure, which is accepted in place of `apiVersion`. */
  readonly former?: string
  readonly kind: string
  readonly schemaName: string
  /** Set for a custom resource, which has no built-in type. */
  readonly isCustom?: boolean
}

export const expectedOf = (kind: Kind): Expected => ({
  apiVersion: apiVersionOf(kind),
  kind: kind.kind,
  schemaName: kind.schemaName,
  isCustom: kind.schema !== undefined
})

const shownBytesMax = 30

export function fieldValidationOf(query: Query, options: string): FieldValidation {
  const given = query.get('fieldValidation')
  switch (given) {
    case undefined:
    case '':
      return 'Warn'
    case 'Ignore':
    case 'Warn':
    case 'Strict':
      return given
    default:
      throw errors.invalid({ group: 'meta.k8s.io', kind: options }, '', [
        field.notSupported('fieldValidation', given, ['', 'Ignore', 'Strict', 'Warn'])
      ])
  }
}

/** Returns whether the request is a dry run. Throws for any `dryRun` value other than `All`. */
export function isDryRun(values: readonly string[], options: string): boolean {
  for (const value of values) {
    if (value !== 'All') throw errors.invalid({ group: 'meta.k8s.io', kind: options }, '', [field.notSupported('dryRun', values, ['All'])])
  }
  return values.length > 0
}

export interface ParsedBody {
  readonly value: unknown
  readonly faults: TextFaults
}

/** Returns the strict validation errors for a body, which report duplicate and unknown fields by path. */
export type TextFaults = (unknown: readonly string[], isCustom: boolean) => readonly string[]

const unknownTexts: TextFaults = unknown => unknown.map(unknownFieldText)

/**
 * Upstream decodes a built-in type in one pass, so it reports errors in document order. A custom object takes two
 * passes, so duplicates come first.
 */
function jsonFaults(text: string, value: unknown): TextFaults {
  const mayRepeat = mayHaveDuplicates(text, value) // Check this before decoding modifies the value.
  return (unknown, isCustom) => {
    if (!mayRepeat && unknown.length === 0) return unknown
    if (isCustom) return [...findDuplicateFields(text).map(duplicateFieldText), ...unknown.map(unknownFieldText)]
    return faultsInOrder(text, unknown).map(({ path, isUnknown }) => (isUnknown ? unknownFieldText(path) : duplicateFieldText(path)))
  }
}

/** Parses a JSON or YAML body into plain data. */
export function parseBody(body: Uint8Array, contentType: string | undefined, expectedKind: string): ParsedBody {
  const isYaml = bodyType(contentType) === yamlType
  try {
    if (isYaml) {
      const { value, duplicates } = parseYaml(savedText(body))
      return { value, faults: unknown => [...(duplicates === undefined ? [] : [duplicates]), ...unknown.map(unknownFieldText)] }
    }
    const text = textIn('utf-8', body)
    if (text.startsWith('\ufeff')) throw new Error('it begins with a byte-order mark, which JSON has not')
    const value = parseJson(text)
    return { value, faults: jsonFaults(text, value) }
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    throw unrecognized(expectedKind, `${isYaml ? '' : "couldn't get version/kind; json parse error: "}${why} (${summary(body)})`)
  }
}

const unrecognized = (kind: string, why: string): StatusError =>
  errors.badRequest(`the object provided is unrecognized (must be of type ${kind}): ${why}`)

/** Formats the start of a body for an error message, as text if it looks like JSON and otherwise as hex (upstream's summarizeData). */
function summary(body: Uint8Array): string {
  if (body.length === 0) return '<empty>'
  const first = body.subarray(0, shownBytesMax)
  const isObject = first[0] === 0x7b
  const text = isObject ? new TextDecoder().decode(first) : hexOf(first)
  return body.length > shownBytesMax ? `${text} ...` : text
}

/** Decodes a body into an object of the expected kind. Problems that non-strict field validation finds are appended to `warnings`. */
export function decodeObject(
  body: Uint8Array,
  contentType: string | undefined,
  expected: Expected,
  validation: FieldValidation,
  decoders: Decoder,
  warnings: string[]
): ApiObject {
  const { value: parsed, faults } = parseBody(body, contentType, expected.kind)
  const value = parsed ?? {} // As in Go, null decodes to an empty object.
  checkNamed(value, expected, body)
  return checkObject(value, expected, validation, decoders, warnings, faults)
}

function notRecordText(value: unknown): string {
  const what = Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value
  return `couldn't get version/kind; json parse error: json: cannot unmarshal ${what} into Go value of type struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }`
}

/**
 * Checks `apiVersion` and `kind`, which upstream reads before all other fields. A custom object must specify its kind
 * (unstructuredJSONScheme).
 */
function checkNamed(value: unknown, { kind: expectedKind, isCustom }: Expected, body: Uint8Array): void {
  if (!isMap(value)) throw unrecognized(expectedKind, `${notRecordText(value)} (${summary(body)})`)
  for (const name in value) {
    const given = value[name]
    if ((name !== 'apiVersion' && name !== 'kind') || typeof given === 'string' || given === null) continue
    const what = Array.isArray(given) ? 'array' : typeof given === 'boolean' ? 'bool' : typeof given
    const why = `couldn't get version/kind; json parse error: json: cannot unmarshal ${what} into Go struct field .${name} of type string`
    throw unrecognized(expectedKind, `${why} (${summary(body)})`)
  }
  if (!isCustom || textOf((value as { kind?: unknown }).kind) !== '') return
  throw unrecognized(expectedKind, `Object 'Kind' is missing in '${JSON.stringify(value)}' (${summary(body)})`)
}

/**
 * Rejects a custom object of the wrong kind. Upstream reports this as a validation error
 * (customResourceValidator.ValidateTypeMeta).
 */
export function checkIsKind({ kind, metadata }: { kind?: unknown; metadata?: unknown }, expected: Expected): void {
  const given = textOf(kind) || expected.kind
  if (given === expected.kind) return
  const name = textOf((metadata as { name?: unknown } | undefined)?.name)
  throw errors.invalid({ group: groupOf(expected.apiVersion), kind: given }, name, [
    field.invalid('kind', given, `must be ${expected.kind}`)
  ])
}

/** Matches alpha and beta versions, which upstream still recognizes after it has stopped serving them. */
const outgrown = /^[a-z0-9.]+\/v\d+(alpha|beta)\d+$/

/** Returns the error message for a body of an unexpected kind, or undefined if it is another version of the expected kind. */
function whyOther(apiVersion: string, kind: string, expected: Expected, decoders: Decoder): string | undefined {
  const version = apiVersion.slice(apiVersion.indexOf('/') + 1)
  // A body with `kind: pod` can get here, because kubectl also resolves lower-case kinds to their resource.
  const isServed = decoders.isKind(apiVersion, kind)
  if (kind === expected.kind && (isServed || outgrown.test(apiVersion))) return undefined
  if (!isServed) return `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`
  const internal = groupOf(apiVersion).split('.', 1)[0] || 'core'
  return `converting (${version}.${kind}) to (${internal}.${expected.kind}): unknown conversion`
}

/**
 * Like `decodeObject`, but for a value that is already parsed, such as the result of a patch. `textFaults` reports the
 * strict errors of the source text.
 */
export function checkObject(
  value: unknown,
  expected: Expected,
  validation: FieldValidation,
  decoders: Decoder,
  warnings: string[],
  textFaults = unknownTexts
): ApiObject {
  if (!isMap(value)) throw unrecognized(expected.kind, notRecordText(value))
  const given = value as { apiVersion?: unknown; kind?: unknown; metadata?: unknown }
  const apiVersion = (given.apiVersion !== expected.former && textOf(given.apiVersion)) || (expected.isCustom ? '' : expected.apiVersion)
  const kind = textOf(given.kind) || expected.kind
  const version = apiVersion.slice(apiVersion.indexOf('/') + 1)
  const misfit = (why: string): StatusError => errors.badRequest(decodeErrorText(kind, version, expected.kind, why))
  if (expected.isCustom !== true && (apiVersion !== expected.apiVersion || kind !== expected.kind)) {
    const why = whyOther(apiVersion, kind, expected, decoders)
    if (why !== undefined) throw misfit(why)
  }
  if (apiVersion !== expected.apiVersion)
    throw errors.badRequest(`the API version in the data (${apiVersion}) does not match the expected API version (${expected.apiVersion})`)
  if (expected.isCustom) checkIsKind(given, expected)
  given.apiVersion = apiVersion
  given.kind = kind
  const checked = decoders.get(expected.schemaName)?.(value)
  if (checked?.failure !== undefined) throw misfit(checked.failure.message)
  const faults = validation === 'Ignore' ? [] : textFaults(unknownIn(checked?.unknown ?? [], expected), expected.isCustom === true)
  if (faults.length > 0 && validation === 'Strict') throw misfit(strictErrorText(faults))
  warnings.push(...faults)
  const object = (checked?.object ?? value) as ApiObject
  object.metadata ??= {}
  // Schema validation drops empty lists, but an empty `managedFields` is a request to reset field ownership.
  if (forgetsManagers(given.metadata)) object.metadata.managedFields = []
  return object
}

/** For custom objects, upstream reports unknown metadata fields first, then the others sorted by name. */
function unknownIn(paths: readonly string[], { isCustom }: Expected): readonly string[] {
  if (!isCustom) return paths
  const ofMetadata = (path: string): boolean => path.startsWith('metadata.')
  return [...paths.filter(ofMetadata), ...paths.filter(path => !ofMetadata(path)).sort()]
}

export function forgetsManagers(metadata: unknown): boolean {
  const entries = (metadata as ApiObject['metadata'] | undefined)?.managedFields
  return Array.isArray(entries) && entries.length === 0
}

const groupOf = (apiVersion: string): string => (apiVersion.includes('/') ? (apiVersion.split('/', 1)[0] as string) : '')

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')
