// Validates what a user's file passes to `defineSystem`, and converts it to the form that hosts need.
//
// Guarantee: no field is silently ignored. Each error is one sentence with the file name and the path of the field.

import type { FaultName } from '../faults/index.js'
import type { RestartPolicy } from '../runtime/actor/index.js'
import type { Compiled } from './compiled.js'
import type { System } from './entry-point/index.js'
import { textOf } from './globals.js'
import { type CallListener, Instance } from './instance.js'
import { plainCopy } from './plain.js'
import { drawnName, faultNames, faultRefusal, forMsMin } from './schedule.js'

/** An `Actor` of `kabuki/actors`, without its type parameters. */
export interface UserActor {
  readonly init: (ctx: unknown, args: unknown, saved: unknown) => unknown
  readonly on?: Readonly<Record<string, (ctx: unknown, state: unknown, body: unknown) => unknown>>
  readonly timers?: Readonly<Record<string, (ctx: unknown, state: unknown) => unknown>>
}

export interface SystemMachine {
  readonly name: string
  readonly hasDisk: true
  /**
   * The child specs for the machine's supervisor. `args` is undefined because each incarnation reads its arguments from
   * the user's file.
   */
  readonly children: readonly { readonly address: string; readonly actor: string; readonly args: undefined; readonly thread: string }[]
}

export interface LoadedSystem {
  /** The name of the file that defines the system. */
  readonly name: string
  readonly compiled: Compiled
  readonly machines: readonly SystemMachine[]
  readonly addresses: readonly string[]
  readonly actors: ReadonlyMap<string, UserActor>
  readonly faults: readonly FaultName[]
  readonly forMs: number
  readonly settleMs: number
  readonly hasEventually: boolean
  readonly onCall?: CallListener
  /** Receives the `handlerKey` of each handler and timer that runs. */
  readonly ran?: Set<string>
}

/**
 * The supervisor restarts actors quickly and in practice never gives up, so that `eventually` tests the user's system
 * and not the supervisor.
 */
export const restartPolicy: Partial<RestartPolicy> = { delayMsMax: 500, restartsMax: 10_000 }

const ownPrefix = 'own:'
/** Returns the name of a user's actor in actor catalogs and traces. The prefix keeps a user's `store` distinct from kabuki's own. */
export const actorNameOf = (address: string): string => ownPrefix + address

export const handlerKey = (address: string, table: 'on' | 'timers', name: string): string => `${address} ${table}.${name}`

const lengthMsDefault = 5_000
/** The limit for `forMs` and for `settleMs`. Their sum stays within the duration that a playground link can encode. */
export const lengthMsMax = 600_000
const machinesMax = 32
const actorsMax = 256
const threadName = 'thread'
const namePattern = /^[a-z][a-z0-9-]{0,39}$/

type Fields = Readonly<Record<string, unknown>>
class Mistake extends Error {}

export function loadSystem(compiled: Compiled): LoadedSystem {
  const [{ name }] = compiled.files
  const { exported } = new Instance(compiled, () => {})
  try {
    return { name, compiled, ...read(exported, name) }
  } catch (error) {
    throw error instanceof Mistake ? new Error(`${name}: ${error.message}`) : error
  }
}

/** Requires a system that `loadSystem` has already validated. */
export function placedIn(exported: unknown, address: string): { readonly actor: UserActor; readonly args: unknown } {
  const [machine = '', name = ''] = address.split('/')
  return (exported as System).machines[machine]?.[name] as never
}

function read(exported: unknown, file: string): Omit<LoadedSystem, 'name' | 'compiled'> {
  if (isObject(exported) && 'reconcile' in exported) fail(`it is a controller, which joins a cluster: \`kabuki controller add ${file}\``)
  if (!isObject(exported) || !('machines' in exported))
    fail('it exports no system: end it with `export default defineSystem({ machines: … })`')
  const system = only(exported, 'the system', ['machines', 'faults', 'always', 'eventually', 'forMs', 'settleMs'])
  functions(system.always, 'always')
  functions(system.eventually, 'eventually')
  const actors = new Map<string, UserActor>()
  const machines = named(system.machines, 'machines', 'root').map(([machine, placed]): SystemMachine => {
    const children = named(placed, `machines.${machine}`, threadName).map(([name, one]) => {
      const address = `${machine}/${name}`
      actors.set(address, actorIn(one, address))
      return { address, actor: actorNameOf(address), args: undefined, thread: `${machine}/${threadName}` }
    })
    return { name: machine, hasDisk: true, children }
  })
  if (machines.length > machinesMax || actors.size > actorsMax)
    fail(`a system can have at most ${machinesMax} machines and ${actorsMax} actors`)
  const [forMs, settleMs] = [length('forMs', forMsMin, system.forMs), length('settleMs', 1, system.settleMs)]
  const hasEventually = Object.keys(system.eventually ?? {}).length > 0
  return { hasEventually, machines, actors, addresses: [...actors.keys()], faults: faultsIn(system.faults), forMs, settleMs }
}

function actorIn(placed: unknown, address: string): UserActor {
  if (!isObject(placed) || !isObject(placed.actor)) fail(`${address} must be an actor with its arguments: write start(actor, args)`)
  const actor = only(placed.actor, `the actor at ${address}`, ['init', 'on', 'timers'])
  if (typeof actor.init !== 'function') fail(`the actor at ${address} needs an init function, which creates its state`)
  functions(actor.on, `\`on\` of ${address}`)
  functions(actor.timers, `\`timers\` of ${address}`)
  plainCopy(placed.args, `${address} is started`, (deed, rule) => fail(`${deed}. ${rule}.`))
  return actor as unknown as UserActor
}

function faultsIn(faults: unknown): readonly FaultName[] {
  if (faults === undefined) return faultNames
  if (!Array.isArray(faults)) fail(`faults must be a list of names, such as ['kill', 'cut']`)
  for (const name of faults)
    if (!faultNames.includes(drawnName(name))) fail(`faults: ${faultRefusal(textOf(name)) ?? `${name} is not a fault: it ends faults`}`)
  return faults.map(drawnName)
}

function length(field: string, least: number, ms: unknown = lengthMsDefault): number {
  if (typeof ms === 'number' && Number.isInteger(ms) && ms >= least && ms <= lengthMsMax) return ms
  return fail(`${field} must be a whole number of milliseconds from ${least} to ${lengthMsMax}, not ${textOf(ms)}`)
}

function named(all: unknown, field: string, reserved: string): [string, unknown][] {
  const entries = isObject(all) ? Object.entries(all) : []
  if (entries.length === 0) fail(`${field} must be an object with at least one entry: machines: { a: { store: start(store) } }`)
  for (const [name] of entries) {
    if (name === reserved) fail(`${field}: kabuki uses the name ${reserved} itself, so choose another`)
    if (!namePattern.test(name))
      fail(
        `${field}: ${JSON.stringify(name)} is not a valid name. Use up to 40 lower-case letters, digits and dashes, starting with a letter`
      )
  }
  return entries
}

function functions(all: unknown, field: string): void {
  if (all === undefined) return
  if (!isObject(all)) fail(`${field} must be an object that maps names to functions`)
  for (const [name, one] of Object.entries(all)) if (typeof one !== 'function') fail(`${field}: ${JSON.stringify(name)} is not a function`)
}

function only(object: Fields, what: string, fields: readonly string[]): Fields {
  const other = Object.keys(object).find(key => !fields.includes(key))
  return other === undefined ? object : fail(`${what} has an unknown field ${JSON.stringify(other)}. The fields are ${fields.join(', ')}`)
}

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null && !Array.isArray(value)

function fail(text: string): never {
  throw new Mistake(text)
}
