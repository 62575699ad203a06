// Encodes and parses the subset of DER (ITU-T X.690) that certificates need. Each value consists of a tag, a length and
// its content.

import { type DerValue as DerOf, derTags, formatPem, readDer } from '../../../../runtime/std/index.js'

export type Der = DerOf<Buffer>

const shortFormLengthMax = 127 // A greater length is prefixed with the number of bytes that encode it.
const generalizedTimeFirstYear = 2050 // From this year on, years are written with four digits (RFC 5280 §4.1.2.5).

export const tags = derTags

export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  if (content.length <= shortFormLengthMax) return Buffer.concat([Buffer.of(tag, content.length), content])
  const digits = content.length.toString(16)
  const length = Buffer.from(digits.padStart(digits.length + (digits.length % 2), '0'), 'hex')
  return Buffer.concat([Buffer.of(tag, 0x80 | length.length), length, content])
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => der(tags.sequence, ...parts)
export const set = (...parts: readonly Uint8Array[]): Buffer => der(tags.set, ...parts)
export const octetString = (...parts: readonly Uint8Array[]): Buffer => der(tags.octets, ...parts)
export const derTrue = der(tags.boolean, Buffer.of(0xff))
export const bitString = (...parts: readonly Uint8Array[]): Buffer => der(tags.bits, Buffer.of(0), ...parts)
/**
 * Encodes a value with the context-specific tag `[number]`. The content is DER values, or raw bytes if `isPrimitive` is
 * set.
 */
export const contextSpecific = (number: number, content: Uint8Array, isPrimitive = false): Buffer =>
  der((isPrimitive ? 0x80 : 0xa0) | number, content)

/** Encodes a named bit list with these bits set. Trailing zero bits are omitted. */
export function namedBitList(numbers: readonly number[]): Buffer {
  const last = Math.max(...numbers)
  const bytes = Buffer.alloc((last >> 3) + 1)
  for (const number of numbers) bytes[number >> 3] = (bytes[number >> 3] as number) | (0x80 >> (number & 7))
  return der(tags.bits, Buffer.of(7 - (last & 7)), bytes)
}

/** Encodes an object identifier such as `1.2.840.10045.4.3.2`. */
export function oid(name: string): Buffer {
  const [first = 0, second = 0, ...rest] = name.split('.').map(Number)
  const bytes = [40 * first + second, ...rest].flatMap(number => {
    const digits = [number & 0x7f]
    for (let remaining = number >>> 7; remaining > 0; remaining >>>= 7) digits.unshift(0x80 | (remaining & 0x7f))
    return digits
  })
  return der(tags.oid, Buffer.from(bytes))
}

export function time(date: Date): Buffer {
  const text = date.toISOString().replace(/[-:T]|\.\d+/g, '')
  return date.getUTCFullYear() < generalizedTimeFirstYear
    ? der(23, Buffer.from(text.slice(2)))
    : der(24, Buffer.from(text))
}

/** Parses consecutive DER values. Throws if the last one is truncated. */
export function parseValues(bytes: Buffer): readonly Der[] {
  const values = readDer(bytes)
  if (values === undefined) throw new Error('it is not valid DER')
  return values
}

/** Parses one constructed value and returns its children. */
export const parseChildren = (bytes: Buffer): readonly Der[] =>
  parseValues(parseValues(bytes)[0]?.content ?? Buffer.of())

export const decodePem = (pem: string): Buffer => Buffer.from(pem.replace(/-----[^-]+-----|\s/g, ''), 'base64')

export const encodePem = (type: string, bytes: Buffer): string => formatPem({ type, base64: bytes.toString('base64') })
