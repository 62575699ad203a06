// Parses a DNS query and encodes its response (RFC 1035, 4; EDNS: RFC 6891). We do not use the dns-packet package
// because it does not compress names, so a datagram would hold only a third as many addresses.
//
// To bound the work, a query is read in a single pass and its compression pointers are never followed.

import { parseIp } from '../../../runtime/std/index.js'
import { type DnsAnswer, type DnsQuestion, type DnsRecord, dnsPriority, dnsSoaTimes, dnsTtlSeconds, dnsTypes } from '../index.js'

export interface Query {
  readonly id: number
  readonly flags: number
  /** The question section exactly as received, because resolvers compare it byte by byte. This is empty if the query is malformed. */
  readonly questionBytes: Buffer
  readonly edns: { readonly datagramBytes: number; readonly flags: number } | undefined
  /** The question to send to the port's owner, or the response code that rejects the query. */
  readonly asked: DnsQuestion | Code
}

type Code = keyof typeof codes

export const messageBytesMax = 65_535
const plainDatagramBytes = 512
const datagramBytesMax = 4_096
const headerBytes = 12
const optBytes = 11
const labelBytesMax = 63
const nameBytesMax = 255
const pointer = 0xc000
const flags = { response: 0x8000, opcode: 0x7800, authoritative: 0x400, truncated: 0x200, echoed: 0x110, dnssecOk: 0x8000 } as const
const codes = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 } as const
const types = { ...dnsTypes, OPT: 41, IXFR: 251, AXFR: 252 } as const
const typeNames = new Map<number, string>(Object.entries(types).map(([name, number]) => [number, name]))
const classes = { internet: 1, any: 255 } as const
const none = Buffer.alloc(0)

/** Returns undefined if the message must be ignored, because it has no header or is itself a response. */
export function readQuery(bytes: Buffer): Query | undefined {
  if (bytes.length < headerBytes || (bytes.readUInt16BE(2) & flags.response) !== 0) return undefined
  const head = { id: bytes.readUInt16BE(0), flags: bytes.readUInt16BE(2) }
  const isQuery = (head.flags & flags.opcode) === 0
  try {
    if (bytes.readUInt16BE(4) !== 1) throw new RangeError('not one question') // RFC 9619 allows only one question.
    const { name, end } = nameOfQuestion(bytes)
    const [type, itsClass] = [bytes.readUInt16BE(end), bytes.readUInt16BE(end + 2)]
    const edns = ednsOf(bytes, end + 4)
    const isServed = (itsClass === classes.internet || itsClass === classes.any) && type !== types.AXFR && type !== types.IXFR
    const question = { name, type: typeNames.get(type) ?? `TYPE${type}` }
    const asked = (edns?.version ?? 0) > 0 ? 'BADVERS' : !isQuery ? 'NOTIMP' : isServed ? question : 'REFUSED'
    return { ...head, questionBytes: Buffer.from(bytes.subarray(headerBytes, end + 4)), edns, asked }
  } catch {
    // A truncated query also ends up here.
    return { ...head, questionBytes: none, edns: undefined, asked: isQuery ? 'FORMERR' : 'NOTIMP' }
  }
}

/**
 * Bytes that are invalid in a host name are escaped as in zone files (`\046`), so that a label with a dot is not
 * mistaken for two labels.
 */
function nameOfQuestion(bytes: Buffer): { readonly name: string; readonly end: number } {
  const labels: string[] = []
  let at = headerBytes
  for (let length = bytes.readUInt8(at); length > 0; length = bytes.readUInt8(at)) {
    if (length > labelBytesMax || at + length + 2 - headerBytes > nameBytesMax) throw new RangeError('no name')
    const label = bytes.toString('latin1', at + 1, at + 1 + length)
    labels.push(label.replace(/[^\w*-]/g, odd => `\\${String(odd.charCodeAt(0)).padStart(3, '0')}`))
    at += 1 + length
  }
  return { name: labels.join('.'), end: at + 1 }
}

/** Searches the records after the question section for the EDNS OPT record. */
function ednsOf(bytes: Buffer, from: number): (Query['edns'] & { readonly version: number }) | undefined {
  const before = bytes.readUInt16BE(6) + bytes.readUInt16BE(8)
  let edns: ReturnType<typeof ednsOf>
  for (let index = 0, at = from; index < before + bytes.readUInt16BE(10); index++) {
    const isRoot = bytes[at] === 0
    while (bytes.readUInt8(at) > 0 && bytes.readUInt8(at) <= labelBytesMax) at += 1 + bytes.readUInt8(at)
    at += bytes[at] === 0 ? 1 : 2
    if (bytes.readUInt16BE(at) === types.OPT) {
      if (edns !== undefined || !isRoot || index < before) throw new RangeError('a misplaced OPT') // See RFC 6891, 6.1.1.
      edns = { datagramBytes: bytes.readUInt16BE(at + 2), version: bytes.readUInt8(at + 5), flags: bytes.readUInt16BE(at + 6) }
    }
    at += 10 + bytes.readUInt16BE(at + 8)
    if (at > bytes.length) throw new RangeError('it ends within a record')
  }
  return edns
}

/** Returns the size of the largest datagram that the client accepts (RFC 6891, 6.2.3). */
export const datagramBytesOf = ({ edns }: Query): number =>
  Math.min(datagramBytesMax, Math.max(plainDatagramBytes, edns?.datagramBytes ?? 0))

/**
 * Encodes a response with as many whole records as fit. If records are left out, it is marked as truncated, unless they
 * all belong to the additional section (RFC 2181, 9).
 */
export function responseTo(query: Query, answer: DnsAnswer | Code, bytesMax: number): Buffer {
  const {
    status,
    records,
    authority = [],
    additional
  } = typeof answer === 'string' ? { status: answer, records: [], authority: [], additional: [] } : answer
  const writer = new RecordWriter(query, bytesMax - (query.edns === undefined ? 0 : optBytes))
  let counts: number[]
  try {
    counts = [records, authority, additional].map(section => writer.add(section))
  } catch {
    return responseTo(query, 'SERVFAIL', bytesMax) // An ExternalName Service may have a label that cannot be encoded.
  }
  const [answers = 0, authorities = 0, additionals = 0] = counts
  const isCut = answers < records.length || authorities < authority.length
  const isKnown = status === 'NOERROR' || status === 'NXDOMAIN'
  const own = flags.response | (isKnown ? flags.authoritative : 0) | (isCut ? flags.truncated : 0) | (codes[status] & 15)
  const { id, edns, questionBytes } = query
  const sizes = [Math.min(1, questionBytes.length), answers, authorities, additionals + (edns === undefined ? 0 : 1)]
  const header = words(id, own | (query.flags & (flags.opcode | flags.echoed)), ...sizes)
  const opt = edns && [Buffer.of(0), words(types.OPT, datagramBytesMax, (codes[status] >> 4) << 8, edns.flags & flags.dnssecOk, 0)]
  return Buffer.concat([header, questionBytes, ...writer.parts, ...(opt ?? [])])
}

function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(2 * values.length)
  values.forEach((value, index) => void bytes.writeUInt16BE(value, 2 * index))
  return bytes
}

const doubleWords = (...values: readonly number[]): Buffer => words(...values.flatMap(value => [value >>> 16, value & 0xffff]))

class RecordWriter {
  readonly parts: Buffer[] = []
  readonly #bytesMax: number
  /** The offset of each name and name suffix written so far, for compression (RFC 1035, 4.1.4). */
  readonly #places = new Map<string, number>()
  #length: number
  #isFull = false

  constructor({ asked, questionBytes }: Query, bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#length = headerBytes + questionBytes.length
    const labels = typeof asked === 'string' || asked.name === '' ? [] : asked.name.split('.')
    for (let index = 0, at = 0; index < labels.length; index++, at += 1 + questionBytes.readUInt8(at))
      this.#places.set(labels.slice(index).join('.'), headerBytes + at)
  }

  /** Writes records and returns how many fit. Once a record does not fit, no more are written. */
  add(records: readonly DnsRecord[]): number {
    let count = 0
    for (const record of records) {
      if (this.#isFull) break
      const name = this.#name(record.name, this.#length)
      const data = this.#data(record, this.#length + name.length + 10)
      const bytes = Buffer.concat([name, words(types[record.type], classes.internet), doubleWords(dnsTtlSeconds), words(data.length), data])
      this.#isFull = this.#length + bytes.length > this.#bytesMax
      if (this.#isFull) break
      this.parts.push(bytes)
      this.#length += bytes.length
      count++
    }
    return count
  }

  #data(record: DnsRecord, at: number): Buffer {
    switch (record.type) {
      case 'A':
      case 'AAAA':
        return doubleWords(...(parseIp(record.address) ?? [0, 0, 0, 0]).slice(record.type === 'A' ? 3 : 0))
      case 'TXT':
        return counted(record.text, nameBytesMax)
      case 'SRV':
        // The target of an SRV record must not be compressed (RFC 2782).
        return Buffer.concat([words(dnsPriority, record.weight, record.port), this.#name(record.target, at + 6, false)])
      case 'SOA': {
        const server = this.#name(record.target, at)
        return Buffer.concat([server, this.#name(record.mailbox, at + server.length), doubleWords(...dnsSoaTimes)])
      }
      default:
        return this.#name(record.target, at)
    }
  }

  #name(name: string, from: number, mayPoint = true): Buffer {
    const labels = name === '' ? [] : name.split('.')
    const parts: Buffer[] = []
    for (let index = 0, at = from; index < labels.length; index++) {
      const ending = labels.slice(index).join('.')
      const known = this.#places.get(ending)
      if (known !== undefined && mayPoint) return Buffer.concat([...parts, words(pointer | known)])
      if (known === undefined && at < 1 << 14) this.#places.set(ending, at)
      const label = counted(labels[index] as string, labelBytesMax)
      parts.push(label)
      at += label.length
    }
    return Buffer.concat([...parts, Buffer.of(0)])
  }
}

function counted(text: string, bytesMax: number): Buffer {
  const bytes = Buffer.from(text)
  if (bytes.length === 0 || bytes.length > bytesMax) throw new RangeError('a text of such a length')
  return Buffer.concat([Buffer.of(bytes.length), bytes])
}
