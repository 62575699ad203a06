// Derives the faults and clock changes of a chaos run from a seed, and leaves out those that would conflict.
//
// The same seed and machines always give the same faults, targets and times. Nothing depends on runtime state that
// differs between runs, such as the current leader. The set of pods changes, so a pod fault carries only a number that
// later selects a pod.

import {
  type CandidateActor,
  catalogue,
  chooseFault,
  type Fault,
  type FaultCandidates,
  faultKindOf,
  findFaultKind,
  formatFault,
  hasTrait,
  machinesFor,
  type PlannedFault,
  planFaults,
  targetsPod,
  variantsOf
} from '../../../faults/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { integerBelow, pick, seededRandom } from '../../../runtime/std/index.js'

export interface LiveFault {
  /** The start time, relative to the start of the plan. */
  readonly atMs: number
  readonly kind: string
  readonly text: string
  /** The duration of the fault, or 0 if it is instantaneous. */
  readonly lastsMs: number
  /**
   * The fault to inject, which is absent for a change of the cluster's clock. Its `forMs` ends it even if the chaos run
   * is killed.
   */
  readonly fault?: Fault
  /**
   * Set if the target is a pod that is chosen at injection time. This number in [0, 1) selects one of the running pods.
   */
  readonly pod?: number
  readonly clock?: { readonly begin: { readonly advanceMs?: number; readonly scale?: number }; readonly end?: object }
  /** Faults that share a key must not overlap. */
  readonly conflictKeys?: readonly string[]
}

/** These change the whole cluster's clock, and so are not in the catalogue. */
const clockFaults = ['clock-jump', 'clock-drift']

/** The faults that `--faults` takes. */
export const liveFaultKinds: readonly string[] = [
  ...catalogue.filter(({ endsFaults }) => endsFaults !== true).map(({ name }) => name),
  ...clockFaults
]

const meanGapMs = 900 // The average time between two faults.
const activeMax = 3
const restartGraceMs = 1_000 // A killed target is not targeted again for this long.
/** A long fault can outlast a leader's lease, which causes a leader change. */
const durationMs = { min: 200, mean: 6_000, max: 24_000 }
const clockJumpRangeMs = { min: 500, max: 20_000 }
/** The default grace period of a node is 50 s, and the node controller checks it every 5 s. */
const graceJumpMs = 60_000
/** Other active faults may last a minute longer too, so clients need this long to get out of their back-offs. */
const afterGraceJumpMsMin = 30_000
const clockDriftFactors = [0.2, 0.5, 2, 4]
/** The controllers that the clients of a chaos run keep busy. */
const targetControllers = [
  'deployment-controller',
  'replicaset-controller',
  'endpointslice-controller',
  'garbage-collector',
  'node-lifecycle-controller',
  'serviceaccount-controller'
]

/** Whether the named fault is generated only on request. */
export const isOptIn = (name: string): boolean => findFaultKind(name)?.random?.isOptIn === true

/** Whether the cluster has a possible target for the named fault. */
export const hasFaultTarget = (name: string, candidates: FaultCandidates): boolean =>
  variantsOf([name]).every(variant => machinesFor(variant, candidates).length > 0)

/** Returns the faults sorted by start time. `scale` is the time scale of the cluster's clock. */
export function planLiveFaults(
  seed: number,
  kinds: readonly string[],
  components: FaultCandidates,
  { forMs, scale }: { readonly forMs: number; readonly scale: number }
): LiveFault[] {
  const candidates = { ...components, actors: [...components.actors, ...components.actors.flatMap(controllersOf)] }
  const variants = [...variantsOf(kinds, { hasPods: true }), ...clockFaults.filter(name => kinds.includes(name))]
  const plan: LiveFault[] = []
  let active: { readonly untilMs: number; readonly conflictKeys: readonly string[] }[] = []
  for (const planned of planFaults(seed, { variants, everyMs: meanGapMs, durationMs, forMs }).faults) {
    const { atMs, variant } = planned
    active = active.filter(({ untilMs }) => untilMs >= atMs)
    const fault =
      typeof variant === 'string'
        ? clockFaultOf({ ...planned, variant }, scale)
        : liveFaultOf({ ...planned, variant }, candidates)
    if (fault === undefined || active.length >= activeMax) continue
    const conflictKeys = conflictKeysOf(fault, candidates)
    if (active.some(other => other.conflictKeys.some(key => conflictKeys.includes(key)))) continue
    plan.push({ ...fault, conflictKeys })
    active.push({ untilMs: atMs + Math.max(fault.lastsMs, restartGraceMs), conflictKeys })
  }
  return kinds.includes('clock-jump') ? withGraceJump(plan, candidates, forMs) : plan
}

/** Adds a jump of the clock to the first suitable fault that silences a node, so that the node becomes NotReady. */
export function withGraceJump(plan: readonly LiveFault[], candidates: FaultCandidates, forMs: number): LiveFault[] {
  // A container that failed for another minute would back off for longer than a round waits.
  const hasPodFaultAt = (timeMs: number): boolean =>
    plan.some(({ pod, atMs, lastsMs }) => pod !== undefined && atMs <= timeMs && timeMs <= atMs + lastsMs)
  const silence = plan
    .filter(({ atMs, lastsMs }) => lastsMs > 0 && atMs + afterGraceJumpMsMin <= forMs)
    .find(({ atMs, fault }) => fault !== undefined && silencesNode(fault, candidates) && !hasPodFaultAt(atMs))
  return plan.flatMap(fault => (fault === silence ? [outlastJump(fault), clockJumpOf(fault.atMs, graceJumpMs)] : fault))
}

/** A fault expires in real time, and a busy cluster advances slowly. The run heals this one when the jump has ended. */
function outlastJump(live: LiveFault): LiveFault {
  const fault = { ...(live.fault as Fault), forMs: live.lastsMs + graceJumpMs }
  return { ...live, fault, text: formatFault(fault) }
}

function silencesNode({ action, targets }: Fault, candidates: FaultCandidates): boolean {
  if (!hasTrait({ action }, 'silencing') || targets.length !== 1) return false
  return actorsAt(targets[0] as string, candidates).some(({ role }) => role === 'kubelet')
}

const actorsAt = (target: string, { actors }: FaultCandidates): CandidateActor[] =>
  actors.filter(({ address, thread }) => [address, thread, machineOf(address)].includes(target))

function controllersOf({ address, role, thread }: CandidateActor): CandidateActor[] {
  if (role !== 'controller-manager') return []
  return targetControllers.map(name => ({ address: `${machineOf(address)}/${name}`, role: 'controller', thread }))
}

/**
 * Returns keys for what a fault affects. Faults that share a key are never planned to overlap, because the later one
 * would often have no effect or find its target stopped.
 */
function conflictKeysOf({ kind, fault }: LiveFault, candidates: FaultCandidates): string[] {
  const { machines } = candidates
  if (fault === undefined || fault.targets.length === 0) return [kind]
  const { targetType, heldComponents } = faultKindOf(fault)
  if (fault.targets[0] === '*') return machines.map(name => `links of ${name}`)
  if (targetType === 'link') return fault.targets.flatMap(side => side.split(',')).map(name => `links of ${name}`)
  if (heldComponents === undefined) return [`${kind} of ${fault.targets[0]}`]
  return actorsAt(fault.targets[0] as string, candidates).map(({ thread }) => thread)
}

function liveFaultOf(planned: PlannedFault, candidates: FaultCandidates): LiveFault | undefined {
  const { atMs, variant, seed } = planned
  const fault = chooseFault(planned, candidates)
  if (fault === undefined) return undefined
  const live = { atMs, kind: fault.action, text: formatFault(fault), lastsMs: fault.forMs ?? 0, fault }
  if (!targetsPod(variant)) return live
  return { ...live, text: live.text.replace(fault.action, '$& of a pod'), pod: seededRandom(~seed)() }
}

function clockFaultOf({ atMs, variant: kind, durationMs, seed }: PlannedFault<string>, scale: number): LiveFault {
  const random = seededRandom(seed)
  if (kind === 'clock-jump') {
    const advanceMs = clockJumpRangeMs.min + integerBelow(random, clockJumpRangeMs.max - clockJumpRangeMs.min)
    return clockJumpOf(atMs, advanceMs)
  }
  const factor = pick(random, clockDriftFactors)
  return {
    atMs,
    kind,
    text: `${kind} ${factor} times for ${durationMs} ms`,
    lastsMs: durationMs,
    clock: { begin: { scale: factor * scale }, end: { scale } }
  }
}

function clockJumpOf(atMs: number, advanceMs: number): LiveFault {
  const kind = 'clock-jump'
  return { atMs, kind, text: `${kind} by ${advanceMs} ms`, lastsMs: 0, clock: { begin: { advanceMs } } }
}
