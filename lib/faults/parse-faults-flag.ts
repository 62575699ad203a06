// Interprets the names in `--faults` for all commands that inject random faults.
//
// Faults use their catalogue names, and power loss is `kill --power`. Each command has also released its own names for
// narrower variants, such as `kill-thread`. Every command accepts all of these names, and maps each to the variants
// that it supports.

import { type FaultName, findFaultKind } from './catalogue.js'
import { FaultError } from './fault.js'

/** A fault from the catalogue, optionally restricted to one kind of target or one flag. */
interface FaultVariant {
  readonly action: FaultName
  readonly on?: 'actor' | 'thread' | 'machine' | 'pod' | 'group'
  readonly flag?: 'power' | 'one-way'
  /** Restricts the fault to this component or this kind of machine. */
  readonly of?: string
}

export const powerLossName = 'kill --power'

// biome-ignore format: a table
const variants: readonly (readonly [FaultVariant, ...names: string[]])[] = [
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

function variantOf(name: string): FaultVariant | undefined {
  const kind = findFaultKind(name)
  const variant = variants.find(([, ...names]) => names.includes(name))?.[0]
  return variant ?? (kind === undefined || kind.endsFaults === true ? undefined : { action: kind.name })
}

const covers = (wide: FaultVariant, narrow: FaultVariant | undefined): boolean =>
  narrow !== undefined && (Object.keys(wide) as (keyof FaultVariant)[]).every(field => wide[field] === narrow[field])

/** Converts a command's fault names to the names shown to users. These are catalogue names wherever one exists. */
export function catalogueNamesOf(supported: readonly string[]): string[] {
  const names = supported.flatMap(name => {
    const variant = findFaultKind(name) === undefined ? variantOf(name) : undefined
    return variant?.flag === 'power' ? [variant.action, powerLossName] : [variant?.action ?? name]
  })
  return [...new Set(names)]
}

export interface FaultGeneratorInfo {
  /** The names of the variants that the command can generate. These names are never reinterpreted. */
  readonly supported: readonly string[]
  /** Explains why the command cannot generate a fault that exists in the catalogue. */
  unsupportedReason(name: string): string
}

/**
 * Parses a comma-separated list into the names that the command supports. For any other name, it throws a `FaultError`
 * that lists the choices.
 */
export function readFaultNames(text: string, { supported, unsupportedReason }: FaultGeneratorInfo): string[] {
  return text.split(',').flatMap(rawName => {
    const name = rawName.trim().replace(/\s+/g, ' ')
    if (supported.includes(name)) return [name]
    const variant = variantOf(name)
    const found = variant === undefined ? [] : supported.filter(candidate => covers(variant, variantOf(candidate)))
    if (found.length > 0) return found
    const notAFaultMessage =
      findFaultKind(name) === undefined
        ? `there is no fault ${JSON.stringify(name)}`
        : `${name} is not a fault: it ends faults`
    const choices = catalogueNamesOf(supported).map(candidate =>
      candidate.includes(' ') ? `'${candidate}'` : candidate
    )
    throw new FaultError(
      `${variant === undefined ? notAFaultMessage : unsupportedReason(name)}. Use a list of ${choices.join(', ')}`
    )
  })
}
