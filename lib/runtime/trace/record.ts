// Record: one thing that happened in a cluster, as plain data. A trace is a list of them in the order of time: what a simulated world
// tells, what a running cluster keeps, what a file holds and what the page shows are the same.
//
// Times are whole microseconds since the beginning of the trace. What has a state (actors, objects, the network, the clock) is told anew when it
// changes, so that the last record before a moment says how it was then.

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
  | GapRecord

export interface TraceHead {
  readonly what: 'trace'
  readonly version: number
  readonly source: 'simulator' | 'cluster'
  /** What it is a trace of, in a few words: `kabuki sim --workload kubernetes --seed 7`. */
  readonly title: string
  /** When it began, in milliseconds since 1970; 0: in no time of this world. */
  readonly beganMs: number
  /** The time that the page shows first. Absent: the end. */
  readonly shown?: { readonly fromUs: number; readonly toUs: number }
}

/** A message, from the turn that sent it to the turn that handles it. It is recorded once it is handled or known to be lost. */
export interface MessageRecord {
  readonly what: 'message'
  /** When the turn that handled the message began, or when it was known to be lost. */
  readonly atUs: number
  readonly sentUs: number
  /** A positive number that is unique within the trace. */
  readonly id: number
  /** The message that caused this one: a response's request, or else the message that the sender was handling. 0 if none is known. */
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
  /** For messages within an open stream or closing it: which of the consumer's streams they belong to. See `streamOf`. */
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

/** An actor's details from this moment on. Only a simulation reports them, to an observer that asks. Trace files never contain them. */
export interface DetailRecord {
  readonly what: 'detail'
  readonly atUs: number
  readonly address: string
  readonly facts: Readonly<Record<string, string | number | boolean>>
  /** The timeout that the actor is waiting for. */
  readonly timeout?: { readonly sinceUs: number; readonly untilUs: number }
}

/** What an actor wrote to its log. */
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

/** The metadata omits `managedFields`. */
export interface TracedObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid?: string; readonly [field: string]: unknown }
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
  /** 0 if unknown. */
  readonly heapBytes: number
}

/** A deliberate action on the cluster. */
export interface ActionRecord {
  readonly what: 'deed'
  readonly atUs: number
  /** `kill`, `cut` or `apply`. In a simulation it is the fault, such as `crashActor`, or `cutWay` for one of many cut links. */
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

/** A watch that was already open before anybody began to observe the cluster. */
export interface WatchRecord {
  readonly what: 'watch'
  readonly atUs: number
  readonly from: string
  /** The apiserver. */
  readonly to: string
  /** The watch request, worded as in a message record. */
  readonly text: string
  /** The watcher has received all events up to this revision. */
  readonly revision: number
  /** For a watch between actors: which of the consumer's streams it is, as in message records. */
  readonly stream?: number
}

/** Messages between `sinceUs` and `atUs` were not kept. */
export interface GapRecord {
  readonly what: 'gap'
  readonly atUs: number
  readonly sinceUs: number
  readonly messages: number
}
