// Validates what a user's file passes to `defineSystem`, and converts it to the form that hosts need.
//
// Guarantee: no field is silently ignored. Each error message names the file and says what is wrong.

import type { FaultName } from '../../faults/index.js'
import type { RestartPolicy } from '../../runtime/actor/index.js'
import type { CompiledModule } from './compiled-module.js'
import { copyPlainData } from './copy-plain-data.js'
import type { System } from './entry-point/index.js'
import { canonicalFaultName, faultNames, forMsMin, unsupportedFaultMessage } from './fault-schedule.js'
import { formatUserValue } from './forbidden-globals.js'
import { type CallListener, ModuleInstance } from './module-instance.js'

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
  readonly children: readonly {
    readonly address: string
    readonly actor: string
    readonly args: undefined
    readonly thread: string
  }[]
}

export interface LoadedSystem {
  /** The name of the file that defines the system. */
  readonly name: string
  readonly compiled: CompiledModule
  readonly machines: readonly SystemMachine[]
  readonly addresses: readonly string[]
  readonly actors: ReadonlyMap<string, UserActor>
  readonly faults: readonly FaultName[]
  readonly forMs: number
  readonly settleMs: number
  readonly hasEventually: boolean
  readonly onCall?: CallListener
  /** Receives the `handlerKey` of each handler and timer that runs. */
  readonly executedHandlers?: Set<string>
}

/**
 * The supervisor restarts actors quickly and in practice never gives up, so that `eventually` tests the user's system
 * and not the supervisor.
 */
export const restartPolicy: Partial<RestartPolicy> = { delayMsMax: 500, restartsMax: 10_000 }

const userActorPrefix = 'own:'
/**
 * Returns the name of a user's actor in actor catalogs and traces. The prefix keeps a user's `store` distinct from
 * kabuki's own.
 */
export const actorNameOf = (address: string): string => userActorPrefix + address

export const handlerKey = (address: string, table: 'on' | 'timers', name: string): string =>
  `${address} ${table}.${name}`

const durationMsDefault = 5_000
/** The limit for `forMs` and for `settleMs`. Their sum stays within the duration that a playground link can encode. */
export const durationMsMax = 600_000
const machinesMax = 32
const actorsMax = 256
const threadName = 'thread'
const namePattern = /^[a-z][a-z0-9-]{0,39}$/

type Fields = Readonly<Record<string, unknown>>
class DefinitionError extends Error {}

export function loadSystem(compiled: CompiledModule): LoadedSystem {
  const [{ name }] = compiled.files
  const { exported } = new ModuleInstance(compiled, () => {})
  try {
    return { name, compiled, ...parseSystem(exported, name) }
  } catch (error) {
    throw error instanceof DefinitionError ? new Error(`${name}: ${error.message}`) : error
  }
}

/** Requires a system that `loadSystem` has already validated. */
export function findActorSpec(
  exported: unknown,
  address: string
): { readonly actor: UserActor; readonly args: unknown } {
  const [machine = '', name = ''] = address.split('/')
  return (exported as System).machines[machine]?.[name] as never
}

function parseSystem(exported: unknown, file: string): Omit<LoadedSystem, 'name' | 'compiled'> {
  if (isObject(exported) && 'reconcile' in exported)
    fail(`it is a controller, which joins a cluster: \`kabuki controller add ${file}\``)
  if (!isObject(exported) || !('machines' in exported))
    fail('it exports no system: end it with `export default defineSystem({ machines: … })`')
  const system = rejectUnknownFields(exported, 'the system', [
    'machines',
    'faults',
    'always',
    'eventually',
    'forMs',
    'settleMs'
  ])
  checkFunctionTable(system.always, 'always')
  checkFunctionTable(system.eventually, 'eventually')
  const actors = new Map<string, UserActor>()
  const machines = parseNamedEntries(system.machines, 'machines', 'root').map(([machine, specs]): SystemMachine => {
    const children = parseNamedEntries(specs, `machines.${machine}`, threadName).map(([name, value]) => {
      const address = `${machine}/${name}`
      actors.set(address, parseActor(value, address))
      return { address, actor: actorNameOf(address), args: undefined, thread: `${machine}/${threadName}` }
    })
    return { name: machine, hasDisk: true, children }
  })
  if (machines.length > machinesMax || actors.size > actorsMax)
    fail(`a system can have at most ${machinesMax} machines and ${actorsMax} actors`)
  const [forMs, settleMs] = [
    parseDuration('forMs', forMsMin, system.forMs),
    parseDuration('settleMs', 1, system.settleMs)
  ]
  const hasEventually = Object.keys(system.eventually ?? {}).length > 0
  return {
    hasEventually,
    machines,
    actors,
    addresses: [...actors.keys()],
    faults: parseFaults(system.faults),
    forMs,
    settleMs
  }
}

function parseActor(spec: unknown, address: string): UserActor {
  if (!isObject(spec) || !isObject(spec.actor))
    fail(`${address} must be an actor with its arguments: write start(actor, args)`)
  const actor = rejectUnknownFields(spec.actor, `the actor at ${address}`, ['init', 'on', 'timers'])
  if (typeof actor.init !== 'function') fail(`the actor at ${address} needs an init function, which creates its state`)
  checkFunctionTable(actor.on, `\`on\` of ${address}`)
  checkFunctionTable(actor.timers, `\`timers\` of ${address}`)
  copyPlainData(spec.args, `${address} is started`, (action, rule) => fail(`${action}. ${rule}.`))
  return actor as unknown as UserActor
}

function parseFaults(faults: unknown): readonly FaultName[] {
  if (faults === undefined) return faultNames
  if (!Array.isArray(faults)) fail(`faults must be a list of names, such as ['kill', 'cut']`)
  for (const name of faults)
    if (!faultNames.includes(canonicalFaultName(name)))
      fail(`faults: ${unsupportedFaultMessage(formatUserValue(name)) ?? `${name} is not a fault: it ends faults`}`)
  return faults.map(canonicalFaultName)
}

function parseDuration(field: string, minMs: number, ms: unknown = durationMsDefault): number {
  if (typeof ms === 'number' && Number.isInteger(ms) && ms >= minMs && ms <= durationMsMax) return ms
  return fail(
    `${field} must be a whole number of milliseconds from ${minMs} to ${durationMsMax}, not ${formatUserValue(ms)}`
  )
}

function parseNamedEntries(table: unknown, field: string, reserved: string): [string, unknown][] {
  const entries = isObject(table) ? Object.entries(table) : []
  if (entries.length === 0)
    fail(`${field} must be an object with at least one entry: machines: { a: { store: start(store) } }`)
  for (const [name] of entries) {
    if (name === reserved) fail(`${field}: kabuki uses the name ${reserved} itself, so choose another`)
    if (!namePattern.test(name))
      fail(
        `${field}: ${JSON.stringify(name)} is not a valid name. Use up to 40 lower-case letters, digits and dashes, starting with a letter`
      )
  }
  return entries
}

function checkFunctionTable(table: unknown, field: string): void {
  if (table === undefined) return
  if (!isObject(table)) fail(`${field} must be an object that maps names to functions`)
  for (const [name, value] of Object.entries(table))
    if (typeof value !== 'function') fail(`${field}: ${JSON.stringify(name)} is not a function`)
}

function rejectUnknownFields(object: Fields, label: string, fields: readonly string[]): Fields {
  const unknownField = Object.keys(object).find(key => !fields.includes(key))
  return unknownField === undefined
    ? object
    : fail(`${label} has an unknown field ${JSON.stringify(unknownField)}. The fields are ${fields.join(', ')}`)
}

const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

function fail(text: string): never {
  throw new DefinitionError(text)
}
