// grpc-health: a port that asks a gRPC server how it is: one call of grpc.health.v1.Health/Check, on a connection of its own.
//
// It goes where the cluster's sockets go: from the asker's address, to where a moved port is really served, and not through a cut.

import type { PortKind } from '../../runtime/actor/index.js'
import type { SocketAddress } from '../sockets/index.js'

export const grpcHealthPort: PortKind<GrpcHealthProtocol> = { name: 'grpc-health' }

export interface GrpcHealthProtocol {
  /** What the server said. Refused with `unreachable`: no connection, or whoever listens speaks no gRPC; with `timeout`: no answer. */
  check(query: GrpcHealthQuery): GrpcHealthAnswer
}

export interface GrpcHealthQuery extends SocketAddress {
  readonly service: string // Empty: the server as a whole.
  readonly from?: string
  readonly userAgent?: string
  readonly timeoutMs: number
}

export interface GrpcHealthAnswer {
  readonly code: number // As in `grpcCodes`. Unless it is 0, the server has not judged.
  readonly text: string
  readonly status: number // HealthCheckResponse.ServingStatus: 0 UNKNOWN, 1 SERVING, 2 NOT_SERVING, 3 SERVICE_UNKNOWN.
}

/** Limit on concurrent checks per port. Further checks are rejected as `overloaded`. */
export const grpcChecksMax = 1024
