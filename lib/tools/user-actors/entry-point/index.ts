// The entry point of `kabuki/actors`, for writing actors that run on threads or in the simulator. Every name here must
// stay compatible; test/unit/tools/user-actors/entry-point.test.ts lists them.

import { Rejection as Declined } from '../../../runtime/actor/index.js'
import type { Actor, Address, Answer, Body, Flow, Outcome, Refusal, System } from './public-actor-api.js'

export { type Client, type Controller, defineController, type KubernetesObject } from './controller.js'
export type { Actor, Address, Context, Facts, Flow, Outcome, Refusal, System } from './public-actor-api.js'

/**
 * Defines a system. Make it the default export of the file that you pass to `kabuki sim`, `kabuki run` or
 * `kabuki playground`.
 */
export const defineSystem = (system: System): System => system

/** Pairs an actor with the arguments for its `init`. Use it in the `machines` of a system. */
export function start<Messages, Args, State, Timer extends string>(
  actor: Actor<Messages, Args, State, Timer>,
  ...args: undefined extends Args ? [args?: NoInfer<Args>] : [args: NoInfer<Args>]
): { readonly actor: object; readonly args: unknown } {
  return { actor, args: args[0] }
}

/**
 * Sends a message and waits up to `timeoutMs` for the response. It never throws: a failure is returned as an outcome.
 *
 * @example
 * const got = yield* ask(store, 200, 'get', { key: 'x' })
 * if (got.ok) ctx.log(`x is ${got.value}`)
 */
export function* ask<Messages, Type extends keyof Messages & string>(
  to: Address<Messages>,
  timeoutMs: number,
  type: Type,
  ...body: Body<Messages[Type]>
): Flow<Outcome<Answer<Messages[Type]>>> {
  return yield { step: 'ask', to, type, body: body[0], timeoutMs }
}

/** Waits for the given time on this machine's clock: `yield* sleep(100)`. */
export function* sleep(delayMs: number): Flow {
  yield { step: 'sleep', clock: 'monotonic', delayMs }
}

/**
 * Waits until a condition on this actor's state is true, and returns true. Returns false if `timeoutMs` passes first.
 *
 * The condition is checked at once and after each turn of the actor, so it must only read the state: the passing of
 * time does not wake it. If the result is true, the condition still holds when the flow continues.
 *
 * @example
 * if (!(yield* until(() => state.commit >= index, 500))) return doubt('timeout')
 */
export function* until(condition: () => boolean, timeoutMs: number): Flow<boolean> {
  const result: boolean | (() => never) = yield { step: 'until', condition, timeoutMs }
  // To report a rule violation, the adapter passes a function that throws. Calling it here puts the user's line in the
  // stack trace.
  return typeof result === 'function' ? result() : result
}

/** Return this from a handler to fail the request definitely: the caller can rely on it having had no effect. */
export const refuse = (code: string, detail = ''): Refusal => new Declined(code, detail) as unknown as Refusal

/**
 * Return this from a handler if the request failed but may have taken effect, for example when the handler's own `ask`
 * timed out.
 */
export const doubt = (code: string, detail = ''): Refusal => new Declined(code, detail, false) as unknown as Refusal

/**
 * Runs a client's request and records it as a read or write of a key. The run fails unless the recorded history is
 * linearizable: each operation appears to take effect at one moment between its start and end, and a read returns the
 * last value written before it.
 *
 * A read must return the value, or null if the key was never written. A write whose failure is not `definite` may take
 * effect later.
 *
 * @example
 * yield* record({ write: 'x', value: 7 }, ask(store, 200, 'put', { key: 'x', value: 7 }))
 * yield* record({ read: 'x' }, ask(store, 200, 'get', { key: 'x' }))
 */
export function* record<Value>(
  operation: { readonly read: string } | { readonly write: string; readonly value: unknown },
  request: Flow<Outcome<Value>>
): Flow<Outcome<Value>> {
  const id: unknown = yield { step: 'invoke', operation, request }
  const outcome = yield* request
  yield { step: 'return', id, outcome }
  return outcome
}
