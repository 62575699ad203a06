// Formats JSON values like Go's fmt package, for upstream messages that contain values such as `map[name:web]`.

import { writeJson } from './json-with-big-integers.js'

/** Formats a value like Go's `%v`. */
export function goText(value: unknown): string {
  if (value === null || value === undefined) return '<nil>'
  if (Array.isArray(value)) return `[${value.map(goText).join(' ')}]`
  if (typeof value === 'object')
    return `map[${entriesOf(value, ([name, item]) => `${name}:${goText(item)}`).join(' ')}]`
  return String(value)
}

/** Formats a value like Go's `%#v`. */
export function goSyntax(value: unknown): string {
  if (value === null || value === undefined) return 'interface {}(nil)'
  if (Array.isArray(value)) return `[]interface {}{${value.map(goSyntax).join(', ')}}`
  if (typeof value === 'object') {
    return `map[string]interface {}{${entriesOf(value, ([name, item]) => `${JSON.stringify(name)}:${goSyntax(item)}`).join(', ')}}`
  }
  return writeJson(value)
}

/** Formats the type of a value like Go's `%T`. */
export function goType(value: unknown): string {
  if (value === null || value === undefined) return '<nil>'
  if (Array.isArray(value)) return '[]interface {}'
  if (typeof value === 'object') return 'map[string]interface {}'
  if (typeof value === 'bigint') return 'int64'
  if (typeof value === 'number') return Number.isInteger(value) ? 'int64' : 'float64'
  return typeof value === 'boolean' ? 'bool' : 'string'
}

const entriesOf = (value: object, text: (entry: [string, unknown]) => string): string[] =>
  Object.entries(value)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(text)
