// HealthCheck: the two messages of grpc.health.v1, in protobuf, that a health check sends and gets. Pure.

import { frameOf } from '../../io/grpc/index.js'

export const healthMethod = '/grpc.health.v1.Health/Check'

/** HealthCheckRequest: `string service = 1`. */
export function serviceOf(message: Uint8Array): string {
  let at = 0
  const varint = (): number => {
    let value = 0
    for (let shift = 1; at < message.length; shift *= 128) {
      const byte = message[at++] as number
      value += (byte & 127) * shift
      if (byte < 128) break
    }
    return value
  }
  while (at < message.length) {
    const isService = varint() === 10
    const length = varint()
    if (isService) return new TextDecoder().decode(message.subarray(at, at + length))
    at += length
  }
  return ''
}

/** HealthCheckResponse: `ServingStatus status = 1`, 1 for SERVING and 2 for NOT_SERVING. */
export const healthFrame = (isServing: boolean): Uint8Array => frameOf([8, isServing ? 1 : 2])
