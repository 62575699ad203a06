// The types that the translations of all actions share.

import type { Action } from '../actions/index.js'

export interface TimedAction<A extends Action = Action> {
  readonly atUs: number
  readonly deed: A
}

/** What an experiment does in place of one action. An action can become a step and still lose a part. */
export interface Translation {
  readonly step?: Step
  /** Says what the step lacks, or why there is none. It completes the sentence "It is left out, because". */
  readonly omission?: { readonly part?: string; readonly reason: string }
}

export interface Step {
  /** The words of the step's name. */
  readonly words: readonly string[]
  readonly fields: Readonly<Record<string, unknown>>
  readonly comment?: string
  /** The last write of a step on objects. */
  readonly effect?: { readonly atUs: number; readonly revision: number }
}

export const leaveOut = (reason: string): Translation => ({ omission: { reason } })
