// Acts as the Service for an operator's webhooks: one stable address that forwards bytes to whichever operator process
// is running.
//
// A call waits if a process is running but not listening yet, so tests need no readiness check. It fails at once if
// none is running.

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import * as tls from 'node:tls'
import { joinSockets } from '../../io/network/index.js'

/** A process that may serve webhooks. */
export interface WebhookBackend {
  /** Returns undefined while the process is down. */
  state(): 'running' | 'paused' | undefined
  /** The ports that the process may be listening on. */
  ports(): readonly number[]
  connect(port: number): Promise<Socket | undefined>
  note(line: string): void
}

/** controller-runtime's default. kubebuilder's main.go has no flag to change it. */
export const webhookPortDefault = 9443
/** Where controller-runtime looks for certificates, below TMPDIR. */
export const webhookFolder = 'k8s-webhook-server'
/**
 * The key of an internal option of `run`. Its function is called when a running program leaves a webhook call waiting.
 */
export const onUnservedWebhook = Symbol('onUnservedWebhook')
const unservedWebhookNote = 'a webhook call is waiting, but no port of this program serves the certificate in {dir}'
const retryMs = 50
const handshakeTimeoutMs = 2_000
const warnAfterMs = 5_000 // We warn before the default webhook timeout of 10 s expires.
const waitMaxMs = 30_000 // This is the maximum timeout that Kubernetes allows for a webhook.

export class WebhookRelay {
  readonly backends = new Set<WebhookBackend>()
  readonly #server = createServer(socket => void this.#serve(socket)).unref()
  readonly #sockets = new Set<Socket>()
  /** The port on which each backend served the certificate. */
  readonly #servingPorts = new WeakMap<WebhookBackend, number>()
  readonly #ca: string
  /** The names of the Services for which the program may have issued a certificate itself. */
  readonly #hosts: readonly string[]
  readonly #onUnserved: (() => void) | undefined

  constructor(ca: string, hosts: readonly string[] = [], onUnserved?: () => void) {
    this.#onUnserved = onUnserved
    this.#ca = ca
    this.#hosts = hosts
  }

  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return (this.#server.address() as AddressInfo).port
  }

  /** Closes the open connections, so that the next call picks a backend again. */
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
    const startedMs = performance.now()
    for (let hasWarned = false; !caller.destroyed; await sleep(retryMs, undefined, { ref: false })) {
      const live = [...this.backends].filter(backend => backend.state() !== undefined)
      const waitedMs = performance.now() - startedMs
      if (live.length === 0 || waitedMs > waitMaxMs) return void caller.destroy()
      const running = live.filter(backend => backend.state() === 'running')
      for (const backend of running) {
        const socket = await this.#connectTo(backend)
        if (socket !== undefined) return joinSockets(caller.setNoDelay().unref(), socket.setNoDelay().unref())
      }
      if (hasWarned || waitedMs < warnAfterMs) continue
      hasWarned = true
      if (running.length > 0) this.#onUnserved?.()
      for (const backend of running) backend.note(unservedWebhookNote)
    }
  }

  async #connectTo(backend: WebhookBackend): Promise<Socket | undefined> {
    const cachedPort = this.#servingPorts.get(backend)
    const socket = cachedPort === undefined ? undefined : await backend.connect(cachedPort)
    if (socket !== undefined) return socket
    const ports = backend.ports()
    // Try the default port first, so that a metrics port does not log a failed handshake.
    for (const candidates of [
      ports.filter(port => port === webhookPortDefault),
      ports.filter(port => port !== webhookPortDefault)
    ]) {
      const port = await Promise.any(candidates.map(candidate => this.#verify(backend, candidate))).catch(
        () => undefined
      )
      if (port === undefined) continue
      this.#servingPorts.set(backend, port)
      return backend.connect(port)
    }
    return undefined
  }

  /**
   * Resolves to the port if the server on it presents kabuki's certificate, or one for a Service. The API server
   * verifies it later.
   */
  async #verify(backend: WebhookBackend, port: number): Promise<number> {
    const socket = await backend.connect(port)
    if (socket === undefined) throw new Error('nobody listens')
    const secured = tls
      .connect({ socket, ca: this.#ca, servername: 'localhost', rejectUnauthorized: false })
      .on('error', () => undefined)
    try {
      await once(secured, 'secureConnect', { signal: AbortSignal.timeout(handshakeTimeoutMs) })
      const isForService = this.#hosts.some(
        host => tls.checkServerIdentity(host, secured.getPeerCertificate()) === undefined
      )
      if (!secured.authorized && !isForService) throw new Error('the port serves another certificate')
      secured.end().resume().unref()
      return port
    } catch (error) {
      secured.destroy()
      throw error
    }
  }
}
