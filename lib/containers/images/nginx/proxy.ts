// Implements `proxy_pass http://HOST[:PORT][URI]`. HOST is a name, an address, or an `upstream` block whose servers are
// used round-robin.

import { endToEndHeaders } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { setOwn, splitHostPort } from '../../../runtime/std/index.js'
import type { ProgramResponse } from '../stand-in-program-interface.js'
import type { LocationBlock, NginxConfig } from './configuration.js'
import { expandVariables, type RequestContext } from './variables.js'

const timeoutMs = 60_000 // This is the default of nginx's proxy_read_timeout.
/** nginx sets these headers itself, so they are not forwarded. */
const isSetByNginx = (name: string): boolean => ['content-length', 'host', 'date', 'server'].includes(name)

export interface ProxyTarget {
  readonly host: string // An IPv6 address is in brackets.
  readonly port: number
  readonly uri: string // If this is '', the request's path is forwarded unchanged.
}

/** Returns undefined if the text is not a valid http:// URL. */
export function parseProxyUrl(url: string): ProxyTarget | undefined {
  const [, host, port = '80', uri = ''] = /^http:\/\/(\[[^\]/]*\]|[^/:]+)(?::(\d+))?(\/.*)?$/.exec(url) ?? []
  return host === undefined ? undefined : { host, port: Number(port), uri }
}

/** Forwards a request. Returns undefined if no server responds. */
export function* proxyPass(
  { upstreams }: NginxConfig,
  location: LocationBlock,
  context: RequestContext,
  groups: readonly (string | undefined)[]
): Flow<(ProgramResponse & { readonly isProxied: true }) | undefined> {
  const { request, process } = context
  const to = parseProxyUrl(expandVariables(location.proxy ?? '', context, groups))
  if (to === undefined) return undefined
  const servers = upstreams.get(to.host) ?? [`${to.host}:${to.port}`]
  const headers = endToEndHeaders(request, isSetByNginx)
  headers.host = to.host + (to.port === 80 || upstreams.has(to.host) ? '' : `:${to.port}`)
  for (const { name, value } of location.scope.proxyHeaders) {
    const text = expandVariables(value, context, groups)
    if (text === '') delete headers[name]
    else if (name !== 'connection' && name !== 'upgrade') setOwn(headers, name, text)
  }
  const keepsPath = to.uri === '' || location.pattern !== undefined || context.isRewritten
  const path = keepsPath ? request.path : to.uri + request.path.slice(location.path.length)
  const body = request.body.length === 0 ? {} : { body: request.body }
  for (let i = 0; i < servers.length; i++) {
    const [host, port] = splitHostPort(servers[(context.requestCount + i) % servers.length] as string)
    const response = yield* process.fetch({
      host,
      port: Number(port || 80),
      method: request.method,
      path,
      headers,
      timeoutMs,
      ...body
    })
    if (response === undefined) continue
    const responseHeaders = endToEndHeaders(response, name => isSetByNginx(name) || name === 'content-type')
    const contentType = response.headers['content-type'] ?? 'text/plain'
    return { status: response.status, contentType, headers: responseHeaders, body: response.body, isProxied: true }
  }
  return undefined
}
