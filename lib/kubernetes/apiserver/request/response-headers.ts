// Builds the headers of a response, and the rejection of an in-process stream.

import type { OutgoingHeaders as Headers } from '../../../io/sockets/index.js'
import { type Rejection, reject } from '../../../runtime/actor/index.js'
import type { HttpReply } from './resource-request-and-response.js'

const baseHeaders = { 'cache-control': 'no-cache, private' }
// As upstream (endpoints/filters/warning.go), each warning is truncated if all of them together exceed this many
// characters.
const warningsCharactersMax = 4096
const warningCharactersMax = 256

/** Headers that filters add to any response to describe how the request was handled, such as the audit ID. */
export type FilterHeaders = Readonly<Record<string, string>>

export const noFilterHeaders: FilterHeaders = {}

/**
 * The headers of the last response without warnings or custom headers. Consecutive responses share this object, so the
 * HTTP port need not encode it again.
 */
let cached: { readonly contentType: string; readonly marks: FilterHeaders; readonly headers: Headers } | undefined

export function responseHeadersOf(
  reply: Pick<HttpReply, 'contentType' | 'headers'>,
  warnings: readonly string[],
  filterHeaders: FilterHeaders = noFilterHeaders
): Headers {
  const { contentType } = reply
  if (warnings.length > 0 || reply.headers !== undefined) return buildHeaders(reply, warnings, filterHeaders)
  if (cached === undefined || cached.marks !== filterHeaders || cached.contentType !== contentType) {
    cached = { contentType, marks: filterHeaders, headers: buildHeaders(reply, warnings, filterHeaders) }
  }
  return cached.headers
}

function buildHeaders(
  reply: Pick<HttpReply, 'contentType' | 'headers'>,
  warnings: readonly string[],
  filterHeaders: FilterHeaders
): Headers {
  const headers: Record<string, Headers[string]> = {
    'content-type': reply.contentType,
    ...baseHeaders,
    ...filterHeaders,
    ...reply.headers
  }
  if (warnings.length > 0) headers.warning = formatWarningHeader(warnings)
  return headers
}

/**
 * Formats the Warning header (RFC 7234, 5.5). Like upstream's NewWarningHeader, it escapes only quotes and backslashes.
 */
function formatWarningHeader(warnings: readonly string[]): string {
  const texts = [...new Set(warnings.flatMap(splitYamlErrors))].map(text => [
    ...text.slice(0, 2 * warningsCharactersMax + 1).replace(/\p{Cc}/gu, ' ')
  ])
  let remaining = warningsCharactersMax
  const shouldTruncate = texts.reduce((sum, text) => sum + text.length, 0) > remaining
  const fields: string[] = []
  for (const text of texts) {
    if (remaining <= 0) break
    const truncated = shouldTruncate ? text.slice(0, warningCharactersMax) : text
    remaining -= truncated.length
    fields.push(`299 - "${truncated.join('').replace(/["\\]/g, '\\$&')}"`)
  }
  return fields.join(', ')
}

const yamlErrors = /^(?:error converting YAML to JSON: )?yaml: unmarshal errors:\n {2}/

/** Each duplicate key of a YAML body gets its own warning (upstream's parseYAMLWarnings). */
const splitYamlErrors = (text: string): readonly string[] =>
  yamlErrors.test(text) ? text.replace(yamlErrors, '').split('\n  ') : [text]

/** Returns a rejection for an in-process client, with the Status as JSON in its detail. */
export const statusRejection = (reply: HttpReply): Rejection => reject('status', new TextDecoder().decode(reply.body))
