// Channel: the connection to one gRPC server, made when a call needs it, and again when it broke. It carries calls once the server has
// sent its settings: of a call that failed before, it is known that the server has not seen it.

import { type ClientHttp2Session, connect } from 'node:http2'
import type { Socket } from 'node:net'
import { Call, type CallRequest, type Ending, type Listener } from './call.js'

interface Connection {
  /** Undefined while there is no socket yet. */
  session?: ClientHttp2Session
  /** Calls that wait for it; undefined once it is ready. */
  waiting: Set<Call> | undefined
  /** Set when a ping was due while no call was under way. The next call takes it along. */
  ping?: (() => void) | undefined
}

const retryMs = 50
const timingDefault = {
  // Pings find a server that fell silent. etcd takes them for an attack if they come closer than 5 s, or while no call is under way.
  pingEveryMs: 10_000,
  pingTimeoutMs: 5_000,
  // The kernel tries to connect for minutes, at ever longer intervals: a server that is back would be found late.
  connectTimeoutMs: 10_000
}
const streamIdMax = 2 ** 30 // A connection that has used up its 31 bits carries no more calls.

export class Channel {
  state: 'idle' | 'connecting' | 'ready' | 'failing' = 'idle'
  /** How many are under way. */
  calls = 0
  readonly #origin: string
  readonly #dial: () => Socket | Promise<Socket>
  readonly #pings: boolean
  readonly #timing: typeof timingDefault
  #connection: Connection | undefined

  /** `origin`: `http://host:port`, as requests name the server. With `pings`, a connection that stays silent is given up. */
  constructor(origin: string, dial: () => Socket | Promise<Socket>, { pings = false, timing = timingDefault } = {}) {
    this.#origin = origin
    this.#dial = dial
    this.#pings = pings
    this.#timing = timing
  }

  call(request: CallRequest, { message, ended }: Listener): Call {
    this.calls++
    const call: Call = new Call(request, {
      message,
      ended: ending => {
        this.calls--
        this.#connection?.waiting?.delete(call)
        ended(ending)
      }
    })
    this.#place(call)
    return call
  }

  /** `answer` is undefined unless the server sent exactly one message. */
  unary(request: CallRequest, done: (ending: Ending, answer: Uint8Array | undefined) => void): void {
    let answer: Uint8Array | undefined
    let count = 0
    this.call(request, { message: one => (answer = ++count === 1 ? one : undefined), ended: ending => done(ending, answer) })
  }

  /** Calls that were sent go on, unless it is to end `now`. The next call makes a new connection. */
  disconnect({ now = false } = {}): void {
    if (now) this.#connection?.session?.destroy()
    else this.#connection?.session?.close()
    if (this.#connection?.session === undefined) this.#connection = undefined
  }

  #place(call: Call): void {
    if (call.isOver) return
    const known = this.#connection
    const { session, waiting, ping } = known === undefined || known.session?.closed || known.session?.destroyed ? this.#connect() : known
    if (waiting !== undefined) waiting.add(call)
    else if (session !== undefined && call.start(session) > streamIdMax) session.close()
    else ping?.()
  }

  #connect(): Connection {
    const connection: Connection = { waiting: new Set() }
    const dialled = this.#dial()
    this.state = 'connecting'
    this.#connection = connection
    if (!(dialled instanceof Promise)) this.#open(connection, dialled)
    else
      dialled.then(
        socket => this.#open(connection, this.#connection === connection ? socket : socket.destroy()),
        (error: Error) => this.#lost(connection, error.message)
      )
    return connection
  }

  #open(connection: Connection, socket: Socket): void {
    if (socket.destroyed) return this.#lost(connection, 'the connection was given up')
    // Node's own limit of 10 MB a connection would refuse calls while large ones are under way.
    const session = connect(this.#origin, { createConnection: () => socket, maxSessionMemory: Number.MAX_SAFE_INTEGER })
    connection.session = session
    let reason: string | undefined
    session.unref()
    const fail = (error: Error & { errors?: readonly Error[] }): void => {
      reason ??= (error.errors?.[0] ?? error).message.trim() // A name with several addresses fails with an error for each.
      socket.destroy()
    }
    session.on('error', fail)
    socket.on('error', fail) // Where a server refuses our certificate, Node's session tells nothing, and leaves the socket open.
    const { connectTimeoutMs } = this.#timing
    const late = this.#pings ? setTimeout(() => fail(new Error('the server does not answer')), connectTimeoutMs).unref() : undefined
    socket.once('close', () => clearTimeout(late))
    session.once('remoteSettings', () => {
      clearTimeout(late)
      const { waiting = [] } = connection
      connection.waiting = undefined
      if (this.#connection === connection) this.state = 'ready'
      if (this.#pings) this.#keepAlive(connection, session, socket)
      for (const call of waiting) this.#place(call)
    })
    socket.once('close', () => this.#lost(connection, reason ?? 'the server closed the connection'))
  }

  #lost(connection: Connection, reason: string): void {
    if (this.#connection === connection) {
      this.state = connection.waiting === undefined ? 'idle' : 'failing'
      this.#connection = undefined
    }
    for (const call of connection.waiting ?? []) {
      if (call.request.waitsForReady) setTimeout(() => this.#place(call), retryMs)
      else call.lose(reason)
    }
  }

  #keepAlive(connection: Connection, session: ClientHttp2Session, socket: Socket): void {
    const { pingEveryMs, pingTimeoutMs } = this.#timing
    const ping = (): void => {
      connection.ping = this.calls === 0 ? ping : undefined
      if (this.calls === 0 || session.destroyed) return
      timer.refresh()
      const late = setTimeout(() => socket.destroy(), pingTimeoutMs).unref()
      session.ping(() => clearTimeout(late))
    }
    const timer = setTimeout(ping, pingEveryMs).unref()
    socket.once('close', () => clearTimeout(timer))
  }
}
