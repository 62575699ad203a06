// Derives a timed schedule of faults for a user's system from a seed. The schedule is the same on worker threads and in
// the simulator.

import {
  chooseFault,
  type Fault,
  type FaultCandidates,
  type FaultName,
  faultKindOf,
  findFaultKind,
  planFaults,
  readFaultNames,
  variantsOf
} from '../../faults/index.js'
import type { System } from './entry-point/index.js'
import type { LoadedSystem, SystemMachine } from './system-definition-validation.js'

export interface Strike {
  /** Faults are numbered from 1. The final `heal` has the number 0. */
  readonly number: number
  readonly atUs: number
  readonly deed: Fault
}

export interface ScheduleOptions {
  /** `forMs` and `faults` default to the values in the system's definition. */
  readonly forMs?: number | undefined
  readonly faults?: readonly string[] | undefined
  /** If set, only the faults with these numbers are scheduled. */
  readonly strikes?: readonly number[] | undefined
}

/** The faults that work without Kubernetes. */
export const faultNames: readonly FaultName[] = [
  'kill',
  'pause',
  'cut',
  'slow',
  'lose',
  'duplicate',
  'reorder',
  'drift',
  'jump',
  'slow-disk',
  'fill-disk',
  'fail-disk'
] satisfies System['faults']

/** Actors have no connections, so a partition and a cut are the same for them. */
export const canonicalFaultName = <Name>(name: Name): Name | 'cut' => (name === 'partition' ? 'cut' : name)

/** All actors have started by this time. No fault is injected or healed earlier. */
export const forMsMin = 100
const planSettings = { variantsMin: 1, everyMs: 600, rateSpread: 2.5, durationMs: { min: 50, mean: 750, max: 3_000 } }
const seedMask = 0x5bd1e995 // Gives the schedule its own random sequence, because the simulator uses the unmasked seed.

/** Returns the reason why a fault action cannot be applied to a user's system, or undefined if it can. */
export function unsupportedFaultMessage(action: string): string | undefined {
  if (faultNames.some(name => name === canonicalFaultName(action)) || action === 'heal' || action === 'resume')
    return undefined
  const reason =
    findFaultKind(action) === undefined ? `there is no fault ${JSON.stringify(action)}` : unsupportedReason(action)
  return `${reason}. A system of actors supports ${faultNames.join(', ')}`
}

function unsupportedReason(name: string): string {
  if (name === 'skew') return 'skew sets the time of day, which these actors do not have'
  if (name === 'crash') return 'crash needs Kubernetes, where it hits containers; to crash an actor, use kill'
  return findFaultKind(name) === undefined
    ? `${name} is not supported for a system of actors`
    : `${name} needs Kubernetes`
}

/** Parses `--faults`. Returns undefined if the faults in the system's definition should be used. */
export function parseFaultsFlag(text: string): readonly string[] | undefined {
  if (text === 'all') return undefined
  return text === 'none'
    ? []
    : readFaultNames(text, { faults: faultNames, variants: ['partition'], unsupportedReason }).map(canonicalFaultName)
}

/**
 * Returns the faults in chronological order. The last entry heals everything, and the run continues for `settleMs`
 * after it.
 */
export function generateFaultSchedule(system: LoadedSystem, seed: number, options: ScheduleOptions = {}): Strike[] {
  const { forMs = system.forMs, faults = system.faults, strikes: selectedNumbers } = options
  const variants = variantsOf(faults).filter(
    variant => system.machines.length > 1 || faultKindOf(variant).targetType !== 'link'
  )
  const plan = planFaults(seed ^ seedMask, { ...planSettings, variants, forMs: forMs - forMsMin })
  const candidates = candidatesOf(system.machines)
  const strikes = plan.faults.flatMap((planned, index): Strike[] => {
    const number = index + 1
    const deed = chooseFault(planned, candidates)
    if (deed === undefined || selectedNumbers?.includes(number) === false) return []
    return [{ number, atUs: (forMsMin + planned.atMs) * 1000, deed }]
  })
  return [...strikes, { number: 0, atUs: Math.round(forMs * 1000), deed: { action: 'heal', targets: [], all: true } }]
}

/** Each machine is one thread. If it has only one actor, the machine's shorter name stands for that too. */
const candidatesOf = (machines: readonly SystemMachine[]): FaultCandidates => ({
  machines: machines.map(({ name }) => name),
  actors: machines.flatMap(({ name, children }) =>
    children.map(({ address }) => ({
      address: children.length === 1 ? name : address,
      role: `actor of ${name}`,
      thread: name
    }))
  )
})
