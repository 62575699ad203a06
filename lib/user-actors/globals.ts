// Replaces the host's clock, randomness, timers and I/O in a user's code. Calling one of these globals or reading its
// properties breaks a rule, but merely referring to it does not. This keeps ordinary code deterministic. It is not a
// sandbox: code that looks for the real globals can find them.

import { type Breach, rules } from './rules.js'

const clock = ['read the real clock', rules.clock] as const
const chance = ['used real randomness', rules.chance] as const
const timer = ['used a real timer', rules.timers] as const
const host = ['accessed the host', rules.host] as const
const promise = ['used a promise', rules.promises] as const

const all = (names: string, kind: readonly [string, string]) => names.split(' ').map(name => [name, kind] as const)

const forbidden = [
  ...all('performance Temporal', clock),
  ...all('crypto', chance),
  ...all('setTimeout setInterval setImmediate clearTimeout clearInterval clearImmediate requestAnimationFrame', timer),
  ...all('Promise queueMicrotask', promise),
  ...all('process Buffer fetch WebSocket XMLHttpRequest Worker MessageChannel BroadcastChannel AbortSignal navigator', host),
  ...all('Atomics SharedArrayBuffer WeakRef FinalizationRegistry Intl', host)
]
const globalObjects = ['globalThis', 'global', 'window', 'self']

/** The names of all globals that the compiler shadows in a user's code. */
export const globalNames: readonly string[] = [...forbidden.map(([name]) => name), ...globalObjects, 'Date', 'Math', 'console']

/** Returns the replacements that hold no state. They are slow to create, so all instances can share them. */
export function forbiddenGlobals(breach: Breach): object {
  const standIn = (name: string, [deed, rule]: readonly [string, string]): unknown => {
    const use = (): never => breach(`${deed} (${name})`, rule)
    const get = (_: unknown, key: PropertyKey): never => breach(`${deed} (${name}.${String(key)})`, rule)
    return new Proxy(class {}, { apply: use, construct: use, get, set: () => true })
  }
  return Object.fromEntries(forbidden.map(([name, kind]) => [name, standIn(name, kind)]))
}

export function globalsOf(shared: object, breach: Breach, log: (text: string) => void): object {
  const now = (name: string) => (): never => breach(`${clock[0]} (${name})`, clock[1])
  const say = (...values: unknown[]): void => log(values.map(textOf).join(' '))
  const globals: Record<string, unknown> = {
    __proto__: shared,
    Date: new Proxy(Date, {
      apply: now('Date()'),
      construct: (target, args, kind) => (args.length === 0 ? now('new Date()')() : Reflect.construct(target, args, kind)),
      get: (target, key) => (key === 'now' ? now('Date.now') : Reflect.get(target, key))
    }),
    Math: Object.create(Math, { random: { value: () => breach(`${chance[0]} (Math.random)`, chance[1]) } }),
    console: new Proxy({}, { get: () => say })
  }
  const globalObject = new Proxy(globals, {
    get: (_, key) => Reflect.get(key in globals ? globals : globalThis, key),
    set: (_, key) => breach(`changed the global ${String(key)}`, rules.shared)
  })
  for (const name of globalObjects) globals[name] = globalObject
  return globals
}

/** Formats any value for a log line or an error message. */
export function textOf(value: unknown): string {
  if (typeof value !== 'object' || value === null || value instanceof Error) return String(value)
  try {
    return JSON.stringify(value, (_, part) => (part instanceof Map || part instanceof Set ? [...part] : part))
  } catch {
    return '[object]' // The value contains a cycle or a bigint.
  }
}
