// Interprets the names in `--faults`, which mean the same in every command that injects random faults.
//
// A name of the catalogue stands for all common variants of that fault. A narrower name stands for one variant.

import { type Fault, type FaultName, findFaultKind } from '../catalogue.js'
import { FaultError } from '../fault.js'

/** The options of a random fault. A brief fault has no duration, so a killed target restarts at once. */
export type RandomOptions = Partial<Fault> & { readonly isBrief?: true }

/** A fault of the catalogue, which may be restricted to certain targets or options. */
export interface FaultVariant {
  readonly action: FaultName
  /** A link fault hits all links of a `machine`, the link of a `pair`, or those between two `groups`. */
  readonly on?: 'actor' | 'thread' | 'machine' | 'pod' | 'pair' | 'groups'
  readonly options?: RandomOptions
  /** The role of the targeted actor, or of an actor on the targeted machine. `leader` is the store's leader. */
  readonly role?: string
}

type Row = readonly [variant: FaultVariant, ...names: string[]]

const brief = { isBrief: true } as const
const power = { power: true }

// biome-ignore format: a table
const commonVariants: readonly Row[] = [
  [{ action: 'kill', on: 'actor', options: brief }, 'crashActor'],
  [{ action: 'kill', on: 'actor' }, 'hold'],
  [{ action: 'kill', on: 'thread', options: brief }, 'kill-thread', 'crashThread'],
  [{ action: 'kill', on: 'machine' }, 'kill-machine', 'crashMachine'],
  [{ action: 'kill', on: 'machine', options: power }, 'power-off', 'kill --power', 'powerLoss'],
  [{ action: 'kill', on: 'pod', options: brief }, 'kill-pod'],
  [{ action: 'pause', on: 'actor' }, 'pauseActor'],
  [{ action: 'pause', on: 'thread' }, 'pause-thread', 'pauseThread'],
  [{ action: 'pause', on: 'machine' }, 'pause-machine', 'pauseMachine'],
  [{ action: 'partition', on: 'groups' }],
  [{ action: 'cut', on: 'machine' }, 'isolate'],
  [{ action: 'cut', on: 'pair' }],
  [{ action: 'cut', on: 'pair', options: { oneWay: true } }, 'cut-one-way', 'cut --one-way', 'oneWay'],
  [{ action: 'slow-disk' }, 'slowDisk'],
  [{ action: 'fill-disk' }, 'fullDisk'],
  [{ action: 'fail-disk' }, 'failDisk'],
  [{ action: 'corrupt-disk' }, 'corrupt']
]

/** Only the built-in workloads generate these variants. */
// biome-ignore format: a table
const workloadVariants: readonly Row[] = [
  [{ action: 'kill', on: 'actor', options: brief, role: 'leader' }, 'killStoreLeader'],
  [{ action: 'kill', on: 'machine', options: power, role: 'leader' }, 'powerOffStoreLeader'],
  [{ action: 'kill', on: 'actor', options: brief, role: 'apiserver' }, 'killApiserver'],
  [{ action: 'kill', on: 'actor', options: brief, role: 'scheduler' }, 'killScheduler'],
  [{ action: 'kill', on: 'actor', options: brief, role: 'controller-manager' }, 'killControllerManager'],
  [{ action: 'kill', on: 'actor', options: brief, role: 'controller' }, 'killController'],
  [{ action: 'kill', on: 'actor', options: brief, role: 'kubelet' }, 'killKubelet'],
  [{ action: 'kill', on: 'machine', role: 'kubelet' }, 'killWorker'],
  [{ action: 'kill', on: 'machine', role: 'store' }, 'killControlMachine'],
  [{ action: 'corrupt-disk', options: { truncate: true, acceptLoss: true } }, 'loseFiles']
]

const findRow = (rows: readonly Row[], name: string): Row | undefined => rows.find(row => row.includes(name))

function variantsNamed(name: string): FaultVariant[] {
  const row = findRow(commonVariants, name) ?? findRow(workloadVariants, name)
  if (row !== undefined) return [row[0]]
  const kind = findFaultKind(name)
  if (kind === undefined) return []
  const variants = commonVariants.map(([variant]) => variant).filter(({ action }) => action === name)
  return variants.length > 0 ? variants : [{ action: kind.name }]
}

/** Returns the variants that the names stand for. A name that only its command knows, such as `strand`, has none. */
export function variantsOf(names: readonly string[], { hasPods = false } = {}): FaultVariant[] {
  const variants = new Set([...new Set(names)].flatMap(variantsNamed))
  return [...variants].filter(({ on }) => hasPods || on !== 'pod')
}

export interface SupportedFaults {
  /** The faults that a command can generate. Each includes its common variants. */
  readonly faults: readonly string[]
  /** The other variants that it can generate. */
  readonly variants?: readonly string[]
  readonly hasPods?: boolean
  /** Explains why the command cannot generate a fault that exists. */
  unsupportedReason(name: string): string
}

/**
 * Parses a comma-separated list, and returns one spelling of each name. For an unsupported name, it throws a
 * `FaultError` that lists the choices.
 */
export function readFaultNames(text: string, supported: SupportedFaults): string[] {
  const names = text.split(',').map(name => name.trim().replace(/\s+/g, ' '))
  return [...new Set(names.map(name => readFaultName(name, supported)))]
}

function readFaultName(name: string, supported: SupportedFaults): string {
  const { faults, variants = [], hasPods = false } = supported
  if (faults.includes(name) || variants.includes(name)) return name
  const [variant, usualName = name] = findRow(commonVariants, name) ?? []
  if (variant !== undefined && faults.includes(variant.action) && (hasPods || variant.on !== 'pod')) return usualName
  throw new FaultError(`${rejectionOf(name, supported)}. Use a list of ${faults.join(', ')}`)
}

function rejectionOf(name: string, supported: SupportedFaults): string {
  if (findFaultKind(name)?.endsFaults === true) return `${name} is not a fault: it ends faults`
  return variantsNamed(name).length > 0
    ? supported.unsupportedReason(name)
    : `there is no fault ${JSON.stringify(name)}`
}
