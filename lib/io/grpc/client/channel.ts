// A channel is the connection to one gRPC server. It connects on demand and reconnects after a failure. Calls are only
// sent once the server's SETTINGS frame has arrived, so a call that fails earlier is known not to have reached the
// server.

import { type ClientHttp2Session, connect } from 'node:http2'
import type { Socket } from 'node:net'
import { type CallListener, type CallRequest, type CallResult, ClientCall } from './call.js'

interface Connection {
  /** This is undefined until the socket exists. */
  session?: ClientHttp2Session
  /** The calls that wait for the connection. This is undefined once the connection is ready. */
  pendingCalls: Set<ClientCall> | undefined
  /** Set if a ping was due while no call was active. The ping is sent with the next call. */
  ping?: (() => void) | undefined
}

const retryMs = 50
const timingDefault = {
  // Pings detect an unresponsive server. etcd treats them as abuse if they are less than 5 s apart, or if no call is
  // active.
  pingEveryMs: 10_000,
  pingTimeoutMs: 5_000,
  // The kernel retries a connection for minutes with growing backoff, so without a timeout we would be slow to notice a
  // recovered server.
  connectTimeoutMs: 10_000
}
const streamIdMax = 2 ** 30 // Stream ids have 31 bits. A connection is replaced before it runs out of them.

export class Channel {
  state: 'idle' | 'connecting' | 'ready' | 'failing' = 'idle'
  /** The number of calls in progress. */
  activeCalls = 0
  readonly #origin: string
  readonly #dial: () => Socket | Promise<Socket>
  readonly #pings: boolean
  readonly #timing: typeof timingDefault
  #connection: Connection | undefined

  /**
   * `origin` is the `http://host:port` that requests are addressed to. If `pings` is set, an unresponsive connection is
   * closed.
   */
  constructor(origin: string, dial: () => Socket | Promise<Socket>, { pings = false, timing = timingDefault } = {}) {
    this.#origin = origin
    this.#dial = dial
    this.#pings = pings
    this.#timing = timing
  }

  call(request: CallRequest, { message, ended }: CallListener): ClientCall {
    this.activeCalls++
    const call: ClientCall = new ClientCall(request, {
      message,
      ended: result => {
        this.activeCalls--
        this.#connection?.pendingCalls?.delete(call)
        ended(result)
      }
    })
    this.#dispatch(call)
    return call
  }

  /** `response` is undefined unless the server sent exactly one message. */
  unary(request: CallRequest, done: (result: CallResult, response: Uint8Array | undefined) => void): void {
    let response: Uint8Array | undefined
    let count = 0
    this.call(request, {
      message: message => (response = ++count === 1 ? message : undefined),
      ended: result => done(result, response)
    })
  }

  /** Closes the connection. Calls that were already sent may finish, unless `now` is set. The next call reconnects. */
  disconnect({ now = false } = {}): void {
    if (now) this.#connection?.session?.destroy()
    else this.#connection?.session?.close()
    if (this.#connection?.session === undefined) this.#connection = undefined
  }

  #dispatch(call: ClientCall): void {
    if (call.hasEnded) return
    const current = this.#connection
    const { session, pendingCalls, ping } =
      current === undefined || current.session?.closed || current.session?.destroyed ? this.#connect() : current
    if (pendingCalls !== undefined) pendingCalls.add(call)
    else if (session !== undefined && call.start(session) > streamIdMax) session.close()
    else ping?.()
  }

  #connect(): Connection {
    const connection: Connection = { pendingCalls: new Set() }
    const dialled = this.#dial()
    this.state = 'connecting'
    this.#connection = connection
    if (!(dialled instanceof Promise)) this.#open(connection, dialled)
    else
      dialled.then(
        socket => this.#open(connection, this.#connection === connection ? socket : socket.destroy()),
        (error: Error) => this.#handleDisconnect(connection, error.message)
      )
    return connection
  }

  #open(connection: Connection, socket: Socket): void {
    if (socket.destroyed) return this.#handleDisconnect(connection, 'the connection was given up')
    // Node's default limit of 10 MB per connection would reject calls while large ones are in progress.
    const session = connect(this.#origin, { createConnection: () => socket, maxSessionMemory: Number.MAX_SAFE_INTEGER })
    connection.session = session
    let reason: string | undefined
    session.unref()
    const fail = (error: Error & { errors?: readonly Error[] }): void => {
      // A host name with several addresses gives one error per address.
      reason ??= (error.errors?.[0] ?? error).message.trim()
      socket.destroy()
    }
    session.on('error', fail)
    // If the server rejects our certificate, Node's session emits no error and leaves the socket open.
    socket.on('error', fail)
    const { connectTimeoutMs } = this.#timing
    const connectTimer = this.#pings
      ? setTimeout(() => fail(new Error('the server does not answer')), connectTimeoutMs).unref()
      : undefined
    socket.once('close', () => clearTimeout(connectTimer))
    session.once('remoteSettings', () => {
      clearTimeout(connectTimer)
      const { pendingCalls = [] } = connection
      connection.pendingCalls = undefined
      if (this.#connection === connection) this.state = 'ready'
      if (this.#pings) this.#keepAlive(connection, session, socket)
      for (const call of pendingCalls) this.#dispatch(call)
    })
    socket.once('close', () => this.#handleDisconnect(connection, reason ?? 'the server closed the connection'))
  }

  #handleDisconnect(connection: Connection, reason: string): void {
    if (this.#connection === connection) {
      this.state = connection.pendingCalls === undefined ? 'idle' : 'failing'
      this.#connection = undefined
    }
    for (const call of connection.pendingCalls ?? []) {
      if (call.request.waitsForReady) setTimeout(() => this.#dispatch(call), retryMs)
      else call.failUnavailable(reason)
    }
  }

  #keepAlive(connection: Connection, session: ClientHttp2Session, socket: Socket): void {
    const { pingEveryMs, pingTimeoutMs } = this.#timing
    const ping = (): void => {
      connection.ping = this.activeCalls === 0 ? ping : undefined
      if (this.activeCalls === 0 || session.destroyed) return
      timer.refresh()
      const pongTimer = setTimeout(() => socket.destroy(), pingTimeoutMs).unref()
      session.ping(() => clearTimeout(pongTimer))
    }
    const timer = setTimeout(ping, pingEveryMs).unref()
    socket.once('close', () => clearTimeout(timer))
  }
}
