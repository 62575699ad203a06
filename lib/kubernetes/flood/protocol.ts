// Defines what a host tells the flooder actor, and the results that it keeps.

import type { LinkCondition, TrafficRule } from '../../runtime/actor/index.js'
import type { Resource } from '../client/index.js'
import type { Rate } from './rate.js'

export type FloodVerb = 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch'

export interface FloodClients {
  /** The ID of the fault. */
  readonly id: string
  readonly apiservers: readonly string[]
  /** Each of these nodes has a client. Without them, there is one client outside the cluster. */
  readonly nodes?: readonly string[] | undefined
  readonly timeoutMs: number
  readonly retries: number
  /** The wait before the first retry. Without it, a client retries at once. */
  readonly backoffMs?: number | undefined
}

export interface FloodedService {
  readonly namespace: string
  readonly name: string
  /** The default is the first TCP port. */
  readonly port?: number | undefined
}

export interface ServiceFloodSpec extends FloodClients {
  readonly service: FloodedService
  readonly load: Rate
}

/** A flood of the API. */
export interface FloodSpec extends FloodClients {
  readonly verb: FloodVerb
  /** A custom resource has only its names, and is looked up when the flood starts. */
  readonly resource: Resource | Pick<Resource, 'group' | 'plural'>
  readonly name?: string | undefined
  readonly namespace?: string | undefined
  readonly selector?: string | undefined
  readonly isProtobuf: boolean
  readonly isFromCache: boolean
  /** The size of the data in each created object. */
  readonly sizeBytes: number
  readonly user: string
  /** Each client sends `rate` requests a second, or holds this many watches open. */
  readonly load: Rate | { readonly watchers: number }
}

export interface FloodPlan {
  readonly floods: readonly (FloodSpec | ServiceFloodSpec)[]
  /** The nodes on which no client can run, because they are down or paused. */
  readonly stoppedNodes: readonly string[]
  /** This is present while a Service is flooded. */
  readonly network?: FloodNetwork | undefined
}

/** The faults that lie between the clients and the pods. */
export interface FloodNetwork {
  /** The nodes that neither serve nor refuse a call, because they are paused or have no power. */
  readonly silentNodes: readonly string[]
  readonly links: Readonly<Record<string, LinkCondition>>
  readonly traffic: readonly TrafficRule[]
}

/** `sent` is the sum of the next five counts. A request that was retried counts once, by its last attempt. */
export interface FloodResults {
  readonly sent: number
  readonly succeeded: number
  /** The server responded with 429. */
  readonly rejected: number
  /** The client gave up, or the server responded with 504. */
  readonly timedOut: number
  readonly failed: number
  readonly open: number
  readonly retries: number
  /** The requests that were not sent, because the flood had reached a limit. */
  readonly skipped: number
  /** The watches that are established now. */
  readonly watching: number
  /** The time from a request's first attempt to its result. It is null until a request has finished. */
  readonly latencyMs: { readonly p50: number; readonly p99: number } | null
  /** The error of the last request that failed, and the limit that made the flood skip one. */
  readonly lastError?: string
  readonly limit?: string
  /** Set if no request has succeeded, and the server has found fault with one, as with 403 or 404. */
  readonly isInvalid?: true
}

export interface FlooderProtocol {
  /** Starts the new floods, and ends those that are missing. The open requests of an ended flood still finish. */
  setFaults(request: { readonly faults: FloodPlan | undefined }): void
  /** Replies once the flood sends requests, or with the reason why it cannot. It rejects an unknown ID. */
  awaitStart(flood: { readonly id: string }): { readonly problem?: string | undefined }
}
