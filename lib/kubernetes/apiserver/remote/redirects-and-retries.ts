// Follows redirects and `Retry-After` responses as Go's clients do (net/http; client-go, rest/with_retry.go).
//
// All requests of one call share that call's timeout.

import type { FetchResponse } from '../../../io/sockets/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { isMap, readJson } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { authorityOf, resolveUrl, type Url } from './url.js'

/** One request in a chain of redirects or retries. */
export interface RequestHop {
  readonly url: Url
  readonly method: string
  readonly body: Uint8Array | undefined
  readonly timeoutMs: number
}

/** Sends one request, and returns the response or an error message. */
export type SendHop = (hop: RequestHop) => Flow<FetchResponse | string>

type Clock = Pick<ServerContext, 'nowMs'>

const requestsMax = 10 // Limit for one chain of redirects, as in Go.
const retriesMax = 10
const redirectCodes = [301, 302, 303, 307, 308]
/** These redirects preserve the method and body. The other redirects turn a POST into a GET. */
const bodyPreservingCodes = [307, 308]

/** Formats an error as Go's HTTP client does (`Post "https://…": reason`), because users search for that text. */
export const formatRequestError = ({ method, url }: Pick<RequestHop, 'method' | 'url'>, reason: string): string => {
  // The URL of a Service always includes the port.
  const authority = url.host.endsWith('.svc') ? `${url.host}:${url.port}` : authorityOf(url)
  return `${method.charAt(0)}${method.slice(1).toLowerCase()} "${url.scheme}://${authority}${url.path}": ${reason}`
}

export function* followRedirects(clock: Clock, first: RequestHop, send: SendHop): Flow<FetchResponse | string> {
  const deadlineMs = clock.nowMs + first.timeoutMs
  for (let [hop, requests] = [first, 1]; ; requests++) {
    const response = yield* send(hop)
    if (typeof response === 'string') return formatRequestError({ ...first, url: hop.url }, response)
    const { location = '' } = response.headers
    if (!redirectCodes.includes(response.status) || location === '') return response
    const url = resolveUrl(hop.url, location)
    if (url === undefined)
      return formatRequestError(
        { ...first, url: hop.url },
        `failed to parse Location header ${JSON.stringify(location)}`
      )
    if (requests === requestsMax) return formatRequestError({ ...first, url }, `stopped after ${requestsMax} redirects`)
    const timeoutMs = deadlineMs - clock.nowMs
    if (timeoutMs <= 0) return formatRequestError({ ...first, url }, 'context deadline exceeded')
    hop = bodyPreservingCodes.includes(response.status)
      ? { ...hop, url, timeoutMs }
      : { url, method: 'GET', body: undefined, timeoutMs }
  }
}

/**
 * Follows redirects, and retries from the first URL after a 429 or 5xx response that has a `Retry-After` in seconds.
 */
export function* sendWithRetries(clock: Clock, first: RequestHop, send: SendHop): Flow<FetchResponse | string> {
  const deadlineMs = clock.nowMs + first.timeoutMs
  for (let retries = 0; ; retries++) {
    const response = yield* followRedirects(clock, { ...first, timeoutMs: Math.max(1, deadlineMs - clock.nowMs) }, send)
    if (typeof response === 'string' || (response.status !== 429 && response.status < 500) || retries === retriesMax)
      return response
    const seconds = response.headers['retry-after'] ?? ''
    if (!/^[-+]?\d+$/.test(seconds)) return response
    yield* sleep('monotonic', Math.max(0, Math.min(Number(seconds) * 1000, deadlineMs - clock.nowMs)))
    if (clock.nowMs >= deadlineMs) return formatRequestError(first, 'context deadline exceeded')
  }
}

// Error responses ----------------------------------------

const textCharactersMax = 2048
const statusMessages: Readonly<Record<number, string>> = {
  400: 'the server rejected our request for an unknown reason',
  401: 'the server has asked for the client to provide credentials',
  404: 'the server could not find the requested resource',
  405: 'the server does not allow this method on the requested resource',
  409: 'the server reported a conflict',
  422: 'the server rejected our request due to an error in our request',
  429: 'the server has received too many requests and has asked us to try again later',
  503: 'the server is currently unable to handle the request',
  504: 'the server was unable to return a response in the time allotted, but may still be processing the request'
}

/**
 * Returns the error that client-go would report for a response, or undefined on success. This is the message of the
 * Status in the body, or else a standard text for the code.
 */
export function responseErrorMessage({ status, headers, body }: FetchResponse): string | undefined {
  if (status >= 200 && status <= 206) return undefined
  const text = new TextDecoder().decode(body)
  const isText = (headers['content-type'] ?? 'text/').startsWith('text/')
  const bodyText = isText ? text.slice(0, textCharactersMax).trim() : 'unknown'
  const message = parseStatusMessage(text) ?? statusMessages[status]
  if (message !== undefined) return message
  if (status === 403 || status === 406 || status === 415) return bodyText
  if (status >= 500)
    return `an error on the server (${JSON.stringify(bodyText)}) has prevented the request from succeeding`
  return `the server responded with the status code ${status} but did not return more information`
}

function parseStatusMessage(text: string): string | undefined {
  try {
    const value = readJson(text)
    const isFailure = isMap(value) && value.kind === 'Status' && value.status === 'Failure'
    return isFailure && typeof value.message === 'string' ? value.message : undefined
  } catch {
    return undefined
  }
}
