// Configured: a server that a file in kubeconfig's form names, which this server asks by its flags: where events of the audit log go, and who knows
// whose a token is (apiserver, pkg/util/webhook).
//
// Guarantee: it ends in time, and an answer has at most `answerBytesMax`.

import { type FetchResponse, socketsPort, type Trust } from '../../../io/sockets/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import { answerBytesMax, answerOf } from './call.js'
import { followRedirects, followRetries, type Send } from './following.js'
import { authorityOf, cleanPath, type Url } from './url.js'

export interface ConfiguredServer extends Url {
  readonly trust: Trust
  /** The value of the Authorization header. */
  readonly authorization?: string | undefined
}

type Context = Pick<ServerContext, 'port' | 'nowMs'>

export const configuredTimeoutMs = 30_000
const graceMs = 1000 // The port itself says that time is over.

/** Sends JSON to a webhook, as client-go does. A text says why there is no answer; one with any status is one. */
export function postConfigured(
  ctx: Context,
  server: ConfiguredServer,
  json: string,
  timeoutMs = configuredTimeoutMs
): Flow<FetchResponse | string> {
  const url = { ...server, path: server.path.replace(/^[^?]*/, path => cleanPath(path) || '/') }
  return followRetries(ctx, { url, method: 'POST', body: new TextEncoder().encode(json), timeoutMs }, senderTo(ctx, server))
}

/** Reads a document of an issuer, as Go's plain client does: the path stays as it is, and nobody waits for `Retry-After`. */
export const getConfigured = (ctx: Context, server: ConfiguredServer, timeoutMs: number): Flow<FetchResponse | string> =>
  followRedirects(ctx, { url: server, method: 'GET', body: undefined, timeoutMs }, senderTo(ctx, server))

const senderTo = (ctx: Context, server: ConfiguredServer): Send =>
  function* ({ url, method, body, timeoutMs }) {
    const place = { address: url.host, port: url.port, allowsHost: true } as const
    const isOwn = url.host === server.host
    // A redirect takes the credentials neither to another host nor out of TLS.
    const authorization = isOwn && (url.scheme === 'https' || server.scheme === 'http') ? server.authorization : undefined
    const fetched = yield* ask(ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
      ...place,
      scheme: url.scheme,
      method,
      path: url.path,
      headers: {
        host: authorityOf(url),
        accept: 'application/json, */*',
        'user-agent': 'kube-apiserver',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(authorization !== undefined && { authorization })
      },
      ...(body !== undefined && { body }),
      timeoutMs,
      bodyBytesMax: answerBytesMax,
      trust: isOwn ? server.trust : { ...server.trust, serverName: url.host }
    })
    return answerOf(fetched, place)
  }

const reviewTriesMax = 5
const reviewRetryMs = 500
const growth = 1.5

/** Returns the status of a TokenReview or a SubjectAccessReview, or a text that says why there is none. A webhook in trouble is asked again. */
export function* postReview<Status>(
  ctx: Context,
  server: ConfiguredServer,
  review: object,
  timeoutMs?: number
): Flow<Partial<Status> | string> {
  for (let tries = 1; ; tries++) {
    const said = yield* postConfigured(ctx, server, JSON.stringify(review), timeoutMs)
    if (typeof said !== 'string' && said.status < 300) {
      try {
        return JSON.parse(new TextDecoder().decode(said.body)).status ?? {}
      } catch {
        return 'it answers no JSON'
      }
    }
    const isFinal = typeof said !== 'string' && said.status < 500 && said.status !== 429
    if (isFinal || tries === reviewTriesMax) return typeof said === 'string' ? said : `it answers ${said.status}`
    yield* sleep('real', reviewRetryMs * growth ** (tries - 1))
  }
}
