// GateState: what one version of upstream says about a feature gate.

import { getOwn } from '../../runtime/std/index.js'
import { history } from './history.js'
import { type KubernetesVersion, minorOf } from './versions.js'

export type GateName = keyof typeof history

export interface GateState {
  readonly stage: 'alpha' | 'beta' | 'stable' | 'deprecated' | 'removed'
  /** Its default. The behaviour of a removed gate stays as its last default was. */
  readonly isOn: boolean
  readonly isLocked: boolean
  /** It can be on only if these gates are. */
  readonly needs: readonly string[]
}

export const allGates = Object.keys(history) as readonly GateName[]

/** Returns undefined if the gate is of a later version, or of none. */
export function stateOf(name: string, version: KubernetesVersion): GateState | undefined {
  const step = getOwn<string>(history, name)
    ?.split(', ')
    .findLast(one => Number.parseInt(one, 10) <= minorOf(version))
  if (step === undefined) return undefined
  const [said = '', needs] = step.split(' needs ')
  const [, stage, ...words] = said.split(' ')
  return {
    stage: stage as GateState['stage'],
    isOn: words.includes('on'),
    isLocked: words.includes('locked'),
    needs: needs?.split(' ') ?? []
  }
}
