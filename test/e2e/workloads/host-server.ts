// A gRPC server on the host that kubelets call. Tests use it to implement CSI drivers and device plugins.

import * as grpc from '@grpc/grpc-js'
import type { Codec } from '../../../lib/runtime/protobuf/index.js'

type Methods = Readonly<Record<string, { readonly path: string; readonly request: string; readonly answer: string }>>

export class HostServer {
  readonly #server = new grpc.Server()

  /**
   * Registers unary methods. `answers` is keyed by method name, such as `NodeGetInfo`. A method without a handler
   * returns an empty response.
   */
  serve<Q>(
    codec: Codec,
    methods: Methods,
    answers: Readonly<Record<string, (asked: Q) => object>>,
    asked?: (name: string, what: Q) => void
  ): void {
    for (const { path, request, answer } of Object.values(methods)) {
      const name = path.slice(path.lastIndexOf('/') + 1)
      const handler: grpc.handleUnaryCall<Q, object> = ({ request: what }, done) => {
        asked?.(name, what)
        done(null, answers[name]?.(what) ?? {})
      }
      const written = (value: object) => Buffer.from(codec.encode(answer, value))
      this.#server.register(path, handler, written, bytes => codec.decode<Q>(request, bytes), 'unary')
    }
  }

  /** Registers a server-streaming method. */
  tell(codec: Codec, { path, answer }: Methods[string], begin: (write: (value: object) => void) => void): void {
    const handler: grpc.handleServerStreamingCall<unknown, object> = call => begin(value => call.write(value))
    const written = (value: object) => Buffer.from(codec.encode(answer, value))
    this.#server.register(path, handler, written, bytes => bytes, 'serverStream')
  }

  start(socket: string): Promise<void> {
    const credentials = grpc.ServerCredentials.createInsecure()
    return new Promise((resolve, reject) =>
      this.#server.bindAsync(`unix:${socket}`, credentials, error => (error ? reject(error) : resolve()))
    )
  }

  stop(): void {
    this.#server.forceShutdown()
  }
}
