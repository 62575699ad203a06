// Implements gRPC's message framing. Each frame has a one-byte compression flag, a four-byte length and the message.
//
// See https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.

import { concatBytes } from '../../runtime/std/index.js'
import { type GrpcStatus, grpcCodes } from './protocol.js'

export const frameHeaderBytes = 5

/** Fills in the frame header. The message must start at offset `frameHeaderBytes` of `bytes`. */
export function writeFrameHeader(bytes: Uint8Array): void {
  const length = bytes.length - frameHeaderBytes
  bytes[0] = 0
  bytes[1] = length >>> 24
  bytes[2] = length >>> 16
  bytes[3] = length >>> 8
  bytes[4] = length
}

export function frameOf(message: ArrayLike<number>): Uint8Array {
  const frame = new Uint8Array(frameHeaderBytes + message.length)
  frame.set(message, frameHeaderBytes)
  writeFrameHeader(frame)
  return frame
}

/** Splits a byte stream into messages. Both servers and clients use it. */
export class FrameReader {
  readonly #messageBytesMax: number
  #chunks: Uint8Array[] = []
  #bytes = 0
  #bytesNeeded = 0

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax
  }

  get hasPartialMessage(): boolean {
    return this.#bytes > 0
  }

  /** Passes each complete message to `onMessage`. Returns an error status if the stream cannot be read any further. */
  read(chunk: Uint8Array, onMessage: (message: Uint8Array) => void): GrpcStatus | undefined {
    let bytes = chunk
    if (this.#bytes > 0) {
      // A large message arrives in many chunks, so join them only once the message is complete.
      this.#chunks.push(chunk)
      this.#bytes += chunk.length
      if (this.#bytes < this.#bytesNeeded) return undefined
      bytes = concatBytes(this.#chunks)
      this.#chunks = []
    }
    let offset = 0
    for (this.#bytesNeeded = frameHeaderBytes; bytes.length - offset >= frameHeaderBytes;) {
      const length = lengthAt(bytes, offset)
      const error = this.#checkHeader(bytes[offset] as number, length)
      if (error !== undefined) return error
      if (bytes.length - offset - frameHeaderBytes < length) {
        this.#bytesNeeded += length
        break
      }
      onMessage(bytes.subarray(offset + frameHeaderBytes, offset + frameHeaderBytes + length))
      offset += frameHeaderBytes + length
    }
    this.#bytes = bytes.length - offset
    if (this.#bytes > 0) this.#chunks.push(bytes.subarray(offset))
    return undefined
  }

  // The error messages match grpc-go's, because etcd clients recognize them.
  #checkHeader(compressed: number, length: number): GrpcStatus | undefined {
    if (length > this.#messageBytesMax)
      return {
        code: grpcCodes.resourceExhausted,
        text: `grpc: received message larger than max (${length} vs. ${this.#messageBytesMax})`
      }
    if (compressed === 0) return undefined
    if (compressed === 1)
      return { code: grpcCodes.unimplemented, text: 'grpc: Decompressor is not installed for grpc-encoding' }
    return { code: grpcCodes.internal, text: `grpc: received unexpected payload format ${compressed}` }
  }
}

const lengthAt = (bytes: Uint8Array, offset: number): number =>
  (bytes[offset + 1] as number) * 0x1000000 +
  (((bytes[offset + 2] as number) << 16) | ((bytes[offset + 3] as number) << 8) | (bytes[offset + 4] as number))
