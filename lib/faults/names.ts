// Interprets the names in `--faults` for all commands that inject random faults.
//
// Faults use their catalogue names, and power loss is `kill --power`. Each command has also released its own names for
// narrower variants, such as `kill-thread`. Every command accepts all of these names, and maps each to the variants
// that it supports.

import { type FaultName, kindNamed } from './catalogue.js'
import { FaultError } from './fault.js'

/** A fault from the catalogue, optionally restricted to one kind of target or one flag. */
interface Meaning {
  readonly action: FaultName
  readonly on?: 'actor' | 'thread' | 'machine' | 'pod' | 'group'
  readonly flag?: 'power' | 'one-way'
  /** Restricts the fault to this component or this kind of machine. */
  readonly of?: string
}

export const powerLossName = 'kill --power'

// biome-ignore format: a table
const forms: readonly (readonly [Meaning, ...names: string[]])[] = [
  [{ action: 'kill', flag: 'power' }, powerLossName, 'power-off', 'powerLoss'],
  [{ action: 'kill', on: 'actor' }, 'hold', 'crashActor'],
  [{ action: 'kill', on: 'thread' }, 'kill-thread', 'crashThread'],
  [{ action: 'kill', on: 'machine' }, 'kill-machine', 'crashMachine'],
  [{ action: 'kill', on: 'pod' }, 'kill-pod'],
  [{ action: 'kill', flag: 'power', of: 'store leader' }, 'powerOffStoreLeader'],
  [{ action: 'kill', on: 'actor', of: 'store leader' }, 'killStoreLeader'],
  [{ action: 'kill', on: 'actor', of: 'apiserver' }, 'killApiserver'],
  [{ action: 'kill', on: 'actor', of: 'scheduler' }, 'killScheduler'],
  [{ action: 'kill', on: 'actor', of: 'controller manager' }, 'killControllerManager'],
  [{ action: 'kill', on: 'actor', of: 'controller' }, 'killController'],
  [{ action: 'kill', on: 'actor', of: 'kubelet' }, 'killKubelet'],
  [{ action: 'kill', on: 'machine', of: 'worker' }, 'killWorker'],
  [{ action: 'kill', on: 'machine', of: 'control plane' }, 'killControlMachine'],
  [{ action: 'pause', on: 'actor' }, 'pauseActor'],
  [{ action: 'pause', on: 'thread' }, 'pause-thread', 'pauseThread'],
  [{ action: 'pause', on: 'machine' }, 'pause-machine', 'pauseMachine'],
  [{ action: 'cut', on: 'machine' }, 'isolate'],
  // In the simulator, `--faults cut` must include partitions, because released seeds depend on that.
  [{ action: 'cut', on: 'group' }, 'partition'], 
  [{ action: 'cut', flag: 'one-way' }, 'cut --one-way', 'cut-one-way', 'oneWay'],
  [{ action: 'slow-disk' }, 'slowDisk'],
  [{ action: 'fill-disk' }, 'fullDisk'],
  [{ action: 'fail-disk' }, 'failDisk'],
  [{ action: 'corrupt-disk' }, 'corrupt']
]

function meaningOf(name: string): Meaning | undefined {
  const kind = kindNamed(name)
  const form = forms.find(([, ...names]) => names.includes(name))?.[0]
  return form ?? (kind === undefined || kind.mends === true ? undefined : { action: kind.name })
}

const covers = (wide: Meaning, narrow: Meaning | undefined): boolean =>
  narrow !== undefined && (Object.keys(wide) as (keyof Meaning)[]).every(field => wide[field] === narrow[field])

/** Converts a command's fault names to the names shown to users. These are catalogue names wherever one exists. */
export function catalogueNamesOf(own: readonly string[]): string[] {
  const names = own.flatMap(name => {
    const meaning = kindNamed(name) === undefined ? meaningOf(name) : undefined
    return meaning?.flag === 'power' ? [meaning.action, powerLossName] : [meaning?.action ?? name]
  })
  return [...new Set(names)]
}

export interface Drawer {
  /** The names of the variants that the command can generate. These names are never reinterpreted. */
  readonly own: readonly string[]
  /** Explains why the command cannot generate a fault that exists in the catalogue. */
  whyNot(name: string): string
}

/**
 * Parses a comma-separated list into the names that the command supports. For any other name, it throws a `FaultError`
 * that lists the choices.
 */
export function readFaultNames(text: string, { own, whyNot }: Drawer): string[] {
  return text.split(',').flatMap(given => {
    const name = given.trim().replace(/\s+/g, ' ')
    if (own.includes(name)) return [name]
    const meaning = meaningOf(name)
    const found = meaning === undefined ? [] : own.filter(one => covers(meaning, meaningOf(one)))
    if (found.length > 0) return found
    const ends = kindNamed(name) === undefined ? `there is no fault ${JSON.stringify(name)}` : `${name} is not a fault: it ends faults`
    const choices = catalogueNamesOf(own).map(one => (one.includes(' ') ? `'${one}'` : one))
    throw new FaultError(`${meaning === undefined ? ends : whyNot(name)}. Use a list of ${choices.join(', ')}`)
  })
}
