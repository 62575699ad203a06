// Derives a timed schedule of faults for a user's system from a seed. The schedule is the same on worker threads and in
// the simulator. Each seed uses only some kinds of fault (swarm testing: Groce et al., 2012).
//
// Guarantee: shortening a run or removing faults leaves the remaining faults unchanged, so shrinking only removes
// things.

import { type Fault, type FaultName, kindNamed, kindOf, powerLossName, readFaultNames } from '../faults/index.js'
import { integerBelow, pick, type Random, seededRandom } from '../runtime/std/index.js'
import type { System } from './entry-point/index.js'
import type { LoadedSystem, SystemMachine } from './loaded-system.js'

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

/** The faults that work without Kubernetes. Each maps to the options to choose from at random if the fault catalogue specifies none. */
const drawn: Readonly<Record<Exclude<NonNullable<System['faults']>[number], 'partition'>, readonly object[]>> = {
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

export const faultNames = Object.keys(drawn) as readonly FaultName[]

/** Actors have no connections, so a partition and a cut are the same for them. */
export const drawnName = <Name>(name: Name): Name | 'cut' => (name === 'partition' ? 'cut' : name)

/** All actors have started by this time. No fault is injected or healed earlier. */
export const forMsMin = 100
const gapsMs = [250, 600, 1_500] // Each seed picks one of these as the mean time between faults.
const lastsMsMin = 50
const lastsMsMax = 3_000
const oneWayShare = 0.25
const seedMask = 0x5bd1e995 // Gives the schedule its own random sequence, because the simulator uses the unmasked seed.

/** Returns the reason why a fault action cannot be applied to a user's system, or undefined if it can. */
export function faultRefusal(action: string): string | undefined {
  if (Object.hasOwn(drawn, drawnName(action)) || action === 'heal' || action === 'resume') return undefined
  const why = kindNamed(action) === undefined ? `there is no fault ${JSON.stringify(action)}` : whyNot(action)
  return `${why}. A system of actors supports ${faultNames.join(', ')}`
}

function whyNot(name: string): string {
  if (name === 'skew') return 'skew sets the time of day, which these actors do not have'
  if (name === 'crash') return 'crash needs Kubernetes, where it hits containers; to crash an actor, use kill'
  return kindNamed(name) === undefined ? `${name} is not supported for a system of actors` : `${name} needs Kubernetes`
}

/** Parses `--faults`. Returns undefined if the faults in the system's definition should be used. */
export function faultsOf(text: string): readonly string[] | undefined {
  if (text === 'all') return undefined
  return text === 'none' ? [] : readFaultNames(text, { own: [...faultNames, powerLossName, 'partition'], whyNot }).map(drawnName)
}

/** Returns the faults in chronological order. The last entry heals everything, and the run continues for `settleMs` after it. */
export function scheduleOf(system: LoadedSystem, seed: number, options: ScheduleOptions = {}): Strike[] {
  const { forMs = system.forMs, faults = system.faults, strikes: wanted } = options
  const random = seededRandom(seed ^ seedMask)
  const isPowerOnly = faults.includes(powerLossName) && !faults.includes('kill')
  const isAsked = (action: FaultName): boolean => faults.includes(action) || (action === 'kill' && isPowerOnly)
  const possible = faultNames.filter(action => isAsked(action) && (system.machines.length > 1 || kindOf({ action }).takes !== 'link'))
  const some = possible.filter(() => random() < 0.5)
  const kinds = some.length > 0 ? some : possible
  const gapMs = pick(random, gapsMs)
  const strikes: Strike[] = []
  for (let number = 1, atMs = forMsMin; kinds.length > 0; number++) {
    atMs += 1 + integerBelow(random, 2 * gapMs)
    if (atMs >= forMs) break
    const deed = faultOf(random, pick(random, kinds), system.machines, isPowerOnly)
    if (wanted?.includes(number) !== false) strikes.push({ number, atUs: atMs * 1000, deed })
  }
  return [...strikes, { number: 0, atUs: Math.round(forMs * 1000), deed: { action: 'heal', targets: [], all: true } }]
}

function faultOf(random: Random, action: FaultName, machines: readonly SystemMachine[], isPowerOnly: boolean): Fault {
  const { takes, draws } = kindOf({ action })
  const choices = action === 'kill' && isPowerOnly ? [{ power: true }] : (draws?.options ?? drawn[action as keyof typeof drawn])
  const options: { readonly power?: boolean } = pick(random, choices)
  const forMs = 10 * Math.round((lastsMsMin * (lastsMsMax / lastsMsMin) ** random()) / 10)
  const machine = pick(random, machines)
  const fault = { action, targets: [machine.name], ...options, forMs }
  if (takes === 'link') {
    const others = machines.filter(other => other !== machine)
    const targets = random() < 0.5 ? [machine.name] : [machine.name, pick(random, others).name]
    return { ...fault, targets, ...(random() < oneWayShare && { oneWay: true }) }
  }
  const isOfActor = takes !== 'machine' && options.power !== true && machine.children.length > 1 && random() < 0.5
  return isOfActor ? { ...fault, targets: [pick(random, machine.children).address] } : fault
}
