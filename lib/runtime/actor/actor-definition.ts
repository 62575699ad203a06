// Defines the types that make up an actor. Nothing here uses I/O, a clock or a promise.
//
// An actor is a plain value with a protocol, a function that creates its initial state, and synchronous handlers. One
// call of a handler is a turn. A handler does no I/O itself, but records effects, such as messages to send. The cell
// (`actor-cell.ts`) calls the handlers and collects the effects as data. A host then performs them, on worker threads
// (lib/runtime/threads) or in virtual time (lib/runtime/sim).
//
// See docs/internals/actor-model.md for what is and is not guaranteed about ordering, delivery, failures and exits.

import type { MetricFamily } from '../std/index.js'
import type { Attribution, HistoryEntry, HistoryTier } from '../trace/index.js'
import type { ActorMeter } from './actor-meter.js'
import type { Inspector } from './inspection.js'

/**
 * A protocol lists the messages that an actor accepts. Each is a method whose parameter, if any, is the body, and whose
 * result is the reply.
 */
export type Protocol<P> = { readonly [K in keyof P]: (...body: never[]) => unknown }

declare const protocolBrand: unique symbol
declare const itemBrand: unique symbol
declare const portProtocolBrand: unique symbol

/** An actor's address, `machine/actor`, typed by the messages that it accepts. It is a plain string on the wire. */
export type Ref<P> = string & { readonly [protocolBrand]: P }

/** When a protocol uses this as a reply type, the message opens a stream of `I` items to the caller. */
export interface Stream<I> {
  readonly [itemBrand]: I
}

export type MessageBody<P, K extends keyof P> = P[K] extends (...body: infer B) => unknown ? B : never
export type Reply<P, K extends keyof P> = P[K] extends (...body: never[]) => infer A ? A : never
export type StreamItem<P, K extends keyof P> = Reply<P, K> extends Stream<infer I> ? I : never

/** The message names that `ask` and `tell` accept. See `StreamName` for those that `open` accepts. */
export type AskName<P> = { [K in keyof P & string]: Reply<P, K> extends Stream<unknown> ? never : K }[keyof P & string]
export type StreamName<P> = { [K in keyof P & string]: Reply<P, K> extends Stream<unknown> ? K : never }[keyof P &
  string]

/**
 * Why a request failed. `definite` guarantees that it has had no effect and never will. Otherwise it may have.
 *
 * - `timeout`, `cancelled`: no response in time; indefinite. `connection lost`: the callee fell silent; indefinite.
 * - `overloaded`, `unreachable`: rejected before it was handled; definite. `unsendable`: its body is not plain data;
 *   definite.
 * - `down`: the callee died; definite if it had not begun to handle the request.
 * - `internal`: a guarded handler threw; indefinite.
 * - the callee's own codes: definite from `reject`, indefinite from `failIndefinitely`.
 */
export interface Failure {
  readonly code: string
  readonly definite: boolean
  readonly detail: string
}

export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: Failure }

/**
 * Makes `instanceof` work across copies of this module. A thread that loads several actor bundles has one copy per
 * bundle. Without a shared symbol, a rejection from another copy would be mistaken for a successful reply.
 */
const rejectionBrand = Symbol.for('kabuki refusal')

/**
 * What a handler returns to fail a request. Create it with `reject` (nothing happened) or `failIndefinitely` (something
 * may have).
 */
export class Rejection {
  static {
    Object.defineProperty(Rejection.prototype, rejectionBrand, { value: true })
  }
  static [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && rejectionBrand in value
  }
  readonly code: string
  readonly detail: string
  readonly definite: boolean
  constructor(code: string, detail: string, definite = true) {
    this.code = code
    this.detail = detail
    this.definite = definite
  }
}

/** `real` is monotonic and never scaled. `cluster` is the cluster's wall clock, which can be scaled and advanced. */
export type Clock = 'monotonic' | 'cluster'
/**
 * Returns the value for the given clock. It is called in every turn, so it avoids `byClock[clock]`, which V8 would look
 * up afresh each time.
 */
export const selectByClock = <V>(byClock: Readonly<Record<Clock, V>>, clock: Clock): V =>
  clock === 'monotonic' ? byClock.monotonic : byClock.cluster

/**
 * A token from `ctx.defer()` for replying to a request in a later turn. It can be used once, and only by the
 * incarnation that created it.
 */
export interface DeferredReply<V> {
  readonly to: string
  readonly incarnation: number
  readonly id: number
  readonly replyType?: V
}

/** The producer's end of a stream. */
export interface Sink<I> {
  readonly id: number
  readonly to: string
  readonly open: boolean // False once the stream has ended, or the consumer has closed it or died.
  readonly credit: number // The number of further items that the consumer can accept.
  /** Returns false and does not take the item if there is no credit or the stream is closed. */
  push(item: I): boolean
  /** Ends the stream. The consumer receives `end`, or `failed` if a reason is given. */
  end(reason?: Rejection): void
}

/** The consumer's end of a stream. The producer can be at most `window` items ahead of what the consumer has read. */
export interface Source<I> {
  /**
   * Waits for items, the end of the stream or a failure. Returns `idle` if nothing arrives within `timeoutMs`.
   */
  next(timeoutMs?: number): Flow<StreamBatch<I>>
  close(): void
}

export type StreamBatch<I> =
  | { readonly kind: 'items'; readonly items: readonly I[] }
  | { readonly kind: 'idle' }
  | { readonly kind: 'end' }
  | { readonly kind: 'failed'; readonly error: Failure }

/**
 * Identifies a kind of port (an actor that does I/O for its owner) and its protocol. `ctx.port(kind)` returns the
 * actor's own instance.
 */
export interface PortKind<Q> {
  readonly name: string
  readonly [portProtocolBrand]?: Q
}

export interface SpawnOptions {
  /**
   * The thread to run the child in, as `machine/thread`. It is started if necessary. The default is the parent's
   * thread.
   */
  readonly thread?: string
}

/**
 * The interface through which an actor acts during a turn. Its methods record effects, which the host performs in order
 * after the handler returns. If the handler throws, its messages are not sent, and the actor fails unless it is
 * `guarded`.
 */
export interface Context<P, T extends string = never> {
  readonly self: Ref<P>
  /** The incarnation number, which changes at each restart. It is unique among all actors of the thread. */
  readonly incarnation: number
  /** The monotonic clock. It is never scaled, but an advance of the cluster clock makes it skip ahead too. */
  readonly nowMs: number
  /** `nowMs` without the time that advances have skipped. Use it to wait for a program outside the cluster. */
  readonly realMs: number
  /**
   * The cluster clock, in milliseconds since 1970. It can be scaled and advanced. Only a fault or a reset moves it
   * backwards.
   */
  readonly clusterMs: number
  random(): number // Each incarnation has a seeded generator, so the same seed reproduces the same run.
  tell<Q, K extends AskName<Q>>(to: Ref<Q>, type: K, ...body: MessageBody<Q, K>): void
  timer(name: T, clock: Clock, delayMs: number): void // Sets a timer, replacing any timer with the same name.
  cancel(name: T): void
  /**
   * Starts a child actor. It runs on this machine unless `name` has the form `machine/name`. The `down` hook is called
   * when the child exits.
   */
  spawn<Q extends Protocol<Q>, A>(name: string, actor: Actor<Q, A, any, any>, args: A, options?: SpawnOptions): Ref<Q>
  /** Asks an actor to stop. If it has a parent, the parent's `down` hook is called when it has exited. */
  stopActor(actor: string, reason: string): void
  /**
   * Monitors another actor. The `down` hook is called once when that actor exits, or immediately if it is not running.
   */
  monitor(actor: string): void
  demonitor(actor: string): void
  /** Fails all of this actor's open requests and streams to another actor with `connection lost`. */
  disconnect(actor: string): void
  /**
   * Returns whether another actor's machine acknowledges packets, as TCP would report. A paused actor's machine does,
   * but one that is cut off or has no power does not.
   */
  isAcknowledgedBy(actor: string): boolean
  port<Q>(kind: PortKind<Q>): Ref<Q>
  run(flow: Flow<void>): FlowHandle
  reply<V>(to: DeferredReply<V>, outcome: V | Rejection): void
  /**
   * Appends to this actor's journal and syncs it. Messages sent after this call leave only once the bytes are durable.
   * `segment` selects the journal segment, which is created if it is new.
   */
  save(bytes: Uint8Array, segment?: number): void
  /** How long the actor was suspended for its last save. This is 0 if the save blocked the whole thread instead. */
  readonly lastSaveWaitMs: number
  stop(reason: string): void
  /**
   * Publishes the actor's facts, such as its role, term and leader, for `kabuki status`. They replace the facts
   * published before.
   */
  show(facts: Readonly<Record<string, string | number | boolean>>): void
  log(event: string, fields?: Readonly<Record<string, unknown>>): void
  /** Why the current work is done. Each flow has its own value, and a message starts without one. */
  attribution: Attribution
  /** Whether the host keeps a history. If not, there is no need to compute entries. */
  readonly keepsHistory: boolean
  /** Adds an entry to the cluster's history. The default tier is `changes`. */
  record(entry: HistoryEntry, tier?: HistoryTier): void
  /** Records something that the actor did or observed. Returns the cause by which later changes refer to it. */
  recordDecision(object: string, action: string, why: Attribution): string
  /** Adds to what an inspection of this actor shows. Returns a function that undoes this. */
  onInspect(inspector: Inspector): () => void
}

/** A handle to a started flow. `cancel` stops the flow and runs its `finally` blocks. */
export interface FlowHandle {
  readonly done: boolean
  cancel(): void
}

/** The context of a message handler, which can also defer its reply or produce a stream. */
export interface HandlerContext<P, T extends string, V> extends Context<P, T> {
  readonly from: string // The sender's address.
  /** The time that remained until the caller's timeout when handling started. It is Infinity for `tell` and `open`. */
  readonly leftMs: number
  defer(): DeferredReply<V>
  stream(): Sink<V extends Stream<infer I> ? I : never>
}

// The brackets stop the conditional type from distributing over a reply type that is a union.
export type HandlerReturn<V> = [V] extends [Stream<infer I>]
  ? Sink<I> | Rejection | Flow<void | Rejection>
  : V | DeferredReply<V> | Rejection | Flow<V | Rejection>

/** A wait in an actor's work that a test may skip, such as the time before a pod's first probe. */
export interface Delay {
  /** The remaining time, on the cluster clock. */
  readonly inMs: number
  /** Continues at once, in a new turn. If absent, the delay can only be shortened by moving the clock. */
  readonly skip?: (() => void) | undefined
}

/** Extra actor state for observers. It changes too often to be published as facts, so it is read on demand. */
export interface ActorDetails {
  readonly facts: Readonly<Record<string, string | number | boolean>>
  /** The timeout that the actor is waiting for: when it is due on the actor's monotonic clock, and its total length. */
  readonly timeout?: { readonly dueMs: number; readonly lengthMs: number } | undefined
}

/**
 * The definition of an actor. `P` is its protocol, `A` its start arguments, `S` its state and `T` the names of its
 * timers.
 */
export interface Actor<P extends Protocol<P>, A, S, T extends string = never> {
  readonly name: string
  /** Creates the initial state. It runs again at each restart, without access to the previous state. */
  readonly init: (ctx: Context<P, T>, args: A) => S
  /**
   * The message handlers. Each returns a reply, a deferred reply, a rejection, a stream sink, or a flow that returns
   * the reply.
   */
  readonly on: {
    readonly [K in keyof P]: (
      ctx: HandlerContext<P, T, Reply<P, K>>,
      state: S,
      ...body: MessageBody<P, K>
    ) => HandlerReturn<Reply<P, K>>
  }
  readonly timers?: { readonly [K in T]: (ctx: Context<P, T>, state: S) => void }
  /** Called when a child or a monitored actor has exited. */
  readonly down?: (ctx: Context<P, T>, state: S, actor: string, reason: string) => void
  /** Called when the consumer of a sink has read items (`credit`) or has gone away (`closed`). */
  readonly sink?: (ctx: Context<P, T>, state: S, sink: Sink<any>, event: 'credit' | 'closed') => void
  /** Called once after the last message of a batch, before the thread waits for more work. */
  readonly settled?: (ctx: Context<P, T>, state: S) => void
  /**
   * Returns the actor's pending delays, other than those of its flows. It is called between turns and must have no side
   * effects.
   */
  readonly delays?: (ctx: Context<P, T>, state: S) => readonly Delay[]
  /** Returns extra state for an observer of the simulator. It is called between turns and must have no side effects. */
  readonly details?: (state: S) => ActorDetails
  /**
   * Returns the meter that the host tells of this incarnation's messages and saves. It is called once, after `init`.
   */
  readonly meter?: (state: S) => ActorMeter
  /** Returns the metrics that an experiment's `series` can record. It is called between turns, and has no effects. */
  readonly scrape?: (state: S) => readonly MetricFamily[]
  /** Called just before the actor is paused, unless its whole thread is. */
  readonly pausing?: (ctx: Context<P, T>, state: S) => void
  /** Called when the actor is asked to stop. It can still send messages and save. */
  readonly stopping?: (ctx: Context<P, T>, state: S, reason: string) => void
  /**
   * If set, the actor survives a handler that throws. The error is counted and logged, and the request fails with
   * `internal`. The actor's state must be consistent at every point where a handler can throw.
   */
  readonly guarded?: true
  /**
   * The capacity of the mailbox. When it is full, an `ask` is rejected with `overloaded` and a `tell` becomes a dead
   * letter.
   */
  readonly mailboxMax?: number
  /** The timers that run even in an idle cluster. An advance does not take them for retries. */
  readonly backgroundTimers?: readonly string[]
  /**
   * If set, an advance moves neither the monotonic clock of this actor nor that of its ports. It is for actors that
   * observe the cluster, and are not part of it.
   */
  readonly keepsRealTime?: true
  /** The kinds of port that the actor uses. The host loads them before it starts the actor. */
  readonly ports?: readonly PortKind<any>[]
}

/**
 * A flow is a generator for sequential work that spans several turns. Other turns can run at each `yield*`, so read the
 * state again after it.
 */
export type Flow<R> = Generator<FlowStep, R, any>

export type FlowStep =
  | {
      readonly step: 'ask'
      readonly to: string
      readonly type: string
      readonly body: unknown
      readonly timeoutMs: number
    }
  | {
      readonly step: 'open'
      readonly to: string
      readonly type: string
      readonly body: unknown
      readonly timeoutMs: number
      readonly window: number
    }
  | {
      readonly step: 'sleep'
      readonly clock: Clock
      readonly delayMs: number
      readonly kind?: 'delay' | 'backOff' | 'rateLimit'
    }
  | { readonly step: 'next'; readonly stream: number; readonly timeoutMs: number }
  | { readonly step: 'credit'; readonly sink: Sink<any> }
