// A gRPC client for kubelet plugins that run on the host. It encodes and decodes messages with a given codec.

import type { LocalGrpcProtocol } from '../../../io/local-grpc/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../../../runtime/actor/index.js'
import type { ProtobufCodec } from '../../../runtime/protobuf/index.js'

export interface PluginMethod {
  readonly path: string
  readonly request: string // The request and the response are given as message names in the codec.
  readonly response: string
}

const graceMs = 1_000

export class PluginClient {
  readonly #local: Ref<LocalGrpcProtocol>
  readonly #codec: ProtobufCodec

  constructor(local: Ref<LocalGrpcProtocol>, codec: ProtobufCodec) {
    this.#local = local
    this.#codec = codec
  }

  /** Makes a unary call. If it fails, the error detail has the same text as in Go's gRPC client. */
  *invoke<T>(
    socket: string,
    { path, request, response }: PluginMethod,
    body: object,
    timeoutMs: number
  ): Flow<Outcome<T>> {
    const call = { socket, method: path, message: this.#codec.encode(request, body), timeoutMs }
    const outcome = yield* ask(this.#local, timeoutMs + graceMs, 'call', call)
    if (!outcome.ok) return outcome
    try {
      return { ok: true, value: this.#codec.decode<T>(response, outcome.value) }
    } catch (error) {
      return {
        ok: false,
        error: { code: 'rpc', definite: false, detail: `the answer is no ${response}: ${(error as Error).message}` }
      }
    }
  }
}
