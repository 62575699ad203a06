// A source supplies the dashboard's records: a simulation in the tab, a running cluster or a file. The views work with all three.

import type { FaultList } from '../../faults/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import type { Story } from '../views/index.js'

export interface Source {
  readonly kind: 'playground' | 'live' | 'file'
  /** It is of a user's own actors: there is no Kubernetes. */
  readonly isSystem?: boolean
  /** What is shown, in a few words. */
  readonly title: string
  /** When it began, in milliseconds since 1970: moments are then times of day. Known with its first records. */
  readonly beganMs?: number | undefined
  start(listener: SourceListener): void
  /** Nobody looks any more: it ends what it keeps running. */
  stop?(): void
  /** Does it now, and answers what came of it in a sentence. Rejects with a reason. Absent: nothing can be done to a file. */
  readonly perform?: (action: Action) => Promise<string>
  /** The faults as they are now, with the time on their clock. Rejects with a reason. Absent: a file has none in force. */
  faults?(): Promise<FaultsNow>
  /** Absent: time goes by itself. */
  readonly pace?: Pace
  /** The view that its address names, and how much time the diagrams show there. */
  readonly view?: string | undefined
  readonly spanUs?: number | undefined
  /** The moment to look at when all is told. */
  readonly atUs?: number | undefined
  /** What stands behind the `#` of an address that brings this back, at that moment; undefined: none does. */
  linkTo?(us: number, spanUs: number, view: string): string | undefined
}

export interface FaultsNow {
  readonly list: FaultList
  readonly nowMs: number
}

export interface SourceListener {
  records(records: readonly TraceRecord[]): void
  /** It is that time by now, whatever happened since the last record. */
  reached(us: number): void
  /** What was told of after that time did not happen: it goes on from there. */
  rewound(us: number): void
  /** A snapshot of that moment follows. It replaces all that is known. */
  restarted(us: number): void
  /** The past has been loaded. That story has it, and all records since. */
  backfilled(story: Story): void
  /** How far the records are behind the cluster. 0: not noticeably. Undefined: the present is still loading. */
  lagged(ms: number | undefined): void
  /** Its time goes so fast from now on, though nobody asked for it. */
  paced(speed: number): void
  /** What takes long, or is interrupted, in a sentence; an empty one: no longer. */
  told(text: string): void
  /** Nothing more comes, for that reason; an empty one: it is over. */
  ended(reason: string): void
}

/** Controls the time of a simulated cluster. */
export interface Pace {
  /** All was told up to the moment that its link names. */
  readonly isThere: boolean
  /** How much faster than ours its time goes: 0.05 is slow motion, 0 holds it. */
  setSpeed(speed: number): void
  /** Plays up to there at once, tells it, and holds time still. It never goes back. */
  playUntil(us: number): void
  /** Goes on from that moment, in which everything is as it was; what was done later is forgotten. */
  goOnFrom(us: number): void
}
