// Handles one request as nginx does, by choosing a server, a location and then a file. Files are read on every request.

import type { HttpRequest } from '../../../io/http/index.js'
import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../../runtime/std/index.js'
import type { ProgramContext, ProgramResponse } from '../stand-in-program-interface.js'
import { errorPage } from '../web/default-pages.js'
import { extensionOf } from '../web/mime.js'
import { normalizeRequestPath, queryOf } from '../web/request-path.js'
import { isClientAllowed } from './allow-deny-directives.js'
import type { BlockSettings, LocationBlock, NginxConfig, ServerBlock } from './configuration.js'
import { expiryHeaders } from './expiry.js'
import { proxyPass } from './proxy.js'
import { applyRewriteRules, type RewriteResult } from './rewrite.js'
import { expandVariables, hostOf, type RequestContext } from './variables.js'

const redirectsMax = 10 // Like nginx, treat more internal redirects than this as a cycle.
const statusTexts: Readonly<Record<number, string>> = {
  301: 'Moved Permanently',
  302: 'Found',
  303: 'See Other',
  307: 'Temporary Redirect',
  308: 'Permanent Redirect',
  400: 'Bad Request',
  401: 'Authorization Required',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Not Allowed',
  410: 'Gone',
  413: 'Request Entity Too Large',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  502: 'Bad Gateway',
  503: 'Service Temporarily Unavailable',
  504: 'Gateway Time-out'
}
/** Without `always`, `add_header` applies only to these status codes. */
const addHeaderStatuses = new Set([200, 201, 204, 206, 301, 302, 303, 304, 307, 308])

/** A location produces either a response, which may be proxied, or an internal redirect. */
type LocationResponse = ProgramResponse & { readonly isProxied?: true }
type LocationResult = LocationResponse | { readonly goTo: string; readonly code?: number }

export interface ServeResult {
  readonly response: ProgramResponse
  readonly logs: boolean
}

export function* serve(
  configuration: NginxConfig,
  version: string,
  process: ProgramContext,
  request: HttpRequest,
  requestCount: number
): Flow<ServeResult> {
  const server = serverFor(configuration, request)
  const context: RequestContext = {
    process,
    request,
    originalPath: request.path,
    isSecure: server.listens.some(({ port, isSecure }) => isSecure && port === request.localPort),
    variables: new Map(),
    maps: configuration.maps,
    isRewritten: false,
    serverName: server.names[0] ?? '',
    uri: normalizeRequestPath(request.path) ?? '',
    root: '',
    requestCount
  }
  let scope = server.scope
  let code: number | undefined // The status code to send with an error page.
  let failed = false
  const finish = (response: ProgramResponse): ServeResult => ({
    response: addResponseHeaders(response, scope, version, context),
    logs: scope.logs
  })
  if (context.uri === '') return finish(errorResponse(400, scope, version))
  const rewrite = applyRewriteRules(server.rewriteRules, context)
  if (rewrite?.kind === 'redirect') return finish(rewriteRedirect(rewrite, context, version, scope))
  if (scope.returnDirective !== undefined) return finish(returnResponse(scope.returnDirective, context, version, scope))
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const [location, groups] = locationFor(server.locations, context.uri)
    scope = location?.scope ?? server.scope
    const isHidden = location?.isInternal === true && redirects === 0
    const step: LocationResult = isHidden
      ? errorResponse(404, scope, version)
      : yield* handleLocation({ configuration, version, context, scope, location, groups })
    if ('goTo' in step) {
      code = step.code ?? code
      context.uri = step.goTo
      continue
    }
    const page = failed || step.isProxied ? undefined : scope.errorPages.get(step.status)
    if (page === undefined) return finish(code === undefined ? step : { ...step, status: code })
    failed = true
    const uri = expandVariables(page.uri, context, groups)
    if (/^https?:/.test(uri)) return finish(redirect(302, uri, version, scope))
    code = page.code === undefined ? step.status : page.code === 0 ? undefined : page.code
    context.uri = uri
  }
  return finish(errorResponse(500, scope, version))
}

interface LocationRequest {
  readonly configuration: NginxConfig
  readonly version: string
  readonly context: RequestContext
  readonly scope: BlockSettings
  readonly location: LocationBlock | undefined
  readonly groups: readonly (string | undefined)[]
}

function* handleLocation(locationRequest: LocationRequest): Flow<LocationResult> {
  const { configuration, version, context, scope, location, groups } = locationRequest
  const rewrite = applyRewriteRules(location?.rewriteRules ?? [], context)
  if (rewrite?.kind === 'redirect') return rewriteRedirect(rewrite, context, version, scope)
  if (rewrite?.kind === 'again') return { goTo: context.uri }
  context.root = expandVariables(location?.alias ?? scope.root, context, groups)
  if (scope.returnDirective !== undefined) return returnResponse(scope.returnDirective, context, version, scope)
  if (!isClientAllowed(scope.access, context.request.remoteAddress)) return errorResponse(403, scope, version)
  if (location?.isStatus === true) return stubStatus(context)
  if (scope.tryFiles !== undefined) {
    const found = yield* tryFiles(locationRequest, scope.tryFiles)
    if (found !== undefined) return found
  }
  if (location?.proxy !== undefined) {
    const response = yield* proxyPass(configuration, location, context, groups)
    return response ?? errorResponse(502, scope, version)
  }
  return yield* serveFile(locationRequest)
}

function* serveFile({ version, context, scope, location }: LocationRequest): Flow<LocationResult> {
  const { request, process, uri } = context
  if (request.method !== 'GET' && request.method !== 'HEAD') return errorResponse(405, scope, version)
  const path = filePathOf(context, location, uri)
  const entry = yield* process.readEntry(path === '/' ? path : path.replace(/\/$/, ''))
  if (entry === null) return errorResponse(404, scope, version)
  if (entry.kind === 'file') {
    if (uri.endsWith('/')) return errorResponse(404, scope, version)
    const type = scope.types.get(extensionOf(path)) ?? scope.defaultType
    const charset = scope.charset !== '' && /^text\/|javascript|json|xml/.test(type) ? `; charset=${scope.charset}` : ''
    return { status: 200, contentType: type + charset, body: entry.bytes }
  }
  if (!uri.endsWith('/'))
    return redirect(301, `${originOf(context, scope)}${uri}/${queryPart(request)}`, version, scope)
  for (const index of scope.index) {
    const name = expandVariables(index, context)
    if (name.startsWith('/')) return { goTo: name }
    if (entry.names.includes(name)) return { goTo: uri + name }
  }
  return errorResponse(403, scope, version)
}

/** Implements `try_files FILE… URI`. If a file exists, this sets the request's URI to it and returns undefined. */
function* tryFiles(
  { context, scope, version, location, groups }: LocationRequest,
  candidates: readonly string[]
): Flow<LocationResult | undefined> {
  const last = candidates.at(-1) as string
  for (const candidate of candidates.slice(0, -1)) {
    const uri = expandVariables(candidate, context, groups)
    const expectedKind = uri.endsWith('/') ? 'directory' : 'file'
    const path = filePathOf(context, location, uri).replace(/(.)\/$/, '$1')
    if ((yield* context.process.readEntry(path))?.kind !== expectedKind) continue
    context.uri = uri
    return undefined
  }
  if (/^=\d{3}$/.test(last)) return errorResponse(Number(last.slice(1)), scope, version)
  return { goTo: last.startsWith('@') ? last : (expandVariables(last, context, groups).split('?', 1)[0] as string) }
}

/** Maps a URI to a file. `alias` replaces the location's prefix, whereas `root` is prepended to the whole URI. */
function filePathOf({ root }: RequestContext, location: LocationBlock | undefined, uri: string): string {
  const path =
    location?.alias === undefined
      ? `${root}/${uri}`
      : location.pattern === undefined
        ? `${root}${uri.slice(location.path.length)}`
        : root
  return path.replace(/\/{2,}/g, '/')
}

/**
 * Chooses a server by port and then by name. If no name matches, it uses the port's default server, or else its first.
 */
function serverFor({ servers }: NginxConfig, request: HttpRequest): ServerBlock {
  const port = request.localPort ?? 80
  const onPort = servers.filter(({ listens }) => listens.some(listen => listen.port === port))
  const candidates = onPort.length > 0 ? onPort : servers
  const host = hostOf(request)
  const matchers = [
    (name: string) => name.toLowerCase() === host,
    (name: string) => name.startsWith('*.') && host.endsWith(name.slice(1)),
    (name: string) => name.startsWith('.') && (host === name.slice(1) || host.endsWith(name)),
    (name: string) => name.endsWith('.*') && host.startsWith(name.slice(0, -1)),
    (name: string) => name.startsWith('~') && new RegExp(name.slice(1), 'i').test(host)
  ]
  for (const matches of matchers) {
    const found = candidates.find(({ names }) => names.some(matches))
    if (found !== undefined) return found
  }
  return (
    candidates.find(({ listens }) => listens.some(listen => listen.port === port && listen.isDefault)) ??
    (candidates[0] as ServerBlock)
  )
}

/**
 * Chooses a location in nginx's order: an exact match, the longest prefix if it has `^~`, the first matching regular
 * expression, and finally the longest prefix.
 */
function locationFor(
  locations: readonly LocationBlock[],
  uri: string
): [LocationBlock | undefined, readonly (string | undefined)[]] {
  if (uri.startsWith('@'))
    return [locations.find(({ modifier, path }) => modifier === '@' && `@${path.replace(/^@/, '')}` === uri), []]
  const unnamed = locations.filter(({ modifier }) => modifier !== '@')
  const exact = unnamed.find(({ modifier, path }) => modifier === '=' && path === uri)
  if (exact !== undefined) return [exact, []]
  const prefixes = unnamed.filter(
    ({ modifier, path }) => (modifier === '' || modifier === '^~') && uri.startsWith(path)
  )
  const longest = prefixes.sort((a, b) => b.path.length - a.path.length)[0]
  if (longest?.modifier === '^~') return [longest, []]
  for (const location of unnamed) {
    const match = location.pattern?.exec(uri)
    if (match !== null && match !== undefined) return [location, match.slice(1)]
  }
  return [longest, []]
}

function returnResponse(
  { code, text }: NonNullable<BlockSettings['returnDirective']>,
  context: RequestContext,
  version: string,
  scope: BlockSettings
): ProgramResponse {
  const value = expandVariables(text, context)
  if ([301, 302, 303, 307, 308].includes(code)) {
    return redirect(code, value.startsWith('/') ? originOf(context, scope) + value : value, version, scope)
  }
  if (value === '') return code < 300 ? { status: code, body: '' } : errorResponse(code, scope, version)
  return { status: code, contentType: scope.types.get(extensionOf(context.uri)) ?? scope.defaultType, body: value }
}

const rewriteRedirect = (
  { code, to }: RewriteResult & { kind: 'redirect' },
  context: RequestContext,
  version: string,
  scope: BlockSettings
): ProgramResponse => redirect(code, to.startsWith('/') ? originOf(context, scope) + to : to, version, scope)

/** Renders the `stub_status` page. It reports one connection per request, and only one active at a time. */
const stubStatus = ({ requestCount }: RequestContext): ProgramResponse => {
  const count = requestCount + 1
  const body = `Active connections: 1 \nserver accepts handled requests\n ${count} ${count} ${count} \nReading: 0 Writing: 1 Waiting: 0 \n`
  return { status: 200, contentType: 'text/plain', body }
}

function originOf(context: RequestContext, { redirects }: BlockSettings): string {
  if (!redirects.absolute) return ''
  const port = context.request.localPort ?? 80
  const isDefaultPort = port === (context.isSecure ? 443 : 80)
  return `${expandVariables('$scheme://$host', context)}${redirects.withPort && !isDefaultPort ? `:${port}` : ''}`
}

const queryPart = ({ path }: HttpRequest): string => (queryOf(path) === '' ? '' : `?${queryOf(path)}`)
const serverHeader = (scope: BlockSettings, version: string): string =>
  scope.showsVersion ? `nginx/${version}` : 'nginx'
const errorResponse = (status: number, scope: BlockSettings, version: string): ProgramResponse =>
  errorPage(status, statusTexts[status] ?? '', serverHeader(scope, version))
const redirect = (code: number, location: string, version: string, scope: BlockSettings): ProgramResponse => ({
  ...errorResponse(code, scope, version),
  headers: { location }
})

function addResponseHeaders(
  response: ProgramResponse,
  scope: BlockSettings,
  version: string,
  context: RequestContext
): ProgramResponse {
  const addsHeaders = addHeaderStatuses.has(response.status)
  const expiry = addsHeaders ? expiryHeaders(scope.expiry, context.process.nowMs, formatTime) : {}
  const headers: Record<string, string | readonly string[]> = {
    server: serverHeader(scope, version),
    ...response.headers,
    ...expiry
  }
  for (const { name, value, always } of scope.headers) {
    const text = expandVariables(value, context)
    if (text === '' || !(always || addsHeaders)) continue
    const key = name.toLowerCase()
    // `add_header` appends a value, and never replaces one.
    setOwn(headers, key, Object.hasOwn(headers, key) ? [getOwn(headers, key) ?? [], text].flat() : text)
  }
  return { ...response, headers }
}
