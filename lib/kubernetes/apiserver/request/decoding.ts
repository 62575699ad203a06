// Decodes a request body into an object of the kind that the path names. The object is pruned, validated against its
// schema and defaulted.

import { decodeTextFile, decodeTextStrictly } from '../../../runtime/std/index.js'
import { apiVersionOf, type Kind } from '../../kinds/index.js'
import {
  type ApiObject,
  decodeErrorText,
  duplicateFieldText,
  errors,
  field,
  findDuplicateFields,
  isMap,
  mayHaveDuplicates,
  parseJson,
  type StatusError,
  strictErrorsInOrder,
  strictErrorText,
  unknownFieldText
} from '../../object/index.js'
import type { Decoder } from '../resources/schemas.js'
import { bodyType, yamlType } from './content-negotiation.js'
import type { Query } from './request-info.js'
import { parseYaml } from './yaml.js'

export type FieldValidation = 'Ignore' | 'Warn' | 'Strict'

/** The type that a request body must have. */
export interface ExpectedType {
  readonly apiVersion: string
  /** An older API version with the same structure, which is accepted in place of `apiVersion`. */
  readonly legacyApiVersion?: string
  readonly kind: string
  readonly schemaName: string
  /** Set for a custom resource, which has no built-in type. */
  readonly isCustom?: boolean
}

export const expectedTypeOf = (kind: Kind): ExpectedType => ({
  apiVersion: apiVersionOf(kind),
  kind: kind.kind,
  schemaName: kind.schemaName,
  isCustom: kind.schema !== undefined
})

const summaryBytesMax = 30

export function fieldValidationOf(query: Query, optionsKind: string): FieldValidation {
  const provided = query.get('fieldValidation')
  switch (provided) {
    case undefined:
    case '':
      return 'Warn'
    case 'Ignore':
    case 'Warn':
    case 'Strict':
      return provided
    default:
      throw errors.invalid({ group: 'meta.k8s.io', kind: optionsKind }, '', [
        field.notSupported('fieldValidation', provided, ['', 'Ignore', 'Strict', 'Warn'])
      ])
  }
}

/** Returns whether the request is a dry run. Throws for any `dryRun` value other than `All`. */
export function isDryRun(values: readonly string[], optionsKind: string): boolean {
  for (const value of values) {
    if (value !== 'All')
      throw errors.invalid({ group: 'meta.k8s.io', kind: optionsKind }, '', [
        field.notSupported('dryRun', values, ['All'])
      ])
  }
  return values.length > 0
}

export interface ParsedBody {
  readonly value: unknown
  readonly strictErrors: StrictErrorReporter
}

/** Returns the strict validation errors for a body, which report duplicate and unknown fields by path. */
export type StrictErrorReporter = (unknown: readonly string[], isCustom: boolean) => readonly string[]

const reportUnknownFields: StrictErrorReporter = unknown => unknown.map(unknownFieldText)

/**
 * Upstream decodes a built-in type in one pass, so it reports errors in document order. A custom object takes two
 * passes, so duplicates come first.
 */
function jsonStrictErrorReporter(text: string, value: unknown): StrictErrorReporter {
  const mayRepeat = mayHaveDuplicates(text, value) // Check this before decoding modifies the value.
  return (unknown, isCustom) => {
    if (!mayRepeat && unknown.length === 0) return unknown
    if (isCustom) return [...findDuplicateFields(text).map(duplicateFieldText), ...unknown.map(unknownFieldText)]
    return strictErrorsInOrder(text, unknown).map(({ path, isUnknown }) =>
      isUnknown ? unknownFieldText(path) : duplicateFieldText(path)
    )
  }
}

/** Parses a JSON or YAML body into plain data. */
export function parseBody(body: Uint8Array, contentType: string | undefined, expectedKind: string): ParsedBody {
  const isYaml = bodyType(contentType) === yamlType
  try {
    if (isYaml) {
      const { value, duplicates } = parseYaml(decodeTextFile(body))
      return {
        value,
        strictErrors: unknown => [...(duplicates === undefined ? [] : [duplicates]), ...unknown.map(unknownFieldText)]
      }
    }
    const text = decodeTextStrictly('utf-8', body)
    if (text.startsWith('\ufeff')) throw new Error('it begins with a byte-order mark, which JSON has not')
    const value = parseJson(text)
    return { value, strictErrors: jsonStrictErrorReporter(text, value) }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw unrecognizedError(
      expectedKind,
      `${isYaml ? '' : "couldn't get version/kind; json parse error: "}${reason} (${summarizeBody(body)})`
    )
  }
}

const unrecognizedError = (kind: string, reason: string): StatusError =>
  errors.badRequest(`the object provided is unrecognized (must be of type ${kind}): ${reason}`)

/**
 * Formats the start of a body for an error message, as text if it looks like JSON and otherwise as hex (upstream's
 * summarizeData).
 */
function summarizeBody(body: Uint8Array): string {
  if (body.length === 0) return '<empty>'
  const first = body.subarray(0, summaryBytesMax)
  const isObject = first[0] === 0x7b
  const text = isObject ? new TextDecoder().decode(first) : first.toHex()
  return body.length > summaryBytesMax ? `${text} ...` : text
}

/**
 * Decodes a body into an object of the expected kind. Problems that non-strict field validation finds are appended to
 * `warnings`.
 */
export function decodeObject(
  body: Uint8Array,
  contentType: string | undefined,
  expected: ExpectedType,
  validation: FieldValidation,
  decoders: Decoder,
  warnings: string[]
): ApiObject {
  const { value: parsed, strictErrors } = parseBody(body, contentType, expected.kind)
  const value = parsed ?? {} // As in Go, null decodes to an empty object.
  checkTypeMeta(value, expected, body)
  return checkObject(value, expected, validation, decoders, warnings, strictErrors)
}

function notAnObjectMessage(value: unknown): string {
  const typeName = Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value
  return `couldn't get version/kind; json parse error: json: cannot unmarshal ${typeName} into Go value of type struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }`
}

/**
 * Checks `apiVersion` and `kind`, which upstream reads before all other fields. A custom object must specify its kind
 * (unstructuredJSONScheme).
 */
function checkTypeMeta(value: unknown, { kind: expectedKind, isCustom }: ExpectedType, body: Uint8Array): void {
  if (!isMap(value)) throw unrecognizedError(expectedKind, `${notAnObjectMessage(value)} (${summarizeBody(body)})`)
  for (const name in value) {
    const provided = value[name]
    if ((name !== 'apiVersion' && name !== 'kind') || typeof provided === 'string' || provided === null) continue
    const typeName = Array.isArray(provided) ? 'array' : typeof provided === 'boolean' ? 'bool' : typeof provided
    const reason = `couldn't get version/kind; json parse error: json: cannot unmarshal ${typeName} into Go struct field .${name} of type string`
    throw unrecognizedError(expectedKind, `${reason} (${summarizeBody(body)})`)
  }
  if (!isCustom || textOf((value as { kind?: unknown }).kind) !== '') return
  throw unrecognizedError(
    expectedKind,
    `Object 'Kind' is missing in '${JSON.stringify(value)}' (${summarizeBody(body)})`
  )
}

/**
 * Rejects a custom object of the wrong kind. Upstream reports this as a validation error
 * (customResourceValidator.ValidateTypeMeta).
 */
export function checkIsKind({ kind, metadata }: { kind?: unknown; metadata?: unknown }, expected: ExpectedType): void {
  const provided = textOf(kind) || expected.kind
  if (provided === expected.kind) return
  const name = textOf((metadata as { name?: unknown } | undefined)?.name)
  throw errors.invalid({ group: groupOf(expected.apiVersion), kind: provided }, name, [
    field.invalid('kind', provided, `must be ${expected.kind}`)
  ])
}

/** Matches alpha and beta versions, which upstream still recognizes after it has stopped serving them. */
const retiredVersionPattern = /^[a-z0-9.]+\/v\d+(alpha|beta)\d+$/

/**
 * Returns the error message for a body of an unexpected kind, or undefined if it is another version of the expected
 * kind.
 */
function kindMismatchMessage(
  apiVersion: string,
  kind: string,
  expected: ExpectedType,
  decoders: Decoder
): string | undefined {
  const version = apiVersion.slice(apiVersion.indexOf('/') + 1)
  // A body with `kind: pod` can get here, because kubectl also resolves lower-case kinds to their resource.
  const isServed = decoders.isKind(apiVersion, kind)
  if (kind === expected.kind && (isServed || retiredVersionPattern.test(apiVersion))) return undefined
  if (!isServed) return `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`
  const internal = groupOf(apiVersion).split('.', 1)[0] || 'core'
  return `converting (${version}.${kind}) to (${internal}.${expected.kind}): unknown conversion`
}

/**
 * Like `decodeObject`, but for a value that is already parsed, such as the result of a patch. `reportStrictErrors`
 * reports the strict errors of the source text.
 */
export function checkObject(
  value: unknown,
  expected: ExpectedType,
  validation: FieldValidation,
  decoders: Decoder,
  warnings: string[],
  reportStrictErrors = reportUnknownFields
): ApiObject {
  if (!isMap(value)) throw unrecognizedError(expected.kind, notAnObjectMessage(value))
  const provided = value as { apiVersion?: unknown; kind?: unknown; metadata?: unknown }
  const apiVersion =
    (provided.apiVersion !== expected.legacyApiVersion && textOf(provided.apiVersion)) ||
    (expected.isCustom ? '' : expected.apiVersion)
  const kind = textOf(provided.kind) || expected.kind
  const version = apiVersion.slice(apiVersion.indexOf('/') + 1)
  const decodeError = (reason: string): StatusError =>
    errors.badRequest(decodeErrorText(kind, version, expected.kind, reason))
  if (expected.isCustom !== true && (apiVersion !== expected.apiVersion || kind !== expected.kind)) {
    const reason = kindMismatchMessage(apiVersion, kind, expected, decoders)
    if (reason !== undefined) throw decodeError(reason)
  }
  if (apiVersion !== expected.apiVersion)
    throw errors.badRequest(
      `the API version in the data (${apiVersion}) does not match the expected API version (${expected.apiVersion})`
    )
  if (expected.isCustom) checkIsKind(provided, expected)
  provided.apiVersion = apiVersion
  provided.kind = kind
  const checked = decoders.get(expected.schemaName)?.(value)
  if (checked?.failure !== undefined) throw decodeError(checked.failure.message)
  const strictErrors =
    validation === 'Ignore'
      ? []
      : reportStrictErrors(orderUnknownFields(checked?.unknown ?? [], expected), expected.isCustom === true)
  if (strictErrors.length > 0 && validation === 'Strict') throw decodeError(strictErrorText(strictErrors))
  warnings.push(...strictErrors)
  const object = (checked?.object ?? value) as ApiObject
  object.metadata ??= {}
  // Schema validation drops empty lists, but an empty `managedFields` is a request to reset field ownership.
  if (clearsManagedFields(provided.metadata)) object.metadata.managedFields = []
  return object
}

/** For custom objects, upstream reports unknown metadata fields first, then the others sorted by name. */
function orderUnknownFields(paths: readonly string[], { isCustom }: ExpectedType): readonly string[] {
  if (!isCustom) return paths
  const isMetadataPath = (path: string): boolean => path.startsWith('metadata.')
  return [...paths.filter(isMetadataPath), ...paths.filter(path => !isMetadataPath(path)).sort()]
}

export function clearsManagedFields(metadata: unknown): boolean {
  const entries = (metadata as ApiObject['metadata'] | undefined)?.managedFields
  return Array.isArray(entries) && entries.length === 0
}

const groupOf = (apiVersion: string): string =>
  apiVersion.includes('/') ? (apiVersion.split('/', 1)[0] as string) : ''

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')
