// Shell: what a host provides to the actors of a thread, and what it can be told of them.

import type { Random } from '../std/index.js'
import type { AnyActor, Envelope, Facts, SpawnEffect } from './envelope.js'
import type { Clocks } from './waits.js'

/** Why a turn begins that handles no message. */
export type Occasion = 'start' | 'timer' | 'settled'

/** Who listens to all that the actors of a thread tell each other. It is asked at every message: it must be quick, and must not throw. */
export interface Tracer {
  /**
   * That message goes its way. Answers its `stamp`, by which whoever handles it knows it again. The one that it has so far, if any, is that of
   * its cause; else it comes of what its sender handled last.
   */
  sent(envelope: Envelope): number
  /** The turn begins that handles it. */
  handled(envelope: Envelope): void
  /** Another turn of that actor begins. `cause`: the stamp of the message that had the timer set, or the actor started; 0: none that is known. */
  began(address: string, occasion: Occasion, cause: number): void
  /** It reached nobody. */
  lost(envelope: Envelope): void
}

/** What a host provides to the actors of a thread. */
export interface Shell extends Clocks {
  /** Looked at anew for each message: it may come and go. */
  readonly tracer?: Tracer | undefined
  /** While a link between machines has a fault: whether an envelope must go through `send`, though its receiver is in this thread. */
  readonly diverts?: ((envelope: Envelope) => boolean) | undefined
  newLife(): number
  random(address: string): Random
  /** Takes an envelope to another thread, or to a port. False: refused (the way there is full). */
  send(envelope: Envelope): boolean
  /** Appends and syncs; a segment number over the last one begins that segment. True: durable now. False: `saved` will be called. Throws if it failed. */
  save(address: string, life: number, bytes: Uint8Array, segment: number): boolean
  /** Starts an actor in another thread; its parent hears of its death by a `down` envelope. */
  spawn(parent: string, spawn: SpawnEffect, thread: string): void
  /** An actor of this thread started another here. */
  started?(address: string, actor: string, parent: string | undefined): void
  /** That life is over: its ports close, children elsewhere are stopped. */
  ended(address: string, life: number, reason: string): void
  /** What an actor shows of itself changed. */
  shown?(address: string, facts: Facts): void
  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void
  /** A port has a message for itself from outside any turn: the host is to drain soon. */
  posted(): void
  /** Called before every turn: where a host counts, and holds the thread still. */
  beforeTurn(): void
  /** The implementation of a kind of port; each actor that uses it gets an instance of its own. */
  port(kind: string): PortFactory | undefined
  trace?(envelope: Envelope): void
}

/**
 * A port is an actor of the host's own, `machine/actor:kind`, that lives and dies with the life of its owner. A real one
 * may do I/O in its handlers; what happens outside a turn it brings back through `post`, as a message to itself.
 */
export type PortFactory = (owner: string, post: (type: string, body: unknown) => void) => AnyActor

/** The port at that address, or why there is none. What its factory throws must reach the owner, and must not unwind the dispatcher. */
export function portAt(shell: Shell, address: string, owner: string, post: Parameters<PortFactory>[1]): AnyActor | string {
  try {
    return shell.port(address.slice(owner.length + 1))?.(owner, post) ?? `no port ${address}`
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

export interface ActorMetrics {
  readonly address: string
  readonly actor: string
  readonly life: number
  readonly mailbox: number
  readonly turns: number
  readonly busyMs: number
  readonly paused: boolean
  readonly facts: Facts
}

export interface Counters {
  deadLetters: number
  refused: number
  expired: number
  failures: number
}
