// Fault: an action as the cluster's control socket takes it: what `kabuki chaos` asks for.

import type { Action } from '../actions/index.js'

export interface Fault {
  readonly action: 'kill' | 'pause' | 'resume' | 'cut' | 'slow' | 'heal'
  readonly targets: readonly string[]
  readonly power?: boolean
  readonly stayDown?: boolean
  readonly delayMs?: number
}

/** Undefined: it is about objects. */
export function faultOf(action: Action): Fault | undefined {
  switch (action.deed) {
    case 'kill': {
      const { target, power = false, stayDown = false } = action
      return { action: 'kill', targets: [target], power, stayDown }
    }
    case 'pause':
    case 'resume':
      return { action: action.deed, targets: [action.target] }
    case 'cut':
    case 'heal':
      return { action: action.deed, targets: namesOf(action) }
    case 'slow':
      return { action: 'slow', targets: namesOf(action), delayMs: action.delayMs }
    default:
      return undefined
  }
}

const namesOf = ({ target, other }: { readonly target?: string; readonly other?: string }): string[] =>
  [target, other].filter(name => name !== undefined)
