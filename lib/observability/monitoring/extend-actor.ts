// Adds handlers and state to an actor's definition, without changing the actor.
//
// The result is still one actor, with one mailbox and one incarnation. So its endpoint closes when it dies, and does
// not respond while it is paused or waits for its disk.
//
// An actor without the argument `metrics` only measures. It then has no endpoint, and sends no further message.

import type { Actor, ActorMeter, Context, HandlerContext, PortKind } from '../../runtime/actor/index.js'
import type { MetricFamily } from '../../runtime/std/index.js'

export type AnyContext = Context<any, string>

/** An actor with any protocol and any timers. */
export type Extensible<S, A = any> = Omit<Actor<any, A, S, any>, 'on' | 'timers'> & {
  readonly on: any
  readonly timers?: any
}

/** `A` and `S` are the arguments and the state of the actor, and `E` is the state that the extension adds. */
export interface Extension<A, S, E> {
  readonly ports?: readonly PortKind<unknown>[]
  /** Runs in the actor's first turn, after its own `init`. */
  readonly init: (ctx: AnyContext, state: S, args: A) => E
  readonly on?: Readonly<Record<string, (ctx: HandlerContext<any, string, unknown>, added: E, body: never) => unknown>>
  /** These are background timers, for which an advance of the cluster's clock does not wait. */
  readonly timers?: Readonly<Record<string, (ctx: AnyContext, added: E) => void>>
  /** Runs after the actor's own `settled`. */
  readonly settled?: (added: E) => void
  readonly meter?: (added: E) => ActorMeter
  readonly scrape?: (added: E) => readonly MetricFamily[]
}

export function extendActor<A, S extends object, E>(
  actor: Extensible<S>,
  extension: Extension<A, S, E>
): Extensible<S, A> {
  const { ports = [], on = {}, timers = {}, settled, meter, scrape } = extension
  // The actor's own handlers receive their state unchanged, so the added state is kept beside it.
  const addedByState = new WeakMap<S, E>()
  const addedTo = (state: S): E => addedByState.get(state) as E
  const adapt = (handlers: Readonly<Record<string, (ctx: any, added: E, body: never) => unknown>>) =>
    Object.fromEntries(
      Object.entries(handlers).map(([name, handler]) => [
        name,
        (ctx: unknown, state: S, body: unknown) => handler(ctx, addedTo(state), body as never)
      ])
    )
  return {
    ...actor,
    ports: [...(actor.ports ?? []), ...ports],
    backgroundTimers: [...(actor.backgroundTimers ?? []), ...Object.keys(timers)],
    init(ctx, args) {
      const state = actor.init(ctx, args)
      addedByState.set(state, extension.init(ctx, state, args))
      return state
    },
    on: { ...actor.on, ...adapt(on) },
    timers: { ...actor.timers, ...adapt(timers) },
    ...(settled && {
      settled(ctx: AnyContext, state: S) {
        actor.settled?.(ctx, state)
        settled(addedTo(state))
      }
    }),
    ...(scrape && { scrape: (state: S) => scrape(addedTo(state)) }),
    ...(meter && { meter: (state: S) => meter(addedTo(state)) })
  }
}
