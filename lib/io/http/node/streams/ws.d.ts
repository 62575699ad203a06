// The `ws` package ships no type declarations, so this file declares the parts that we use.

declare module 'ws' {
  import type { EventEmitter } from 'node:events'
  import type { IncomingMessage } from 'node:http'
  import type { Duplex } from 'node:stream'

  export class WebSocket extends EventEmitter {
    readonly protocol: string
    readonly isPaused: boolean
    pong(data: Uint8Array, isMasked: false, sent: () => void): void
    send(data: Uint8Array | string, options: { binary: boolean }, sent: (error?: Error) => void): void
    close(code: number, reason?: string): void
    terminate(): void
    pause(): void
    resume(): void
  }
  export class WebSocketServer {
    constructor(options: {
      noServer: true
      maxPayload: number
      autoPong: false
      perMessageDeflate: false
      handleProtocols(protocols: Set<string>): string | false
    })
    handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer, done: (socket: WebSocket) => void): void
  }
  export function createWebSocketStream(socket: WebSocket): Duplex
}
