// Heads: the header fields of answers, and the form in which a stream is refused.

import type { SentHeaders as Headers } from '../../../io/sockets/index.js'
import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import type { Reply } from './call.js'

const baseHeaders = { 'cache-control': 'no-cache, private' }
// As upstream (endpoints/filters/warning.go): over so many characters in all, each is cut.
const warningsCharactersMax = 4096
const warningCharactersMax = 256

/** Fields that say how the request was dealt with, whatever the answer is. */
export type Marks = Readonly<Record<string, string>>

export const noMarks: Marks = {}

/** The last ones without anything of their own: one answer after the other has the same, and who writes them need not do it anew. */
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

/** RFC 7234, 5.5, as upstream's NewWarningHeader: quotes and backslashes are escaped, all else stands as it is. */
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

/** A client of messages finds the Status in the detail. */
export const statusRefusal = (reply: Reply): Refusal => refuse('status', new TextDecoder().decode(reply.body))
