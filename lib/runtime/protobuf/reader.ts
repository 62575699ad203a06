// Reads the tags, varints and lengths of the protobuf wire format. Malformed input throws a `WireFormatError`.
//
// See https://protobuf.dev/programming-guides/encoding/.

export class WireFormatError extends Error {
  override readonly name = 'WireFault'
}

export class ProtobufReader {
  bytes: Uint8Array
  offset: number
  end: number

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.offset = 0
    this.end = bytes.length
  }

  /** Reads a varint as an unsigned 32-bit number. It is used for tags and lengths. */
  uint32(): number {
    const { bytes } = this
    let byte = bytes[this.offset++] as number
    if (this.offset > this.end) throw new WireFormatError('it ends early')
    if (byte < 0x80) return byte
    let value = byte & 0x7f
    for (let shift = 7; shift < 70; shift += 7) {
      if (this.offset >= this.end) throw new WireFormatError('it ends early')
      byte = bytes[this.offset++] as number
      if (shift < 32) value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw new WireFormatError('a number is too long')
  }

  /**
   * Reads a signed 64-bit varint. Values beyond 53 bits are rounded, which callers can detect with
   * `Number.isSafeInteger`.
   */
  int64(): number {
    const { bytes, offset, end } = this
    let value = 0
    let factor = 1
    for (let i = offset; i < end && i < offset + 7; i++) {
      const byte = bytes[i] as number
      value += (byte & 0x7f) * factor
      if (byte < 0x80) {
        this.offset = i + 1
        return value
      }
      factor *= 128
    }
    return Number(BigInt.asIntN(64, this.uint64()))
  }

  uint64(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      if (this.offset >= this.end) throw new WireFormatError('it ends early')
      const byte = this.bytes[this.offset++] as number
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asUintN(64, value)
    }
    throw new WireFormatError('a number is too long')
  }

  /** Reads the length prefix of a length-delimited field, and returns the offset at which the field ends. */
  readDelimitedEnd(): number {
    const length = this.uint32()
    if (length > this.end - this.offset) throw new WireFormatError('it ends early')
    return this.offset + length
  }

  double(): number {
    const offset = this.advance(8)
    return new DataView(this.bytes.buffer, this.bytes.byteOffset + offset, 8).getFloat64(0, true)
  }

  skip(wire: number): void {
    if (wire === 0) this.uint64()
    else if (wire === 1) this.advance(8)
    else if (wire === 2) this.offset = this.readDelimitedEnd()
    else if (wire === 5) this.advance(4)
    else throw new WireFormatError(`wire type ${wire}`)
  }

  private advance(count: number): number {
    const { offset } = this
    if (offset + count > this.end) throw new WireFormatError('it ends early')
    this.offset += count
    return offset
  }
}
