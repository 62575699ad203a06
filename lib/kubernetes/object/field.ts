// Field errors: what is wrong with which field, in upstream's words (k8s.io/apimachinery/pkg/util/validation/field).
//
// Paths are strings in upstream's spelling: `spec.containers[0].name`, `metadata.labels[a/b]`.

import { writeJson } from './exact-json.js'
import type { StatusCause } from './status.js'

export interface FieldError {
  readonly reason: FieldErrorReason
  readonly field: string
  readonly message: string // What follows "field: " in the error's text.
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

export const required = (field: string, detail = ''): FieldError => fieldError('FieldValueRequired', field, 'Required value', detail)

export const forbidden = (field: string, detail: string): FieldError => fieldError('FieldValueForbidden', field, 'Forbidden', detail)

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
    `Unsupported value: ${typeof value === 'string' ? JSON.stringify(value) : render(value)}`, // Upstream prints typed strings as JSON.
    supported.length === 0 ? '' : `supported values: ${supported.map(quote).join(', ')}`
  )

/** A limit below zero means the limit itself is not told. */
export const tooLong = (field: string, maxLength: number): FieldError =>
  fieldError('FieldValueTooLong', field, 'Too long', maxLength < 0 ? 'value is too long' : `may not be more than ${maxLength} bytes`)

export const tooMany = (field: string, count: number, max: number): FieldError =>
  fieldError(
    'FieldValueTooMany',
    field,
    `Too many: ${count}`,
    max < 0 ? 'has too many items' : `must have at most ${max} ${max === 1 ? 'item' : 'items'}`
  )

// A megabyte can have a million faults, and each may quote all of it. Upstream lists them all; nobody reads so many.
const faultsMax = 1000
const faultCharactersMax = 16 << 10

/** Stands for the faults that are not listed. */
const unlisted: FieldError = { reason: 'FieldValueTooMany', field: '<nil>', message: 'Too many: further faults are not listed' }

/** Whether faults are only counted by now: who looks for more may stop. */
export const isOverfull = (faults: readonly FieldError[]): boolean => faults.at(-1) === unlisted

/** Adds a fault. Once there are enough, or one is very long, further ones are counted but not put into words. */
export function addFault(faults: FieldError[], make: () => FieldError): void {
  const last = faults.at(-1)
  const isEnough = last === unlisted || (last !== undefined && last.field.length + last.message.length > faultCharactersMax)
  faults.push(isEnough || faults.length >= faultsMax ? unlisted : make())
}

/** Those that a client is told of. */
export function listed(faults: readonly FieldError[]): readonly FieldError[] {
  const told: FieldError[] = []
  for (const fault of faults) {
    addFault(told, () => fault)
    if (told.at(-1) === unlisted) break
  }
  return told
}

/** `field: Message` */
export const fieldErrorText = (error: FieldError): string => `${error.field}: ${error.message}`

/** One error bare, several in brackets, doubles once: as upstream's aggregate prints them. */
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

/** `spec.containers[0].name`. A path is cut where it grows too long: one long key may lead to many faults. */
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

function fieldError(reason: FieldErrorReason, field: string, what: string, detail: string): FieldError {
  return { reason, field: field === '' ? '<nil>' : field, message: detail === '' ? what : `${what}: ${detail}` }
}

/** Go's %q. */
export function quote(text: string): string {
  const quoted = JSON.stringify(text)
  return quoted.includes('\\u00') ? quoted.replace(/\\(\\|u00([01][0-9a-f]))/g, controlText) : quoted
}

function controlText(escaped: string, _rest: string, code: string | undefined): string {
  if (code === undefined) return escaped
  return code === '07' ? '\\a' : code === '0b' ? '\\v' : `\\x${code}`
}

// As upstream since 1.32: strings quoted, numbers and booleans bare, structures as JSON.
function render(value: unknown): string {
  if (value === undefined || value === null) return 'null'
  if (typeof value === 'string') return quote(value)
  const text = writeJson(value) ?? String(value)
  return typeof value === 'object' ? text.replace(/[<>&]/g, sign => signs[sign] as string) : text
}

/** As Go writes them within JSON, so that no browser takes it for a page. */
const signs: Readonly<Record<string, string>> = { '<': '\\u003c', '>': '\\u003e', '&': '\\u0026' }
