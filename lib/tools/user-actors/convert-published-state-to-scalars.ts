// Converts between the facts that a user's actor publishes, which are JSON values, and the runtime's facts, which are
// scalars.
//
// Guarantee: traces and the dashboard get an array, an object or null as compact JSON text, and invariants get the
// original value.

import type { ActorFacts } from '../../runtime/actor/index.js'
import type { ThrowViolation } from './determinism-rules.js'

/** The facts that one actor publishes with `ctx.show`. Each is a JSON value. */
export type UserFacts = Readonly<Record<string, unknown>>

/**
 * The maximum JSON length of one array or object. It is limited because every change of a fact is copied, checked and
 * traced.
 */
const factLengthMax = 16_384

/**
 * Scalar facts keep the original values under this key, which is not enumerable and so does not reach a trace or
 * another thread.
 */
const sourceKey = Symbol('shown')

export function toScalarFacts(facts: UserFacts, throwViolation: ThrowViolation): ActorFacts {
  let scalars: Record<string, unknown> | undefined
  for (const name of Object.keys(facts)) {
    if (typeof facts[name] !== 'object') continue
    const text = JSON.stringify(facts[name])
    if (text.length > factLengthMax)
      throwViolation(
        `showed ${name} with ${text.length} characters of JSON`,
        `An array or object in ctx.show can have at most ${factLengthMax}: show a part of it, such as the last entries`
      )
    scalars ??= { ...facts }
    scalars[name] = text
  }
  return (scalars === undefined ? facts : Object.defineProperty(scalars, sourceKey, { value: facts })) as ActorFacts
}

/** Reverses `toScalarFacts`, for the same object on the same thread. */
export const toUserFacts = (scalars: ActorFacts): UserFacts =>
  (scalars as { readonly [sourceKey]?: UserFacts })[sourceKey] ?? scalars

/**
 * Returns whether a plain copy of `value` would equal `copy`, with keys in the same order. Most turns change no fact,
 * so this check usually saves a copy.
 */
export function isUnchanged(value: any, copy: any): boolean {
  if (typeof copy !== 'object' || copy === null) return value === copy
  if (Array.isArray(copy)) {
    if (!Array.isArray(value) || value.length !== copy.length) return false
    for (let at = 0; at < copy.length; at++) if (!isUnchanged(value[at], copy[at])) return false
    return true
  }
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) return false
  const keys = Object.keys(copy)
  let count = 0
  for (const key of Object.keys(value))
    if (value[key] !== undefined && (key !== keys[count++] || !isUnchanged(value[key], copy[key]))) return false
  return count === keys.length
}

export function deepFreeze<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value
  for (const child of Array.isArray(value) ? value : Object.values(value))
    if (typeof child === 'object') deepFreeze(child)
  return Object.freeze(value)
}
