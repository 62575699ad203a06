// Field errors describe what is wrong with a field, using upstream's messages
// (k8s.io/apimachinery/pkg/util/validation/field).
//
// Paths are strings in upstream's format, such as `spec.containers[0].name` or `metadata.labels[a/b]`.

import { writeJson } from './json-with-big-integers.js'
import type { StatusCause } from './status-errors.js'

export interface FieldError {
  readonly reason: FieldErrorReason
  readonly field: string
  readonly message: string // The text that follows "field: " in the formatted error.
}

export type FieldErrorReason =
  | 'FieldValueRequired'
  | 'FieldValueInvalid'
  | 'FieldValueNotSupported'
  | 'FieldValueDuplicate'
  | 'FieldValueForbidden'
  | 'FieldValueNotFound'
  | 'FieldValueTooLong'
  | 'FieldValueTooMany'
  | 'FieldValueTypeInvalid'
  | 'InternalError'

export const required = (field: string, detail = ''): FieldError =>
  fieldError('FieldValueRequired', field, 'Required value', detail)

export const forbidden = (field: string, detail: string): FieldError =>
  fieldError('FieldValueForbidden', field, 'Forbidden', detail)

export const invalid = (field: string, value: unknown, detail: string): FieldError =>
  fieldError('FieldValueInvalid', field, `Invalid value: ${render(value)}`, detail)

export const typeInvalid = (field: string, value: unknown, detail: string): FieldError =>
  fieldError('FieldValueTypeInvalid', field, `Invalid value: ${render(value)}`, detail)

export const duplicate = (field: string, value: unknown): FieldError =>
  fieldError('FieldValueDuplicate', field, `Duplicate value: ${render(value)}`, '')

export const notFound = (field: string, value: unknown): FieldError =>
  fieldError('FieldValueNotFound', field, `Not found: ${render(value)}`, '')

export const notSupported = (field: string, value: unknown, supported: readonly string[]): FieldError =>
  fieldError(
    'FieldValueNotSupported',
    field,
    // Upstream prints typed strings as JSON.
    `Unsupported value: ${typeof value === 'string' ? JSON.stringify(value) : render(value)}`,
    supported.length === 0 ? '' : `supported values: ${supported.map(quote).join(', ')}`
  )

/** If `maxLength` is negative, the message does not mention the limit. */
export const tooLong = (field: string, maxLength: number): FieldError =>
  fieldError(
    'FieldValueTooLong',
    field,
    'Too long',
    maxLength < 0 ? 'value is too long' : `may not be more than ${maxLength} bytes`
  )

export const tooMany = (field: string, count: number, max: number): FieldError =>
  fieldError(
    'FieldValueTooMany',
    field,
    `Too many: ${count}`,
    max < 0 ? 'has too many items' : `must have at most ${max} ${max === 1 ? 'item' : 'items'}`
  )

// Errors are limited, because a one-megabyte object can have a million errors that each quote all of it. Upstream lists
// them all.
const errorsMax = 1000
const errorCharactersMax = 16 << 10

/** A placeholder for an error that is omitted from the list. */
const omittedError: FieldError = {
  reason: 'FieldValueTooMany',
  field: '<nil>',
  message: 'Too many: further faults are not listed'
}

/** Returns whether further errors would only be counted, in which case validation may stop. */
export const isErrorListFull = (errors: readonly FieldError[]): boolean => errors.at(-1) === omittedError

/** Adds an error. Once the list is full or an error is very long, further errors are counted but not formatted. */
export function addError(errors: FieldError[], make: () => FieldError): void {
  const last = errors.at(-1)
  const isFull =
    last === omittedError || (last !== undefined && last.field.length + last.message.length > errorCharactersMax)
  errors.push(isFull || errors.length >= errorsMax ? omittedError : make())
}

/** Returns the errors that are reported to the client, within the limits above. */
export function truncateErrors(errors: readonly FieldError[]): readonly FieldError[] {
  const reported: FieldError[] = []
  for (const error of errors) {
    addError(reported, () => error)
    if (reported.at(-1) === omittedError) break
  }
  return reported
}

/** Formats an error as `field: Message`. */
export const fieldErrorText = (error: FieldError): string => `${error.field}: ${error.message}`

/** Formats errors like upstream's aggregate. Duplicates are removed, and several errors are enclosed in brackets. */
export function aggregateText(errors: readonly FieldError[]): string {
  const texts = [...new Set(errors.map(fieldErrorText))]
  return texts.length === 1 ? (texts[0] as string) : `[${texts.join(', ')}]`
}

export const fieldCauses = (errors: readonly FieldError[]): StatusCause[] => {
  const seen = new Set<string>()
  const causes: StatusCause[] = []
  for (const error of errors) {
    const key = `${error.reason} ${error.field} ${error.message}`
    if (seen.has(key)) continue
    seen.add(key)
    causes.push({ reason: error.reason, message: error.message, field: error.field })
  }
  return causes
}

/** The path of an element of a list or of a map: `path[0]`, `path[a/b]`. */
export const at = (path: string, key: number | string): string => `${path}[${key}]`

const pathCharactersMax = 2048

/**
 * Formats a path such as `spec.containers[0].name`. Long paths are truncated, because one long key can appear in many
 * errors.
 */
export function pathText(steps: readonly (string | number)[]): string {
  let text = ''
  for (const step of steps) {
    text += typeof step === 'number' ? `[${step}]` : `${text === '' ? '' : '.'}${step.slice(0, pathCharactersMax)}`
    if (text.length >= pathCharactersMax) return `${text.slice(0, pathCharactersMax)}...`
  }
  return text
}

export function child(path: string, ...names: readonly string[]): string {
  const rest = names.length === 1 ? (names[0] as string) : names.join('.')
  return path === '' || names.length === 0 ? path + rest : `${path}.${rest}`
}

function fieldError(reason: FieldErrorReason, field: string, summary: string, detail: string): FieldError {
  return { reason, field: field === '' ? '<nil>' : field, message: detail === '' ? summary : `${summary}: ${detail}` }
}

/** Quotes a string like Go's %q. */
export function quote(text: string): string {
  const quoted = JSON.stringify(text)
  return quoted.includes('\\u00') ? quoted.replace(/\\(\\|u00([01][0-9a-f]))/g, controlText) : quoted
}

function controlText(escaped: string, _rest: string, code: string | undefined): string {
  if (code === undefined) return escaped
  return code === '07' ? '\\a' : code === '0b' ? '\\v' : `\\x${code}`
}

// As in upstream since 1.32, strings are quoted, numbers and booleans are printed as they are, and structures are
// printed as JSON.
function render(value: unknown): string {
  if (value === undefined || value === null) return 'null'
  if (typeof value === 'string') return quote(value)
  const text = writeJson(value) ?? String(value)
  return typeof value === 'object' ? text.replace(/[<>&]/g, character => htmlEscapes[character] as string) : text
}

/** Go escapes these characters in JSON, so that a browser does not mistake it for HTML. */
const htmlEscapes: Readonly<Record<string, string>> = { '<': '\\u003c', '>': '\\u003e', '&': '\\u0026' }
