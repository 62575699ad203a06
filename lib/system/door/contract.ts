// Contract of `kabuki/actors`: what an actor of a user is, and a system of them. Types only.
//
// Every name here is a promise for good. So it imports nothing, and is narrower than lib/runtime/actor/contract.ts, which may change.

declare const accepts: unique symbol
declare const refusal: unique symbol

/**
 * Where an actor lives: `'machine/actor'`, a string. `Messages` says what that actor accepts, so that `ask` and `tell` are checked. A message
 * to an address where the system has no actor, or one without a handler for it, fails the run.
 */
export type Address<Messages> = string & { readonly [accepts]?: Messages }

/**
 * Work that waits: a generator function, with `yield*` where other code has `await`. Each `yield*` ends a turn. The actor handles other
 * messages meanwhile, so its state may have changed when the flow goes on.
 */
export type Flow<Result = void> = Generator<unknown, Result, any>

/** What came of an `ask`. */
export type Outcome<Value> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false
      readonly error: {
        /** `timeout`, `down` (it died), `unreachable` (it does not run), `overloaded`, or what it gave to `refuse` or `doubt`. */
        readonly code: string
        /** True: the request took no effect, and never will. False: it may have, or may yet. A timeout is never definite. */
        readonly definite: boolean
        readonly detail: string
      }
    }

/** What a handler returns instead of an answer. `refuse` and `doubt` make one. */
export interface Refusal {
  readonly [refusal]: true
}

export type Body<Handler> = Handler extends (...body: infer All) => unknown ? All : never
export type Answer<Handler> = Handler extends (...body: never[]) => infer Value ? Value : never

/**
 * All that an actor can do. Its methods note what is to be done, and it is done in that order when the turn ends.
 *
 * What is sent or saved is copied, and must be plain data, as JSON has it: null, booleans, finite numbers, strings, arrays and objects.
 */
export interface Context<State = any, Timer extends string = string> {
  /** This actor's address. */
  readonly self: Address<any>
  /** Who sent the message that is being handled; otherwise `self`. */
  readonly from: Address<any>
  /** This machine's clock, in milliseconds. It never runs back, but it begins anywhere: do not compare the clocks of two machines. */
  readonly nowMs: number
  /** From 0 up to 1, as `Math.random()`, but drawn from the seed of the run. */
  random(): number
  /** Sends a message and waits for nothing. Nobody is told if it is lost. */
  tell<Messages, Type extends keyof Messages & string>(to: Address<Messages>, type: Type, ...body: Body<Messages[Type]>): void
  /** Has that function of the actor's `timers` called once, after so long. Setting a timer again replaces it. */
  timer(name: Timer, delayMs: number): void
  /** Starts a flow, which runs until it returns or the actor dies. */
  run(flow: Flow<unknown>): void
  /**
   * Writes that part of the state to disk, in place of all that was saved before. The next `init` gets it. What the turn sends, answers
   * or shows after this call takes effect only once it is on disk.
   */
  save(state: Partial<State>): void
  /** What invariants and the page see of this actor, in place of what it showed before. It is gone when the actor dies. */
  show(facts: { readonly [name: string]: string | number | boolean | undefined }): void
  /** A line for the page, and for `kabuki sim` of one seed. */
  log(text: string): void
}

/**
 * An actor has a state that nobody else can touch, and handles one message or timer at a time. Each such call is a turn.
 *
 * - `Messages`: an interface with a method for each message, such as `put(body: { value: number }): boolean`. It takes at most one
 *   argument, and returns the answer.
 * - `Args`: what `start` hands to `init`.
 * - `State`: what `init` returns. Handlers change it in place.
 * - `Timer`: the names of its timers, if the compiler is to check them.
 */
export interface Actor<Messages = object, Args = void, State = void, Timer extends string = string> {
  /** Makes the state: at the start, and again after each death. `saved` is what the actor last gave to `ctx.save`, if anything. */
  readonly init: (ctx: Context<State, Timer>, args: Args, saved: Partial<State> | undefined) => State
  /** A handler returns its answer or a `Refusal`. One that has to wait is a flow; it runs to its end even if the caller gives up. */
  readonly on: {
    readonly [Type in keyof Messages]: (
      ctx: Context<State, Timer>,
      state: State,
      ...body: Body<Messages[Type]>
    ) => Answer<Messages[Type]> | Refusal | Flow<Answer<Messages[Type]> | Refusal>
  }
  /** What `ctx.timer` names. Each may be a flow. */
  readonly timers?: { readonly [Name in Timer]: (ctx: Context<State, Timer>, state: State) => void }
}

/** What each actor shows, by its address. Of one that is down, or has shown nothing, it is `{}`. */
export interface Facts {
  readonly [address: string]: { readonly [name: string]: string | number | boolean | undefined }
}

/** Actors on machines, what may go wrong, and what must hold anyway. */
export interface System {
  /** By machine and by name: `{ a: { store: start(store) } }` runs an actor at `a/store`. A supervisor starts again what dies. */
  readonly machines: { readonly [machine: string]: { readonly [name: string]: { readonly actor: object; readonly args: unknown } } }
  /** The faults that a seed draws from. Default: all of these. */
  readonly faults?: readonly (
    | 'kill'
    | 'pause'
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
  /** By name, what must be true at every moment. */
  readonly always?: { readonly [name: string]: (facts: Facts) => boolean }
  /**
   * By name, what must be true once the faults are over: at some moment in the second half of `settleMs`, while all actors run.
   * `atHealing` has the facts of the moment when the faults ended, to tell whether there was progress since. An actor may have been down then.
   */
  readonly eventually?: { readonly [name: string]: (facts: Facts, atHealing: Facts) => boolean }
  /** How long faults strike. Default: 5,000. */
  readonly forMs?: number
  /** How long the run goes on after all faults are healed. Default: 5,000. */
  readonly settleMs?: number
}
