// Adapts the reader and writer of protobufjs to our values. The library is loaded when it is first used.

import type { Long, Reader, Writer } from 'protobufjs/light.js'
import protobuf from 'protobufjs/light.js'
import { WireFormatError } from './wire-format-error.js'

export type { Reader as ProtobufReader, Writer as ProtobufWriter }

/** Calls `read` with a reader of the bytes. Whatever it throws becomes a `WireFormatError`. */
export function readProtobuf<T>(bytes: Uint8Array, read: (reader: Reader) => T): T {
  try {
    return read(new protobuf.Reader(bytes))
  } catch (error) {
    throw new WireFormatError((error as Error).message)
  }
}

/** Returns what `write` writes, in a buffer of its own that starts with `reserve` free bytes. */
export function writeProtobuf(write: (writer: Writer) => void, reserve = 0): Uint8Array {
  const writer = protobuf.Writer.create()
  write(writer)
  return writer.finishInto(new Uint8Array(reserve + writer.pos), reserve)
}

/** Values beyond 53 bits are rounded, which callers can detect with `Number.isSafeInteger`. */
export const longToNumber = ({ low, high }: Long): number => high * 2 ** 32 + (low >>> 0)

export const longToBigint = ({ low, high }: Long): bigint => (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)

/** protobufjs takes a 64-bit integer as a number or as two halves, but not as a bigint. */
export function toLong(value: number | bigint): number | Long {
  if (typeof value !== 'bigint') return value
  return { low: Number(BigInt.asIntN(32, value)), high: Number(BigInt.asIntN(32, value >> 32n)), unsigned: false }
}

/** protobufjs would encode a lone surrogate as invalid UTF-8. */
export const toWellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, '\ufffd')
