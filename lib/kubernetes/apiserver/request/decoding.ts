// Decoding: from the bytes of a request to an object of the kind the path names, pruned, checked against its schema, with defaults.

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

/** What a body is expected to be. */
export interface Expected {
  readonly apiVersion: string
  /** An older version of the same form, which is taken for it. */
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

/** `dryRun=All`, the only kind there is. */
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

/** What a strict validation says of the text: fields that stand twice, and those that are not known, by their paths. */
export type TextFaults = (unknown: readonly string[], isCustom: boolean) => readonly string[]

const unknownTexts: TextFaults = unknown => unknown.map(unknownFieldText)

/** What has a Go type is read once, so its faults are told as they come; all else is looked at twice. */
function jsonFaults(text: string, value: unknown): TextFaults {
  const mayRepeat = mayHaveDuplicates(text, value) // Now, before the value is changed.
  return (unknown, isCustom) => {
    if (!mayRepeat && unknown.length === 0) return unknown
    if (isCustom) return [...findDuplicateFields(text).map(duplicateFieldText), ...unknown.map(unknownFieldText)]
    return faultsInOrder(text, unknown).map(({ path, isUnknown }) => (isUnknown ? unknownFieldText(path) : duplicateFieldText(path)))
  }
}

/** The text of a body as plain data. */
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

/** The beginning of a body: as it is if it looks like JSON, otherwise in hexadecimal digits (summarizeData). */
function summary(body: Uint8Array): string {
  if (body.length === 0) return '<empty>'
  const first = body.subarray(0, shownBytesMax)
  const isObject = first[0] === 0x7b
  const text = isObject ? new TextDecoder().decode(first) : hexOf(first)
  return body.length > shownBytesMax ? `${text} ...` : text
}

/** An object of the kind expected. `warnings` get what a lenient validation found. */
export function decodeObject(
  body: Uint8Array,
  contentType: string | undefined,
  expected: Expected,
  validation: FieldValidation,
  decoders: Decoder,
  warnings: string[]
): ApiObject {
  const { value: parsed, faults } = parseBody(body, contentType, expected.kind)
  const value = parsed ?? {} // Nothing is an object without fields, as Go has it.
  checkNamed(value, expected, body)
  return checkObject(value, expected, validation, decoders, warnings, faults)
}

function notRecordText(value: unknown): string {
  const what = Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value
  return `couldn't get version/kind; json parse error: json: cannot unmarshal ${what} into Go value of type struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }`
}

/** What an object says that it is, is read before all else of it. What has no type of its own must say it (unstructuredJSONScheme). */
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

/** That a custom object is of another kind is found by the rules of that kind (customResourceValidator.ValidateTypeMeta). */
export function checkIsKind({ kind, metadata }: { kind?: unknown; metadata?: unknown }, expected: Expected): void {
  const given = textOf(kind) || expected.kind
  if (given === expected.kind) return
  const name = textOf((metadata as { name?: unknown } | undefined)?.name)
  throw errors.invalid({ group: groupOf(expected.apiVersion), kind: given }, name, [
    field.invalid('kind', given, `must be ${expected.kind}`)
  ])
}

/** Versions that upstream still knows, though it serves them no more. */
const outgrown = /^[a-z0-9.]+\/v\d+(alpha|beta)\d+$/

/** Why a body of that kind is not the one expected; undefined: it is another version of it. */
function whyOther(apiVersion: string, kind: string, expected: Expected, decoders: Decoder): string | undefined {
  const version = apiVersion.slice(apiVersion.indexOf('/') + 1)
  // `kind: pod` comes as far as this: kubectl finds the resource of a kind in lower case, too.
  const isServed = decoders.isKind(apiVersion, kind)
  if (kind === expected.kind && (isServed || outgrown.test(apiVersion))) return undefined
  if (!isServed) return `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`
  const internal = groupOf(apiVersion).split('.', 1)[0] || 'core'
  return `converting (${version}.${kind}) to (${internal}.${expected.kind}): unknown conversion`
}

/** The same for what is already plain data: the result of a patch. `textFaults`: of the text that it was read from. */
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
  // The schema walk drops empty lists, but this one asks to forget who owns what.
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
