// Parses DER (ITU-T X.690), the encoding of certificates and certificate requests. Each value has a tag, a length and
// content.

export interface DerValue<Bytes extends Uint8Array = Uint8Array> {
  readonly tag: number
  readonly content: Bytes
  /** The whole encoded value, including its tag and length. */
  readonly bytes: Bytes
}

export const derTags = {
  boolean: 1,
  integer: 2,
  bits: 3,
  octets: 4,
  none: 5,
  oid: 6,
  text: 12,
  printable: 19,
  sequence: 0x30,
  set: 0x31
} as const

// If this bit of the first length byte is set, the other bits give the number of length bytes that follow.
const longForm = 0x80
const lengthBytesMax = 4

/** Parses consecutive values. Returns undefined unless they fill the input exactly. */
export function readDer<Bytes extends Uint8Array>(bytes: Bytes): DerValue<Bytes>[] | undefined {
  const values: DerValue<Bytes>[] = []
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at + 1] ?? longForm
    const lengthBytes = Math.max(0, first - longForm)
    if (first === longForm || lengthBytes > lengthBytesMax) return undefined
    const from = at + 2 + lengthBytes
    const to =
      from +
      (lengthBytes === 0 ? first : bytes.subarray(at + 2, from).reduce((length, digit) => length * 256 + digit, 0))
    if (to > bytes.length) return undefined
    values.push({
      tag: bytes[at] as number,
      content: bytes.subarray(from, to) as Bytes,
      bytes: bytes.subarray(at, to) as Bytes
    })
    at = to
  }
  return values
}
