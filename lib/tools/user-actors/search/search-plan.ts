// Defines the plan for one run of the search, and the result of that run. Both are plain data, because they cross
// threads.

import type { ActionName, EventKind, FaultStep } from '../fault-steps/index.js'
import type { RunFailure } from '../index.js'

/**
 * The events at the receiver that can release a held message. `overtaken` is a later message from the same sender, and
 * `rival` is a message from any other actor.
 */
export const releaseTriggers = ['restart', 'overtaken', 'rival', 'next request', 'rare event'] as const

/** A rule injects a fault at the events whose class name starts with `on`. */
export interface SearchRule {
  readonly on: string
  readonly action: ActionName
  readonly chance: number
  /** The typical duration of the rule's faults. After a kill with the value 1, the machine restarts immediately. */
  readonly forMs: number
  readonly timesMax: number
  /** The event that releases a held message before its delay has passed. */
  readonly release: (typeof releaseTriggers)[number] | undefined
}

/**
 * A fault step from a failing run. It targets an event class instead of one exact event, so that it can be tried in
 * other runs.
 */
export interface StepTemplate {
  readonly on: string
  readonly step: FaultStep
  /** The class of the event that releases a held message. */
  readonly until: string | undefined
}

/** All that is needed to replay a run. */
export interface ReplayInput {
  readonly seed: number
  /** Which of the seed's scheduled faults are injected. Undefined means all. */
  readonly strikes: readonly number[] | undefined
  readonly steps: readonly FaultStep[]
}

export interface SearchPlan extends ReplayInput {
  /** The seed for choosing additional fault steps, which are injected between `fromUs` and `untilUs`. */
  readonly choiceSeed: number
  readonly fromUs: number
  readonly untilUs: number
  readonly rules: readonly SearchRule[]
  /** Fault steps to inject in order, each at one of the next events of its class. */
  readonly aims?: readonly StepTemplate[]
  /** The time at which to stop early, or undefined to run to the regular end. */
  readonly endUs: number | undefined
}

export interface PlanResult {
  readonly failure: RunFailure | undefined
  readonly isHung: boolean
  readonly endUs: number
  readonly strikes: readonly number[]
  readonly taken: readonly (StepTemplate & { readonly atUs: number })[]
  /** The hashes of the abstract states that the run reached. */
  readonly states: readonly number[]
  readonly classes: readonly (readonly [name: string, kind: EventKind, count: number])[]
  /** The delay of the most recent timer in each event class. */
  readonly timersMs: readonly number[]
}
