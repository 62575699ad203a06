// Encodes a DNS query and parses its response (RFC 1035, section 4). The functions are pure.
//
// The server may be any pod, so a response is not trusted. Every read is bounds-checked, and the number of labels and
// pointers in a name is limited.

import { formatIp } from '../../runtime/std/index.js'
import { type DnsQuestion, type DnsRecord, type DnsResponse, dnsTypes } from './protocol.js'

const headerBytes = 12
const labelBytesMax = 63
const nameBytesMax = 255
const flags = { response: 0x8000, truncated: 0x200, recursionDesired: 0x100 } as const
const statuses: Readonly<Record<number, DnsResponse['status']>> = { 0: 'NOERROR', 3: 'NXDOMAIN', 5: 'REFUSED' }
const typeNumbers = new Map<string, number>(Object.entries(dnsTypes))
const typeNames = new Map([...typeNumbers].map(([name, number]) => [number, name as DnsRecord['type']]))

const encodeUint16s = (...values: readonly number[]): number[] => values.flatMap(value => [value >> 8, value & 255])

/** Returns undefined if the name or the type cannot be encoded in a DNS message. */
export function writeQuery(id: number, { name, type }: DnsQuestion): Uint8Array | undefined {
  const labels = (name === '' ? [] : name.split('.')).map(label => new TextEncoder().encode(label))
  const bytes = [...labels.flatMap(label => [label.length, ...label]), 0]
  const number = typeNumbers.get(type)
  if (
    number === undefined ||
    bytes.length > nameBytesMax ||
    labels.some(({ length }) => length === 0 || length > labelBytesMax)
  )
    return undefined
  return Uint8Array.from([
    ...encodeUint16s(id, flags.recursionDesired, 1, 0, 0, 0),
    ...bytes,
    ...encodeUint16s(number, 1)
  ])
}

/**
 * Parses the answer section, and skips record types that `DnsRecord` lacks. Returns undefined if the bytes are not a
 * valid response to the query `id`.
 */
export function readResponse(id: number, bytes: Uint8Array): DnsResponse | 'truncated' | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  try {
    const bits = view.getUint16(2)
    if (view.getUint16(0) !== id || (bits & flags.response) === 0) return undefined
    if ((bits & flags.truncated) !== 0) return 'truncated'
    let offset = headerBytes
    for (let remaining = view.getUint16(4); remaining > 0; remaining--) offset = nameAt(view, offset).end + 4
    const records: DnsRecord[] = []
    for (let remaining = view.getUint16(6); remaining > 0; remaining--) {
      const { name, end } = nameAt(view, offset)
      offset = end + 10 + view.getUint16(end + 8)
      const record = recordAt(view, name, typeNames.get(view.getUint16(end)), end + 10, offset)
      if (record !== undefined) records.push(record)
    }
    return { status: statuses[bits & 15] ?? 'SERVFAIL', records, additional: [] }
  } catch {
    return undefined
  }
}

function recordAt(
  view: DataView,
  name: string,
  type: DnsRecord['type'] | undefined,
  offset: number,
  end: number
): DnsRecord | undefined {
  const word = (index: number): number => view.getUint32(offset + 4 * index)
  switch (type) {
    case 'A':
      return { type, name, address: formatIp([0, 0, 0xffff, word(0)]) }
    case 'AAAA':
      return { type, name, address: formatIp([word(0), word(1), word(2), word(3)]) }
    case 'CNAME':
    case 'NS':
    case 'PTR':
      return { type, name, target: nameAt(view, offset).name }
    case 'SOA': {
      const server = nameAt(view, offset)
      return { type, name, target: server.name, mailbox: nameAt(view, server.end).name }
    }
    case 'SRV':
      return {
        type,
        name,
        target: nameAt(view, offset + 6).name,
        port: view.getUint16(offset + 4),
        weight: view.getUint16(offset + 2)
      }
    case 'TXT': {
      let text = ''
      for (let next = offset; next < end; next += 1 + view.getUint8(next)) text += stringAt(view, next)
      return { type, name, text }
    }
    default:
      return undefined
  }
}

/** Reads a string that is prefixed with a one-byte length. */
const stringAt = (view: DataView, offset: number): string =>
  String.fromCharCode(...Array.from({ length: view.getUint8(offset) }, (_, index) => view.getUint8(offset + 1 + index)))

function nameAt(view: DataView, from: number): { readonly name: string; readonly end: number } {
  const labels: string[] = []
  let end: number | undefined
  for (let offset = from, size = 0; size < 2 * nameBytesMax; size++) {
    const length = view.getUint8(offset)
    if (length === 0) return { name: labels.join('.'), end: end ?? offset + 1 }
    if (length > labelBytesMax) {
      end ??= offset + 2
      offset = view.getUint16(offset) & 0x3fff
    } else {
      labels.push(stringAt(view, offset))
      offset += 1 + length
      size += length
    }
  }
  throw new RangeError('the name does not end')
}
