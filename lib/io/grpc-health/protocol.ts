// Defines the port that checks the health of a gRPC server. Each check calls grpc.health.v1.Health/Check on a new
// connection.
//
// The connection is routed like the cluster's other sockets. It comes from the caller's address, follows port
// remappings, and is blocked by network partitions.

import type { PortKind } from '../../runtime/actor/index.js'
import type { SocketAddress } from '../sockets/index.js'

export const grpcHealthPort: PortKind<GrpcHealthProtocol> = { name: 'grpc-health' }

export interface GrpcHealthProtocol {
  /**
   * Returns the server's response. Rejects with `unreachable` if the connection fails or the server does not support
   * gRPC, and with `timeout` if it does not respond.
   */
  check(query: GrpcHealthQuery): GrpcHealthResponse
}

export interface GrpcHealthQuery extends SocketAddress {
  readonly service: string // An empty name checks the server as a whole.
  readonly from?: string
  readonly userAgent?: string
  readonly timeoutMs: number
}

export interface GrpcHealthResponse {
  readonly code: number // One of `grpcCodes`. `status` is only meaningful if this is 0.
  readonly text: string
  readonly status: number // HealthCheckResponse.ServingStatus: 0 UNKNOWN, 1 SERVING, 2 NOT_SERVING, 3 SERVICE_UNKNOWN.
}

/** The limit on concurrent checks of one owner. Further checks are rejected as `overloaded`. */
export const grpcChecksMax = 1024
