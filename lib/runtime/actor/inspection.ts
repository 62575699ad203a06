// Describes what an actor is doing. It is computed only when someone asks. Libraries that an actor uses add their own
// state through `ctx.onInspect`.

import type { HoldEntry } from '../trace/index.js'
import type { Clock } from './actor-definition.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'

/** Each list in an inspection has at most this many keys or timers. */
export const inspectedItemsMax = 10

export interface QueueInspection {
  /** The first keys that wait for a worker, and how many there are in all. */
  readonly queued: readonly string[]
  readonly queuedCount: number
  readonly processing: readonly string[]
  /** The keys that are due soonest, and how many are delayed in all. */
  readonly delayed: readonly { readonly key: string; readonly inMs: number }[]
  readonly delayedCount: number
}

export interface CacheInspection {
  /** The kind with its group, such as `Pod` or `Deployment.apps`. */
  readonly kind: string
  readonly namespace: string | undefined
  /** The label and field selectors, or an empty string if the cache receives every change of its kind. */
  readonly selector: string
  /** The revision of the last list, event or bookmark. It is 0 before the first list. */
  readonly revision: number
  /** The revision of the last change that a watch delivered. */
  readonly changedRevision?: number
  /** The latest lists and changes, oldest first. */
  readonly arrivals?: readonly CacheArrival[]
  readonly objects: number
  /** The API server that serves the current watch. */
  readonly apiserver: string | undefined
  /** The last error, if the cache cannot list or watch. */
  readonly error: string | undefined
}

/** At `atMs` on the cluster clock, a cache took all changes after the revision `from`, up to `to`. */
export interface CacheArrival {
  readonly from: number
  readonly to: number
  readonly atMs: number
}

export interface TimerInspection {
  /** The name of a timer, `sleep`, or the address of an actor whose reply is awaited. */
  readonly name: string
  readonly kind: string
  readonly clock: Clock
  readonly inMs: number
}

/** The part of an inspection that libraries fill in. */
export interface InspectionReport {
  readonly queues: QueueInspection[]
  readonly caches: CacheInspection[]
  /** The API servers that the next requests go to. */
  readonly apiservers: string[]
  /** Why the actor holds back its work on the object that was asked about. */
  hold?: HoldEntry
  /** The last error of a user's controller, unless it has reconciled that object since. */
  failure?: string
  /** The first rule that a user's controller has broken, such as by a loop that did not end. */
  brokenRule?: string
  /** What the faults that this actor carries out have done, by ID. */
  faultResults?: Readonly<Record<string, object>>
}

/** `object` is the name of an object in the history, if the question is about one. */
export type Inspector = (report: InspectionReport, object?: string) => void

export interface ActorInspection extends InspectionReport {
  readonly mailbox: number
  /** The waits that end first. */
  readonly timers: readonly TimerInspection[]
}

/** Call this only between turns. */
export function inspectActor(
  { cell, mailbox }: ActorEntry,
  nowMs: Readonly<Record<Clock, number>>,
  object?: string
): ActorInspection {
  const report: InspectionReport = { queues: [], caches: [], apiservers: [] }
  for (const inspector of cell.inspectors) inspector(report, object)
  const timers = cell.waits
    .all()
    .map(({ kind, name, to, clock, atMs }) => ({
      name: name || to || kind,
      kind,
      clock,
      inMs: Math.round(atMs - nowMs[clock])
    }))
    .sort((a, b) => a.inMs - b.inMs)
  return {
    ...report,
    apiservers: [...new Set(report.apiservers)],
    mailbox: mailbox.size,
    timers: timers.slice(0, inspectedItemsMax)
  }
}
