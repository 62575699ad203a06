// Decodes the request and encodes the response of the grpc.health.v1 health check.

import { frameOf } from '../../io/grpc/index.js'

export const healthMethod = '/grpc.health.v1.Health/Check'

/** Reads the field `string service = 1` from a HealthCheckRequest. */
export function decodeHealthService(message: Uint8Array): string {
  let offset = 0
  const varint = (): number => {
    let value = 0
    for (let shift = 1; offset < message.length; shift *= 128) {
      const byte = message[offset++] as number
      value += (byte & 127) * shift
      if (byte < 128) break
    }
    return value
  }
  while (offset < message.length) {
    const isService = varint() === 10
    const length = varint()
    if (isService) return new TextDecoder().decode(message.subarray(offset, offset + length))
    offset += length
  }
  return ''
}

/** Encodes a HealthCheckResponse. Its field `ServingStatus status = 1` is 1 for SERVING and 2 for NOT_SERVING. */
export const encodeHealthResponse = (isServing: boolean): Uint8Array => frameOf([8, isServing ? 1 : 2])
