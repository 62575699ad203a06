// Plans a fork of a run, and says what tells two runs apart.
//
// A world cannot be copied, so a fork is a replay with another plan. It has the hash of its original until the first
// action or step that only one of them has.

import { findFaultKind } from '../../../faults/index.js'
import type { HistoryRecord } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import type { InjectedFault } from './injected-faults.js'
import type { PlannedAction } from './interactive-simulation-base.js'
import type { Cue } from './time-or-event-trigger.js'

/** Together with the seed and the cluster, this determines a run. */
export interface RunPlan {
  readonly deeds: readonly PlannedAction[]
  /** The numbers of the experiment's steps whose faults are left out. */
  readonly without?: readonly number[]
}

export interface PlannedRun extends RunPlan {
  readonly faults: readonly InjectedFault[]
}

interface LinkedRun extends RunPlan {
  readonly at?: Cue
  readonly untilUs?: number
}

/** An action or a step that only one of two runs has. */
export interface Divergence {
  readonly side: 'left' | 'right'
  readonly atUs: number
  readonly action?: Action
  readonly fault?: InjectedFault | undefined
}

const firstEffectsUs = 1_000_000

const isRepair = ({ action }: Action): boolean => findFaultKind(action)?.endsFaults === true
const firstTargetOf = (action: Action): string | undefined => ('targets' in action ? action.targets[0] : undefined)
const indexOf = ({ origin }: InjectedFault): number | undefined => ('index' in origin ? origin.index : undefined)
const stepOf = ({ origin }: InjectedFault): number | undefined => ('step' in origin ? origin.step : undefined)
const timeOf = (planned: PlannedAction | undefined): number =>
  planned !== undefined && 'atUs' in planned ? planned.atUs : Number.POSITIVE_INFINITY

/** Returns the faults that these entries of the history record. An ID can be used again after its fault has ended. */
export function findReportedFaults(
  faults: readonly InjectedFault[],
  records: readonly Pick<HistoryRecord, 'atUs' | 'entry'>[]
): InjectedFault[] {
  return records.flatMap(({ atUs, entry }) => {
    if (entry.type !== 'fault' && entry.type !== 'action') return []
    return faults.find(({ entryId, recordedUs }) => entryId === entry.id && recordedUs >= atUs) ?? []
  })
}

/**
 * Returns the plan of a run that lacks these faults, and the repairs that would have nothing to end. A later fault
 * whose ID an action names keeps that ID, although the injector would now count differently.
 */
export function planWithout({ deeds, without = [], faults }: PlannedRun, omitted: readonly InjectedFault[]): RunPlan {
  const forkUs = Math.min(...omitted.map(({ atUs }) => atUs))
  const kept = faults.filter(fault => !omitted.includes(fault))
  const isObsolete = (planned: PlannedAction): boolean => {
    const isEarlier = ({ atUs, id }: InjectedFault): boolean => id !== undefined && atUs <= timeOf(planned)
    if (!isRepair(planned.deed) || !omitted.some(isEarlier)) return false
    const named = faults.findLast(fault => isEarlier(fault) && fault.id === firstTargetOf(planned.deed))
    return named === undefined ? !kept.some(isEarlier) : omitted.includes(named)
  }
  const namedIds = new Set(deeds.filter(({ deed }) => isRepair(deed)).map(({ deed }) => firstTargetOf(deed)))
  const remaining = deeds.flatMap((planned, index): PlannedAction[] => {
    if (omitted.some(fault => indexOf(fault) === index) || isObsolete(planned)) return []
    const id = kept.find(fault => indexOf(fault) === index && fault.atUs >= forkUs)?.id
    return [id !== undefined && namedIds.has(id) ? { ...planned, deed: { ...planned.deed, id } as Action } : planned]
  })
  const steps = [...without, ...omitted.flatMap(fault => stepOf(fault) ?? [])].sort((a, b) => a - b)
  return { deeds: remaining, ...(steps.length > 0 && { without: steps }) }
}

/** Returns the plan of a run that is the same up to this time, and has no later actions. */
export const planUntil = ({ deeds, without }: RunPlan, us: number): RunPlan => ({
  deeds: deeds.filter(planned => timeOf(planned) <= us),
  ...(without && { without })
})

/**
 * Returns how far the run of a link has got, if that is later than the moment to show. A link that was written by hand
 * or by an earlier release may have later actions without saying so, and its run then includes their first effects.
 */
export function findRunEndUs({ deeds, at, untilUs }: LinkedRun): number | undefined {
  if (at === undefined || !('atUs' in at)) return untilUs
  const lastActionUs = Math.max(...deeds.map(timeOf).filter(Number.isFinite))
  return lastActionUs > (untilUs ?? at.atUs) ? lastActionUs + firstEffectsUs : untilUs
}

/** Returns them in time order. There are none if both runs have the same actions and faults so far. */
export function findDivergences(left: PlannedRun, right: PlannedRun): Divergence[] {
  const candidates = [...extrasOf('left', left, right), ...extrasOf('right', right, left)]
  return candidates.filter(({ atUs }) => Number.isFinite(atUs)).sort((a, b) => a.atUs - b.atUs)
}

/** An action's ID does not count, because a fork may have added it. */
const keyOf = (planned: PlannedAction): string =>
  JSON.stringify([timeOf(planned), Object.entries({ ...planned.deed, id: undefined }).sort()])

function extrasOf(side: Divergence['side'], run: PlannedRun, other: PlannedRun): Divergence[] {
  const otherKeys = new Set(other.deeds.map(keyOf))
  const actions = run.deeds.flatMap((planned, index) => {
    if (otherKeys.has(keyOf(planned))) return []
    const fault = run.faults.find(candidate => indexOf(candidate) === index)
    return [{ side, atUs: timeOf(planned), action: planned.deed, fault }]
  })
  const steps = run.faults.filter(fault => other.without?.includes(stepOf(fault) ?? 0))
  return [...actions, ...steps.map(fault => ({ side, atUs: fault.atUs, fault }))]
}
