// Defines the limits of a guided search: which actions the system's list of faults allows, at which kinds of event, and
// for how long.

import { variantsOf } from '../../../faults/index.js'
import type { ActionName, EventKind } from '../fault-steps/index.js'
import type { LoadedSystem, SimulateOptions } from '../index.js'

export interface SearchBounds {
  readonly seed: number
  readonly actions: readonly ActionName[]
  readonly forMs: number
  readonly settleMs: number
  readonly hasEventually: boolean
}

/** An action is allowed if the system enables all of its faults. */
const requiredFaults: Readonly<Record<ActionName, readonly string[]>> = {
  kill: ['kill'],
  power: ['power'],
  pause: ['pause'],
  cut: ['cut'],
  drop: ['lose'],
  hold: ['reorder'],
  duplicate: ['duplicate'],
  repeat: ['duplicate', 'reorder']
}

export function computeSearchBounds(
  system: LoadedSystem,
  seed: number,
  { faults = system.faults, forMs = system.forMs }: Pick<SimulateOptions, 'faults' | 'forMs'>
): SearchBounds {
  const enabled = variantsOf(faults).map(({ action, options }): string => (options?.power === true ? 'power' : action))
  const isAllowed = (action: ActionName): boolean => requiredFaults[action].every(fault => enabled.includes(fault))
  const actions = (Object.keys(requiredFaults) as ActionName[]).filter(isAllowed)
  return { seed, actions, forMs, settleMs: system.settleMs, hasEventually: system.hasEventually }
}

export const actionsByEventKind: Readonly<Record<EventKind, readonly ActionName[]>> = {
  send: ['kill', 'power', 'pause', 'cut', 'drop', 'hold', 'duplicate', 'repeat'],
  receive: ['kill', 'pause', 'cut'],
  saving: ['kill', 'power'],
  saved: ['kill', 'power', 'pause', 'cut'],
  show: ['kill', 'power', 'pause', 'cut'],
  timer: ['pause', 'cut'],
  start: ['kill', 'pause', 'cut']
}
