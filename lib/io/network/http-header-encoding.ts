// Converts header values between the Unicode strings that actors use and the strings of Node's HTTP modules, which have
// one character per byte.

import type { IncomingMessage } from 'node:http'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { HeaderFields, OutgoingHeaders } from '../sockets/index.js'

const decodeValue = (value: string): string =>
  /[\x80-\xff]/.test(value) ? Buffer.from(value, 'latin1').toString() : value

/** `decode` converts the raw bytes of a value to text. The pseudo-headers of HTTP/2 are left out. */
export function readHeaderFields(
  message: Pick<IncomingMessage, 'headers' | 'rawHeaders'>,
  decode: (bytes: string) => string = decodeValue
): HeaderFields {
  const headers: Record<string, string> = {}
  let count = 0
  for (const name in message.headers) {
    const value = message.headers[name]
    count++
    if (value === undefined || name.startsWith(':')) continue
    setOwn(headers, name, decode(Array.isArray(value) ? value.join(', ') : value))
  }
  if (2 * count === message.rawHeaders.length) return { headers }
  const repeated: Record<string, readonly string[]> = {}
  for (const [name, lines] of groupByName(message.rawHeaders)) {
    const values = lines.map(decode)
    // Node keeps only the first value of a single-value header, and joins all cookie headers into one.
    if (values.length > 1 && name !== 'cookie' && Object.hasOwn(headers, name) && getOwn(headers, name) !== values[0])
      setOwn(repeated, name, values)
  }
  return { headers, repeated }
}

/** `rawHeaders` alternates names and values. */
function groupByName(rawHeaders: readonly string[]): Map<string, string[]> {
  const groups = new Map<string, string[]>()
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const name = (rawHeaders[index] as string).toLowerCase()
    const values = groups.getOrInsert(name, [])
    values.push(rawHeaders[index + 1] as string)
  }
  return groups
}

/**
 * Encodes header values as UTF-8, as Go does. Control characters become spaces and the value is trimmed. Node would
 * otherwise reject the header, which would leave the peer waiting.
 */
export function encodeHeaders(headers: OutgoingHeaders): Record<string, string | string[]> {
  const bytes: Record<string, string | string[]> = {}
  for (const name in headers) {
    const value = headers[name] as OutgoingHeaders[string]
    setOwn(bytes, name, typeof value === 'string' ? encodeValue(value) : value.map(encodeValue))
  }
  return bytes
}

const encodeValue = (text: string): string =>
  /[^\t\x20-\x7e]|^\s|\s$/.test(text) ? Buffer.from(text.replace(/\p{Cc}/gu, ' ').trim()).toString('latin1') : text
