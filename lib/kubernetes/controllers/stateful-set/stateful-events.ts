// Pure functions that format a StatefulSet's events about its pods and their PersistentVolumeClaims. The messages
// follow upstream's stateful_pod_control.go.

import type { Gates } from '../../gates/index.js'
import type { StatefulSet } from '../../kinds/index.js'

export interface Deed {
  readonly verb: 'create' | 'delete' | 'update'
  readonly pod: string
  readonly claim?: string // Set if the action was on this claim of the pod, not on the pod itself.
  readonly fault?: string | undefined // The error message, if the action failed.
}

export interface Told {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export function tell({ metadata }: StatefulSet, { verb: plain, pod, claim, fault }: Deed, gates?: Gates): Told {
  const title = `${plain[0]?.toUpperCase()}${plain.slice(1)}`
  const verb = gates?.has('StatefulSetEventsCapitalized') ? title : plain
  const where = `Pod ${pod} in StatefulSet ${metadata.name}`
  if (fault !== undefined) {
    const what = claim === undefined ? '' : `Claim ${claim} for `
    return { type: 'Warning', reason: `Failed${title}`, message: `${verb} ${what}${where} failed error: ${fault}` }
  }
  const message = claim === undefined ? `${verb} ${where} successful` : `${verb} Claim ${claim} ${where} success`
  return { type: 'Normal', reason: `Successful${title}`, message }
}

/** The typo "manging" is deliberate, to match upstream's message. */
export const conflictOf = (claim: string): string =>
  `PersistentVolumeClaim ${claim} has a conflicting OwnerReference that acts as a manging controller, the retention policy is ignored for this claim`

/** Joins several errors into one message, in the format of Go's `Aggregate`. */
export const aggregate = (faults: readonly string[]): string | undefined => {
  const [first, ...others] = new Set(faults)
  return others.length === 0 ? first : `[${[first, ...others].join(', ')}]`
}
