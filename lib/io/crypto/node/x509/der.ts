// Encodes and parses the subset of DER (ITU-T X.690) that certificates need. Each value consists of a tag, a length and its content.

import { type Der as DerOf, derTags, formatPem, readDer } from '../../../../runtime/std/index.js'

export type Der = DerOf<Buffer>

const shortMax = 127 // A greater length is prefixed with the number of bytes that encode it.
const yearOfLongTimes = 2050 // From this year on, years are written with four digits (RFC 5280 §4.1.2.5).

export const tags = derTags

export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  if (content.length <= shortMax) return Buffer.concat([Buffer.of(tag, content.length), content])
  const digits = content.length.toString(16)
  const length = Buffer.from(digits.padStart(digits.length + (digits.length % 2), '0'), 'hex')
  return Buffer.concat([Buffer.of(tag, 0x80 | length.length), length, content])
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => der(tags.sequence, ...parts)
export const set = (...parts: readonly Uint8Array[]): Buffer => der(tags.set, ...parts)
export const octets = (...parts: readonly Uint8Array[]): Buffer => der(tags.octets, ...parts)
export const truth = der(tags.boolean, Buffer.of(0xff))
export const bits = (...parts: readonly Uint8Array[]): Buffer => der(tags.bits, Buffer.of(0), ...parts)
/** Encodes a value with the context-specific tag `[number]`. The content is DER values, or raw bytes if `plain` is set. */
export const numbered = (number: number, content: Uint8Array, plain = false): Buffer => der((plain ? 0x80 : 0xa0) | number, content)

/** Encodes a named bit list with these bits set. Trailing zero bits are omitted. */
export function flags(numbers: readonly number[]): Buffer {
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
    for (let left = number >>> 7; left > 0; left >>>= 7) digits.unshift(0x80 | (left & 0x7f))
    return digits
  })
  return der(tags.oid, Buffer.from(bytes))
}

export function time(date: Date): Buffer {
  const text = date.toISOString().replace(/[-:T]|\.\d+/g, '')
  return date.getUTCFullYear() < yearOfLongTimes ? der(23, Buffer.from(text.slice(2))) : der(24, Buffer.from(text))
}

/** Parses consecutive DER values. Throws if the last one is truncated. */
export function read(bytes: Buffer): readonly Der[] {
  const values = readDer(bytes)
  if (values === undefined) throw new Error('it is not valid DER')
  return values
}

/** Parses one constructed value and returns its children. */
export const within = (bytes: Buffer): readonly Der[] => read(read(bytes)[0]?.content ?? Buffer.of())

export const unwrapped = (pem: string): Buffer => Buffer.from(pem.replace(/-----[^-]+-----|\s/g, ''), 'base64')

export const wrapped = (type: string, bytes: Buffer): string => formatPem({ type, base64: bytes.toString('base64') })
