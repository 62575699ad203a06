// A trace record describes one event in a cluster as plain data, and a trace is a list of records in time order. The
// simulator, a running cluster, trace files and the dashboard all use the same records.
//
// Times are whole microseconds since the start of the trace. Actors, objects, the network and the clock get a new
// record whenever their state changes, so the last record before a given time describes the state at that time.

import type { HistoryRecord } from './history-entry.js'

export type TraceRecord =
  | MessageRecord
  | ActorRecord
  | DetailRecord
  | NoteRecord
  | ObjectRecord
  | NetworkRecord
  | ClockRecord
  | LoadRecord
  | ActionRecord
  | VerdictRecord
  | WatchRecord
  | SnapshotRecord
  | GapRecord
  | CallsRecord
  | HistoryRecord

export interface TraceHeader {
  readonly what: 'trace'
  readonly version: number
  readonly source: 'simulator' | 'cluster'
  /** A short description of the traced run, such as `kabuki sim --workload kubernetes --seed 7`. */
  readonly title: string
  /** The start time in milliseconds since the Unix epoch, or 0 if the trace has no wall-clock time. */
  readonly beganMs: number
  /** The time range that the dashboard shows first. The default is the end of the trace. */
  readonly shown?: { readonly fromUs: number; readonly toUs: number }
}

/**
 * A message, from the turn that sent it to the turn that handles it. It is recorded once it is handled or known to be
 * lost.
 */
export interface MessageRecord {
  readonly what: 'message'
  /** When the turn that handled the message began, or when it was known to be lost. */
  readonly atUs: number
  readonly sentUs: number
  /** A positive number that is unique within the trace. */
  readonly id: number
  /**
   * The message that caused this one: a response's request, or else the message that the sender was handling. 0 if none
   * is known.
   */
  readonly cause: number
  readonly from: string
  readonly to: string
  /** The envelope's kind: `tell`, `ask`, `answer`, `items` and so on. */
  readonly kind: string
  /** The message name, for a tell, an ask or the opening of a stream. */
  readonly type: string
  /** A one-line summary of the content. Empty if it was not kept. */
  readonly text: string
  readonly isLost?: boolean
  /** Identifies the consumer's stream, if the message belongs to an open stream or closes it. See `streamOf`. */
  readonly stream?: number
}

/** An actor's state from this moment on. */
export interface ActorRecord {
  readonly what: 'actor'
  readonly atUs: number
  readonly address: string
  readonly actor: string
  readonly thread: string
  readonly state: 'running' | 'paused' | 'down'
  /** Why the actor is down. */
  readonly reason: string
  /** The facts that the actor publishes, such as its role and term. */
  readonly facts: Readonly<Record<string, string | number | boolean>>
}

/**
 * An actor's details from this moment on. Only a simulation reports them, to an observer that asks. Trace files never
 * contain them.
 */
export interface DetailRecord {
  readonly what: 'detail'
  readonly atUs: number
  readonly address: string
  readonly facts: Readonly<Record<string, string | number | boolean>>
  /** The timeout that the actor is waiting for. */
  readonly timeout?: { readonly sinceUs: number; readonly untilUs: number }
}

/** An entry in an actor's log. */
export interface NoteRecord {
  readonly what: 'note'
  readonly atUs: number
  readonly address: string
  readonly event: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** An API object's state from this moment on. */
export interface ObjectRecord {
  readonly what: 'object'
  readonly atUs: number
  readonly revision: number
  /** The object's key in the store, such as `deployments/default/web`. */
  readonly key: string
  /** Null if the object was deleted. */
  readonly object: TracedObject | null
}

/** An API object as it is stored in a trace. Its metadata omits `managedFields`. */
export interface TracedObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly uid?: string
    readonly [field: string]: unknown
  }
  readonly [field: string]: any
}

/** The network faults between machines from this moment on. Pairs are written `from>to`. */
export interface NetworkRecord {
  readonly what: 'network'
  readonly atUs: number
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
}

/** The cluster's clock at this moment, and its speed from now on. */
export interface ClockRecord {
  readonly what: 'clock'
  readonly atUs: number
  readonly clusterMs: number
  readonly scale: number
  /** Set from the start of an advance to its end. Real time also passes between its steps. */
  readonly isAdvancing?: boolean
}

/** A thread's work since it started, and its current load. */
export interface LoadRecord {
  readonly what: 'load'
  readonly atUs: number
  readonly thread: string
  readonly turns: number
  readonly busyMs: number
  /** The number of queued messages. */
  readonly waiting: number
  /** The heap size, or 0 if it is unknown. */
  readonly heapBytes: number
}

/** A deliberate action on the cluster, in a trace whose history has no entry for it. */
export interface ActionRecord {
  readonly what: 'deed'
  readonly atUs: number
  /**
   * The name of the action, such as `kill`, `cut` or `apply`. Traces of earlier releases also have names such as
   * `crashActor`, and `cutWay` for one of many cut links.
   */
  readonly deed: string
  /** A sentence such as `You cut the power of control-0`. */
  readonly text: string
  /** The affected machines, threads or actors. */
  readonly targets: readonly string[]
  readonly isHarm: boolean
}

/** A violated guarantee that a checker found. */
export interface VerdictRecord {
  readonly what: 'verdict'
  readonly atUs: number
  readonly guarantee: string
  readonly excerpt: string
}

/** A watch that was already open when tracing started. */
export interface WatchRecord {
  readonly what: 'watch'
  readonly atUs: number
  readonly from: string
  /** The address of the apiserver. */
  readonly to: string
  /** A summary of the watch request, in the same format as in a message record. */
  readonly text: string
  /** The watcher has received all events up to this revision. */
  readonly revision: number
  /** Identifies the consumer's stream, as in message records. Only a watch between actors has one. */
  readonly stream?: number
}

/** Says that the states of actors, objects and the network are complete only from this moment on. */
export interface SnapshotRecord {
  readonly what: 'snapshot'
  readonly atUs: number
}

/** Marks a period, from `sinceUs` to `atUs`, whose messages were dropped from the trace. */
export interface GapRecord {
  readonly what: 'gap'
  readonly atUs: number
  readonly sinceUs: number
  readonly messages: number
}

/**
 * Calls of one probe that had the same result, from `sinceUs` to `untilUs`. It is recorded once no such call has
 * followed for a while. A probe's records overlap if its calls have different results in turn.
 */
export interface CallsRecord {
  readonly what: 'calls'
  readonly atUs: number
  readonly probe: string
  /** When the first call began. */
  readonly sinceUs: number
  /** When the call after the last one was due. */
  readonly untilUs: number
  readonly count: number
  /** Why the calls failed. It is empty if they succeeded, and the remaining fields are then empty too. */
  readonly failure: string
  /** How many of the probe's other calls succeeded between the first and the last of these. */
  readonly succeeded: number
  /** The nodes from which the calls were made. */
  readonly clientNodes: readonly string[]
  /**
   * The address to which the calls were sent, its pod as `NAMESPACE/NAME`, and that pod's node. Each is empty if it is
   * unknown.
   */
  readonly endpoint: string
  readonly pod: string
  readonly podNode: string
}
