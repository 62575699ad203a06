// Encodes response headers as HPACK literals without indexing, so the result does not depend on any connection state (RFC 7541, 6.2.2).

import type { SentHeaders as Head } from '../../../sockets/index.js'
import { frameHeadBytes } from './frames.js'

const lengthMax = 127 // The largest value of the 7-bit length prefix.
const numberBytesMax = 5
const statusIndexes = new Map([
  [200, 8],
  [204, 9],
  [206, 10],
  [304, 11],
  [400, 12],
  [404, 13],
  [500, 14]
])
const ofConnection: ReadonlySet<string> = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'])
const dateMs = 1000
const keptBytesMax = 1 << 10
const space = 0x20
let page = Buffer.allocUnsafe(1 << 14)
let dated = { atMs: Number.NEGATIVE_INFINITY, text: '' }

/** The last block encoded for each status. It is reused if the next response has the same headers. */
const written = new Map<number, { readonly headers: Head; readonly date: string; readonly block: Buffer }>()

/** Returns the encoded headers, preceded by space for a frame header that the caller fills in. `headers` must never be mutated. */
export function headBlock(status: number, headers: Head, nowMs: number): Buffer {
  if (nowMs - dated.atMs >= dateMs) dated = { atMs: nowMs, text: new Date().toUTCString() }
  const known = written.get(status)
  if (known?.headers === headers && known.date === dated.text) return copied(known.block)
  const length = writeBlock(status, headers) // This call may replace `page` with a larger buffer.
  const block = copied(page.subarray(0, length))
  if (block.length <= keptBytesMax) written.set(status, { headers, date: dated.text, block })
  return block
}

/**
 * Prefixes the block with an update that sets the dynamic table size to 0 (RFC 7541, 6.3), which satisfies any limit
 * that a client sets.
 */
export const withEmptyTable = (block: Buffer): Buffer =>
  Buffer.concat([block.subarray(0, frameHeadBytes), Buffer.of(0x20), block.subarray(frameHeadBytes)])

function copied(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length)
  copy.set(bytes)
  return copy
}

/** Writes the block into `page` and returns its end offset. */
function writeBlock(status: number, headers: Head): number {
  let at = frameHeadBytes
  const indexed = statusIndexes.get(status)
  if (indexed !== undefined) page[at++] = 0x80 | indexed
  else {
    page[at++] = 8 // Use the name of static table entry 8, which is `:status`.
    at = write(String(status), at)
  }
  for (const name in headers) {
    if (ofConnection.has(name)) continue
    const value = headers[name] as Head[string]
    if (typeof value === 'string') at = writeField(name, value, at)
    else for (const one of value) at = writeField(name, one, at)
  }
  return headers.date === undefined ? writeField('date', dated.text, at) : at
}

function writeField(name: string, value: string, at: number): number {
  page[at] = 0
  return write(value, write(name.toLowerCase(), at + 1))
}

/** Writes a length-prefixed string and returns the next offset. The buffer then has space for at least one more byte. */
function write(text: string, from: number): number {
  let at = from
  const { length } = text
  if (page.length < at + length + numberBytesMax + 2) grow(at + length)
  const isPlain = length < lengthMax && text.charCodeAt(0) !== space && text.charCodeAt(length - 1) !== space
  if (!isPlain) return writeLong(Buffer.from(sendable(text)), at)
  page[at++] = length
  for (let index = 0; index < length; index++) {
    const code = text.charCodeAt(index)
    if (code < space || code > 0x7e) return writeLong(Buffer.from(sendable(text)), from)
    page[at++] = code
  }
  return at
}

function writeLong(bytes: Uint8Array, from: number): number {
  let at = from
  if (page.length < at + bytes.length + numberBytesMax + 2) grow(at + bytes.length)
  if (bytes.length < lengthMax) page[at++] = bytes.length
  else {
    page[at++] = lengthMax
    let left = bytes.length - lengthMax
    for (; left > lengthMax; left >>= 7) page[at++] = (left & lengthMax) | 0x80
    page[at++] = left
  }
  page.set(bytes, at)
  return at + bytes.length
}

function grow(bytes: number): void {
  const larger = Buffer.allocUnsafe(2 * bytes + page.length)
  larger.set(page)
  page = larger
}

/** Replaces control characters with spaces, and trims the result. */
const sendable = (text: string): string => text.replace(/\p{Cc}/gu, ' ').trim()
