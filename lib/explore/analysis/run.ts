// A run is the record of one pass through the steps, with one fault or none. It is a plain value, and the only input of the oracles.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import type { Plan } from './plan.js'

export interface Run {
  readonly plan?: Plan
  /** The step that was left out, in the fault-free control run for a plan that `skips`. */
  readonly omitted?: string
  /** Unset if the fault did not fire. `revision` is the store's revision when the fault began. */
  readonly fired?: { readonly step: string; readonly revision: number }
  /** A run stops after the first step that ends in a wrong state, or a few steps after its fault. */
  readonly steps: readonly RecordedStep[]
  /** The exits that the runner did not cause. Like a kubelet, the runner restarts the operator, but only a few times. */
  readonly exits: readonly OperatorExit[]
  /** The process whose lease expired in real time, and the revision by which another process had taken it. */
  readonly deposed?: { readonly user: string; readonly revision: number }
  /** The user's `always` and `eventually` that did not hold. */
  readonly broken: readonly { readonly step: string; readonly guarantee: string; readonly excerpt: string }[]
  /** How long an idle operator was given to fix a wrong state. */
  readonly patienceMs: number
  /** The run was made to confirm an alarm, with as much patience as time allowed. */
  readonly isPatient?: true
  /** The operator follows the cluster's clock, so idle time was skipped. Only `ms` is real time. */
  readonly followsClock?: true
  /** The end of the operator's output. */
  readonly log: string
  /** The Secrets that were there before the run. Their values must stay out of reports too. */
  readonly secrets?: readonly ApiObject[]
  /** The writes of all clients. */
  readonly history: readonly HistoryEntry[]
  readonly marks: readonly Mark[]
  readonly ms: number
}

export interface RecordedStep extends Phase {
  readonly name: string
  /** `start`: the operator begins, and nothing is applied. `delete` and `again` are added after the user's steps. */
  readonly role: 'start' | 'user' | 'delete' | 'again'
  /** The operator was prevented from seeing this step, or the step was omitted. Its state is not checked. */
  readonly isUnseen: boolean
  /** The resources that the operator has watched so far, as RBAC names them. */
  readonly watched: readonly string[]
  /** For a step that ended in a wrong state, the watched resources that no longer had an open watch. */
  readonly unwatched?: readonly string[]
  /** The resources that the operator listed with `resourceVersion=0`, which allows a stale response. */
  readonly listedAtAnyVersion: readonly string[]
  /** The operator's first gets and lists, in a run without a fault. */
  readonly reads?: readonly HistoryEntry[]
  /** The user's `eventually` that held at the end. */
  readonly kept?: readonly string[]
  /** The error, if the API kept rejecting the step until the patience expired. */
  readonly refusal?: string
  /** What happened after the idle operator was restarted. Set in `restart` and `upgrade` plans, and after a wrong state. */
  readonly restart?: Phase
}

/** A step, or the restart after one: what happened in it, and how it ended. */
export interface Phase {
  /** The writes of all operator processes, including failed and no-op writes, and the reads that were denied or failed by a fault. */
  readonly requests: readonly HistoryEntry[]
  readonly changes: readonly Change[]
  /** The commands that the operator ran in pods. */
  readonly commands: readonly HistoryEntry[]
  /** The final version of everything created or changed since the run began. Unchanged objects keep their identity. */
  readonly objects: readonly ApiObject[]
  /** False if things were still changing at the time limit. */
  readonly isAtRest: boolean
  readonly ms: number
  /** The longest idle period after which the operator changed something. */
  readonly silenceMs: number
}

/** Returns the steps and their restarts, in order. */
export const phasesOf = ({ steps }: Run): Phase[] => steps.flatMap(step => (step.restart === undefined ? [step] : [step, step.restart]))

/** A change in the store, by anybody. Events, leases and nodes are left out. */
export interface Change {
  readonly revision: number
  readonly key: string
  readonly type: 'created' | 'updated' | 'deleted'
  /** For a deletion, the last version of the object. */
  readonly object: ApiObject
}

export interface OperatorExit {
  readonly step: string
  readonly user: string
  readonly code: number | null
  readonly signal: string | null
  readonly output: string
}

/** An action of the runner, timed on the same clock as `history`. */
export interface Mark {
  readonly atMs: number
  readonly what: 'step' | 'fault' | 'started' | 'ended' | 'judged'
  readonly text: string
}
