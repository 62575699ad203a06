// Decodes the header fields of one connection with HPACK (RFC 7541), in which a field that was sent earlier can be
// referenced by its table index.
//
// The table is limited to the protocol's default of 4 KiB. The work is proportional to the size of the encoded block,
// however large the referenced fields are. The caller uses the reported sizes to limit what it stores.

import { ConnectionFault, codes } from './frames.js'
import { unpacked } from './huffman.js'

export const tableBytesMax = 4096
const entryBytes = 32 // Overhead per table entry.
const numberMax = 1 << 24

interface Entry {
  readonly name: string
  readonly value: string
  /** The sizes of the raw bytes. They cannot be derived from the strings if the bytes were not valid UTF-8. */
  readonly nameBytes: number
  readonly bytes: number
}

// The static table from RFC 7541, Appendix A.
const fixed: readonly Entry[] = [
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
    return { name, value, nameBytes: name.length, bytes: name.length + value.length + entryBytes }
  })

const fault = (why: string): ConnectionFault => new ConnectionFault(codes.compression, why)

const none = Buffer.alloc(0)

export class FieldDecoder {
  readonly #table: Entry[] = [] // The newest entry is last.
  #tableBytes = 0
  #limitBytes = tableBytesMax
  #bytes: Buffer = none
  #at = 0
  #textBytes = 0 // The size of the last string read.

  /**
   * Calls `field` for each header field in order, with its size (RFC 7541, 4.1). The table is updated even if the
   * caller discards the fields.
   */
  decode(block: Buffer, field: (name: string, value: string, bytes: number) => void): void {
    this.#bytes = block
    this.#at = 0
    while (((block[this.#at] ?? 0) & 0xe0) === 0x20) this.#resize(this.#number(5))
    while (this.#at < block.length) {
      const lead = block[this.#at] as number
      if ((lead & 0xe0) === 0x20) throw fault('the table changes its size among the fields')
      const entry = lead >= 0x80 ? this.#entry(this.#number(7)) : this.#literal(lead >= 0x40 ? 6 : 4)
      if ((lead & 0xc0) === 0x40) this.#keep(entry)
      field(entry.name, entry.value, entry.bytes)
    }
    this.#bytes = none
  }

  /** Reads an integer that starts in the low `bits` bits of a byte and may continue in the following bytes (RFC 7541, 5.1). */
  #number(bits: number): number {
    const most = (1 << bits) - 1
    let value = (this.#bytes[this.#at++] as number) & most
    if (value < most) return value
    for (let factor = 1; ; factor *= 128) {
      const next = this.#bytes[this.#at++]
      if (next === undefined) throw fault('it ends within a number')
      value += (next & 127) * factor
      if (value > numberMax || factor > numberMax) throw fault('a number too large')
      if (next < 128) return value
    }
  }

  #text(): string {
    const isPacked = ((this.#bytes[this.#at] ?? 0) & 0x80) !== 0
    if (this.#at >= this.#bytes.length) throw fault('it ends before a text')
    const length = this.#number(7)
    const from = this.#at
    this.#at += length
    if (this.#at > this.#bytes.length) throw fault('it ends within a text')
    const bytes = isPacked ? unpacked(this.#bytes, from, this.#at) : this.#bytes.subarray(from, this.#at)
    this.#textBytes = bytes.length
    const text = bytes.toString('latin1')
    return /[\x80-\xff]/.test(text) ? bytes.toString() : text
  }

  #literal(bits: number): Entry {
    const index = this.#number(bits)
    const known = index === 0 ? undefined : this.#entry(index)
    const name = known?.name ?? this.#text()
    const nameBytes = known?.nameBytes ?? this.#textBytes
    const value = this.#text()
    return { name, value, nameBytes, bytes: nameBytes + this.#textBytes + entryBytes }
  }

  #entry(index: number): Entry {
    if (index === 0 || index > fixed.length + this.#table.length) throw fault(`nothing stands at ${index}`)
    return (index > fixed.length ? this.#table[this.#table.length + fixed.length - index] : fixed[index - 1]) as Entry
  }

  #keep(entry: Entry): void {
    this.#shrink(this.#limitBytes - entry.bytes)
    if (entry.bytes > this.#limitBytes) return
    this.#table.push(entry)
    this.#tableBytes += entry.bytes
  }

  #resize(bytes: number): void {
    if (bytes > tableBytesMax) throw fault('a larger table than was allowed')
    this.#limitBytes = bytes
    this.#shrink(bytes)
  }

  #shrink(bytes: number): void {
    while (this.#tableBytes > bytes && this.#table.length > 0) this.#tableBytes -= (this.#table.shift() as Entry).bytes
  }
}
