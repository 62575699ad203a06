// Parses the JSON of a CRD but skips its schemas. For a one-megabyte CRD, this takes a fifth of the time of a full parse.

import { endOfJsonString } from '../../../runtime/std/index.js'
import type { CustomResourceDefinition } from '../../kinds/index.js'
import { withoutNulls } from '../../object/index.js'

const schemaName = '"openAPIV3Schema":'
const quoteMark = 0x22
const [opening, closing] = [0x7b, 0x7d]

/** `text` must be compact JSON without whitespace, as the server writes it. */
export function outlineOf(text: string): CustomResourceDefinition {
  let outline = ''
  let from = 0
  // A plain text search is safe. Inside a string the key's quotes would be escaped, and a match inside a schema is
  // skipped with that schema.
  for (let at = text.indexOf(schemaName); at >= 0; at = text.indexOf(schemaName, from)) {
    const start = at + schemaName.length
    const end = text.charCodeAt(start) === opening ? endOfObject(text, start) : start
    outline += text.slice(from, start)
    if (end > start) outline += '{}'
    from = end
  }
  outline += text.slice(from)
  return withoutNulls(JSON.parse(outline) as CustomResourceDefinition, outline)
}

function endOfObject(text: string, start: number): number {
  let depth = 0
  for (let at = start; at < text.length; at++) {
    const character = text.charCodeAt(at)
    if (character === quoteMark) at = endOfString(text, at)
    else if (character === opening) depth++
    else if (character === closing && --depth === 0) return at + 1
  }
  throw new SyntaxError('an object ends too early')
}

function endOfString(text: string, start: number): number {
  const end = endOfJsonString(text, start)
  if (end === text.length) throw new SyntaxError('a string ends too early')
  return end
}
