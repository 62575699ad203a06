// Decodes the header fields of one connection with HPACK (RFC 7541), in which a field that was sent earlier can be
// referenced by its table index.
//
// The table is limited to the protocol's default of 4 KiB. The work is proportional to the size of the encoded block,
// however large the referenced fields are. The caller uses the reported sizes to limit what it stores.

import { errorCodes, Http2ConnectionError } from './frames.js'
import { decodeHuffman } from './huffman.js'

export const tableBytesMax = 4096
const entryOverheadBytes = 32 // Overhead per table entry.
const numberMax = 1 << 24

interface TableEntry {
  readonly name: string
  readonly value: string
  /** The sizes of the raw bytes. They cannot be derived from the strings if the bytes were not valid UTF-8. */
  readonly nameBytes: number
  readonly bytes: number
}

// The static table from RFC 7541, Appendix A.
const staticTable: readonly TableEntry[] = [
  ':authority|:method GET|:method POST|:path /|:path /index.html|:scheme http|:scheme https|:status 200|:status 204|:status 206|:status 304|:status 400',
  ':status 404|:status 500|accept-charset|accept-encoding gzip, deflate|accept-language|accept-ranges|accept|access-control-allow-origin|age|allow',
  'authorization|cache-control|content-disposition|content-encoding|content-language|content-length|content-location|content-range|content-type|cookie',
  'date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards',
  'proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|set-cookie|strict-transport-security|transfer-encoding|user-agent|vary',
  'via|www-authenticate'
]
  .join('|')
  .split('|')
  .map(text => {
    const space = text.indexOf(' ')
    const [name, value] = space < 0 ? [text, ''] : [text.slice(0, space), text.slice(space + 1)]
    return { name, value, nameBytes: name.length, bytes: name.length + value.length + entryOverheadBytes }
  })

const compressionError = (message: string): Http2ConnectionError =>
  new Http2ConnectionError(errorCodes.compression, message)

const emptyBuffer = Buffer.alloc(0)

export class HpackDecoder {
  readonly #dynamicTable: TableEntry[] = [] // The newest entry is last.
  #tableBytes = 0
  #limitBytes = tableBytesMax
  #bytes: Buffer = emptyBuffer
  #offset = 0
  #textBytes = 0 // The size of the last string read.

  /**
   * Calls `onField` for each header field in order, with its size (RFC 7541, 4.1). The table is updated even if the
   * caller discards the fields.
   */
  decode(block: Buffer, onField: (name: string, value: string, bytes: number) => void): void {
    this.#bytes = block
    this.#offset = 0
    while (((block[this.#offset] ?? 0) & 0xe0) === 0x20) this.#resize(this.#readInteger(5))
    while (this.#offset < block.length) {
      const lead = block[this.#offset] as number
      if ((lead & 0xe0) === 0x20) throw compressionError('the table changes its size among the fields')
      const entry = lead >= 0x80 ? this.#entry(this.#readInteger(7)) : this.#readLiteral(lead >= 0x40 ? 6 : 4)
      if ((lead & 0xc0) === 0x40) this.#insert(entry)
      onField(entry.name, entry.value, entry.bytes)
    }
    this.#bytes = emptyBuffer
  }

  /**
   * Reads an integer that starts in the low `bits` bits of a byte and may continue in the following bytes (RFC 7541,
   * 5.1).
   */
  #readInteger(bits: number): number {
    const prefixMax = (1 << bits) - 1
    let value = (this.#bytes[this.#offset++] as number) & prefixMax
    if (value < prefixMax) return value
    for (let factor = 1; ; factor *= 128) {
      const next = this.#bytes[this.#offset++]
      if (next === undefined) throw compressionError('it ends within a number')
      value += (next & 127) * factor
      if (value > numberMax || factor > numberMax) throw compressionError('a number too large')
      if (next < 128) return value
    }
  }

  #readString(): string {
    const isHuffmanCoded = ((this.#bytes[this.#offset] ?? 0) & 0x80) !== 0
    if (this.#offset >= this.#bytes.length) throw compressionError('it ends before a text')
    const length = this.#readInteger(7)
    const from = this.#offset
    this.#offset += length
    if (this.#offset > this.#bytes.length) throw compressionError('it ends within a text')
    const bytes = isHuffmanCoded
      ? decodeHuffman(this.#bytes, from, this.#offset)
      : this.#bytes.subarray(from, this.#offset)
    this.#textBytes = bytes.length
    const text = bytes.toString('latin1')
    return /[\x80-\xff]/.test(text) ? bytes.toString() : text
  }

  #readLiteral(bits: number): TableEntry {
    const index = this.#readInteger(bits)
    const indexed = index === 0 ? undefined : this.#entry(index)
    const name = indexed?.name ?? this.#readString()
    const nameBytes = indexed?.nameBytes ?? this.#textBytes
    const value = this.#readString()
    return { name, value, nameBytes, bytes: nameBytes + this.#textBytes + entryOverheadBytes }
  }

  #entry(index: number): TableEntry {
    if (index === 0 || index > staticTable.length + this.#dynamicTable.length)
      throw compressionError(`nothing stands at ${index}`)
    return (
      index > staticTable.length
        ? this.#dynamicTable[this.#dynamicTable.length + staticTable.length - index]
        : staticTable[index - 1]
    ) as TableEntry
  }

  #insert(entry: TableEntry): void {
    this.#shrink(this.#limitBytes - entry.bytes)
    if (entry.bytes > this.#limitBytes) return
    this.#dynamicTable.push(entry)
    this.#tableBytes += entry.bytes
  }

  #resize(bytes: number): void {
    if (bytes > tableBytesMax) throw compressionError('a larger table than was allowed')
    this.#limitBytes = bytes
    this.#shrink(bytes)
  }

  #shrink(bytes: number): void {
    while (this.#tableBytes > bytes && this.#dynamicTable.length > 0)
      this.#tableBytes -= (this.#dynamicTable.shift() as TableEntry).bytes
  }
}
