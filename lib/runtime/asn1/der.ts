// Converts between ASN.1 types and DER (ITU-T X.690). The library limits the depth and the size of what it parses.

import { AsnConvert, AsnParser } from '@peculiar/asn1-schema'
import { fromBER } from 'asn1js'

export const encodeDer = (value: object): Uint8Array<ArrayBuffer> => new Uint8Array(AsnConvert.serialize(value))

/** Throws unless the bytes are exactly one value of this type. Like Go, it rejects trailing data. */
export function decodeDer<T>(bytes: Uint8Array | ArrayBuffer, type: new () => T): T {
  const { offset, result } = fromBER(bytes)
  if (offset !== bytes.byteLength) throw new Error('it is not valid DER')
  return AsnParser.fromASN(result, type)
}

export function tryDecodeDer<T>(bytes: Uint8Array | ArrayBuffer, type: new () => T): T | undefined {
  try {
    return decodeDer(bytes, type)
  } catch {
    return undefined
  }
}
