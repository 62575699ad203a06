// Encodes response headers as HPACK literals without indexing, so the result does not depend on any connection state
// (RFC 7541, 6.2.2).

import type { OutgoingHeaders as Head } from '../../../sockets/index.js'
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
const hopByHopHeaders: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade'
])
const dateRefreshMs = 1000
const cachedBlockBytesMax = 1 << 10
const space = 0x20
let scratch = Buffer.allocUnsafe(1 << 14)
let cachedDate = { atMs: Number.NEGATIVE_INFINITY, text: '' }

/** The last block encoded for each status. It is reused if the next response has the same headers. */
const lastBlockByStatus = new Map<number, { readonly headers: Head; readonly date: string; readonly block: Buffer }>()

/**
 * Returns the encoded headers, preceded by space for a frame header that the caller fills in. `headers` must never be
 * mutated.
 */
export function encodeHeaderBlock(status: number, headers: Head, nowMs: number): Buffer {
  if (nowMs - cachedDate.atMs >= dateRefreshMs) cachedDate = { atMs: nowMs, text: new Date().toUTCString() }
  const cached = lastBlockByStatus.get(status)
  if (cached?.headers === headers && cached.date === cachedDate.text) return copyBuffer(cached.block)
  const length = writeBlock(status, headers) // This call may replace `scratch` with a larger buffer.
  const block = copyBuffer(scratch.subarray(0, length))
  if (block.length <= cachedBlockBytesMax) lastBlockByStatus.set(status, { headers, date: cachedDate.text, block })
  return block
}

/**
 * Prefixes the block with an update that sets the dynamic table size to 0 (RFC 7541, 6.3), which satisfies any limit
 * that a client sets.
 */
export const withEmptyTable = (block: Buffer): Buffer =>
  Buffer.concat([block.subarray(0, frameHeadBytes), Buffer.of(0x20), block.subarray(frameHeadBytes)])

function copyBuffer(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length)
  copy.set(bytes)
  return copy
}

/** Writes the block into `scratch` and returns its end offset. */
function writeBlock(status: number, headers: Head): number {
  let offset = frameHeadBytes
  const indexed = statusIndexes.get(status)
  if (indexed !== undefined) scratch[offset++] = 0x80 | indexed
  else {
    scratch[offset++] = 8 // Use the name of static table entry 8, which is `:status`.
    offset = writeString(String(status), offset)
  }
  for (const name in headers) {
    if (hopByHopHeaders.has(name)) continue
    const value = headers[name] as Head[string]
    if (typeof value === 'string') offset = writeField(name, value, offset)
    else for (const item of value) offset = writeField(name, item, offset)
  }
  return headers.date === undefined ? writeField('date', cachedDate.text, offset) : offset
}

function writeField(name: string, value: string, offset: number): number {
  scratch[offset] = 0
  return writeString(value, writeString(name.toLowerCase(), offset + 1))
}

/**
 * Writes a length-prefixed string and returns the next offset. The buffer then has space for at least one more byte.
 */
function writeString(text: string, from: number): number {
  let offset = from
  const { length } = text
  if (scratch.length < offset + length + numberBytesMax + 2) grow(offset + length)
  const isPlain = length < lengthMax && text.charCodeAt(0) !== space && text.charCodeAt(length - 1) !== space
  if (!isPlain) return writeLong(Buffer.from(sanitize(text)), offset)
  scratch[offset++] = length
  for (let index = 0; index < length; index++) {
    const code = text.charCodeAt(index)
    if (code < space || code > 0x7e) return writeLong(Buffer.from(sanitize(text)), from)
    scratch[offset++] = code
  }
  return offset
}

function writeLong(bytes: Uint8Array, from: number): number {
  let offset = from
  if (scratch.length < offset + bytes.length + numberBytesMax + 2) grow(offset + bytes.length)
  if (bytes.length < lengthMax) scratch[offset++] = bytes.length
  else {
    scratch[offset++] = lengthMax
    let remaining = bytes.length - lengthMax
    for (; remaining > lengthMax; remaining >>= 7) scratch[offset++] = (remaining & lengthMax) | 0x80
    scratch[offset++] = remaining
  }
  scratch.set(bytes, offset)
  return offset + bytes.length
}

function grow(bytes: number): void {
  const larger = Buffer.allocUnsafe(2 * bytes + scratch.length)
  larger.set(scratch)
  scratch = larger
}

/** Replaces control characters with spaces, and trims the result. */
const sanitize = (text: string): string => text.replace(/\p{Cc}/gu, ' ').trim()
