// Defines oracles. An oracle takes one step of a run together with the same step of the reference, and returns the symptoms that it finds.

import type { PlanKind } from './plan.js'
import type { Reading } from './reading.js'
import type { Expected, Reference } from './reference.js'
import type { Phase, RecordedStep } from './run.js'
import type { State } from './state.js'

export interface StepContext {
  readonly reference: Reference
  readonly expected: Expected
  readonly reading: Reading
  readonly step: RecordedStep
  /** The step itself, or the restart that followed it. */
  readonly phase: Phase
  /** The fault, once it has fired. */
  readonly fault: PlanKind | undefined
  readonly isStepOfFault: boolean
  /** An earlier step that the operator never saw, so it may correctly have done less than in the reference. */
  readonly unseen: RecordedStep | undefined
  /** The unseen step came directly before this one. */
  readonly isAfterUnseen: boolean
  /** The state at this step in a run that left that step out. */
  readonly shorter: State | undefined
  readonly differences: readonly Difference[]
}

/** Without a path, the values are object counts. With a path, undefined means that the field is absent. */
export interface Difference {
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

/** From what is nearest to a cause to what is most likely a consequence. */
export const ranks = ['promise', 'process', 'deaf', 'finalizer', 'object', 'rest', 'field', 'effect', 'dependent', 'status'] as const

export interface Symptom {
  readonly oracle: OracleName
  /** Identifies what is wrong, independently of the plan, the step and any values. */
  readonly id: string
  readonly rank: (typeof ranks)[number]
  readonly title: string
  /** The title with its details. */
  readonly line: string
  /** The symptom may go away, because an operator that is only slow shows it too. */
  readonly mayHeal: boolean
  /** If set, the reason why this is only a note. */
  readonly excuse?: string | undefined
  /** Describes the write that caused the symptom, or the one that is missing. It is computed only for findings. */
  readonly harm?: () => string | undefined
}

/** `missing:secret:default/web-N`. Ordinals are left out, since what goes wrong for one member goes wrong for the next. */
export function idOf(what: string, ...parts: readonly string[]): string {
  const plain = (part: string): string =>
    part
      .replace(/^[A-Z]\w* /, kind => `${kind.trim().toLowerCase()}:`)
      .replace(/-\d{1,3}\b/g, '-N')
      .replace(/[^\w:/.*-]+/g, '.')
      .replace(/\.{2,}/g, '.')
      .slice(0, idPartLengthMax)
      .replace(/^\.|\.$/g, '')
  return [what, ...parts.map(plain)].join(':')
}

const idPartLengthMax = 100
