// Looks up the stage, default and dependencies of a feature gate in one Kubernetes version.

import { getOwn } from '../../runtime/std/index.js'
import { type KubernetesVersion, minorOf } from './supported-versions.js'
import { history } from './upstream-gate-history.js'

export type GateName = keyof typeof history

export interface GateState {
  readonly stage: 'alpha' | 'beta' | 'stable' | 'deprecated' | 'removed'
  /** The default value. For a removed gate, this is its last default, because that behaviour remains. */
  readonly isOn: boolean
  readonly isLocked: boolean
  /** The gates that must be enabled for this gate to be enabled. */
  readonly needs: readonly string[]
}

export const allGates = Object.keys(history) as readonly GateName[]

/** Returns undefined if the gate is unknown or was introduced in a later version. */
export function gateStateOf(name: string, version: KubernetesVersion): GateState | undefined {
  const step = getOwn<string>(history, name)
    ?.split(', ')
    .findLast(entry => Number.parseInt(entry, 10) <= minorOf(version))
  if (step === undefined) return undefined
  const [description = '', dependencies] = step.split(' needs ')
  const [, stage, ...flags] = description.split(' ')
  return {
    stage: stage as GateState['stage'],
    isOn: flags.includes('on'),
    isLocked: flags.includes('locked'),
    needs: dependencies?.split(' ') ?? []
  }
}
