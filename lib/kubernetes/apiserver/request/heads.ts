// Builds the headers of a response, and the rejection of an in-process stream.

import type { SentHeaders as Headers } from '../../../io/sockets/index.js'
import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import type { Reply } from './call.js'

const baseHeaders = { 'cache-control': 'no-cache, private' }
// As upstream (endpoints/filters/warning.go), each warning is truncated if all of them together exceed this many characters.
const warningsCharactersMax = 4096
const warningCharactersMax = 256

/** Headers that filters add to any response to describe how the request was handled, such as the audit ID. */
export type Marks = Readonly<Record<string, string>>

export const noMarks: Marks = {}

/**
 * The headers of the last response without warnings or custom headers. Consecutive responses share this object, so the
 * HTTP port need not encode it again.
 */
let last: { readonly contentType: string; readonly marks: Marks; readonly headers: Headers } | undefined

export function headersOf(reply: Pick<Reply, 'contentType' | 'headers'>, warnings: readonly string[], marks: Marks = noMarks): Headers {
  const { contentType } = reply
  if (warnings.length > 0 || reply.headers !== undefined) return newHeaders(reply, warnings, marks)
  if (last === undefined || last.marks !== marks || last.contentType !== contentType) {
    last = { contentType, marks, headers: newHeaders(reply, warnings, marks) }
  }
  return last.headers
}

function newHeaders(reply: Pick<Reply, 'contentType' | 'headers'>, warnings: readonly string[], marks: Marks): Headers {
  const headers: Record<string, Headers[string]> = { 'content-type': reply.contentType, ...baseHeaders, ...marks, ...reply.headers }
  if (warnings.length > 0) headers.warning = warningsOf(warnings)
  return headers
}

/** Formats the Warning header (RFC 7234, 5.5). Like upstream's NewWarningHeader, it escapes only quotes and backslashes. */
function warningsOf(given: readonly string[]): string {
  const texts = [...new Set(given.flatMap(splitYamlErrors))].map(text => [
    ...text.slice(0, 2 * warningsCharactersMax + 1).replace(/\p{Cc}/gu, ' ')
  ])
  let left = warningsCharactersMax
  const isCut = texts.reduce((sum, text) => sum + text.length, 0) > left
  const fields: string[] = []
  for (const text of texts) {
    if (left <= 0) break
    const shown = isCut ? text.slice(0, warningCharactersMax) : text
    left -= shown.length
    fields.push(`299 - "${shown.join('').replace(/["\\]/g, '\\$&')}"`)
  }
  return fields.join(', ')
}

const yamlErrors = /^(?:error converting YAML to JSON: )?yaml: unmarshal errors:\n {2}/

/** Each duplicate key of a YAML body gets its own warning (upstream's parseYAMLWarnings). */
const splitYamlErrors = (text: string): readonly string[] => (yamlErrors.test(text) ? text.replace(yamlErrors, '').split('\n  ') : [text])

/** Returns a rejection for an in-process client, with the Status as JSON in its detail. */
export const statusRefusal = (reply: Reply): Refusal => refuse('status', new TextDecoder().decode(reply.body))
