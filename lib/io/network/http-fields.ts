// HttpFields: header fields between text, as owners have them, and Node's HTTP/1.1, which knows them as bytes, a character for each.

import type { IncomingMessage } from 'node:http'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { HeaderFields, SentHeaders } from '../sockets/index.js'

const decoded = (value: string): string => (/[\x80-\xff]/.test(value) ? Buffer.from(value, 'latin1').toString() : value)

/** `read` makes text of a value's bytes. */
export function fieldsOf(message: IncomingMessage, read: (bytes: string) => string = decoded): HeaderFields {
  const headers: Record<string, string> = {}
  let count = 0
  for (const name in message.headers) {
    const value = message.headers[name]
    if (value !== undefined) setOwn(headers, name, read(Array.isArray(value) ? value.join(', ') : value))
    count++
  }
  if (2 * count === message.rawHeaders.length) return { headers }
  const repeated: Record<string, readonly string[]> = {}
  for (const [name, lines = []] of Object.entries(message.headersDistinct)) {
    const values = lines.map(read)
    // Node keeps only the first of a field that may come once, and joins the crumbs of a cookie as one.
    if (values.length > 1 && name !== 'cookie' && Object.hasOwn(headers, name) && getOwn(headers, name) !== values[0])
      setOwn(repeated, name, values)
  }
  return { headers, repeated }
}

/**
 * Text as the bytes of its UTF-8, as Go sends it; what would end the field is a space, and none is at its ends. Node refuses all else, and
 * the other side would wait.
 */
export function encoded(headers: SentHeaders): Record<string, string | string[]> {
  const bytes: Record<string, string | string[]> = {}
  for (const name in headers) {
    const value = headers[name] as SentHeaders[string]
    setOwn(bytes, name, typeof value === 'string' ? bytesOf(value) : value.map(bytesOf))
  }
  return bytes
}

const bytesOf = (text: string): string =>
  /[^\t\x20-\x7e]|^\s|\s$/.test(text) ? Buffer.from(text.replace(/\p{Cc}/gu, ' ').trim()).toString('latin1') : text
