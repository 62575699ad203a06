// Converts between the facts that a user's actor publishes, which are JSON values, and the runtime's facts, which are
// scalars.
//
// Guarantee: traces and the dashboard get an array, an object or null as compact JSON text, and invariants get the
// original value.

import type { Facts } from '../runtime/actor/index.js'
import type { Breach } from './rules.js'

/** The facts that one actor publishes with `ctx.show`. Each is a JSON value. */
export type Shown = Readonly<Record<string, unknown>>

/** The maximum JSON length of one array or object. It is limited because every change of a fact is copied, checked and traced. */
const factLengthMax = 16_384

/** Scalar facts keep the original values under this key, which is not enumerable and so does not reach a trace or another thread. */
const source = Symbol('shown')

export function scalarsOf(shown: Shown, breach: Breach): Facts {
  let scalars: Record<string, unknown> | undefined
  for (const name of Object.keys(shown)) {
    if (typeof shown[name] !== 'object') continue
    const text = JSON.stringify(shown[name])
    if (text.length > factLengthMax)
      breach(
        `showed ${name} with ${text.length} characters of JSON`,
        `An array or object in ctx.show can have at most ${factLengthMax}: show a part of it, such as the last entries`
      )
    scalars ??= { ...shown }
    scalars[name] = text
  }
  return (scalars === undefined ? shown : Object.defineProperty(scalars, source, { value: shown })) as Facts
}

/** Reverses `scalarsOf`, for the same object on the same thread. */
export const shownOf = (scalars: Facts): Shown => (scalars as { readonly [source]?: Shown })[source] ?? scalars

/**
 * Returns whether a plain copy of `given` would equal `copy`, with keys in the same order. Most turns change no fact,
 * so this check usually saves a copy.
 */
export function isUnchanged(given: any, copy: any): boolean {
  if (typeof copy !== 'object' || copy === null) return given === copy
  if (Array.isArray(copy)) {
    if (!Array.isArray(given) || given.length !== copy.length) return false
    for (let at = 0; at < copy.length; at++) if (!isUnchanged(given[at], copy[at])) return false
    return true
  }
  if (typeof given !== 'object' || given === null) return false
  const prototype: unknown = Object.getPrototypeOf(given)
  if (prototype !== Object.prototype && prototype !== null) return false
  const keys = Object.keys(copy)
  let count = 0
  for (const key of Object.keys(given))
    if (given[key] !== undefined && (key !== keys[count++] || !isUnchanged(given[key], copy[key]))) return false
  return count === keys.length
}

export function deepFrozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value
  for (const part of Array.isArray(value) ? value : Object.values(value)) if (typeof part === 'object') deepFrozen(part)
  return Object.freeze(value)
}
