// Lets a test send messages to the actors of a simulated world. The client is itself an actor, which runs the flows
// that it is given.
//
// Its messages cross the simulated network like any others, except those sent with `deliverDirectly`. A client on the
// `root` machine is not affected by faults, and neither are its messages.

import type { Reply } from '../actor/index.js'
import {
  type Actor,
  type AskName,
  ask,
  type Context,
  type Flow,
  type MessageBody,
  type Outcome,
  type Ref
} from '../actor/index.js'
import { SimEvent } from './timeline.js'
import type { World } from './world.js'

interface ClientProtocol {
  perform(work: (ctx: Context<ClientProtocol>) => void): void
}

/** Holds the result of a flow once the flow has finished. */
export interface PendingResult<R> {
  done: boolean
  value: R | undefined
}

export type ClientContext = Context<ClientProtocol>

const clientActor: Actor<ClientProtocol, void, null> = {
  name: 'client',
  init: () => null,
  mailboxMax: 1 << 20,
  on: {
    perform: (ctx, _state, work) => work(ctx)
  }
}

export class SimClient {
  readonly address: string
  readonly #world: World

  constructor(world: World, address: string, thread?: string) {
    this.#world = world
    this.address = address
    world.start(address, clientActor, undefined, thread)
  }

  /** Runs a flow as the client. */
  run<R>(work: (ctx: ClientContext) => Flow<R>): PendingResult<R> {
    const pending: PendingResult<R> = { done: false, value: undefined }
    function* flow(ctx: ClientContext): Flow<void> {
      pending.value = yield* work(ctx)
      pending.done = true
    }
    this.perform(ctx => void ctx.run(flow(ctx)))
    return pending
  }

  /** Runs `work` in a turn of the client actor. */
  perform(work: (ctx: ClientContext) => void): void {
    this.deliverDirectly(this.address, 'perform', work)
  }

  /** Delivers a message to an actor immediately, bypassing the network. */
  deliverDirectly(to: string, type: string, body?: unknown): void {
    const envelope = {
      kind: 'tell',
      from: this.address,
      to,
      incarnation: 0,
      id: 0,
      type,
      body,
      count: 0,
      stamp: 0
    } as const
    this.#world.threadOf(to)?.receive(new SimEvent(undefined, envelope, undefined))
  }

  tell<Q, K extends AskName<Q>>(to: Ref<Q>, type: K, ...body: MessageBody<Q, K>): void {
    this.perform(ctx => ctx.tell(to, type, ...body))
  }

  ask<Q, K extends AskName<Q>>(
    to: Ref<Q>,
    timeoutMs: number,
    type: K,
    ...body: MessageBody<Q, K>
  ): PendingResult<Outcome<Reply<Q, K>>> {
    return this.run(() => ask(to, timeoutMs, type, ...body))
  }

  /** Sends a request and runs the simulation until it succeeds or fails. */
  call<Q, K extends AskName<Q>>(
    to: Ref<Q>,
    timeoutMs: number,
    type: K,
    ...body: MessageBody<Q, K>
  ): Outcome<Reply<Q, K>> {
    const pending = this.ask(to, timeoutMs, type, ...body)
    const limitMs = this.#world.nowMs + timeoutMs + callGraceMs
    if (!this.#world.runUntil(() => pending.done, limitMs)) throw new Error(`${this.address} does not run`)
    return pending.value as Outcome<Reply<Q, K>>
  }
}

const callGraceMs = 1000 // Extra time for the client's thread to start and run its turns.
