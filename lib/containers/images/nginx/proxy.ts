// Implements `proxy_pass http://HOST[:PORT][URI]`. HOST is a name, an address, or an `upstream` block whose servers are
// used round-robin.

import { endToEnd } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { setOwn, splitHostPort } from '../../../runtime/std/index.js'
import type { Answer } from '../program.js'
import type { Configuration, Location } from './configuration.js'
import { expand, type Visit } from './variables.js'

const timeoutMs = 60_000 // This is the default of nginx's proxy_read_timeout.
/** nginx sets these headers itself, so they are not forwarded. */
const isOwn = (name: string): boolean => ['content-length', 'host', 'date', 'server'].includes(name)

export interface Destination {
  readonly host: string // An IPv6 address is in brackets.
  readonly port: number
  readonly uri: string // If this is '', the request's path is forwarded unchanged.
}

/** Returns undefined if the text is not a valid http:// URL. */
export function destinationOf(url: string): Destination | undefined {
  const [, host, port = '80', uri = ''] = /^http:\/\/(\[[^\]/]*\]|[^/:]+)(?::(\d+))?(\/.*)?$/.exec(url) ?? []
  return host === undefined ? undefined : { host, port: Number(port), uri }
}

/** Forwards a request. Returns undefined if no server responds. */
export function* pass(
  { upstreams }: Configuration,
  location: Location,
  visit: Visit,
  groups: readonly (string | undefined)[]
): Flow<(Answer & { readonly isPassed: true }) | undefined> {
  const { request, process } = visit
  const to = destinationOf(expand(location.proxy ?? '', visit, groups))
  if (to === undefined) return undefined
  const servers = upstreams.get(to.host) ?? [`${to.host}:${to.port}`]
  const headers = endToEnd(request, isOwn)
  headers.host = to.host + (to.port === 80 || upstreams.has(to.host) ? '' : `:${to.port}`)
  for (const { name, value } of location.scope.proxyHeaders) {
    const text = expand(value, visit, groups)
    if (text === '') delete headers[name]
    else if (name !== 'connection' && name !== 'upgrade') setOwn(headers, name, text)
  }
  const isAsItIs = to.uri === '' || location.pattern !== undefined || visit.isRewritten
  const path = isAsItIs ? request.path : to.uri + request.path.slice(location.path.length)
  const body = request.body.length === 0 ? {} : { body: request.body }
  for (let i = 0; i < servers.length; i++) {
    const [host, port] = splitHostPort(servers[(visit.requestCount + i) % servers.length] as string)
    const answer = yield* process.fetch({ host, port: Number(port || 80), method: request.method, path, headers, timeoutMs, ...body })
    if (answer === undefined) continue
    const others = endToEnd(answer, name => isOwn(name) || name === 'content-type')
    const contentType = answer.headers['content-type'] ?? 'text/plain'
    return { status: answer.status, contentType, headers: others, body: answer.body, isPassed: true }
  }
  return undefined
}
