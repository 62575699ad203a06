// Incoming: a request, however it came: over HTTP, or by message from inside the process.

import type { HttpRequest } from '../../../io/http/index.js'
import type { ApiRequest } from '../../client/index.js'
import type { AuditLog } from '../audit/audit-log.js'
import type { AuditedRequest } from '../audit/audited-request.js'
import { type User, userOfAddress } from '../authentication/user.js'
import type { Authorizing } from '../authorization/authorizer.js'
import { impersonated } from '../filters/impersonation.js'

/** As upstream's limit of a body. */
export const bodyBytesMax = 3 << 20

export interface Incoming {
  readonly method: string
  readonly url: string
  readonly body: Uint8Array
  readonly contentType: string | undefined
  readonly accept: string | undefined
  /** Over HTTP: all fields, names in lower case. */
  readonly headers: HttpRequest['headers']
  readonly repeated?: HttpRequest['repeated']
  /** It came by message. */
  readonly inside: boolean
  /** Then: whether the metadata of large objects is enough, and whether only tied objects matter. */
  readonly heads?: ApiRequest['heads'] | undefined
  readonly agent: string
  readonly user: User | undefined
  /** Absent: it is not written down. */
  readonly audited?: AuditedRequest | undefined
  readonly tooLarge: boolean
  readonly timeoutMs: number
}

const none = new Uint8Array(0)
const inside = ['127.0.0.1']
const noHeaders: HttpRequest['headers'] = {}

/** Throws a StatusError if its user may not be whom it claims to be. */
export function incomingOfHttp(
  authorization: Authorizing,
  request: HttpRequest,
  timeoutMs: number,
  user: User | undefined,
  audited: AuditedRequest | undefined
): Incoming {
  const { headers } = request
  const asked = user && impersonated(authorization, user, request)
  if (asked !== undefined && asked !== user) audited?.impersonates(asked)
  return {
    method: request.method,
    url: request.path,
    body: request.body,
    contentType: headers['content-type'],
    accept: headers.accept,
    headers,
    repeated: request.repeated,
    inside: false,
    agent: (headers['user-agent'] ?? 'unknown').split('/')[0] as string,
    user: asked,
    audited,
    tooLarge: request.fault === 'too large',
    timeoutMs
  }
}

/** `from`, the sender's address, is the identity. */
export function incomingOfMessage(from: string, request: ApiRequest, timeoutMs: number, audit?: AuditLog): Incoming {
  const user = userOfAddress(from)
  const actor = from.slice(from.indexOf('/') + 1)
  const agent = actor === 'apiserver' ? 'kube-apiserver' : actor // Others name themselves (`fieldManager`).
  return {
    method: request.method,
    url: request.path,
    body: request.body ?? none,
    contentType: request.contentType,
    accept: undefined,
    headers: noHeaders,
    inside: true,
    heads: request.heads,
    agent,
    user,
    audited: audit?.receive({ method: request.method, url: request.path, agent, addresses: inside, id: '', user }),
    tooLarge: (request.body?.length ?? 0) > bodyBytesMax,
    timeoutMs
  }
}
