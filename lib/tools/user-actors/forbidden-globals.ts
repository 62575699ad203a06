// Replaces the host's clock, randomness, timers and I/O in a user's code. Using one of them breaks a rule of
// `rules.ts`, but merely referring to the global does not. The deterministic parts of `Date` and `Math` remain
// available. This keeps ordinary code deterministic. It is not a sandbox: code that looks for the real globals can find
// them.

import { rules, type ThrowViolation } from './determinism-rules.js'

const clock = ['read the real clock', rules.clock] as const
const randomness = ['used real randomness', rules.randomness] as const
const timer = ['used a real timer', rules.timers] as const
const host = ['accessed the host', rules.host] as const
const promise = ['used a promise', rules.promises] as const

const forbidAll = (names: string, kind: readonly [string, string]) =>
  names.split(' ').map(name => [name, kind] as const)

const forbidden = [
  ...forbidAll('performance Temporal', clock),
  ...forbidAll('crypto', randomness),
  ...forbidAll(
    'setTimeout setInterval setImmediate clearTimeout clearInterval clearImmediate requestAnimationFrame',
    timer
  ),
  ...forbidAll('Promise queueMicrotask', promise),
  ...forbidAll(
    'process Buffer fetch WebSocket XMLHttpRequest Worker MessageChannel BroadcastChannel AbortSignal navigator',
    host
  ),
  ...forbidAll('Atomics SharedArrayBuffer WeakRef FinalizationRegistry Intl', host)
]
const globalObjects = ['globalThis', 'global', 'window', 'self']

/** The names of all globals that the compiler shadows in a user's code. */
export const shadowedGlobalNames: readonly string[] = [
  ...forbidden.map(([name]) => name),
  ...globalObjects,
  'Date',
  'Math',
  'console'
]

/** Returns the replacements that hold no state. They are slow to create, so all instances can share them. */
export function createForbiddenGlobals(throwViolation: ThrowViolation): object {
  const createTrap = (name: string, [action, rule]: readonly [string, string]): unknown => {
    const use = (): never => throwViolation(`${action} (${name})`, rule)
    const get = (_: unknown, key: PropertyKey): never => throwViolation(`${action} (${name}.${String(key)})`, rule)
    return new Proxy(class {}, { apply: use, construct: use, get, set: () => true })
  }
  return Object.fromEntries(forbidden.map(([name, kind]) => [name, createTrap(name, kind)]))
}

export function createGlobals(shared: object, throwViolation: ThrowViolation, log: (text: string) => void): object {
  const clockTrap = (name: string) => (): never => throwViolation(`${clock[0]} (${name})`, clock[1])
  const logValues = (...values: unknown[]): void => log(values.map(formatUserValue).join(' '))
  const globals: Record<string, unknown> = {
    __proto__: shared,
    Date: new Proxy(Date, {
      apply: clockTrap('Date()'),
      construct: (target, args, kind) =>
        args.length === 0 ? clockTrap('new Date()')() : Reflect.construct(target, args, kind),
      get: (target, key) => (key === 'now' ? clockTrap('Date.now') : Reflect.get(target, key))
    }),
    Math: Object.create(Math, {
      random: { value: () => throwViolation(`${randomness[0]} (Math.random)`, randomness[1]) }
    }),
    console: new Proxy({}, { get: () => logValues })
  }
  const globalObject = new Proxy(globals, {
    get: (_, key) => Reflect.get(key in globals ? globals : globalThis, key),
    set: (_, key) => throwViolation(`changed the global ${String(key)}`, rules.shared)
  })
  for (const name of globalObjects) globals[name] = globalObject
  return globals
}

/** Formats any value for a log line or an error message. */
export function formatUserValue(value: unknown): string {
  if (typeof value !== 'object' || value === null || value instanceof Error) return String(value)
  try {
    return JSON.stringify(value, (_, child) => (child instanceof Map || child instanceof Set ? [...child] : child))
  } catch {
    return '[object]' // The value contains a cycle or a bigint.
  }
}
