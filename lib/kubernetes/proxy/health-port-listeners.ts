// Manages the TCP ports on which a kube-proxy itself responds: the `healthCheckNodePort` of Services, and its own
// health and metrics ports.
//
// Once the desired ports stop changing, exactly those ports are open. A port that cannot be opened is retried.

import { type Listener, type SocketDataHandler, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, sleep } from '../../runtime/actor/index.js'

const listenMs = 5_000
const encoder = new TextEncoder()

export class ServedPorts {
  readonly #ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>
  readonly #address: string
  readonly #desired = new Map<number, string>() // Maps each desired port to its owner.
  readonly #open = new Set<number>()
  #isReconciling = false

  constructor(ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>, address: string) {
    this.#ctx = ctx
    this.#address = address
  }

  /**
   * Assigns a port to `owner`, which is a Service's namespace/name, `healthz` or `metrics`. An undefined port releases
   * the owner's port.
   */
  set(owner: string, port: number | undefined): void {
    for (const [existingPort, existingOwner] of this.#desired)
      if (existingOwner === owner && existingPort !== port) this.#desired.delete(existingPort)
    if (port !== undefined) this.#desired.set(port, owner)
    if (!this.#isReconciling && this.#next() !== undefined) this.#ctx.run(this.#reconcile())
  }

  ownerOf(port: number): string | undefined {
    return this.#desired.get(port)
  }

  *#reconcile(): Flow<void> {
    this.#isReconciling = true
    for (let port = this.#next(); port !== undefined; port = this.#next()) {
      const listener: Listener = { transport: 'TCP', address: this.#address, port }
      if (this.#open.delete(port)) {
        yield* ask(this.#ctx.port(socketsPort), listenMs, 'closeListener', listener)
        continue
      }
      const reply = yield* ask(this.#ctx.port(socketsPort), listenMs, 'listen', {
        ...listener,
        promised: true,
        serves: 'owner'
      })
      if (reply.ok) this.#open.add(port)
      else {
        this.#ctx.log('cannot serve a port of the node', { port, code: reply.error.code, detail: reply.error.detail })
        yield* sleep('monotonic', listenMs)
      }
    }
    this.#isReconciling = false
  }

  /** Returns the next port to close or open, or undefined if there is none. */
  #next(): number | undefined {
    for (const port of this.#open) if (!this.#desired.has(port)) return port
    for (const port of this.#desired.keys()) if (!this.#open.has(port)) return port
    return undefined
  }
}

/** Builds an HTTP response that closes the connection. */
export function rawHttpResponse(
  status: string,
  headers: Readonly<Record<string, string | number>>,
  body: string
): ReturnType<SocketDataHandler['heard']> {
  const allHeaders = {
    ...headers,
    'X-Content-Type-Options': 'nosniff',
    'Content-Length': encoder.encode(body).length,
    Connection: 'close'
  }
  const lines = Object.entries(allHeaders).map(([name, value]) => `${name}: ${value}\r\n`)
  return { bytes: encoder.encode(`HTTP/1.1 ${status}\r\n${lines.join('')}\r\n${body}`), hangsUp: true }
}
