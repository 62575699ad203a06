// Works out which of the selected controllers the feature gates allow, and which of those need the leader's Lease.

import { gatesOf } from '../feature-gates/index.js'
import type { ControllerDefinition } from './controller-framework.js'
import type { ControllerOptions } from './options.js'

export interface EnabledControllers {
  readonly all: readonly ControllerDefinition[]
  /**
   * Returns whether a controller may run only on the leader. When several processes form one cluster, the controllers
   * that set up a process's own network run in every process, without the Lease.
   */
  readonly needsLease: (definition: ControllerDefinition) => boolean
  /** Returns the controllers that start together with this one. */
  readonly dependenciesOf: (definition: ControllerDefinition) => readonly ControllerDefinition[]
}

export function findEnabledControllers(
  selected: readonly ControllerDefinition[],
  options: Partial<ControllerOptions> | undefined
): EnabledControllers {
  const gates = gatesOf(options?.gates)
  const isEnabled = ({ gate }: Pick<ControllerDefinition, 'gate'>): boolean => gate === undefined || gates.has(gate)
  const withEnabledInterests = (definition: ControllerDefinition): ControllerDefinition =>
    definition.startTriggers.every(isEnabled)
      ? definition
      : { ...definition, startTriggers: definition.startTriggers.filter(isEnabled) }
  const all = selected.filter(isEnabled).map(withEnabledInterests)
  // A controller that has a start trigger behind a disabled gate is never started as a dependency.
  const fullyEnabled = all.filter(definition => selected.includes(definition))
  const hasOwnNetwork = options?.isShared === true && options.fabric !== undefined
  return {
    all,
    needsLease: ({ runsInEveryProcess }) => !(hasOwnNetwork && runsInEveryProcess === true),
    dependenciesOf: ({ alsoStarts }) =>
      alsoStarts.flatMap(name => fullyEnabled.find(definition => definition.name === name) ?? [])
  }
}
