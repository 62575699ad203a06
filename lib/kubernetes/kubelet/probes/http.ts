// Sends an HTTP GET probe with the same headers, redirect handling and result as upstream (pkg/probe/http).
//
// Redirects to the same host are followed. A redirect to another host is not, and counts as a success with a warning,
// because the container did respond. A lifecycle hook sends the same request, but treats any response as a success.

import type { FetchResponse } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { decodeUtf8, getOwn, percentEncode, setOwn } from '../../../runtime/std/index.js'
import { defaultVersion, versionOf } from '../../feature-gates/index.js'
import type { LifecycleHandler } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { formatDialError, type HandlerOutcome, replyGraceMs } from './handler-outcome.js'

export interface ProbeUrl {
  readonly scheme: string
  readonly host: string // The host name or address, without the port.
  readonly port: number
  readonly path: string // The path, including the query string.
}

const bodyBytesMax = 10 << 10 // This matches upstream's maxRespBodyLength.
export const redirectsMax = 10
export const redirectStatuses = new Set([301, 302, 303, 307, 308])
const portsDefault: Readonly<Record<string, number>> = { http: 80, https: 443 }

interface ProbeEndpoint {
  readonly address: string
  readonly port: number
  readonly timeoutMs: number
  /** Whether a fault has paused the container at that address. */
  readonly isPaused?: boolean
}

type HttpGet = NonNullable<LifecycleHandler['httpGet']>

const timeoutText = 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)'

const urlOf = ({ scheme, path }: HttpGet, host: string, port: number): ProbeUrl => ({
  scheme: scheme === 'HTTPS' ? 'https' : 'http',
  host,
  port,
  path: encodePath(path || '/')
})

export const formatHttpTimeout = (get: HttpGet, address: string, port: number): string =>
  `Get "${formatUrl(urlOf(get, address, port))}": ${timeoutText}`

export function* probeHttp(
  host: PodHost,
  get: HttpGet,
  { address, port, timeoutMs, isPaused = false }: ProbeEndpoint,
  purpose: 'probe' | 'lifecycle'
): Flow<HandlerOutcome> {
  const first = urlOf(get, address, port)
  const headers = probeHeaders(get.httpHeaders ?? [], purpose, versionOf(host.gates))
  const deadlineMs = host.ctx.nowMs + timeoutMs
  let url: ProbeUrl = first
  for (let followed = 0; ; followed++) {
    const remainingMs = Math.max(1, deadlineMs - host.ctx.nowMs)
    const scheme = url.scheme === 'http' || url.scheme === 'https' ? url.scheme : undefined
    const failed = (cause: string): HandlerOutcome => ({
      result: 'failure',
      output: `Get "${formatUrl(url)}": ${cause}`
    })
    if (scheme === undefined) return failed(`unsupported protocol scheme "${url.scheme}"`)
    if (followed === redirectsMax) return failed(`stopped after ${redirectsMax} redirects`)
    const outcome = yield* ask(host.sockets, remainingMs + replyGraceMs, 'fetch', {
      address: url.host,
      port: url.port,
      scheme,
      method: 'GET',
      path: url.path,
      headers,
      from: host.facts.hostIp,
      timeoutMs: remainingMs,
      isServerPaused: isPaused,
      bodyBytesMax
    })
    if (!outcome.ok) {
      const { code, detail } = outcome.error
      // A timeout always concerns the response, because on this network a connection is established immediately or not
      // at all.
      const isTimeout = code === 'ETIMEDOUT' || code === 'timeout'
      return failed(isTimeout ? timeoutText : formatDialError(code, detail, url.host, url.port))
    }
    const next = redirectStatuses.has(outcome.value.status)
      ? resolveRedirect(url, outcome.value.headers.location)
      : undefined
    if (next === undefined || next.host !== first.host)
      return purpose === 'probe' ? evaluateResponse(outcome.value) : { result: 'success', output: '' }
    // Like Go's client, we keep a Host header for relative redirects and drop it for absolute ones.
    if (/^([a-z][a-z0-9+.-]*:)?\/\//i.test(outcome.value.headers.location ?? '')) delete headers.host
    url = next
  }
}

function evaluateResponse({ status, body }: FetchResponse): HandlerOutcome {
  if (status < 200 || status >= 400)
    return { result: 'failure', output: `HTTP probe failed with statuscode: ${status}`, statusCode: status }
  if (status < 300) return { result: 'success', output: '' }
  return { result: 'warning', output: `Probe terminated redirects, Response body: ${decodeUtf8(body)}` }
}

export function probeHeaders(
  configured: readonly { readonly name: string; readonly value: string }[],
  purpose: 'probe' | 'lifecycle',
  version = defaultVersion
): Record<string, string | readonly string[]> {
  const headers: Record<string, string | readonly string[]> = {}
  for (const { name, value } of configured) {
    const key = name.toLowerCase()
    if (!Object.hasOwn(headers, key)) setOwn(headers, key, value)
    // Go's client sends each repeated value as a separate header, but sends only the first Host and User-Agent.
    else if (key !== 'host' && key !== 'user-agent') setOwn(headers, key, [getOwn(headers, key) ?? [], value].flat())
  }
  headers['user-agent'] ??= `kube-${purpose}/${version}`
  headers.accept ??= '*/*'
  // Setting one of these headers to an empty value removes it.
  for (const key of ['user-agent', 'accept', 'host']) if (headers[key] === '') delete headers[key]
  return headers
}

/** Resolves a Location header against the URL of the request. Returns undefined if there is no usable location. */
export function resolveRedirect(from: ProbeUrl, location: string | undefined): ProbeUrl | undefined {
  const text = location?.replace(/#.*$/s, '')
  if (text === undefined || (text === '' && location !== '')) return undefined
  const [, scheme = from.scheme, authority] = /^(?:([a-z][a-z0-9+.-]*):)?\/\/([^/?]*)/i.exec(text) ?? []
  if (authority === undefined) return { ...from, path: encodePath(resolveReference(from.path, text)) }
  const [, host = '', port] = /^(?:.*@)?(\[.*\]|[^:]*)(?::(\d*))?$/.exec(authority) ?? []
  const rest = text.slice(text.indexOf('//') + 2 + authority.length)
  const lowerScheme = scheme.toLowerCase()
  return {
    scheme: lowerScheme,
    host: host.replace(/^\[|\]$/g, '').toLowerCase(),
    port: port === undefined || port === '' ? (portsDefault[lowerScheme] ?? 0) : Number(port),
    path: encodePath(rest)
  }
}

/** Resolves a relative reference that has no scheme or host against a base path (RFC 3986, 5.2). */
function resolveReference(base: string, reference: string): string {
  const path = base.replace(/\?.*$/s, '')
  if (reference === '') return base
  if (reference.startsWith('?')) return path + reference
  const [, mergedPath = '', query = ''] =
    /^([^?]*)(.*)$/s.exec(reference.startsWith('/') ? reference : path.replace(/[^/]*$/, '') + reference) ?? []
  const segments: string[] = []
  for (const segment of mergedPath.split('/').slice(1)) {
    if (segment === '..') segments.pop()
    else if (segment !== '.') segments.push(segment)
  }
  if (/\/\.\.?$/.test(mergedPath)) segments.push('')
  return `/${segments.join('/')}${query}`
}

/** Percent-encodes the characters that are not allowed in a request line. */
function encodePath(path: string): string {
  const rooted = path.startsWith('/') ? path : `/${path}`
  return rooted.replace(/#.*$/s, '').replace(/[^\x21-\x7e]+/g, percentEncode)
}

export const formatUrl = ({ scheme, host, port, path }: ProbeUrl): string =>
  `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}${path}`
