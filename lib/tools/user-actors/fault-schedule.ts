// Derives a timed schedule of faults for a user's system from a seed. The schedule is the same on worker threads and in
// the simulator. Each seed uses only some kinds of fault (swarm testing: Groce et al., 2012).
//
// Guarantee: shortening a run or removing faults leaves the remaining faults unchanged, so shrinking only removes
// things.

import {
  type Fault,
  type FaultName,
  faultKindOf,
  findFaultKind,
  powerLossName,
  readFaultNames
} from '../../faults/index.js'
import { integerBelow, pick, type Random, seededRandom } from '../../runtime/std/index.js'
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

const shares = [0.1, 0.3, 0.6].map(share => ({ share }))

/**
 * The faults that work without Kubernetes. Each maps to the options to choose from at random if the fault catalogue
 * specifies none.
 */
const supportedFaults: Readonly<
  Record<Exclude<NonNullable<System['faults']>[number], 'partition'>, readonly object[]>
> = {
  kill: [{}, { power: true }],
  pause: [{}],
  cut: [{}],
  slow: [],
  lose: shares,
  duplicate: shares,
  reorder: shares,
  drift: [],
  jump: [],
  'slow-disk': [],
  'fill-disk': [{}],
  'fail-disk': []
}

export const faultNames = Object.keys(supportedFaults) as readonly FaultName[]

/** Actors have no connections, so a partition and a cut are the same for them. */
export const canonicalFaultName = <Name>(name: Name): Name | 'cut' => (name === 'partition' ? 'cut' : name)

/** All actors have started by this time. No fault is injected or healed earlier. */
export const forMsMin = 100
const meanGapsMs = [250, 600, 1_500] // Each seed picks one of these as the mean time between faults.
const faultDurationMsMin = 50
const faultDurationMsMax = 3_000
const oneWayShare = 0.25
const seedMask = 0x5bd1e995 // Gives the schedule its own random sequence, because the simulator uses the unmasked seed.

/** Returns the reason why a fault action cannot be applied to a user's system, or undefined if it can. */
export function unsupportedFaultMessage(action: string): string | undefined {
  if (Object.hasOwn(supportedFaults, canonicalFaultName(action)) || action === 'heal' || action === 'resume')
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
    : readFaultNames(text, { supported: [...faultNames, powerLossName, 'partition'], unsupportedReason }).map(
        canonicalFaultName
      )
}

/**
 * Returns the faults in chronological order. The last entry heals everything, and the run continues for `settleMs`
 * after it.
 */
export function generateFaultSchedule(system: LoadedSystem, seed: number, options: ScheduleOptions = {}): Strike[] {
  const { forMs = system.forMs, faults = system.faults, strikes: selectedNumbers } = options
  const random = seededRandom(seed ^ seedMask)
  const isPowerOnly = faults.includes(powerLossName) && !faults.includes('kill')
  const isRequested = (action: FaultName): boolean => faults.includes(action) || (action === 'kill' && isPowerOnly)
  const possible = faultNames.filter(
    action => isRequested(action) && (system.machines.length > 1 || faultKindOf({ action }).targetType !== 'link')
  )
  const subset = possible.filter(() => random() < 0.5)
  const kinds = subset.length > 0 ? subset : possible
  const gapMs = pick(random, meanGapsMs)
  const strikes: Strike[] = []
  for (let number = 1, atMs = forMsMin; kinds.length > 0; number++) {
    atMs += 1 + integerBelow(random, 2 * gapMs)
    if (atMs >= forMs) break
    const fault = generateFault(random, pick(random, kinds), system.machines, isPowerOnly)
    if (selectedNumbers?.includes(number) !== false) strikes.push({ number, atUs: atMs * 1000, deed: fault })
  }
  return [...strikes, { number: 0, atUs: Math.round(forMs * 1000), deed: { action: 'heal', targets: [], all: true } }]
}

function generateFault(
  random: Random,
  action: FaultName,
  machines: readonly SystemMachine[],
  isPowerOnly: boolean
): Fault {
  const { targetType, random: draws } = faultKindOf({ action })
  const choices =
    action === 'kill' && isPowerOnly
      ? [{ power: true }]
      : (draws?.options ?? supportedFaults[action as keyof typeof supportedFaults])
  const options: { readonly power?: boolean } = pick(random, choices)
  const forMs = 10 * Math.round((faultDurationMsMin * (faultDurationMsMax / faultDurationMsMin) ** random()) / 10)
  const machine = pick(random, machines)
  const fault = { action, targets: [machine.name], ...options, forMs }
  if (targetType === 'link') {
    const others = machines.filter(other => other !== machine)
    const targets = random() < 0.5 ? [machine.name] : [machine.name, pick(random, others).name]
    return { ...fault, targets, ...(random() < oneWayShare && { oneWay: true }) }
  }
  const targetsActor =
    !targetType.endsWith('machine') && options.power !== true && machine.children.length > 1 && random() < 0.5
  return targetsActor ? { ...fault, targets: [pick(random, machine.children).address] } : fault
}
