// The public types of `kabuki/actors`: a user's actor, and a system of actors. Every name here must stay compatible, so
// the file imports nothing and exposes less than lib/runtime/actor/actor-definition.ts, which may change.

declare const accepts: unique symbol
declare const refusal: unique symbol

/**
 * An actor's address: the string `'machine/actor'`. `Messages` lists the messages that the actor accepts, so that `ask`
 * and `tell` are type-checked. The run fails if a message is sent to an unknown address, or to an actor that has no
 * handler for it.
 */
export type Address<Messages> = string & { readonly [accepts]?: Messages }

/**
 * Asynchronous work, written as a generator function with `yield*` in place of `await`. Each wait ends the current
 * turn. The actor handles other messages meanwhile, so its state may have changed when the flow continues.
 */
export type Flow<Result = void> = Generator<unknown, Result, any>

/** The result of an `ask`. */
export type Outcome<Value> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false
      readonly error: {
        /**
         * `timeout`, `down` (the receiver died), `unreachable` (it is not running), `overloaded`, or the code given to
         * `refuse` or `doubt`.
         */
        readonly code: string
        /**
         * True if the request had no effect and never will. If false, it may have taken effect or may later. A timeout
         * is never definite.
         */
        readonly definite: boolean
        readonly detail: string
      }
    }

/** An error that a handler returns instead of a response. Create one with `refuse` or `doubt`. */
export interface Refusal {
  readonly [refusal]: true
}

export type Body<Handler> = Handler extends (...body: infer All) => unknown ? All : never
export type Answer<Handler> = Handler extends (...body: never[]) => infer Value ? Value : never

/**
 * Everything that an actor can do. The methods queue their effects, which are applied in order when the turn ends.
 *
 * Values that you send or save are copied, and must be plain JSON data: null, booleans, finite numbers, strings, arrays
 * and objects.
 */
export interface Context<State = any, Timer extends string = string> {
  /** This actor's address. */
  readonly self: Address<any>
  /** The sender of the current message, or `self` if no message is being handled. */
  readonly from: Address<any>
  /**
   * This machine's monotonic clock, in milliseconds. Its origin is arbitrary, so do not compare the clocks of two
   * machines.
   */
  readonly nowMs: number
  /** Like `Math.random()`, but derived from the run's seed. */
  random(): number
  /** Sends a message without waiting for a response. The sender is not notified if it is lost. */
  tell<Messages, Type extends keyof Messages & string>(
    to: Address<Messages>,
    type: Type,
    ...body: Body<Messages[Type]>
  ): void
  /** Calls the named function in the actor's `timers` once, after the delay. Setting a timer again replaces it. */
  timer(name: Timer, delayMs: number): void
  /** Starts a flow, which runs until it returns or the actor dies. */
  run(flow: Flow<unknown>): void
  /**
   * Writes the given part of the state to disk, replacing everything saved before. The next `init` receives it.
   * Anything that the turn sends, returns or shows after this call takes effect only once the data is on disk.
   */
  save(state: Partial<State>): void
  /**
   * Publishes facts for invariants and the dashboard, replacing the previous ones. They are cleared when the actor
   * dies. A fact is a JSON value, and is copied. An array or object can have up to 16,384 characters as JSON.
   */
  show(facts: { readonly [name: string]: string | number | boolean | object | null | undefined }): void
  /** Logs a line, which the dashboard shows and `kabuki sim` prints for a single seed. */
  log(text: string): void
}

/**
 * An actor has private state, and handles one message or timer at a time. Each such call is a turn.
 *
 * - `Messages`: an interface with a method for each message, such as `put(body: { value: number }): boolean`. It takes
 *   at most one argument, and returns the response.
 * - `Args`: the value that `start` passes to `init`.
 * - `State`: the value that `init` returns. Handlers modify it in place.
 * - `Timer`: the names of the timers, if you want them type-checked.
 */
export interface Actor<Messages = object, Args = void, State = void, Timer extends string = string> {
  /**
   * Creates the state, at the first start and after each restart. `saved` is the last value passed to `ctx.save`, if
   * any.
   */
  readonly init: (ctx: Context<State, Timer>, args: Args, saved: Partial<State> | undefined) => State
  /**
   * Each handler returns a response or a `Refusal`. A handler that waits is a flow, and runs to completion even if the
   * caller times out.
   */
  readonly on: {
    readonly [Type in keyof Messages]: (
      ctx: Context<State, Timer>,
      state: State,
      ...body: Body<Messages[Type]>
    ) => Answer<Messages[Type]> | Refusal | Flow<Answer<Messages[Type]> | Refusal>
  }
  /** The functions that `ctx.timer` can schedule. Each may be a flow. */
  readonly timers?: { readonly [Name in Timer]: (ctx: Context<State, Timer>, state: State) => void }
}

/**
 * The facts that each actor publishes with `ctx.show`, by address. An actor that is down or has published nothing has
 * `{}`. Arrays and objects are frozen.
 */
export interface Facts {
  readonly [address: string]: { readonly [name: string]: any }
}

/** A distributed system: actors on machines, the faults to inject, and the invariants that must hold. */
export interface System {
  /**
   * Actors by machine and name: `{ a: { store: start(store) } }` runs an actor at `a/store`. A supervisor restarts
   * actors that die.
   */
  readonly machines: {
    readonly [machine: string]: { readonly [name: string]: { readonly actor: object; readonly args: unknown } }
  }
  /** The faults that may be injected. Default: all of them. */
  readonly faults?: readonly (
    | 'kill'
    | 'pause'
    | 'partition'
    | 'cut'
    | 'slow'
    | 'lose'
    | 'duplicate'
    | 'reorder'
    | 'drift'
    | 'jump'
    | 'slow-disk'
    | 'fill-disk'
    | 'fail-disk'
  )[]
  /** Named invariants that must hold at every moment. */
  readonly always?: { readonly [name: string]: (facts: Facts) => boolean }
  /**
   * Named conditions that must hold after the faults end: at some moment in the second half of `settleMs`, while all
   * actors are running. Use `atHealing`, the facts from when the faults ended, to check for progress. An actor may have
   * been down at that time.
   */
  readonly eventually?: { readonly [name: string]: (facts: Facts, atHealing: Facts) => boolean }
  /** How long faults are injected, in milliseconds. Default: 5,000. */
  readonly forMs?: number
  /** How long the run continues after all faults are healed, in milliseconds. Default: 5,000. */
  readonly settleMs?: number
}
