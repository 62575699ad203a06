// Defines oracles. An oracle takes one step of a run together with the same step of the reference, and returns the
// symptoms that it finds.

import type { ExpectedStep, Reference } from './fault-free-reference.js'
import type { PlanKind } from './fault-plan.js'
import type { NormalizedRun } from './normalized-run.js'
import type { NormalizedState } from './normalized-state.js'
import type { RecordedStep, RunPhase } from './recorded-run.js'

export interface StepContext {
  readonly reference: Reference
  readonly expected: ExpectedStep
  readonly normalized: NormalizedRun
  readonly step: RecordedStep
  /** The step itself, or the restart that followed it. */
  readonly phase: RunPhase
  /** The kind of the injected fault. It is undefined until the fault has fired. */
  readonly fault: PlanKind | undefined
  readonly isFaultStep: boolean
  /** An earlier step that the operator never saw, so it may correctly have done less than in the reference. */
  readonly unseenStep: RecordedStep | undefined
  /** True if the operator was prevented from seeing the previous step. */
  readonly isAfterUnseen: boolean
  /** The state at this step in a fault-free control run that omitted the unseen step. */
  readonly controlState: NormalizedState | undefined
  readonly differences: readonly StateDifference[]
}

/**
 * A difference from the reference. Without `path`, the values are object counts. With `path`, they are field values,
 * and undefined means that the field is absent.
 */
export interface StateDifference {
  readonly key: string
  readonly path?: string
  readonly expected: string | undefined
  readonly actual: string | undefined
}

export type Oracle = (context: StepContext) => Symptom[]

export type OracleName =
  | 'crash'
  | 'leader'
  | 'promise'
  | 'deaf'
  | 'finalizer'
  | 'left-over'
  | 'state'
  | 'update'
  | 'recovery'
  | 'restart'
  | 'upgrade'
  | 'counts'
  | 'commands'
  | 'restless'
  | 'rest'
  | 'refusal'
  | 'reference'

/** The symptom categories, ordered from the most likely root cause to the most likely consequence. */
export const symptomRanks = [
  'promise',
  'process',
  'deaf',
  'finalizer',
  'object',
  'rest',
  'field',
  'effect',
  'dependent',
  'status'
] as const

export const rankOf = ({ rank }: Symptom): number => symptomRanks.indexOf(rank)

export interface Symptom {
  readonly oracle: OracleName
  /** Identifies what is wrong, independently of the plan, the step and any values. */
  readonly id: string
  readonly difference?: StateDifference
  readonly rank: (typeof symptomRanks)[number]
  readonly title: string
  /** The title with its details. */
  readonly line: string
  /** True if the symptom may go away by itself, because an operator that is merely slow also shows it. */
  readonly mayHeal: boolean
  /** If set, the symptom is reported as a note instead of a finding, and this text explains why. */
  readonly excuse?: string | undefined
  /** True if operators usually do the missing work only after their application has responded. */
  readonly mayNeedApplication?: boolean
  /** Describes the write that caused the symptom, or the one that is missing. It is computed only for findings. */
  readonly harm?: () => string | undefined
}

/**
 * Builds an id such as `missing:secret:default/web-N`. Ordinals are replaced with `N`, because a bug that affects one
 * replica also affects the others.
 */
export function symptomId(category: string, ...parts: readonly string[]): string {
  const sanitize = (part: string): string =>
    part
      .replace(/^[A-Z]\w* /, kind => `${kind.trim().toLowerCase()}:`)
      .replace(/-\d{1,3}\b/g, '-N')
      .replace(/[^\w:/.*-]+/g, '.')
      .replace(/\.{2,}/g, '.')
      .slice(0, idPartLengthMax)
      .replace(/^\.|\.$/g, '')
  return [category, ...parts.map(sanitize)].join(':')
}

const idPartLengthMax = 100
