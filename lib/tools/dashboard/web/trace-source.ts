// A source supplies the dashboard's records: a simulation in the tab, a running cluster or a file. The views work with
// all three.

import type { FaultList } from '../../../faults/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import type { ActorInspection } from '../../../runtime/actor/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import type { ExperimentOutline, InjectedFault, PlannedRun, Replicas } from '../playground/index.js'

export interface DashboardSource {
  readonly kind: 'playground' | 'live' | 'file'
  /** Whether the source is a user's system of actors instead of a Kubernetes cluster. */
  readonly isSystem?: boolean
  /** A short description of the source for the header. */
  readonly title: string
  /**
   * The start time in milliseconds since 1970, available once the first records arrive. If it is set, times are
   * displayed as times of day.
   */
  readonly startedMs?: number | undefined
  start(listener: SourceListener): void
  /** Stops the source's workers and connections when it is no longer displayed. */
  stop?(): void
  /** Performs an action, or rejects with the reason for a failure. A file source does not have this. */
  readonly perform?: (action: Action) => Promise<ActionReply>
  /**
   * Returns the current faults and the time on the clock that they use, or rejects with the reason for a failure. A
   * file source does not have this.
   */
  faults?(): Promise<FaultsSnapshot>
  /**
   * Returns what an actor is doing now, or undefined if it is not running or its thread does not respond. It rejects
   * with the reason for a failure. A file source does not have this.
   */
  inspect?(address: string): Promise<ActorInspection | undefined>
  /**
   * Lets time pass in the cluster, and stops early if `onProgress` returns false. It rejects with the reason for a
   * failure. A file source does not have this.
   */
  advanceClock?(byMs: number, onProgress: (doneMs: number) => boolean): Promise<AdvanceResult>
  /** Only the playground's cluster has this. */
  readonly controlPlane?: ControlPlaneChoice | undefined
  /** This is absent if the dashboard cannot control the source's time. */
  readonly timeControl?: TimeControl
  /** Only a simulation in the tab has this. */
  readonly runs?: RunPair
  /** The incident that differs from this one by its fix. */
  readonly twin?: Twin | undefined
  /** The initial view and the initial time span of the diagrams, for example from the URL. */
  readonly view?: string | undefined
  readonly spanUs?: number | undefined
  /** The time to display once all records have been delivered. */
  readonly atUs?: number | undefined
  /** Returns the URL fragment that restores this source at the given time, or undefined if it is not known yet. */
  linkTo?(us: number, spanUs: number, view: string): string | LinkObstacle | undefined
}

export interface ActionReply {
  /** A sentence that describes the result. */
  readonly text: string
  /** The result of an action that waits for the user to resume time. It rejects with the reason for a failure. */
  readonly final?: Promise<ActionReply>
}

/** Says in a sentence why no link can describe a run. */
export interface LinkObstacle {
  readonly obstacle: string
}

/** The cluster did not respond, which is no longer news once the source has reconnected. */
export class UnreachableError extends Error {}

export interface Twin {
  readonly name: string
  readonly isFixed: boolean
}

export interface RunDescription extends PlannedRun {
  readonly experiment: ExperimentOutline | undefined
  /** The indexes of the actions that have no result yet. */
  readonly pendingIndexes: readonly number[]
  /** The time up to which the records have been delivered. */
  readonly nowUs: number
  /** This is false while the run is replayed up to the time in its link, or to the end of its original. */
  readonly hasArrived: boolean
  /** Whether acting at this time, or else in the present, would discard an action that is performed or scheduled. */
  hasActionsAfter(us: number | undefined): boolean
}

/** The shown run, which all other members of a source refer to, and after a fork a second one. */
export interface RunPair {
  readonly shown: RunDescription
  readonly other: RunDescription | undefined
  readonly isForkShown: boolean
  /** Makes a copy of the shown run the other one, in place of any earlier one. The shown run becomes its fork. */
  keepOriginal(): void
  /** Replays the shown run up to its present without these faults, and then shows `shownUs` if that is given. */
  leaveOut(faults: readonly InjectedFault[], shownUs: number | undefined): void
  switchRuns(): void
  closeOther(): void
}

export interface ControlPlaneChoice {
  readonly seed: number
  readonly replicas: Replicas
  /** Returns the URL fragment of a new run with the same seed. */
  linkWith(replicas: Replicas): string | undefined
}

export interface AdvanceResult {
  readonly doneMs: number
}

export interface FaultsSnapshot {
  readonly list: FaultList
  readonly nowMs: number
}

export interface SourceListener {
  records(records: readonly TraceRecord[]): void
  /** Reports that the source has advanced to the given time, even if there are no new records. */
  reached(us: number): void
  /** Delivers the records of the run that is not shown, and the time that it has reached. */
  otherAdvanced(records: readonly TraceRecord[], us: number): void
  /** Reports that a replay has ended, and which of its moments to show. */
  arrived(shownUs: number): void
  /** Reports that the shown run may have other actions than before. */
  actionsChanged(): void
  /**
   * Reports that the source continues from an earlier time. All records after that time must be discarded. A fork that
   * leaves out a fault replaces them up to `replayedUntilUs`.
   */
  rewound(us: number, replayedUntilUs?: number): void
  /** Reports that a snapshot of the given time follows, which replaces all earlier records. */
  restarted(us: number): void
  /** Reports that records arrive again after an interruption. */
  reconnected(): void
  /** Reports that the past has been loaded. The history contains both the past and all records received since. */
  backfilled(history: ClusterHistory): void
  /**
   * Reports how far the records lag behind the cluster. The value is 0 if the lag is not noticeable, and undefined
   * while the present is still loading.
   */
  lagChanged(ms: number | undefined): void
  /** Reports that the source changed its speed by itself. */
  speedChanged(speed: number): void
  /** Reports a status message, for example about a slow operation or an interruption. An empty string clears it. */
  statusChanged(text: string): void
  /** Reports that no more records will come. The reason is empty if the source ended normally. */
  ended(reason: string): void
}

/** Controls the time of a simulated cluster. */
export interface TimeControl {
  /** Whether all records up to the time in the link have been delivered. */
  readonly hasReachedLinkTime: boolean
  /** Sets the speed as a multiple of real time. For example, 0.05 is slow motion and 0 pauses. */
  setSpeed(speed: number): void
  /** Runs up to the given time as fast as possible, delivers the records and pauses. It never rewinds. */
  playUntil(us: number): void
  /** Restores the state at the given time and continues from there. Later actions are discarded. */
  continueFrom(us: number): void
}
