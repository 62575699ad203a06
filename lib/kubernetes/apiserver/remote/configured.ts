// Calls the servers that the apiserver's flags configure through kubeconfig files, such as the audit webhook and the
// token authentication webhook (apiserver, pkg/util/webhook).
//
// Every call ends within its timeout, and a response has at most `answerBytesMax` bytes.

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
const graceMs = 1000 // Extra time, so that the sockets port reports the timeout first.

/**
 * Posts JSON to a webhook, as client-go does. Returns the response regardless of its status, or an error message if
 * there is no response.
 */
export function postConfigured(
  ctx: Context,
  server: ConfiguredServer,
  json: string,
  timeoutMs = configuredTimeoutMs
): Flow<FetchResponse | string> {
  const url = { ...server, path: server.path.replace(/^[^?]*/, path => cleanPath(path) || '/') }
  return followRetries(ctx, { url, method: 'POST', body: new TextEncoder().encode(json), timeoutMs }, senderTo(ctx, server))
}

/** Fetches a document from a token issuer. Like Go's plain HTTP client, it leaves the path unchanged and ignores `Retry-After`. */
export const getConfigured = (ctx: Context, server: ConfiguredServer, timeoutMs: number): Flow<FetchResponse | string> =>
  followRedirects(ctx, { url: server, method: 'GET', body: undefined, timeoutMs }, senderTo(ctx, server))

const senderTo = (ctx: Context, server: ConfiguredServer): Send =>
  function* ({ url, method, body, timeoutMs }) {
    const place = { address: url.host, port: url.port, allowsHost: true } as const
    const isOwn = url.host === server.host
    // Do not send the credentials after a redirect to another host, or from HTTPS to HTTP.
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

/**
 * Posts a TokenReview or SubjectAccessReview and returns its status, or an error message. It retries after network
 * errors, 429 and 5xx.
 */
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
