// Defines a request for a stored resource, as verb handlers and admission plugins see it, and its response.

import type { SentHeaders } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { PolicyRule } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { StoredChange } from '../context/history-entry.js'
import type { Resource } from '../resources/catalogue.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { Pieces } from './list-pieces.js'
import type { Accepted } from './negotiation.js'
import type { ProtobufForm } from './protobuf/protobuf.js'
import type { Query, ResourceRequest } from './request-info.js'

/** A resource request that is being served. */
export interface Call {
  readonly user: User
  readonly resource: Resource
  readonly cacher: Cacher
  readonly target: ResourceRequest
  readonly query: Query
  readonly accepted: Accepted
  /** This is undefined if the request is not audited. */
  readonly audited: AuditRecord | undefined
  /** This is undefined if the cluster records no history. */
  readonly record: HistoryRecord | undefined
  /** This is set if the request matches a fault rule that applies only to requests that change something. */
  readonly commits: CommitHooks | undefined
  /** The protobuf codec. It is always set if the client uses protobuf. */
  readonly protobuf: ProtobufForm | undefined
  readonly contentType: string | undefined
  readonly body: Uint8Array
  readonly deadlineMs: number
  /** The default field manager, which applies unless the query specifies one. */
  readonly agent: string
  /** The full User-Agent header including the version, or an empty string if it is missing. */
  readonly userAgent: string
  /** The source address of the connection, which no header can change. */
  readonly remoteAddress?: string | undefined
  readonly warnings: string[]
  /** True if the request came as an actor message from a cluster component, rather than from an HTTP client. */
  readonly inside: boolean
}

/**
 * The audit record of a request. Filters and handlers add information to it while they serve the request (see
 * `audited-request.ts`).
 */
export interface AuditRecord {
  wants(level: 'Request' | 'RequestResponse'): boolean
  impersonates(user: User, constraint: string | undefined): void
  annotate(key: string, value: string): void
  asksWith(object: ApiObject): void
  patches(patch: unknown): void
  begins(code: number): void
  answers(reply: Reply): void
  over(): void
}

/**
 * The history record of a request. Filters and handlers add information to it while they serve the request (see
 * filters/history.ts).
 */
export interface HistoryRecord {
  /** True while a fault rule holds back the request or its watch events. */
  isHeld: boolean
  /** The number of this request's writes that were sent to the store and whose outcome is unknown. */
  committing: number
  /** Records the object name from the body of a create request. */
  names(name: string | undefined, generateName: string | undefined): void
  stored(change: StoredChange): void
  lacks(right: Readonly<Record<'verb' | 'group' | 'resource' | 'subresource' | 'namespace' | 'name', string>>): void
  grants(rules: readonly PolicyRule[]): void
  hit(rule: string): void
  /** Records the start of a response that is streamed or relayed from another server. */
  begins(code: number): void
  ends(): void
}

export interface CommitHooks {
  /** Runs before a write that the store would accept in its current state. If the hook throws, nothing is written. */
  before: (() => Flow<void>) | undefined
  after(): void
}

/** The limit on collected warnings, which is already more than fit in the response headers. */
const warningsMax = 256

/** Adds warnings to the response. Duplicates are skipped, because a retried write produces the same warnings again. */
export function warn({ warnings }: Call, texts: readonly string[]): void {
  for (const text of texts) if (warnings.length < warningsMax && !warnings.includes(text)) warnings.push(text)
}

export interface Reply {
  readonly status: number
  readonly contentType: string
  readonly body: Uint8Array
  /** A chunked body, which replaces `body` for a response that may be large. */
  readonly pieces?: Pieces
  readonly headers?: SentHeaders
}
