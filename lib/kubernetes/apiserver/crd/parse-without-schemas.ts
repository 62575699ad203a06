// Parses the JSON of a CRD but skips its schemas. For a one-megabyte CRD, this takes a fifth of the time of a full
// parse.

import { endOfJsonString } from '../../../runtime/std/index.js'
import type { CustomResourceDefinition } from '../../kinds/index.js'
import { withoutNulls } from '../../object/index.js'

const schemaKey = '"openAPIV3Schema":'
const quoteMark = 0x22
const [openBrace, closeBrace] = [0x7b, 0x7d]

/** `text` must be compact JSON without whitespace, as the server writes it. */
export function parseCrdWithoutSchemas(text: string): CustomResourceDefinition {
  let stripped = ''
  let from = 0
  // A plain text search is safe. Inside a string the key's quotes would be escaped, and a match inside a schema is
  // skipped with that schema.
  for (let at = text.indexOf(schemaKey); at >= 0; at = text.indexOf(schemaKey, from)) {
    const start = at + schemaKey.length
    const end = text.charCodeAt(start) === openBrace ? endOfObject(text, start) : start
    stripped += text.slice(from, start)
    if (end > start) stripped += '{}'
    from = end
  }
  stripped += text.slice(from)
  return withoutNulls(JSON.parse(stripped) as CustomResourceDefinition, stripped)
}

function endOfObject(text: string, start: number): number {
  let depth = 0
  for (let at = start; at < text.length; at++) {
    const character = text.charCodeAt(at)
    if (character === quoteMark) at = endOfString(text, at)
    else if (character === openBrace) depth++
    else if (character === closeBrace && --depth === 0) return at + 1
  }
  throw new SyntaxError('an object ends too early')
}

function endOfString(text: string, start: number): number {
  const end = endOfJsonString(text, start)
  if (end === text.length) throw new SyntaxError('a string ends too early')
  return end
}
