// Builds an object's trace line directly from its stored text. Parsing and serializing it would double the dashboard's
// cost on a busy cluster.

import { decodePackedValue, endOfJsonString } from '../../../runtime/std/index.js'
import { formatTraceLine, needsRedaction } from '../../../runtime/trace/index.js'
import type { StoreKeyValue } from '../../../store/storage/index.js'

const decoder = new TextDecoder()
/**
 * Matches the start of the JSON that an apiserver stores. The apiserver itself also passes on text with this prefix
 * without parsing it.
 */
const storedJsonPrefix = /^\{"kind":"([^"\\]+)","apiVersion":"[^"\\]+","metadata":\{(?=")/
const managedFields = '"managedFields":['
const quoteMark = 0x22
const isOpening = (code: number): boolean => code === 0x7b || code === 0x5b
const isClosing = (code: number): boolean => code === 0x7d || code === 0x5d

/**
 * Returns a redacted `ObjectRecord`. `key` is the object's key in the trace. Returns undefined if the object must be
 * parsed, because it was not written by an apiserver.
 */
export function formatObjectLine(atUs: number, key: string, { value, modRevision }: StoreKeyValue): string | undefined {
  const text = decoder.decode(decodePackedValue(value))
  const [{ length: start } = '', kind] = storedJsonPrefix.exec(text) ?? []
  if (kind === undefined || text.includes('\n') || !text.endsWith('}')) return undefined
  const head = `{"what":"object","atUs":${atUs},"revision":${modRevision},"key":${JSON.stringify(key)},"object":`
  const managed = findManagedFields(text, start)
  const rest = managed === undefined ? text.slice(start) : text.slice(start, managed.from) + text.slice(managed.to)
  const line = `${head}${text.slice(0, start)}"resourceVersion":"${modRevision}",${rest}}\n`
  return needsRedaction(kind, line) ? redactLine(line) : line
}

/** Anyone who can write to the store can have put invalid JSON there. */
function redactLine(line: string): string | undefined {
  try {
    return formatTraceLine(JSON.parse(line))
  } catch {
    return undefined
  }
}

/**
 * Returns the range of `managedFields` and one adjacent comma in the metadata that starts at `start`, or undefined if
 * the field is absent. There is always such a comma, because the metadata has other fields.
 */
function findManagedFields(text: string, start: number): { readonly from: number; readonly to: number } | undefined {
  for (let index = start, depth = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    if (code === quoteMark) {
      if (depth === 0 && text.startsWith(managedFields, index))
        return withComma(text, index, endOfList(text, index + managedFields.length))
      index = endOfJsonString(text, index)
    } else if (isOpening(code)) depth++
    else if (isClosing(code) && --depth < 0) return undefined
  }
  return undefined
}

const withComma = (text: string, from: number, to: number): { readonly from: number; readonly to: number } =>
  text[from - 1] === ',' ? { from: from - 1, to } : { from, to: to + 1 }

/** Returns the index after the closing bracket of the list that contains `start`. */
function endOfList(text: string, start: number): number {
  let index = start
  for (let depth = 1; index < text.length && depth > 0; index++) {
    const code = text.charCodeAt(index)
    if (code === quoteMark) index = endOfJsonString(text, index)
    else if (isOpening(code)) depth++
    else if (isClosing(code)) depth--
  }
  return index
}
