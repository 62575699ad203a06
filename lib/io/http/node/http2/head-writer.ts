// HeadWriter: writes the header fields of an answer, each as it is: nothing of them depends on what a connection has seen before (RFC 7541, 6.2.2).

import type { SentHeaders as Head } from '../../../sockets/index.js'
import { frameHeadBytes } from './frames.js'

const lengthMax = 127 // What one byte can say.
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

/** The last block of each status: who answers with the same fields again has them copied. */
const written = new Map<number, { readonly headers: Head; readonly date: string; readonly block: Buffer }>()

/** The block of fields, behind room for a frame's head, which is the caller's to fill. `headers` never change. */
export function headBlock(status: number, headers: Head, nowMs: number): Buffer {
  if (nowMs - dated.atMs >= dateMs) dated = { atMs: nowMs, text: new Date().toUTCString() }
  const known = written.get(status)
  if (known?.headers === headers && known.date === dated.text) return copied(known.block)
  const length = writeBlock(status, headers) // That may take a larger page.
  const block = copied(page.subarray(0, length))
  if (block.length <= keptBytesMax) written.set(status, { headers, date: dated.text, block })
  return block
}

/** The same block, after word that the table holds nothing from now on (RFC 7541, 6.3): that fits whatever size a client allows. */
export const withEmptyTable = (block: Buffer): Buffer =>
  Buffer.concat([block.subarray(0, frameHeadBytes), Buffer.of(0x20), block.subarray(frameHeadBytes)])

function copied(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length)
  copy.set(bytes)
  return copy
}

/** Into the page. Where it ends. */
function writeBlock(status: number, headers: Head): number {
  let at = frameHeadBytes
  const indexed = statusIndexes.get(status)
  if (indexed !== undefined) page[at++] = 0x80 | indexed
  else {
    page[at++] = 8 // The name of the eighth entry, `:status`.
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

/** A length and the text; answers where the next one goes, with room for another byte. */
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

/** What would end a field is a space, and none is at its ends. */
const sendable = (text: string): string => text.replace(/\p{Cc}/gu, ' ').trim()
