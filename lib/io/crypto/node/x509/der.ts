// DER: the bytes that certificates are written in (ITU-T X.690): a tag, a length, a content. As much of it as certificates take.

import { type Der as DerOf, derTags, formatPem, readDer } from '../../../../runtime/std/index.js'

export type Der = DerOf<Buffer>

const shortMax = 127 // Longer contents say first how many bytes their length takes.
const yearOfLongTimes = 2050 // RFC 5280 §4.1.2.5: from then on a year has four digits.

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
/** `[number]`, with values in it, or (`plain`) bytes. */
export const numbered = (number: number, content: Uint8Array, plain = false): Buffer => der((plain ? 0x80 : 0xa0) | number, content)

/** Encodes a named bit list with these bits set. Trailing zero bits are omitted. */
export function flags(numbers: readonly number[]): Buffer {
  const last = Math.max(...numbers)
  const bytes = Buffer.alloc((last >> 3) + 1)
  for (const number of numbers) bytes[number >> 3] = (bytes[number >> 3] as number) | (0x80 >> (number & 7))
  return der(tags.bits, Buffer.of(7 - (last & 7)), bytes)
}

/** `1.2.840.10045.4.3.2` */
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

/** The values that stand one after the other. Throws if the last is cut off. */
export function read(bytes: Buffer): readonly Der[] {
  const values = readDer(bytes)
  if (values === undefined) throw new Error('it is not valid DER')
  return values
}

/** Parses one constructed value and returns its children. */
export const within = (bytes: Buffer): readonly Der[] => read(read(bytes)[0]?.content ?? Buffer.of())

/** The bytes of a PEM file. */
export const unwrapped = (pem: string): Buffer => Buffer.from(pem.replace(/-----[^-]+-----|\s/g, ''), 'base64')

export const wrapped = (type: string, bytes: Buffer): string => formatPem({ type, base64: bytes.toString('base64') })
