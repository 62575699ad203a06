// What the search asks of one run, and what the run reports back. Both are plain data, because they cross threads.

import type { Failure } from '../index.js'
import type { ActionName, EventKind, Step } from '../steps/index.js'

/** Events at the receiver of a held message. `overtaken` is a later message of its sender, and `rival` a message of anybody else. */
export const releases = ['restart', 'overtaken', 'rival', 'next request', 'rare event'] as const

/** Takes an action at the events whose class begins with `on`. */
export interface Rule {
  readonly on: string
  readonly action: ActionName
  readonly chance: number
  /** The usual duration of its faults. A kill with 1 restarts at once. */
  readonly forMs: number
  readonly timesMax: number
  /** What ends a hold before its time. */
  readonly release: (typeof releases)[number] | undefined
}

/** A step of a failing run without its exact place, so that it can be tried in other runs. */
export interface Aim {
  readonly on: string
  readonly step: Step
  /** The class of the event that releases a held message. */
  readonly until: string | undefined
}

/** All that is needed to replay a run. */
export interface Replay {
  readonly seed: number
  /** Which of the seed's scheduled faults are injected. Undefined means all. */
  readonly strikes: readonly number[] | undefined
  readonly steps: readonly Step[]
}

export interface Plan extends Replay {
  /** Seeds the choice of further steps, which are taken from `fromUs` to `untilUs`. */
  readonly choiceSeed: number
  readonly fromUs: number
  readonly untilUs: number
  readonly rules: readonly Rule[]
  /** These are taken in order, each at one of the next events of its class. */
  readonly aims?: readonly Aim[]
  /** Undefined if the run goes on to its regular end. */
  readonly endUs: number | undefined
}

export interface PlanResult {
  readonly failure: Failure | undefined
  readonly isHung: boolean
  readonly endUs: number
  readonly strikes: readonly number[]
  readonly taken: readonly (Aim & { readonly atUs: number })[]
  /** The hashes of the abstract states that the run reached. */
  readonly states: readonly number[]
  readonly classes: readonly (readonly [name: string, kind: EventKind, count: number])[]
  /** The length of the last timer of each class. */
  readonly timersMs: readonly number[]
}
