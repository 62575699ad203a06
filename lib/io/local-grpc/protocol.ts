// Defines the port that makes gRPC calls over Unix sockets, to the plugins of kube-apiserver and the kubelets.
//
// A unary call waits for the plugin until its timeout, as Go's clients do with `WaitForReady`. Error messages match
// those of Go's client, because people search for them. A request is never sent twice.

import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const localGrpcPort: PortKind<LocalGrpcProtocol> = { name: 'local-grpc' }

export interface LocalGrpcProtocol {
  /**
   * Makes a unary call with the caller's timeout. A failed call rejects with `rpc` and gives the reason in the detail.
   * Rejects with `overloaded` if too many plugins are connected.
   */
  call(call: LocalGrpcCall): Uint8Array
  /** Makes a server-streaming call, which lasts until either side ends it. Failures are reported as for `call`. */
  follow(call: Omit<LocalGrpcCall, 'timeoutMs'>): Stream<Uint8Array>
  /**
   * Lists the sockets in a directory and its subdirectories, oldest first, and skips names that start with a dot.
   * Rejects with `not found` if the directory cannot be read.
   */
  sockets(request: { readonly directory: string }): readonly LocalSocket[]
}

export interface LocalSocket {
  readonly path: string
  /** An id that changes whenever a new socket is created at the path. */
  readonly file: string
}

export interface LocalGrpcCall {
  /** The socket's path, or `@name` for an abstract socket on Linux. */
  readonly socket: string
  readonly method: string // For example, `/v2.KeyManagementService/Status`.
  readonly message: Uint8Array
  readonly timeoutMs: number
}

/** This is gRPC's default size limit. */
export const localResponseBytesMax = 4 << 20
