// Defines the signatures of the functions that handle gRPC methods.

import type { GrpcCall, GrpcStatus } from '../../io/grpc/index.js'
import type { Failure, Flow } from '../../runtime/actor/index.js'
import { grpcStatusOf } from './errors.js'
import type { Gateway } from './gateway.js'

/** A handler returns this instead of a response to fail the call with a gRPC status. */
export class RpcError {
  readonly status: GrpcStatus
  constructor(status: GrpcStatus) {
    this.status = status
  }
}

/** Converts a failed store request into the error for the gRPC call. */
export const toRpcError = (error: Failure): RpcError => new RpcError(grpcStatusOf(error))

/** Handles a unary call. The result is encoded as the response. */
export type UnaryHandler = (gateway: Gateway, request: never, call: GrpcCall) => Flow<object | RpcError>

/** Receives the events of an open streaming call. */
export interface OpenStream {
  /** Receives each decoded message, in the order in which the client sent them. */
  message(message: never): void
  halfClosed(): void
  /** Called when the call has ended. */
  closed(): void
  stalled(): void
  drained(): void
}

/** Starts a streaming call. `request` is undefined for a client-streaming method. */
export type StreamHandler = (gateway: Gateway, call: GrpcCall, request: never) => OpenStream
