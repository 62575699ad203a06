// The common representation of a request, whether it arrived over HTTP or as an in-process actor message.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Attribution } from '../../../runtime/actor/index.js'
import type { ApiRequest } from '../../client/index.js'
import type { User } from '../authentication/user.js'
import type { AuditRecord, CommitHooks, HistoryRecord, RequestWork } from './resource-request-and-response.js'

/** Upstream's size limit for a request body. */
export const bodyBytesMax = 3 << 20

export interface IncomingRequest {
  readonly method: string
  readonly url: string
  readonly body: Uint8Array
  readonly contentType: string | undefined
  readonly accept: string | undefined
  /** All headers of an HTTP request, with lower-case names. */
  readonly headers: HttpRequest['headers']
  readonly repeated?: HttpRequest['repeated']
  readonly remoteAddress?: string | undefined
  /** True if the request arrived as an actor message. */
  readonly isInternal: boolean
  /** The actor that sent the message, and why. */
  readonly from: string | undefined
  readonly why: Attribution | undefined
  /**
   * Options of in-process requests. `heads` means that the objects' metadata is enough, and `light` marks a request
   * from an informer.
   */
  readonly heads?: ApiRequest['heads'] | undefined
  readonly light: boolean
  readonly discardsBody: boolean
  readonly floodUser: string | undefined
  readonly agent: string
  /** The filters set this field and the next four. The user stays undefined if the credentials are invalid. */
  user: User | undefined
  /** This is undefined if the request is not audited. */
  auditRecord: AuditRecord | undefined
  historyRecord: HistoryRecord | undefined
  commitHooks: CommitHooks | undefined
  work: RequestWork | undefined
  readonly tooLarge: boolean
  readonly timeoutMs: number
}

const emptyBody = new Uint8Array(0)
const noHeaders: HttpRequest['headers'] = {}

export function requestFromHttp(request: HttpRequest, timeoutMs: number): IncomingRequest {
  const { headers } = request
  return {
    method: request.method,
    url: request.path,
    body: request.body,
    contentType: headers['content-type'],
    accept: headers.accept,
    headers,
    repeated: request.repeated,
    remoteAddress: request.remoteAddress,
    isInternal: false,
    from: undefined,
    why: undefined,
    heads: undefined,
    light: false,
    discardsBody: false,
    floodUser: undefined,
    agent: (headers['user-agent'] ?? 'unknown').split('/')[0] as string,
    user: undefined,
    auditRecord: undefined,
    historyRecord: undefined,
    commitHooks: undefined,
    work: undefined,
    tooLarge: request.fault === 'too large',
    timeoutMs
  }
}

export function requestFromMessage(from: string, request: ApiRequest, timeoutMs: number): IncomingRequest {
  const actor = from.slice(from.indexOf('/') + 1)
  // Other components set their upstream name through `fieldManager`.
  const agent = actor === 'apiserver' ? 'kube-apiserver' : actor
  return {
    method: request.method,
    url: request.path,
    body: request.body ?? emptyBody,
    contentType: request.contentType,
    accept: request.accept,
    headers: noHeaders,
    repeated: undefined,
    remoteAddress: undefined,
    isInternal: true,
    from,
    why: request.why,
    heads: request.heads,
    light: request.light === true,
    discardsBody: request.discardsBody === true,
    floodUser: request.floodUser,
    agent,
    user: undefined,
    auditRecord: undefined,
    historyRecord: undefined,
    commitHooks: undefined,
    work: undefined,
    tooLarge: (request.body?.length ?? 0) > bodyBytesMax,
    timeoutMs
  }
}
