// Defines a request for a stored resource, as verb handlers and admission plugins see it, and its response.

import type { OutgoingHeaders } from '../../../io/sockets/index.js'
import type { Attribution, Flow } from '../../../runtime/actor/index.js'
import type { Encoding } from '../../costs/index.js'
import type { PolicyRule } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { StoredChange } from '../context/request-history-entry.js'
import type { Resource } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { NegotiatedFormat } from './content-negotiation.js'
import type { BodyChunks } from './list-chunks.js'
import type { ProtobufCodec } from './protobuf/codec.js'
import type { Query, ResourceRequest } from './request-info.js'

/** A resource request that is being served. */
export interface ResourceCall {
  readonly user: User
  readonly resource: Resource
  readonly cacher: Cacher
  readonly target: ResourceRequest
  readonly query: Query
  readonly accepted: NegotiatedFormat
  /** This is undefined if the request is not audited. */
  readonly auditRecord: AuditRecord | undefined
  /** This is undefined if the cluster records no history. */
  readonly historyRecord: HistoryRecord | undefined
  /** This is set if the request matches a fault rule that applies only to requests that change something. */
  readonly commitHooks: CommitHooks | undefined
  /** This is undefined if the request has no price. */
  readonly work: RequestWork | undefined
  /** The protobuf codec. It is always set if the client uses protobuf. */
  readonly protobuf: ProtobufCodec | undefined
  readonly contentType: string | undefined
  readonly body: Uint8Array
  readonly deadlineMs: number
  /** The default field manager, which applies unless the query specifies one. */
  readonly agent: string
  /** The command that kubectl says it runs, such as `kubectl apply`. It never has flags or arguments. */
  readonly command: string | undefined
  /** The full User-Agent header including the version, or an empty string if it is missing. */
  readonly userAgent: string
  /** The source address of the connection, which no header can change. */
  readonly remoteAddress?: string | undefined
  readonly warnings: string[]
  /** True if the request came as an actor message from a cluster component, rather than from an HTTP client. */
  readonly isInternal: boolean
  /** The actor that sent the message, and why. */
  readonly from: string | undefined
  readonly why: Attribution | undefined
  /** Set on the deletion that an eviction performs, so that the history can tell it from others. */
  readonly isEviction?: true
}

/**
 * The audit record of a request. Filters and handlers add information to it while they serve the request (see
 * `audited-request.ts`).
 */
export interface AuditRecord {
  isLevelAtLeast(level: 'Request' | 'RequestResponse'): boolean
  recordImpersonation(user: User, constraint: string | undefined): void
  annotate(key: string, value: string): void
  recordRequestObject(object: ApiObject): void
  recordPatch(patch: unknown): void
  recordResponseStart(code: number): void
  recordResponse(reply: HttpReply): void
  complete(): void
}

/**
 * The history record of a request. Filters and handlers add information to it while they serve the request (see
 * filters/request-history.ts).
 */
export interface HistoryRecord {
  /** True while a fault rule holds back the request or its watch events. */
  isHeld: boolean
  /** The number of this request's writes that were sent to the store and whose outcome is unknown. */
  pendingWrites: number
  /** Records the object name from the body of a create request. */
  recordName(name: string | undefined, generateName: string | undefined): void
  recordChange(change: StoredChange): void
  recordDenial(
    permission: Readonly<Record<'verb' | 'group' | 'resource' | 'subresource' | 'namespace' | 'name', string>>
  ): void
  recordGrants(rules: readonly PolicyRule[]): void
  recordFault(rule: string): void
  /** Records the start of a response that is streamed or relayed from another server. */
  recordResponseStarted(code: number): void
  complete(): void
}

/** The work of a request that only its handler can measure (see cpu/priced-request.ts). Each flow waits for a core. */
export interface RequestWork {
  readonly encoding: Encoding
  /** Charges for the items of a list, or the initial ones of a watch. */
  sendItems(entries: readonly CacheEntry[], skippedCount: number): Flow<void>
  /** Charges for the past events with which a watch begins. */
  sendEvents(count: number, jsonBytes: number): Flow<void>
  /** Charges for one attempt to write an object. The size is undefined for a deletion. */
  write(jsonBytes: number | undefined): Flow<void>
}

export interface CommitHooks {
  /** Runs before a write that the store would accept in its current state. If the hook throws, nothing is written. */
  before: (() => Flow<void>) | undefined
  after(): void
}

/** The limit on collected warnings, which is already more than fit in the response headers. */
const warningsMax = 256

/** Adds warnings to the response. Duplicates are skipped, because a retried write produces the same warnings again. */
export function addWarnings({ warnings }: ResourceCall, texts: readonly string[]): void {
  for (const text of texts) if (warnings.length < warningsMax && !warnings.includes(text)) warnings.push(text)
}

export interface HttpReply {
  readonly status: number
  readonly contentType: string
  readonly body: Uint8Array
  /** A chunked body, which replaces `body` for a response that may be large. */
  readonly chunks?: BodyChunks
  readonly headers?: OutgoingHeaders
}
