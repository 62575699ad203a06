// Fault: a deed as the cluster's control socket takes it: what `kabuki chaos` asks for.

import type { Action } from '../actions/index.js'

export interface Fault {
  readonly action: 'kill' | 'pause' | 'resume' | 'cut' | 'slow' | 'heal'
  readonly targets: readonly string[]
  readonly power?: boolean
  readonly stayDown?: boolean
  readonly delayMs?: number
}

/** Undefined: it is about objects. */
export function faultOf(deed: Action): Fault | undefined {
  switch (deed.deed) {
    case 'kill': {
      const { target, power = false, stayDown = false } = deed
      return { action: 'kill', targets: [target], power, stayDown }
    }
    case 'pause':
    case 'resume':
      return { action: deed.deed, targets: [deed.target] }
    case 'cut':
    case 'heal':
      return { action: deed.deed, targets: namesOf(deed) }
    case 'slow':
      return { action: 'slow', targets: namesOf(deed), delayMs: deed.delayMs }
    default:
      return undefined
  }
}

const namesOf = ({ target, other }: { readonly target?: string; readonly other?: string }): string[] =>
  [target, other].filter(name => name !== undefined)
