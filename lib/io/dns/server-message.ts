// Parses a DNS query and encodes its response (RFC 1035, 4; EDNS: RFC 6891). We do not use the dns-packet package
// because it does not compress names, so a datagram would hold only a third as many addresses.
//
// To bound the work, a query is read in a single pass and its compression pointers are never followed.

import { concatBytes, parseIp } from '../../runtime/std/index.js'
import {
  type DnsQuestion,
  type DnsRecord,
  type DnsResponse,
  dnsSoaTimes,
  dnsSrvPriority,
  dnsTtlSeconds,
  dnsTypes
} from './protocol.js'

export interface DnsQuery {
  readonly id: number
  readonly flags: number
  /**
   * The question section exactly as received, because resolvers compare it byte by byte. This is empty if the query is
   * malformed.
   */
  readonly questionBytes: Uint8Array
  readonly edns: { readonly datagramBytes: number; readonly flags: number } | undefined
  /** The question to send to the port's owner, or the response code that rejects the query. */
  readonly questionOrError: DnsQuestion | ResponseCode
}

type ResponseCode = keyof typeof codes

export const messageBytesMax = 65_535
const plainDatagramBytes = 512
const datagramBytesMax = 4_096
const headerBytes = 12
const optBytes = 11
const labelBytesMax = 63
const nameBytesMax = 255
const pointer = 0xc000
const flags = {
  response: 0x8000,
  opcode: 0x7800,
  authoritative: 0x400,
  truncated: 0x200,
  echoed: 0x110,
  dnssecOk: 0x8000
} as const
const codes = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 } as const
const types = { ...dnsTypes, OPT: 41, IXFR: 251, AXFR: 252 } as const
const typeNames = new Map<number, string>(Object.entries(types).map(([name, number]) => [number, name]))
const classes = { internet: 1, any: 255 } as const
const noBytes = new Uint8Array(0)
const encoder = new TextEncoder()

/** Throws a RangeError at the end of the message. */
function uint8At(bytes: Uint8Array, offset: number): number {
  const byte = bytes[offset]
  if (byte === undefined) throw new RangeError('the message ends early')
  return byte
}

const uint16At = (bytes: Uint8Array, offset: number): number =>
  (uint8At(bytes, offset) << 8) | uint8At(bytes, offset + 1)

/** Returns undefined if the message must be ignored, because it has no header or is itself a response. */
export function readQuery(bytes: Uint8Array): DnsQuery | undefined {
  if (bytes.length < headerBytes || (uint16At(bytes, 2) & flags.response) !== 0) return undefined
  const head = { id: uint16At(bytes, 0), flags: uint16At(bytes, 2) }
  const isQuery = (head.flags & flags.opcode) === 0
  try {
    if (uint16At(bytes, 4) !== 1) throw new RangeError('not one question') // RFC 9619 allows only one question.
    const { name, end } = nameOfQuestion(bytes)
    const [type, queryClass] = [uint16At(bytes, end), uint16At(bytes, end + 2)]
    const edns = ednsOf(bytes, end + 4)
    const isServed =
      (queryClass === classes.internet || queryClass === classes.any) && type !== types.AXFR && type !== types.IXFR
    const question = { name, type: typeNames.get(type) ?? `TYPE${type}` }
    const questionOrError = (edns?.version ?? 0) > 0 ? 'BADVERS' : !isQuery ? 'NOTIMP' : isServed ? question : 'REFUSED'
    return { ...head, questionBytes: Uint8Array.from(bytes.subarray(headerBytes, end + 4)), edns, questionOrError }
  } catch {
    // A truncated query also ends up here.
    return { ...head, questionBytes: noBytes, edns: undefined, questionOrError: isQuery ? 'FORMERR' : 'NOTIMP' }
  }
}

/**
 * Bytes that are invalid in a host name are escaped as in zone files (`\046`), so that a label with a dot is not
 * mistaken for two labels.
 */
function nameOfQuestion(bytes: Uint8Array): { readonly name: string; readonly end: number } {
  const labels: string[] = []
  let offset = headerBytes
  for (let length = uint8At(bytes, offset); length > 0; length = uint8At(bytes, offset)) {
    if (length > labelBytesMax || offset + length + 2 - headerBytes > nameBytesMax) throw new RangeError('no name')
    const label = String.fromCharCode(...bytes.subarray(offset + 1, offset + 1 + length))
    labels.push(label.replace(/[^\w*-]/g, character => `\\${String(character.charCodeAt(0)).padStart(3, '0')}`))
    offset += 1 + length
  }
  return { name: labels.join('.'), end: offset + 1 }
}

/** Searches the records after the question section for the EDNS OPT record. */
function ednsOf(bytes: Uint8Array, from: number): (DnsQuery['edns'] & { readonly version: number }) | undefined {
  const recordsBeforeAdditional = uint16At(bytes, 6) + uint16At(bytes, 8)
  let edns: ReturnType<typeof ednsOf>
  for (let index = 0, offset = from; index < recordsBeforeAdditional + uint16At(bytes, 10); index++) {
    const isRoot = bytes[offset] === 0
    while (uint8At(bytes, offset) > 0 && uint8At(bytes, offset) <= labelBytesMax) offset += 1 + uint8At(bytes, offset)
    offset += bytes[offset] === 0 ? 1 : 2
    if (uint16At(bytes, offset) === types.OPT) {
      // See RFC 6891, 6.1.1.
      if (edns !== undefined || !isRoot || index < recordsBeforeAdditional) throw new RangeError('a misplaced OPT')
      edns = {
        datagramBytes: uint16At(bytes, offset + 2),
        version: uint8At(bytes, offset + 5),
        flags: uint16At(bytes, offset + 6)
      }
    }
    offset += 10 + uint16At(bytes, offset + 8)
    if (offset > bytes.length) throw new RangeError('it ends within a record')
  }
  return edns
}

/** Returns the size of the largest datagram that the client accepts (RFC 6891, 6.2.3). */
export const datagramBytesOf = ({ edns }: DnsQuery): number =>
  Math.min(datagramBytesMax, Math.max(plainDatagramBytes, edns?.datagramBytes ?? 0))

/**
 * Encodes a response with as many whole records as fit. If records are left out, it is marked as truncated, unless they
 * all belong to the additional section (RFC 2181, 9).
 */
export function encodeResponse(query: DnsQuery, response: DnsResponse | ResponseCode, bytesMax: number): Uint8Array {
  const {
    status,
    records,
    authority = [],
    additional
  } = typeof response === 'string' ? { status: response, records: [], authority: [], additional: [] } : response
  const writer = new RecordWriter(query, bytesMax - (query.edns === undefined ? 0 : optBytes))
  let counts: number[]
  try {
    counts = [records, authority, additional].map(section => writer.add(section))
  } catch {
    // An ExternalName Service may have a label that cannot be encoded.
    return encodeResponse(query, 'SERVFAIL', bytesMax)
  }
  const [answers = 0, authorities = 0, additionals = 0] = counts
  const isTruncated = answers < records.length || authorities < authority.length
  const isAuthoritative = status === 'NOERROR' || status === 'NXDOMAIN'
  const responseFlags =
    flags.response |
    (isAuthoritative ? flags.authoritative : 0) |
    (isTruncated ? flags.truncated : 0) |
    (codes[status] & 15)
  const { id, edns, questionBytes } = query
  const sizes = [Math.min(1, questionBytes.length), answers, authorities, additionals + (edns === undefined ? 0 : 1)]
  const header = encodeUint16s(id, responseFlags | (query.flags & (flags.opcode | flags.echoed)), ...sizes)
  const opt = edns && [
    Uint8Array.of(0),
    encodeUint16s(types.OPT, datagramBytesMax, (codes[status] >> 4) << 8, edns.flags & flags.dnssecOk, 0)
  ]
  return concatBytes([header, questionBytes, ...writer.chunks, ...(opt ?? [])])
}

function encodeUint16s(...values: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(2 * values.length)
  for (const [index, value] of values.entries()) {
    bytes[2 * index] = value >> 8
    bytes[2 * index + 1] = value & 255
  }
  return bytes
}

const encodeUint32s = (...values: readonly number[]): Uint8Array =>
  encodeUint16s(...values.flatMap(value => [value >>> 16, value & 0xffff]))

class RecordWriter {
  readonly chunks: Uint8Array[] = []
  readonly #bytesMax: number
  /** The offset of each name and name suffix written so far, for compression (RFC 1035, 4.1.4). */
  readonly #nameOffsets = new Map<string, number>()
  #length: number
  #isFull = false

  constructor({ questionOrError, questionBytes }: DnsQuery, bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#length = headerBytes + questionBytes.length
    const labels =
      typeof questionOrError === 'string' || questionOrError.name === '' ? [] : questionOrError.name.split('.')
    for (let index = 0, offset = 0; index < labels.length; index++, offset += 1 + uint8At(questionBytes, offset))
      this.#nameOffsets.set(labels.slice(index).join('.'), headerBytes + offset)
  }

  /** Writes records and returns how many fit. Once a record does not fit, no more are written. */
  add(records: readonly DnsRecord[]): number {
    let count = 0
    for (const record of records) {
      if (this.#isFull) break
      const name = this.#encodeName(record.name, this.#length)
      const data = this.#encodeData(record, this.#length + name.length + 10)
      const bytes = concatBytes([
        name,
        encodeUint16s(types[record.type], classes.internet),
        encodeUint32s(dnsTtlSeconds),
        encodeUint16s(data.length),
        data
      ])
      this.#isFull = this.#length + bytes.length > this.#bytesMax
      if (this.#isFull) break
      this.chunks.push(bytes)
      this.#length += bytes.length
      count++
    }
    return count
  }

  #encodeData(record: DnsRecord, offset: number): Uint8Array {
    switch (record.type) {
      case 'A':
      case 'AAAA':
        return encodeUint32s(...(parseIp(record.address) ?? [0, 0, 0, 0]).slice(record.type === 'A' ? 3 : 0))
      case 'TXT':
        return encodeWithLength(record.text, nameBytesMax)
      case 'SRV':
        // The target of an SRV record must not be compressed (RFC 2782).
        return concatBytes([
          encodeUint16s(dnsSrvPriority, record.weight, record.port),
          this.#encodeName(record.target, offset + 6, false)
        ])
      case 'SOA': {
        const server = this.#encodeName(record.target, offset)
        return concatBytes([
          server,
          this.#encodeName(record.mailbox, offset + server.length),
          encodeUint32s(...dnsSoaTimes)
        ])
      }
      default:
        return this.#encodeName(record.target, offset)
    }
  }

  #encodeName(name: string, from: number, canCompress = true): Uint8Array {
    const labels = name === '' ? [] : name.split('.')
    const chunks: Uint8Array[] = []
    for (let index = 0, offset = from; index < labels.length; index++) {
      const suffix = labels.slice(index).join('.')
      const suffixOffset = this.#nameOffsets.get(suffix)
      if (suffixOffset !== undefined && canCompress)
        return concatBytes([...chunks, encodeUint16s(pointer | suffixOffset)])
      if (suffixOffset === undefined && offset < 1 << 14) this.#nameOffsets.set(suffix, offset)
      const label = encodeWithLength(labels[index] as string, labelBytesMax)
      chunks.push(label)
      offset += label.length
    }
    return concatBytes([...chunks, Uint8Array.of(0)])
  }
}

function encodeWithLength(text: string, bytesMax: number): Uint8Array {
  const bytes = encoder.encode(text)
  if (bytes.length === 0 || bytes.length > bytesMax) throw new RangeError('a text of such a length')
  return concatBytes([Uint8Array.of(bytes.length), bytes])
}
