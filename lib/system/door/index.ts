// door: `kabuki/actors`. Write actors, say on which machines they run, and have them run on threads or in the simulator.
//
// Every name here is a promise for good; test/system/door.test.ts lists them.

import { Refusal as Declined } from '../../runtime/actor/index.js'
import type { Actor, Address, Answer, Body, Flow, Outcome, Refusal, System } from './contract.js'

export type { Actor, Address, Context, Facts, Flow, Outcome, Refusal, System } from './contract.js'
export { type Client, type Controller, defineController, type KubernetesObject } from './controller.js'

/** The default export of a file that `kabuki sim`, `kabuki run` and `kabuki playground` take. */
export const defineSystem = (system: System): System => system

/** An actor with the arguments of its `init`, for the `machines` of a system. */
export function start<Messages, Args, State, Timer extends string>(
  actor: Actor<Messages, Args, State, Timer>,
  ...args: undefined extends Args ? [args?: NoInfer<Args>] : [args: NoInfer<Args>]
): { readonly actor: object; readonly args: unknown } {
  return { actor, args: args[0] }
}

/**
 * Sends a message and waits for its answer, at most `timeoutMs`. It never throws: a failure is an outcome.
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

/** Waits so long, by this machine's clock: `yield* sleep(100)`. */
export function* sleep(delayMs: number): Flow {
  yield { step: 'sleep', clock: 'real', delayMs }
}

/** For a handler to return: the request fails, and its caller may rely on it that nothing was done. */
export const refuse = (code: string, detail = ''): Refusal => new Declined(code, detail) as unknown as Refusal

/** For a handler to return: the request fails, but may have taken effect, as when the handler's own `ask` timed out. */
export const doubt = (code: string, detail = ''): Refusal => new Declined(code, detail, false) as unknown as Refusal

/**
 * Runs a client's request, and records it as a read or a write of a key. The run fails unless all that was recorded is linearizable: each
 * operation seems to take effect at one moment between its start and its end, and a read returns the last value written before it.
 *
 * A read answers the value, or null if the key was never written. A write that fails without being `definite` may take effect at any later time.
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
