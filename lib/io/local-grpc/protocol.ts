// local-grpc: a port that asks programs of this machine by gRPC, through their Unix sockets: the plugins of a kube-apiserver and of kubelets.
//
// A call waits for its program until its time is over, as Go's clients do with `WaitForReady`. A refusal has the words of Go's client, since people
// look for them. Nothing is sent twice.

import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const localGrpcPort: PortKind<LocalGrpcProtocol> = { name: 'local-grpc' }

export interface LocalGrpcProtocol {
  /** One request, one answer. The deadline is the asker's. Refused `rpc`: its detail says why. */
  call(call: LocalGrpcCall): Uint8Array
  /** One request, and what the program says from then on, until one of both ends it. Its end is told as `call` tells a refusal. */
  follow(call: Omit<LocalGrpcCall, 'timeoutMs'>): Stream<Uint8Array>
  /** The sockets in that directory and below it, the oldest first, but for names that begin with a dot. Refused with `not found`. */
  sockets(of: { readonly directory: string }): readonly LocalSocket[]
}

export interface LocalSocket {
  readonly path: string
  /** Differs for each socket that is made at that path. */
  readonly file: string
}

export interface LocalGrpcCall {
  /** A file; `@name`: a socket of Linux that is none. */
  readonly socket: string
  readonly method: string // `/v2.KeyManagementService/Status`
  readonly message: Uint8Array
  readonly timeoutMs: number
}

/** As gRPC has it by default. */
export const localAnswerBytesMax = 4 << 20
