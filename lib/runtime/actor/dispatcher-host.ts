// Defines the interface between a dispatcher and its host: the services that the host provides, and the events that it
// is notified of.

import type { Random } from '../std/index.js'
import type { HistoryEntry, HistoryTier } from '../trace/index.js'
import type { ActorFacts, AnyActor, Envelope, SpawnEffect } from './envelope.js'
import type { Clocks } from './pending-deadlines.js'

/** The reason for a turn that does not handle a message. */
export type TurnTrigger = 'start' | 'timer' | 'settled'

/**
 * Observes all messages that the actors of a thread send and handle. It is called for every message, so it must be fast
 * and must not throw.
 */
export interface Tracer {
  /**
   * Called when a message is sent. Returns the `stamp` that identifies the message when it is handled. If the envelope
   * already has a stamp, that stamp identifies its cause. Otherwise the cause is the last message that the sender
   * handled.
   */
  sent(envelope: Envelope): number
  /** Called at the start of the turn that handles the message. */
  handled(envelope: Envelope): void
  /**
   * Called at the start of a turn that handles no message. `cause` is the stamp of the message whose work the turn
   * continues after a wait, or whose handler started the actor. It is 0 if there is none.
   */
  turnStarted(address: string, trigger: TurnTrigger, cause: number): void
  /** Called when a message could not be delivered. */
  lost(envelope: Envelope): void
}

/** The services that a host provides to the actors of a thread. */
export interface DispatcherHost extends Clocks {
  /** This is read again for each message, because tracing can be switched on and off. */
  readonly tracer?: Tracer | undefined
  /**
   * Returns whether an envelope must go through `send` although its receiver is in this thread. It is set while a link
   * between machines has a fault.
   */
  readonly shouldDivert?: ((envelope: Envelope) => boolean) | undefined
  /** Returns false if the link between two actors is blocked, or if the receiver's machine has no power. */
  isAcknowledged?(from: string, to: string): boolean
  nextIncarnation(): number
  random(address: string): Random
  /**
   * Sends an envelope that the dispatcher does not deliver itself, usually to another thread. Returns false if the link
   * is full.
   */
  send(envelope: Envelope): boolean
  /**
   * Appends to an actor's journal and syncs it. A segment number above the latest one starts a new segment. Returns
   * true if the bytes are already durable, or false if the host will call `Dispatcher.completeSave` later. Throws if
   * the save fails.
   */
  save(address: string, incarnation: number, bytes: Uint8Array, segment: number): boolean
  /** Starts an actor in another thread. The parent receives a `down` envelope when that actor exits. */
  spawn(parent: string, spawn: SpawnEffect, thread: string): void
  /** Called when an actor other than a port is started in this thread. */
  onActorStarted?(address: string, actor: string, parent: string | undefined): void
  /** Called when an incarnation has exited. Its ports are closed, and its children in other threads are stopped. */
  onActorExited(address: string, incarnation: number, reason: string): void
  /** Called when an actor publishes new facts. */
  onFactsPublished?(address: string, facts: ActorFacts): void
  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void
  /** Adds an entry to the cluster's history. It is absent if the host keeps none. */
  readonly record?: ((address: string, entry: HistoryEntry, tier: HistoryTier) => void) | undefined
  /** Asks the host to drain the mailboxes soon, because a port has posted a message to itself from outside a turn. */
  scheduleDrain(): void
  /** Called before each message is handled. A host can use it to count turns and to pause the thread. */
  beforeTurn(): void
  /** Returns the implementation of a kind of port. Each actor that uses the port gets its own instance. */
  port(kind: string): PortFactory | undefined
  trace?(envelope: Envelope): void
}

/**
 * Creates a port. A port is an actor that the host provides, at the address `machine/actor:kind`, and it exits when its
 * owner does. A real port may do I/O in its handlers. It handles asynchronous events by sending itself a message with
 * `post`.
 */
export type PortFactory = (owner: string, post: (type: string, body: unknown) => void) => AnyActor

/**
 * Creates the port for an address, or returns an error message. An error thrown by the factory must reach the owner
 * instead of crashing the dispatcher.
 */
export function createPort(
  host: DispatcherHost,
  address: string,
  owner: string,
  post: Parameters<PortFactory>[1]
): AnyActor | string {
  try {
    return host.port(address.slice(owner.length + 1))?.(owner, post) ?? `no port ${address}`
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

export interface ActorMetrics {
  readonly address: string
  readonly actor: string
  readonly incarnation: number
  readonly mailbox: number
  readonly turns: number
  readonly busyMs: number
  readonly paused: boolean
  readonly facts: ActorFacts
}

export interface DispatcherCounters {
  deadLetters: number
  refused: number
  expired: number
  failures: number
}
