// AnsweredPorts: ports of its node that a kube-proxy answers itself: the `healthCheckNodePort` of services, and those of its own status.
//
// Guarantee: once nothing more is set, exactly the ports that were set are open. One that cannot be opened is tried again.

import { type Listener, type SocketsHearer, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, sleep } from '../../runtime/actor/index.js'

const listenMs = 5_000
const encoder = new TextEncoder()

export class AnsweredPorts {
  readonly #ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>
  readonly #address: string
  readonly #wanted = new Map<number, string>() // Who answers, by the port.
  readonly #open = new Set<number>()
  #isChanging = false

  constructor(ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>, address: string) {
    this.#ctx = ctx
    this.#address = address
  }

  /** From now on that port is answered by `owner`: a service, namespace/name, or a part of the kube-proxy. Undefined: he has none. */
  set(owner: string, port: number | undefined): void {
    for (const [known, other] of this.#wanted) if (other === owner && known !== port) this.#wanted.delete(known)
    if (port !== undefined) this.#wanted.set(port, owner)
    if (!this.#isChanging && this.#next() !== undefined) this.#ctx.run(this.#change())
  }

  ownerOf(port: number): string | undefined {
    return this.#wanted.get(port)
  }

  *#change(): Flow<void> {
    this.#isChanging = true
    for (let port = this.#next(); port !== undefined; port = this.#next()) {
      const listener: Listener = { transport: 'TCP', address: this.#address, port }
      if (this.#open.delete(port)) {
        yield* ask(this.#ctx.port(socketsPort), listenMs, 'closeListener', listener)
        continue
      }
      const answer = yield* ask(this.#ctx.port(socketsPort), listenMs, 'listen', { ...listener, promised: true, serves: 'owner' })
      if (answer.ok) this.#open.add(port)
      else {
        this.#ctx.log('cannot serve a port of the node', { port, code: answer.error.code, detail: answer.error.detail })
        yield* sleep('real', listenMs)
      }
    }
    this.#isChanging = false
  }

  /** A port to close or to open; undefined: all is as it should be. */
  #next(): number | undefined {
    for (const port of this.#open) if (!this.#wanted.has(port)) return port
    for (const port of this.#wanted.keys()) if (!this.#open.has(port)) return port
    return undefined
  }
}

/** An answer over HTTP, after which the connection ends. */
export function httpAnswer(
  status: string,
  headers: Readonly<Record<string, string | number>>,
  body: string
): ReturnType<SocketsHearer['heard']> {
  const sent = { ...headers, 'X-Content-Type-Options': 'nosniff', 'Content-Length': encoder.encode(body).length, Connection: 'close' }
  const lines = Object.entries(sent).map(([name, value]) => `${name}: ${value}\r\n`)
  return { bytes: encoder.encode(`HTTP/1.1 ${status}\r\n${lines.join('')}\r\n${body}`), hangsUp: true }
}
