// Pure functions that format a StatefulSet's events about its pods and their PersistentVolumeClaims. The messages
// follow upstream's stateful_pod_control.go.

import type { Gates } from '../../feature-gates/index.js'
import type { StatefulSet } from '../../kinds/index.js'

export interface StatefulSetAction {
  readonly verb: 'create' | 'delete' | 'update'
  readonly pod: string
  readonly claim?: string // Set if the action was on this claim of the pod, not on the pod itself.
  readonly error?: string | undefined // The error message, if the action failed.
}

export interface StatefulSetEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export function buildActionEvent(
  { metadata }: StatefulSet,
  { verb: lowerCaseVerb, pod, claim, error }: StatefulSetAction,
  gates?: Gates
): StatefulSetEvent {
  const capitalizedVerb = `${lowerCaseVerb[0]?.toUpperCase()}${lowerCaseVerb.slice(1)}`
  const verb = gates?.has('StatefulSetEventsCapitalized') ? capitalizedVerb : lowerCaseVerb
  const podText = `Pod ${pod} in StatefulSet ${metadata.name}`
  if (error !== undefined) {
    const claimText = claim === undefined ? '' : `Claim ${claim} for `
    return {
      type: 'Warning',
      reason: `Failed${capitalizedVerb}`,
      message: `${verb} ${claimText}${podText} failed error: ${error}`
    }
  }
  const message = claim === undefined ? `${verb} ${podText} successful` : `${verb} Claim ${claim} ${podText} success`
  return { type: 'Normal', reason: `Successful${capitalizedVerb}`, message }
}

/** The typo "manging" is deliberate, to match upstream's message. */
export const conflictingControllerMessage = (claim: string): string =>
  `PersistentVolumeClaim ${claim} has a conflicting OwnerReference that acts as a manging controller, the retention policy is ignored for this claim`

/** Joins several errors into one message, in the format of Go's `Aggregate`. */
export const joinErrors = (errors: readonly string[]): string | undefined => {
  const [first, ...others] = new Set(errors)
  return others.length === 0 ? first : `[${[first, ...others].join(', ')}]`
}
