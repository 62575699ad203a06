// Defines the apiserver's actor protocol. A flow waits for the cache, a flow control seat or a queue by sending a
// request to its own actor.

import type { HttpOwner } from '../../../io/http/index.js'
import type { Context, CpuProtocol, JoinProtocol } from '../../../runtime/actor/index.js'
import type { ApiProtocol } from '../../client/index.js'
import type { ApiFaults } from './api-fault-rule.js'
import type { OpenRequest } from './request-history-entry.js'

/**
 * The messages that an apiserver handles: API requests, events of the HTTP port, and the wait requests of its own
 * flows.
 */
export interface ServerProtocol extends ApiProtocol, CpuProtocol, HttpOwner, JoinProtocol {
  /**
   * Replies once the cache includes every write that was acknowledged before this request. Rejects if the store cannot
   * confirm its revision. With a `prefix`, only the cache of that resource has to include them.
   */
  fresh(read?: { readonly prefix: string }): CacheRevision
  /** Replies with the revision for which `fresh` would wait. */
  storeRevision(read: { readonly prefix: string }): CacheRevision
  /** Replies once the cache has reached the revision. */
  reach(target: CacheTarget): CacheRevision
  /** The supervisor sends this when nodes are added or removed. It is rejected while the server is starting. */
  revise(args: { readonly nameServer?: NameServer; readonly hasNodes?: boolean }): Record<string, never>
  /**
   * Announces that the process is about to stop. Replies once the Service `kubernetes` routes only to the other
   * servers.
   */
  leave(): void
  /** The supervisor sends this to stop the server gracefully (../graceful-shutdown.ts). */
  sigterm(): void
  /** Like `leave`, but the last server leaves too. The server sends this to itself, so that the work has a timeout. */
  withdraw(): void
  /** Returns the open watches, and the revision up to which all of them have received events. */
  watches(): { readonly revision: number; readonly watches: readonly WatchDescription[] }
  /**
   * Returns the requests in progress, if the cluster records a history. Replies once the history has received all
   * finished requests.
   */
  open(): { readonly requests: readonly OpenRequest[] }
  /** Replies when flow control has seats for the request. */
  seat(request: { readonly id: number }): void
  /** Replies when a request that already has its seats may start executing. */
  slice(request: { readonly id: number; readonly flow: string }): void
  /** Replies when the ticket reaches the front of its queue. */
  turn(ticket: QueueTicket): void
  /** Replaces the active fault rules. */
  setFaults(update: { readonly faults?: ApiFaults | undefined }): Record<string, never>
  /**
   * Decrypts stored values, with null for those that cannot be decrypted. Only the root machine, which runs the
   * checkers, may request this.
   */
  reveal(values: readonly { readonly key: string; readonly value: Uint8Array }[]): readonly (Uint8Array | null)[]
}

/** The built-in DNS server, which resolves the cluster's names. */
export interface NameServer {
  readonly address: string
  /** The index of the DNS server's kabuki process, and that process's advertised address. */
  readonly member: number
  readonly advertised?: string
}

export type ServerTimer = 'bookmarks' | 'borrowing' | 'expiry' | 'failures' | 'overload'
export type ServerContext = Context<ServerProtocol, ServerTimer>

export interface CacheRevision {
  readonly revision: number
}

export interface CacheTarget extends CacheRevision {
  /** The key prefix of the one resource that has to reach the revision. */
  readonly prefix?: string | undefined
  /** If this is set, the changes of other resources do not count. */
  readonly isOwn?: boolean
}

/** Describes an open watch, for users who inspect the cluster. */
export interface WatchDescription {
  /** The watcher's actor address, or that of the HTTP port for an HTTP watch. */
  readonly from: string
  /**
   * The request as it appears in traces, such as `GET /api/v1/pods?watch=true`. An HTTP watch has a suffix such as
   * ` by kubectl (7)`.
   */
  readonly text: string
  /** For a watch between actors, the stream number that the consumer assigned. */
  readonly stream?: number
}

/** A position in one of the server's keyed queues. */
export interface QueueTicket {
  readonly id: number
  readonly line: string
}
