// A gRPC server on the host that kubelets call. Tests use it to implement CSI drivers and device plugins.

import * as grpc from '@grpc/grpc-js'
import type { ProtobufCodec } from '../../../lib/runtime/protobuf/index.js'

type Methods = Readonly<Record<string, { readonly path: string; readonly request: string; readonly response: string }>>

export class GrpcPluginServer {
  readonly #server = new grpc.Server()

  /**
   * Registers unary methods. `handlers` is keyed by method name, such as `NodeGetInfo`. A method without a handler
   * returns an empty response.
   */
  serveUnary<Q>(
    codec: ProtobufCodec,
    methods: Methods,
    handlers: Readonly<Record<string, (asked: Q) => object>>,
    asked?: (name: string, message: Q) => void
  ): void {
    for (const { path, request, response } of Object.values(methods)) {
      const name = path.slice(path.lastIndexOf('/') + 1)
      const handler: grpc.handleUnaryCall<Q, object> = ({ request: message }, done) => {
        asked?.(name, message)
        done(null, handlers[name]?.(message) ?? {})
      }
      const serialize = (value: object) => Buffer.from(codec.encode(response, value))
      this.#server.register(path, handler, serialize, bytes => codec.decode<Q>(request, bytes), 'unary')
    }
  }

  /** Registers a server-streaming method. */
  serveStream(
    codec: ProtobufCodec,
    { path, response }: Methods[string],
    onOpen: (write: (value: object) => void) => void
  ): void {
    const handler: grpc.handleServerStreamingCall<unknown, object> = call => onOpen(value => call.write(value))
    const serialize = (value: object) => Buffer.from(codec.encode(response, value))
    this.#server.register(path, handler, serialize, bytes => bytes, 'serverStream')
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
