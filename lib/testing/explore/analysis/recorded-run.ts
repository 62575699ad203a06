// A run is the record of one pass through the steps, with one fault or none. It is a plain value, and the only input of
// the oracles.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import type { Plan } from './fault-plan.js'
import type { Schedule } from './schedule.js'

export interface RecordedRun {
  readonly plan?: Plan
  /**
   * The step that this run left out. It is set in the fault-free control run for a plan that hides a step from the
   * operator.
   */
  readonly omitted?: string
  /** Unset if the fault did not fire. `revision` is the store's revision when the fault began. */
  readonly fired?: {
    readonly step: string
    readonly revision: number
    /**
     * What the plan should have held, but did not. The rest of its fault can still cause a finding, but the plan cannot
     * pass.
     */
    readonly missed?: 'event' | 'write'
  }
  /** True if the operator sent the request that the plan waits for. */
  readonly hasHitTarget?: boolean
  /** A run stops after the first step that ends in a wrong state, or a few steps after its fault. */
  readonly steps: readonly RecordedStep[]
  /**
   * The operator exits that the runner did not cause. Like a kubelet, the runner restarts the operator, but only a few
   * times.
   */
  readonly exits: readonly OperatorExit[]
  /** The first exits before the operator began to work. Unless `exits` has another one, a restart has cured them. */
  readonly startupExits?: readonly OperatorExit[]
  /**
   * The operator process that lost leadership when its lease expired in real time, and the revision by which another
   * process held the lease.
   */
  readonly deposed?: { readonly user: string; readonly revision: number }
  /** The user's `always` and `eventually` invariants that were violated. */
  readonly broken: readonly { readonly step: string; readonly guarantee: string; readonly excerpt: string }[]
  /** How long an idle operator was given to fix a wrong state. */
  readonly patienceMs: number
  /** Set if this is a rerun to confirm an anomaly, in which the operator got the longest possible time to recover. */
  readonly isPatient?: true
  /**
   * Set if the operator follows the cluster's clock, so that idle time was skipped. Only the run's `ms` is then real
   * time.
   */
  readonly followsClock?: true
  /** What the operator is known to create with time alone. */
  readonly schedule?: Schedule
  /** Set if the operator's failed connections cannot be seen, because it shares the host's network. */
  readonly hasUnseenCalls?: true
  /** The end of the operator's output. */
  readonly log: string
  /** The Secrets that existed before the run. Their values must also be redacted from reports. */
  readonly secrets?: readonly ApiObject[]
  /**
   * The operator's own Pods and their owners. They are not compared, but other objects may contain their names and
   * uids.
   */
  readonly programObjects?: readonly ApiObject[]
  /** The writes of all clients. */
  readonly history: readonly HistoryEntry[]
  readonly marks: readonly TimelineMark[]
  readonly ms: number
}

export interface RecordedStep extends RunPhase {
  readonly name: string
  /**
   * In the `start` step, the operator starts and nothing is applied. After the user's steps, kabuki adds `delete`,
   * which deletes the objects, and `again`, which recreates them.
   */
  readonly role: 'start' | 'user' | 'delete' | 'again'
  /** The operator was prevented from seeing this step, or the step was omitted. Its state is not checked. */
  readonly isUnseen: boolean
  /** The resources that the operator has watched so far, as RBAC names them. */
  readonly watched: readonly string[]
  /** For a step that ended in a wrong state, the watched resources that no longer had an open watch. */
  readonly unwatched?: readonly string[]
  /** The resources that the operator listed with `resourceVersion=0`, which allows a stale response. */
  readonly listedAtAnyVersion: readonly string[]
  /** The operator's first get and list requests. They are recorded only in fault-free runs. */
  readonly reads?: readonly HistoryEntry[]
  /** The user's `eventually` invariants that held at the end of the step. */
  readonly kept?: readonly string[]
  /** The connections and lookups that failed because the operator is isolated, or because pods are simulated. */
  readonly failedCalls?: readonly {
    readonly target: string
    readonly reason: 'isolated' | 'simulated'
    readonly status?: number
  }[]
  /** The error message, if the API kept rejecting the step until the timeout. */
  readonly refusal?: string
  readonly lacksKind?: boolean
  /**
   * What happened after the idle operator was restarted. Set in `restart` and `upgrade` plans, and after a wrong state.
   */
  readonly restart?: RunPhase
}

/** Records the activity and final state of one step, or of the operator restart that follows a step. */
export interface RunPhase {
  /**
   * The writes of all operator processes, including failed and no-op writes, and the reads that were denied or failed
   * by a fault.
   */
  readonly requests: readonly HistoryEntry[]
  readonly changes: readonly StoreChange[]
  /** The reasons of the Warning Events that the operator wrote. */
  readonly warnings?: readonly string[]
  /** The commands that the operator ran in pods. */
  readonly commands: readonly HistoryEntry[]
  /**
   * The final version of every object created or changed since the run began. An unchanged object is the same
   * JavaScript object as in the previous phase.
   */
  readonly objects: readonly ApiObject[]
  /** True if the cluster settled, and false if it was still changing at the time limit. */
  readonly isAtRest: boolean
  /** When a step of the reference first reached its time limit, on the clock of `polledMs`. */
  readonly overdueAtMs?: number | undefined
  readonly ms: number
  /** The longest idle period after which the operator changed something. */
  readonly silenceMs: number
}

/** Returns the steps and their restarts, in order. */
export const phasesOf = ({ steps }: RecordedRun): RunPhase[] =>
  steps.flatMap(step => (step.restart === undefined ? [step] : [step, step.restart]))

/** A change to a stored object by any client. Changes to Events, Leases and Nodes are not recorded. */
export interface StoreChange {
  readonly revision: number
  readonly key: string
  readonly type: 'created' | 'updated' | 'deleted'
  /** For a deletion, the last version of the object. */
  readonly object: ApiObject
  readonly previous?: ApiObject | undefined
  /** When the runner saw the change. This clock includes skipped time. */
  readonly polledMs: number
}

export interface OperatorExit {
  readonly step: string
  readonly user: string
  readonly code: number | null
  readonly signal: string | null
  readonly output: string
}

/** An action of the runner, timed on the same clock as `history`. */
export interface TimelineMark {
  readonly atMs: number
  readonly what: 'step' | 'fault' | 'started' | 'ended' | 'judged'
  readonly text: string
}
