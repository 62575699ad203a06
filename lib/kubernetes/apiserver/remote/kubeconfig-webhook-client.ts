// Calls the servers that the apiserver's flags configure through kubeconfig files, such as the audit webhook and the
// token authentication webhook (apiserver, pkg/util/webhook).
//
// Every call ends within its timeout, and a response has at most `responseBytesMax` bytes.

import { type FetchResponse, socketsPort, type TlsTrust } from '../../../io/sockets/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { responseBytesMax, responseOrError } from './https-client.js'
import { followRedirects, type SendHop, sendWithRetries } from './redirects-and-retries.js'
import { authorityOf, cleanPath, type Url } from './url.js'

export interface ConfiguredServer extends Url {
  readonly trust: TlsTrust
  /** The value of the Authorization header. */
  readonly authorization?: string | undefined
}

type Context = Pick<ServerContext, 'port' | 'nowMs'>

export const configuredServerTimeoutMs = 30_000
const graceMs = 1000 // Extra time, so that the sockets port reports the timeout first.

/**
 * Posts JSON to a webhook, as client-go does. Returns the response regardless of its status, or an error message if
 * there is no response.
 */
export function postToConfiguredServer(
  ctx: Context,
  server: ConfiguredServer,
  json: string,
  timeoutMs = configuredServerTimeoutMs
): Flow<FetchResponse | string> {
  const url = { ...server, path: server.path.replace(/^[^?]*/, path => cleanPath(path) || '/') }
  return sendWithRetries(
    ctx,
    { url, method: 'POST', body: new TextEncoder().encode(json), timeoutMs },
    createSender(ctx, server)
  )
}

/**
 * Fetches a document from a token issuer. Like Go's plain HTTP client, it leaves the path unchanged and ignores
 * `Retry-After`.
 */
export const getFromConfiguredServer = (
  ctx: Context,
  server: ConfiguredServer,
  timeoutMs: number
): Flow<FetchResponse | string> =>
  followRedirects(ctx, { url: server, method: 'GET', body: undefined, timeoutMs }, createSender(ctx, server))

const createSender = (ctx: Context, server: ConfiguredServer): SendHop =>
  function* ({ url, method, body, timeoutMs }) {
    const destination = { address: url.host, port: url.port, allowsHost: true } as const
    const isSameHost = url.host === server.host
    // Do not send the credentials after a redirect to another host, or from HTTPS to HTTP.
    const authorization =
      isSameHost && (url.scheme === 'https' || server.scheme === 'http') ? server.authorization : undefined
    const fetched = yield* ask(ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
      ...destination,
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
      bodyBytesMax: responseBytesMax,
      trust: isSameHost ? server.trust : { ...server.trust, serverName: url.host }
    })
    return responseOrError(fetched, destination)
  }

const reviewTriesMax = 5
const reviewRetryMs = 500
const backoffFactor = 1.5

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
    const response = yield* postToConfiguredServer(ctx, server, JSON.stringify(review), timeoutMs)
    if (typeof response !== 'string' && response.status < 300) {
      try {
        return JSON.parse(new TextDecoder().decode(response.body)).status ?? {}
      } catch {
        return 'it answers no JSON'
      }
    }
    const isFinal = typeof response !== 'string' && response.status < 500 && response.status !== 429
    if (isFinal || tries === reviewTriesMax)
      return typeof response === 'string' ? response : `it answers ${response.status}`
    yield* sleep('monotonic', reviewRetryMs * backoffFactor ** (tries - 1))
  }
}
