// The part of a study's result that compares two sides.

import type { Step } from '../../../observability/history/why/index.js'

export type Side = 'A' | 'B'
export type BySide<T> = Readonly<Record<Side, T>>

export interface Comparison {
  /** The numbers of the two variants. */
  readonly variants: BySide<number>
  /** How many runs of each side were compared. */
  readonly runs: number
  /** A change counts if one side has it in this many more runs than the other. */
  readonly leadMin: number
  /** The median length of a run. */
  readonly lastedMs: BySide<number>
  /** These are in time order. */
  readonly differences: readonly Difference[]
  /** These are only the endings that differ. */
  readonly endings: readonly Ending[]
  /** What limits the result. */
  readonly warnings: readonly string[]
}

export interface Difference {
  /** The side that has the change, or has it sooner. */
  readonly side: Side
  /** The change, as it occurred in the run with `seed`. */
  readonly text: string
  readonly object: string
  readonly seed: number
  /** Opens that run in the playground. */
  readonly command: string | undefined
  /** How many such changes a run has with this one. It is above 1 if the sides agree on the earlier ones. */
  readonly occurrence: number
  /** How many runs have the change, and when. */
  readonly frequency: BySide<{ readonly runs: number; readonly medianMs: number | null }>
  /** The other side's runs had usually ended by then, so they might have had the change too. */
  readonly isAfterOtherEnd: boolean
  /** What led to the change, with times from the first step. Only the first difference of each side has this. */
  readonly why?: readonly Step[]
}

export interface Ending extends BySide<string> {
  /** A group of objects, such as `pods of Deployment web`, or a probe. */
  readonly subject: string
  /** What the group's objects are waiting for, in the states that this side has more often. */
  readonly waits: readonly (Wait & { readonly side: Side })[]
}

export interface Wait {
  readonly object: string
  readonly text: string
}
