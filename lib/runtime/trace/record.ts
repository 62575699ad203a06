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

/** From the turn in which it was sent to the turn that handles it. It is told when it is handled, or when it is known to be lost. */
export interface MessageRecord {
  readonly what: 'message'
  /** When the turn began that handled it; of one that was lost, when that was known. */
  readonly atUs: number
  readonly sentUs: number
  /** Above 0; no other message of the trace has it. */
  readonly id: number
  /** The message of which it came: of an answer the request, else the one that its sender handled then. 0: none, or none that is known. */
  readonly cause: number
  readonly from: string
  readonly to: string
  /** As an envelope's: `tell`, `ask`, `answer`, `items` and so on. */
  readonly kind: string
  /** The message name, for a tell, an ask or the opening of a stream. */
  readonly type: string
  /** What it says, in a line; empty: not kept. */
  readonly text: string
  readonly isLost?: boolean
  /** For messages within an open stream or closing it: which of the consumer's streams they belong to. See `streamOf`. */
  readonly stream?: number
}

/** An actor as it is from now on. */
export interface ActorRecord {
  readonly what: 'actor'
  readonly atUs: number
  readonly address: string
  readonly actor: string
  readonly thread: string
  readonly state: 'running' | 'paused' | 'down'
  /** Why it is down. */
  readonly reason: string
  /** What it shows of itself: role, term and the like. */
  readonly facts: Readonly<Record<string, string | number | boolean>>
}

/** What an actor knows from now on beyond what it shows. Only a simulated world tells it, and only to an onlooker who asks: no file has it. */
export interface DetailRecord {
  readonly what: 'detail'
  readonly atUs: number
  readonly address: string
  readonly facts: Readonly<Record<string, string | number | boolean>>
  /** The timeout that it waits for. */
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

/** An object of the API as it is from now on. */
export interface ObjectRecord {
  readonly what: 'object'
  readonly atUs: number
  readonly revision: number
  /** Where the store keeps it: `deployments/default/web`. */
  readonly key: string
  /** Null: deleted. */
  readonly object: TracedObject | null
}

/** The metadata omits `managedFields`. */
export interface TracedObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid?: string; readonly [field: string]: unknown }
  readonly [field: string]: any
}

/** What is wrong between machines from now on: pairs are `from>to`. */
export interface NetworkRecord {
  readonly what: 'network'
  readonly atUs: number
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
}

/** The cluster's clock at that moment, and how fast it goes from now on. */
export interface ClockRecord {
  readonly what: 'clock'
  readonly atUs: number
  readonly clusterMs: number
  readonly scale: number
}

/** What a thread has done since it started, and what it holds. */
export interface LoadRecord {
  readonly what: 'load'
  readonly atUs: number
  readonly thread: string
  readonly turns: number
  readonly busyMs: number
  /** Messages that wait. */
  readonly waiting: number
  /** 0: not known. */
  readonly heapBytes: number
}

/** What somebody did to the cluster on purpose. */
export interface ActionRecord {
  readonly what: 'deed'
  readonly atUs: number
  /** `kill`, `cut`, `apply`; in runs of the simulator the fault, such as `crashActor`, and `cutWay` of one of many ways. */
  readonly deed: string
  /** A sentence: `You cut the power of control-0`. */
  readonly text: string
  /** Whom it befell: a machine, a thread or an actor. */
  readonly targets: readonly string[]
  readonly isHarm: boolean
}

/** A promise that was broken, as a checker found. */
export interface VerdictRecord {
  readonly what: 'verdict'
  readonly atUs: number
  readonly guarantee: string
  readonly excerpt: string
}

/** Somebody watches since before anybody looked at the cluster. */
export interface WatchRecord {
  readonly what: 'watch'
  readonly atUs: number
  readonly from: string
  /** The apiserver. */
  readonly to: string
  /** What was asked for, as a message says it. */
  readonly text: string
  /** Up to there it has been told everything. */
  readonly revision: number
  /** Between actors: which of its consumer's streams, as messages have it. */
  readonly stream?: number
}

/** From `sinceUs` to `atUs` messages happened that were not kept. */
export interface GapRecord {
  readonly what: 'gap'
  readonly atUs: number
  readonly sinceUs: number
  readonly messages: number
}
