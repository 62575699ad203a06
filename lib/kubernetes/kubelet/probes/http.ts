// Sends an HTTP GET probe with the same headers, redirect handling and result as upstream (pkg/probe/http).
//
// Redirects to the same host are followed. A redirect to another host is not, and counts as a success with a warning,
// because the container did respond. A lifecycle hook sends the same request, but treats any response as a success.

import type { FetchResponse } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { getOwn, percentEncoded, setOwn, utf8Text } from '../../../runtime/std/index.js'
import { defaultVersion, versionOf } from '../../gates/index.js'
import type { Handler } from '../../kinds/index.js'
import type { PodHost } from '../pod-host.js'
import { answerGraceMs, failureText, type HandlerOutcome } from './handler-outcome.js'

export interface ProbeUrl {
  readonly scheme: string
  readonly host: string // The host name or address, without the port.
  readonly port: number
  readonly path: string // The path, including the query string.
}

const bodyBytesMax = 10 << 10 // This matches upstream's maxRespBodyLength.
export const redirectsMax = 10
export const redirects = new Set([301, 302, 303, 307, 308])
const portsDefault: Readonly<Record<string, number>> = { http: 80, https: 443 }

export function* probeHttp(
  host: PodHost,
  get: NonNullable<Handler['httpGet']>,
  { address, port, timeoutMs }: { readonly address: string; readonly port: number; readonly timeoutMs: number },
  purpose: 'probe' | 'lifecycle'
): Flow<HandlerOutcome> {
  const path = get.path === undefined || get.path === '' ? '/' : get.path
  const first = { scheme: get.scheme === 'HTTPS' ? 'https' : 'http', host: address, port, path: plainPath(path) }
  const headers = probeHeaders(get.httpHeaders ?? [], purpose, versionOf(host.gates))
  const deadlineMs = host.ctx.nowMs + timeoutMs
  let url: ProbeUrl = first
  for (let followed = 0; ; followed++) {
    const leftMs = Math.max(1, deadlineMs - host.ctx.nowMs)
    const scheme = url.scheme === 'http' || url.scheme === 'https' ? url.scheme : undefined
    const failed = (why: string): HandlerOutcome => ({ result: 'failure', output: `Get "${urlText(url)}": ${why}` })
    if (scheme === undefined) return failed(`unsupported protocol scheme "${url.scheme}"`)
    if (followed === redirectsMax) return failed(`stopped after ${redirectsMax} redirects`)
    const outcome = yield* ask(host.sockets, leftMs + answerGraceMs, 'fetch', {
      address: url.host,
      port: url.port,
      scheme,
      method: 'GET',
      path: url.path,
      headers,
      from: host.facts.hostIp,
      timeoutMs: leftMs,
      bodyBytesMax
    })
    if (!outcome.ok) {
      const { code, detail } = outcome.error
      // A timeout always concerns the response, because on this network a connection is established immediately or not at all.
      const late = code === 'ETIMEDOUT' || code === 'timeout'
      return failed(
        late ? 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)' : failureText(code, detail, url.host, url.port)
      )
    }
    const next = redirects.has(outcome.value.status) ? redirected(url, outcome.value.headers.location) : undefined
    if (next === undefined || next.host !== first.host)
      return purpose === 'probe' ? judged(outcome.value) : { result: 'success', output: '' }
    // Like Go's client, we keep a Host header for relative redirects and drop it for absolute ones.
    if (/^([a-z][a-z0-9+.-]*:)?\/\//i.test(outcome.value.headers.location ?? '')) delete headers.host
    url = next
  }
}

function judged({ status, body }: FetchResponse): HandlerOutcome {
  if (status < 200 || status >= 400) return { result: 'failure', output: `HTTP probe failed with statuscode: ${status}` }
  if (status < 300) return { result: 'success', output: '' }
  return { result: 'warning', output: `Probe terminated redirects, Response body: ${utf8Text(body)}` }
}

export function probeHeaders(
  given: readonly { readonly name: string; readonly value: string }[],
  purpose: 'probe' | 'lifecycle',
  version = defaultVersion
): Record<string, string | readonly string[]> {
  const headers: Record<string, string | readonly string[]> = {}
  for (const { name, value } of given) {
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
export function redirected(from: ProbeUrl, location: string | undefined): ProbeUrl | undefined {
  const text = location?.replace(/#.*$/s, '')
  if (text === undefined || (text === '' && location !== '')) return undefined
  const [, scheme = from.scheme, authority] = /^(?:([a-z][a-z0-9+.-]*):)?\/\/([^/?]*)/i.exec(text) ?? []
  if (authority === undefined) return { ...from, path: plainPath(resolved(from.path, text)) }
  const [, host = '', port] = /^(?:.*@)?(\[.*\]|[^:]*)(?::(\d*))?$/.exec(authority) ?? []
  const rest = text.slice(text.indexOf('//') + 2 + authority.length)
  const known = scheme.toLowerCase()
  return {
    scheme: known,
    host: host.replace(/^\[|\]$/g, '').toLowerCase(),
    port: port === undefined || port === '' ? (portsDefault[known] ?? 0) : Number(port),
    path: plainPath(rest)
  }
}

/** Resolves a relative reference that has no scheme or host against a base path (RFC 3986, 5.2). */
function resolved(base: string, reference: string): string {
  const path = base.replace(/\?.*$/s, '')
  if (reference === '') return base
  if (reference.startsWith('?')) return path + reference
  const [, way = '', query = ''] =
    /^([^?]*)(.*)$/s.exec(reference.startsWith('/') ? reference : path.replace(/[^/]*$/, '') + reference) ?? []
  const parts: string[] = []
  for (const part of way.split('/').slice(1)) {
    if (part === '..') parts.pop()
    else if (part !== '.') parts.push(part)
  }
  if (/\/\.\.?$/.test(way)) parts.push('')
  return `/${parts.join('/')}${query}`
}

/** Percent-encodes the characters that are not allowed in a request line. */
function plainPath(path: string): string {
  const rooted = path.startsWith('/') ? path : `/${path}`
  return rooted.replace(/#.*$/s, '').replace(/[^\x21-\x7e]+/g, percentEncoded)
}

export const urlText = ({ scheme, host, port, path }: ProbeUrl): string =>
  `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}${path}`
