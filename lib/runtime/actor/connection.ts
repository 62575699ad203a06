// An actor's connection to a peer, with one health check for all its requests and streams, as HTTP/2 has.
//
// While anything is open, a peer that has been silent is pinged. If it does not respond, the connection is given up:
// all requests and streams of this actor to that peer fail with `connection lost`. The next request connects again.
//
// The first request does not wait for a handshake. Only if that stays unanswered does a `connect` message follow it.

import type {
  AskName,
  Context,
  Flow,
  FlowHandle,
  MessageBody,
  Outcome,
  Ref,
  Reply,
  Source,
  StreamItem,
  StreamName
} from './actor-definition.js'
import { ask, open, sleep } from './operations-generators-wait-for.js'

/** The runtime answers these requests for any actor that runs. The link model treats the first as TCP's SYN. */
export const connectType = 'connection: connect'
const pingType = 'connection: ping'
const echoType = 'connection: echo'
export const isHealthCheck = (type: string): boolean => type === connectType || type === pingType
export const isAnsweredByRuntime = (type: string): boolean => isHealthCheck(type) || type === echoType

/** The code with which requests and streams fail when their connection is given up. */
export const connectionLost = 'connection lost'

export interface Keepalive {
  /** A connection is pinged after this much silence. */
  readonly keepaliveMs: number
  /** It is given up if the ping is not answered in this time. */
  readonly keepaliveTimeoutMs: number
  /** The same for a connection that is not established yet. */
  readonly connectTimeoutMs: number
}

type ConnectionContext = Pick<Context<unknown>, 'nowMs' | 'run' | 'disconnect'>

/** `closed` is the state before the first response, and after the peer has died or refused. */
type State = 'closed' | 'established' | 'givenUp'

/** A shorter sleep would count as a retry, which `settled()` waits for. */
const checkIntervalMsMin = 600

export class Connection<Q> {
  readonly peer: Ref<Q>
  readonly #ctx: ConnectionContext
  readonly #keepalive: Keepalive
  readonly #onGivenUp: () => void
  #state: State = 'closed'
  #heardMs = Number.NEGATIVE_INFINITY
  #openCount = 0
  #check: FlowHandle | undefined

  /** `onGivenUp` is called before the requests fail. */
  constructor(ctx: ConnectionContext, peer: Ref<Q>, keepalive: Keepalive, onGivenUp = () => {}) {
    this.#ctx = ctx
    this.peer = peer
    this.#keepalive = keepalive
    this.#onGivenUp = onGivenUp
  }

  get state(): State {
    return this.#state
  }

  /** When the peer last sent something. */
  get heardMs(): number {
    return this.#heardMs
  }

  *ask<K extends AskName<Q>>(timeoutMs: number, type: K, body: MessageBody<Q, K>[0]): Flow<Outcome<Reply<Q, K>>> {
    this.#acquire()
    try {
      return this.#observe(yield { step: 'ask', to: this.peer, type, body, timeoutMs })
    } finally {
      this.#openCount--
    }
  }

  /** The caller must close the stream, even after its end. */
  *open<K extends StreamName<Q>>(
    timeoutMs: number,
    type: K,
    body: MessageBody<Q, K>[0],
    window?: number
  ): Flow<Outcome<Source<StreamItem<Q, K>>>> {
    this.#acquire()
    try {
      const opened = this.#observe(yield* open(this.peer, timeoutMs, type, body, window))
      return opened.ok ? { ok: true, value: this.#monitored(opened.value) } : opened
    } finally {
      this.#openCount--
    }
  }

  /** Returns whether the peer accepts a new connection in time. */
  *connect(timeoutMs = this.#keepalive.connectTimeoutMs): Flow<boolean> {
    return yield* this.#probe(connectType, timeoutMs)
  }

  /** Waits until the peer responds, or the connection is given up. Its timeout does not give the connection up. */
  *awaitResponse(timeoutMs: number): Flow<void> {
    yield* this.ask(timeoutMs, echoType as never, undefined as never)
  }

  /** Has the effect of a health check that times out. */
  giveUp(): void {
    this.#state = 'givenUp'
    this.#ctx.disconnect(this.peer)
  }

  #monitored<I>(source: Source<I>): Source<I> {
    const connection = this
    let isOpen = true
    this.#openCount++
    return {
      *next(timeoutMs) {
        const batch = yield* source.next(timeoutMs)
        if (batch.kind === 'items') connection.#recordContact()
        else if (batch.kind === 'failed') connection.#observe({ ok: false, error: batch.error })
        return batch
      },
      close: () => {
        if (isOpen) this.#openCount--
        isOpen = false
        source.close()
      }
    }
  }

  #acquire(): void {
    this.#openCount++
    if (this.#check?.done === false && this.#state !== 'givenUp') return
    if (this.#state === 'givenUp') this.#check?.cancel()
    this.#check = this.#ctx.run(this.#checkHealth())
  }

  *#checkHealth(): Flow<void> {
    const { keepaliveMs, keepaliveTimeoutMs } = this.#keepalive
    if (this.#state === 'givenUp') {
      // The link may still be backing off for the last connection.
      this.#state = 'closed'
      if (!(yield* this.connect())) return
    }
    while (this.#openCount > 0) {
      const dueInMs = this.#state === 'established' ? this.#heardMs + keepaliveMs - this.#ctx.nowMs : 0
      yield* sleep('monotonic', Math.max(checkIntervalMsMin, dueInMs))
      if (this.#openCount === 0) return
      if (this.#state !== 'established') yield* this.connect()
      else if (this.#ctx.nowMs >= this.#heardMs + keepaliveMs) yield* this.#probe(pingType, keepaliveTimeoutMs)
    }
  }

  /** If this times out, the runtime fails the other requests, after the caller has continued. */
  *#probe(type: string, timeoutMs: number): Flow<boolean> {
    const outcome = this.#observe(yield* ask(this.peer as Ref<any>, timeoutMs, type as never))
    if (outcome.ok || outcome.error.code !== 'timeout') return outcome.ok
    this.#state = 'givenUp'
    this.#onGivenUp()
    return false
  }

  #observe<T>(outcome: Outcome<T>): Outcome<T> {
    const code = outcome.ok ? '' : outcome.error.code
    if (code === 'down' || code === 'unreachable') this.#recordClose()
    else if (code !== 'timeout' && code !== connectionLost && code !== 'overloaded') this.#recordContact()
    return outcome
  }

  #recordContact(): void {
    this.#state = 'established'
    this.#heardMs = this.#ctx.nowMs
  }

  #recordClose(): void {
    this.#state = 'closed'
    this.#heardMs = Number.NEGATIVE_INFINITY
  }
}
