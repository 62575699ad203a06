// WebhookRelay: what a Service is to an operator's webhooks: one address that stays, and leads to whichever of its processes runs.
//
// It passes bytes on unread. A call waits while a process runs that does not listen yet, so a test need not know when it is ready; it fails at once
// while none runs.

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import * as tls from 'node:tls'

/** A process that may serve webhooks. */
export interface Backend {
  /** Undefined: it is down. */
  state(): 'running' | 'paused' | undefined
  /** Where it may listen. */
  ports(): readonly number[]
  connect(port: number): Promise<Socket | undefined>
  /** Writes a line into its log. */
  note(line: string): void
}

/** controller-runtime's, which kubebuilder's main.go has no flag for. */
export const webhookPortDefault = 9443
/** Where controller-runtime looks for certificates, below TMPDIR. */
export const webhookFolder = 'k8s-webhook-server'
const retryMs = 50
const handshakeTimeoutMs = 2_000
const noteAfterMs = 5_000 // Before the 10 s that a call usually has.
const waitMaxMs = 30_000 // No webhook may take longer.

export class WebhookRelay {
  readonly backends = new Set<Backend>()
  readonly #server = createServer(socket => void this.#serve(socket)).unref()
  readonly #sockets = new Set<Socket>()
  /** Where each has shown the certificate. */
  readonly #found = new WeakMap<Backend, number>()
  readonly #ca: string

  constructor(ca: string) {
    this.#ca = ca
  }

  /** Resolves to its port on 127.0.0.1. */
  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return (this.#server.address() as AddressInfo).port
  }

  /** Ends the connections that are open, so that the next call chooses anew. */
  hangUp(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  close(): void {
    this.#server.close()
    this.hangUp()
  }

  async #serve(caller: Socket): Promise<void> {
    this.#sockets.add(caller.unref())
    caller.on('error', () => undefined).once('close', () => this.#sockets.delete(caller))
    const beganMs = performance.now()
    for (let isNoted = false; !caller.destroyed; await sleep(retryMs, undefined, { ref: false })) {
      const live = [...this.backends].filter(backend => backend.state() !== undefined)
      const waitedMs = performance.now() - beganMs
      if (live.length === 0 || waitedMs > waitMaxMs) return void caller.destroy()
      const running = live.filter(backend => backend.state() === 'running')
      for (const backend of running) {
        const socket = await this.#reach(backend)
        if (socket !== undefined) return joinSockets(caller, socket)
      }
      if (isNoted || waitedMs < noteAfterMs) continue
      isNoted = true
      for (const backend of running) backend.note('a webhook call is waiting, but no port of this program serves the certificate in {dir}')
    }
  }

  async #reach(backend: Backend): Promise<Socket | undefined> {
    const known = this.#found.get(backend)
    const socket = known === undefined ? undefined : await backend.connect(known)
    if (socket !== undefined) return socket
    const ports = backend.ports()
    // The usual one is asked alone first, so that a port for metrics logs no handshake.
    for (const some of [ports.filter(port => port === webhookPortDefault), ports.filter(port => port !== webhookPortDefault)]) {
      const port = await Promise.any(some.map(one => this.#verify(backend, one))).catch(() => undefined)
      if (port === undefined) continue
      this.#found.set(backend, port)
      return backend.connect(port)
    }
    return undefined
  }

  /** Resolves to the port if what listens there shows a certificate of this cluster. */
  async #verify(backend: Backend, port: number): Promise<number> {
    const socket = await backend.connect(port)
    if (socket === undefined) throw new Error('nobody listens')
    const secured = tls.connect({ socket, ca: this.#ca, servername: 'localhost' }).on('error', () => undefined)
    try {
      await once(secured, 'secureConnect', { signal: AbortSignal.timeout(handshakeTimeoutMs) })
      secured.end().resume().unref()
      return port
    } catch (error) {
      secured.destroy()
      throw error
    }
  }
}

/** What one of them reads the other writes, until both have ended or one breaks. */
function joinSockets(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one]
  ] as const) {
    from.setNoDelay().unref().pipe(to)
    from.on('error', () => to.destroy()).once('close', () => to.destroySoon())
    if (from.destroyed) to.destroy()
  }
}
