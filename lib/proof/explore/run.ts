// Run: what happened when the steps were played once, with one fault or none. It is a plain value, and all that the oracles see.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import type { Plan } from './plan.js'

export interface Run {
  /** Absent: no fault. */
  readonly plan?: Plan
  /** In the control of a plan that `skips`: there was no fault, but this step was never applied. */
  readonly omitted?: string
  /** Absent: the fault did not fire. The revision is the store's when the fault began. */
  readonly fired?: { readonly step: string; readonly revision: number }
  /** A prefix of all steps: a run ends after the first step that ends wrong, or some steps after its fault. */
  readonly steps: readonly RecordedStep[]
  /** The operator's exits that the player did not cause. It starts the operator again, as a kubelet would, a few times. */
  readonly exits: readonly OperatorExit[]
  /** This process could not renew its lease, which ran out in real time. Another process had taken it by that revision. */
  readonly deposed?: { readonly user: string; readonly revision: number }
  /** The user's `always` and `eventually` that did not hold. */
  readonly broken: readonly { readonly step: string; readonly guarantee: string; readonly excerpt: string }[]
  /** How long a quiet operator was given to mend a wrong state. */
  readonly patienceMs: number
  /** It was played to confirm an alarm, with all the patience that there was time for. */
  readonly isPatient?: true
  /** The end of the operator's output. */
  readonly log: string
  /** The Secrets that were there before the run. Their values must stay out of reports too. */
  readonly secrets?: readonly ApiObject[]
  /** Everybody's writes. */
  readonly history: readonly HistoryEntry[]
  readonly marks: readonly Mark[]
  readonly ms: number
}

export interface RecordedStep extends Phase {
  readonly name: string
  /** `start`: the operator begins, and nothing is applied. `delete` and `again` are added after the user's steps. */
  readonly role: 'start' | 'user' | 'delete' | 'again'
  /** The operator was kept from seeing this step, or it was left out. Its state says nothing. */
  readonly isUnseen: boolean
  /** The resources that the operator has watched so far, as RBAC names them. */
  readonly watched: readonly string[]
  /** Of a step that ended wrong: those of them for which it had no watch open any more. */
  readonly unwatched?: readonly string[]
  /** Those that it listed with `resourceVersion=0`, which allows an old answer. */
  readonly listedAtAnyVersion: readonly string[]
  /** The user's `eventually` that held at the end. */
  readonly kept?: readonly string[]
  /** The API refused the step itself until patience ended. */
  readonly refusal?: string
  /** What a restart at rest led to. There is one in plans of that kind, and after a step that ended wrong. */
  readonly restart?: Phase
}

/** A step, or the restart after one: what happened in it, and how it ended. */
export interface Phase {
  /** The writes of all the operator's processes, also those that failed or changed nothing, and whatever it was denied. */
  readonly requests: readonly HistoryEntry[]
  readonly changes: readonly Change[]
  /** The commands that the operator ran in pods. */
  readonly commands: readonly HistoryEntry[]
  /** At the end: all that was made or changed since the run began. An object that stays as it is remains the same value. */
  readonly objects: readonly ApiObject[]
  /** False: things were still changing when the time ended. */
  readonly isAtRest: boolean
  readonly ms: number
  /** The longest silence that the operator ended with a change. */
  readonly silenceMs: number
}

/** The steps and their restarts, in the order in which they were played. */
export const phasesOf = ({ steps }: Run): Phase[] => steps.flatMap(step => (step.restart === undefined ? [step] : [step, step.restart]))

/** A change in the store, by anybody. Events, leases and nodes are left out. */
export interface Change {
  readonly revision: number
  /** Where it is stored. */
  readonly key: string
  readonly type: 'created' | 'updated' | 'deleted'
  /** Of a deletion: as it last was. */
  readonly object: ApiObject
}

export interface OperatorExit {
  readonly step: string
  readonly user: string
  readonly code: number | null
  readonly signal: string | null
  /** Its last lines. */
  readonly output: string
}

/** What the player did, on the clock of `history`. */
export interface Mark {
  readonly atMs: number
  readonly what: 'step' | 'fault' | 'started' | 'ended' | 'judged'
  readonly text: string
}
