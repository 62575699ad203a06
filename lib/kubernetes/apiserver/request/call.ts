// Call: one request of a stored resource, as verbs and admission plugins see it, and its reply.

import type { SentHeaders } from '../../../io/sockets/index.js'
import type { ApiObject } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { Resource } from '../resources/catalogue.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { Pieces } from './list-pieces.js'
import type { Accepted } from './negotiation.js'
import type { ProtobufForm } from './protobuf/protobuf.js'
import type { Query, ResourceRequest } from './request-info.js'

/** One request of a resource being served. */
export interface Call {
  readonly user: User
  readonly resource: Resource
  readonly cacher: Cacher
  readonly target: ResourceRequest
  readonly query: Query
  readonly accepted: Accepted
  /** Absent: the request is not written down. */
  readonly audited: AuditRecord | undefined
  /** There if the client asks for it. */
  readonly protobuf: ProtobufForm | undefined
  readonly contentType: string | undefined
  readonly body: Uint8Array
  readonly deadlineMs: number
  /** Whoever the fields written are attributed to, unless the query says. */
  readonly agent: string
  readonly warnings: string[]
  /** It came by message: from a part of this cluster, not from a client. */
  readonly inside: boolean
}

/** What the audit log says of a request. Whoever serves the request notes here what they know (audit/audited-request.ts). */
export interface AuditRecord {
  wants(level: 'Request' | 'RequestResponse'): boolean
  impersonates(user: User): void
  annotate(key: string, value: string): void
  asksWith(object: ApiObject): void
  patches(patch: unknown): void
  begins(code: number): void
  answers(reply: Reply): void
  over(): void
}

/** More than the header of an answer has room for. */
const warningsMax = 256

/** Each is said once, however often a write is decided anew. */
export function warn({ warnings }: Call, texts: readonly string[]): void {
  for (const text of texts) if (warnings.length < warningsMax && !warnings.includes(text)) warnings.push(text)
}

export interface Reply {
  readonly status: number
  readonly contentType: string
  readonly body: Uint8Array
  /** Instead of `body`: it may be long. */
  readonly pieces?: Pieces
  readonly headers?: SentHeaders
}
