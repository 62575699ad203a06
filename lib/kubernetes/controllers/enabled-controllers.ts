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
}

export function findEnabledControllers(
  selected: readonly ControllerDefinition[],
  options: Partial<ControllerOptions> | undefined
): EnabledControllers {
  const gates = gatesOf(options?.gates)
  const isEnabled = ({ gate }: Pick<ControllerDefinition, 'gate'>): boolean => gate === undefined || gates.has(gate)
  const withEnabledTriggers = (definition: ControllerDefinition): ControllerDefinition =>
    definition.startTriggers === undefined
      ? definition
      : { ...definition, startTriggers: definition.startTriggers.filter(isEnabled) }
  const all = selected.filter(isEnabled).map(withEnabledTriggers)
  const hasOwnNetwork = options?.isShared === true && options.fabric !== undefined
  return {
    all,
    needsLease: ({ runsInEveryProcess }) => !(hasOwnNetwork && runsInEveryProcess === true)
  }
}
