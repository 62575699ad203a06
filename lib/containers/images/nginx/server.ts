// Handles one request as nginx does, by choosing a server, a location and then a file. Files are read on every request.

import type { HttpRequest } from '../../../io/http/index.js'
import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../../runtime/std/index.js'
import type { Answer, Process } from '../program.js'
import { endingOf } from '../web/mime.js'
import { queryOf, requestPath } from '../web/request-path.js'
import { errorPage } from '../web/welcome.js'
import { mayEnter } from './access.js'
import { type Changed, change } from './changes.js'
import type { Configuration, Location, Scope, Server } from './configuration.js'
import { expiryHeaders } from './expiry.js'
import { pass } from './proxy.js'
import { expand, hostOf, type Visit } from './variables.js'

const redirectsMax = 10 // Like nginx, treat more internal redirects than this as a cycle.
const texts: Readonly<Record<number, string>> = {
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
const headersGoWith = new Set([200, 201, 204, 206, 301, 302, 303, 304, 307, 308])

/** A location produces either a response, which may be proxied, or an internal redirect. */
type Given = Answer & { readonly isPassed?: true }
type Step = Given | { readonly goTo: string; readonly code?: number }

export interface Served {
  readonly answer: Answer
  readonly logs: boolean
}

export function* serve(
  configuration: Configuration,
  version: string,
  process: Process,
  request: HttpRequest,
  requestCount: number
): Flow<Served> {
  const server = serverFor(configuration, request)
  const visit: Visit = {
    process,
    request,
    asked: request.path,
    isSecure: server.listens.some(({ port, isSecure }) => isSecure && port === request.localPort),
    own: new Map(),
    maps: configuration.maps,
    isRewritten: false,
    serverName: server.names[0] ?? '',
    uri: requestPath(request.path) ?? '',
    root: '',
    requestCount
  }
  let scope = server.scope
  let code: number | undefined // The status code to send with an error page.
  let failed = false
  const finish = (answer: Answer): Served => ({ answer: dressed(answer, scope, version, visit), logs: scope.logs })
  if (visit.uri === '') return finish(errorOf(400, scope, version))
  const changed = change(server.changes, visit)
  if (changed?.kind === 'redirect') return finish(sentElsewhere(changed, visit, version, scope))
  if (scope.answer !== undefined) return finish(returned(scope.answer, visit, version, scope))
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const [location, groups] = locationFor(server.locations, visit.uri)
    scope = location?.scope ?? server.scope
    const isHidden = location?.isInternal === true && redirects === 0
    const step: Step = isHidden ? errorOf(404, scope, version) : yield* handle({ configuration, version, visit, scope, location, groups })
    if ('goTo' in step) {
      code = step.code ?? code
      visit.uri = step.goTo
      continue
    }
    const page = failed || step.isPassed ? undefined : scope.errorPages.get(step.status)
    if (page === undefined) return finish(code === undefined ? step : { ...step, status: code })
    failed = true
    const uri = expand(page.uri, visit, groups)
    if (/^https?:/.test(uri)) return finish(redirect(302, uri, version, scope))
    code = page.code === undefined ? step.status : page.code === 0 ? undefined : page.code
    visit.uri = uri
  }
  return finish(errorOf(500, scope, version))
}

interface Handling {
  readonly configuration: Configuration
  readonly version: string
  readonly visit: Visit
  readonly scope: Scope
  readonly location: Location | undefined
  readonly groups: readonly (string | undefined)[]
}

function* handle(handling: Handling): Flow<Step> {
  const { configuration, version, visit, scope, location, groups } = handling
  const changed = change(location?.changes ?? [], visit)
  if (changed?.kind === 'redirect') return sentElsewhere(changed, visit, version, scope)
  if (changed?.kind === 'again') return { goTo: visit.uri }
  visit.root = expand(location?.alias ?? scope.root, visit, groups)
  if (scope.answer !== undefined) return returned(scope.answer, visit, version, scope)
  if (!mayEnter(scope.access, visit.request.remoteAddress)) return errorOf(403, scope, version)
  if (location?.isStatus === true) return statusOf(visit)
  if (scope.tries !== undefined) {
    const found = yield* tried(handling, scope.tries)
    if (found !== undefined) return found
  }
  if (location?.proxy !== undefined) {
    const answer = yield* pass(configuration, location, visit, groups)
    return answer ?? errorOf(502, scope, version)
  }
  return yield* fileOf(handling)
}

function* fileOf({ version, visit, scope, location }: Handling): Flow<Step> {
  const { request, process, uri } = visit
  if (request.method !== 'GET' && request.method !== 'HEAD') return errorOf(405, scope, version)
  const path = pathOf(visit, location, uri)
  const entry = yield* process.look(path === '/' ? path : path.replace(/\/$/, ''))
  if (entry === null) return errorOf(404, scope, version)
  if (entry.kind === 'file') {
    if (uri.endsWith('/')) return errorOf(404, scope, version)
    const type = scope.types.get(endingOf(path)) ?? scope.defaultType
    const charset = scope.charset !== '' && /^text\/|javascript|json|xml/.test(type) ? `; charset=${scope.charset}` : ''
    return { status: 200, contentType: type + charset, body: entry.bytes }
  }
  if (!uri.endsWith('/')) return redirect(301, `${originOf(visit, scope)}${uri}/${queryPart(request)}`, version, scope)
  for (const index of scope.index) {
    const name = expand(index, visit)
    if (name.startsWith('/')) return { goTo: name }
    if (entry.names.includes(name)) return { goTo: uri + name }
  }
  return errorOf(403, scope, version)
}

/** Implements `try_files FILE… URI`. If a file exists, this sets the request's URI to it and returns undefined. */
function* tried({ visit, scope, version, location, groups }: Handling, candidates: readonly string[]): Flow<Step | undefined> {
  const last = candidates.at(-1) as string
  for (const candidate of candidates.slice(0, -1)) {
    const uri = expand(candidate, visit, groups)
    const wanted = uri.endsWith('/') ? 'directory' : 'file'
    const path = pathOf(visit, location, uri).replace(/(.)\/$/, '$1')
    if ((yield* visit.process.look(path))?.kind !== wanted) continue
    visit.uri = uri
    return undefined
  }
  if (/^=\d{3}$/.test(last)) return errorOf(Number(last.slice(1)), scope, version)
  return { goTo: last.startsWith('@') ? last : (expand(last, visit, groups).split('?', 1)[0] as string) }
}

/** Maps a URI to a file. `alias` replaces the location's prefix, whereas `root` is prepended to the whole URI. */
function pathOf({ root }: Visit, location: Location | undefined, uri: string): string {
  const path =
    location?.alias === undefined ? `${root}/${uri}` : location.pattern === undefined ? `${root}${uri.slice(location.path.length)}` : root
  return path.replace(/\/{2,}/g, '/')
}

/** Chooses a server by port and then by name. If no name matches, it uses the port's default server, or else its first. */
function serverFor({ servers }: Configuration, request: HttpRequest): Server {
  const port = request.localPort ?? 80
  const there = servers.filter(({ listens }) => listens.some(listen => listen.port === port))
  const among = there.length > 0 ? there : servers
  const host = hostOf(request)
  const ranks = [
    (name: string) => name.toLowerCase() === host,
    (name: string) => name.startsWith('*.') && host.endsWith(name.slice(1)),
    (name: string) => name.startsWith('.') && (host === name.slice(1) || host.endsWith(name)),
    (name: string) => name.endsWith('.*') && host.startsWith(name.slice(0, -1)),
    (name: string) => name.startsWith('~') && new RegExp(name.slice(1), 'i').test(host)
  ]
  for (const fits of ranks) {
    const found = among.find(({ names }) => names.some(fits))
    if (found !== undefined) return found
  }
  return among.find(({ listens }) => listens.some(listen => listen.port === port && listen.isDefault)) ?? (among[0] as Server)
}

/**
 * Chooses a location in nginx's order: an exact match, the longest prefix if it has `^~`, the first matching regular
 * expression, and finally the longest prefix.
 */
function locationFor(locations: readonly Location[], uri: string): [Location | undefined, readonly (string | undefined)[]] {
  if (uri.startsWith('@')) return [locations.find(({ modifier, path }) => modifier === '@' && `@${path.replace(/^@/, '')}` === uri), []]
  const open = locations.filter(({ modifier }) => modifier !== '@')
  const exact = open.find(({ modifier, path }) => modifier === '=' && path === uri)
  if (exact !== undefined) return [exact, []]
  const prefixes = open.filter(({ modifier, path }) => (modifier === '' || modifier === '^~') && uri.startsWith(path))
  const longest = prefixes.sort((a, b) => b.path.length - a.path.length)[0]
  if (longest?.modifier === '^~') return [longest, []]
  for (const location of open) {
    const match = location.pattern?.exec(uri)
    if (match !== null && match !== undefined) return [location, match.slice(1)]
  }
  return [longest, []]
}

function returned({ code, text }: NonNullable<Scope['answer']>, visit: Visit, version: string, scope: Scope): Answer {
  const value = expand(text, visit)
  if ([301, 302, 303, 307, 308].includes(code)) {
    return redirect(code, value.startsWith('/') ? originOf(visit, scope) + value : value, version, scope)
  }
  if (value === '') return code < 300 ? { status: code, body: '' } : errorOf(code, scope, version)
  return { status: code, contentType: scope.types.get(endingOf(visit.uri)) ?? scope.defaultType, body: value }
}

const sentElsewhere = ({ code, to }: Changed & { kind: 'redirect' }, visit: Visit, version: string, scope: Scope): Answer =>
  redirect(code, to.startsWith('/') ? originOf(visit, scope) + to : to, version, scope)

/** Renders the `stub_status` page. It reports one connection per request, and only one active at a time. */
const statusOf = ({ requestCount }: Visit): Answer => {
  const count = requestCount + 1
  const body = `Active connections: 1 \nserver accepts handled requests\n ${count} ${count} ${count} \nReading: 0 Writing: 1 Waiting: 0 \n`
  return { status: 200, contentType: 'text/plain', body }
}

function originOf(visit: Visit, { redirects }: Scope): string {
  if (!redirects.absolute) return ''
  const port = visit.request.localPort ?? 80
  const isUsual = port === (visit.isSecure ? 443 : 80)
  return `${expand('$scheme://$host', visit)}${redirects.withPort && !isUsual ? `:${port}` : ''}`
}

const queryPart = ({ path }: HttpRequest): string => (queryOf(path) === '' ? '' : `?${queryOf(path)}`)
const nameOf = (scope: Scope, version: string): string => (scope.showsVersion ? `nginx/${version}` : 'nginx')
const errorOf = (status: number, scope: Scope, version: string): Answer => errorPage(status, texts[status] ?? '', nameOf(scope, version))
const redirect = (code: number, location: string, version: string, scope: Scope): Answer => ({
  ...errorOf(code, scope, version),
  headers: { location }
})

function dressed(answer: Answer, scope: Scope, version: string, visit: Visit): Answer {
  const isKept = headersGoWith.has(answer.status)
  const expiry = isKept ? expiryHeaders(scope.expiry, visit.process.nowMs, formatTime) : {}
  const headers: Record<string, string | readonly string[]> = { server: nameOf(scope, version), ...answer.headers, ...expiry }
  for (const { name, value, always } of scope.headers) {
    const text = expand(value, visit)
    if (text === '' || !(always || isKept)) continue
    const key = name.toLowerCase()
    // `add_header` appends a value, and never replaces one.
    setOwn(headers, key, Object.hasOwn(headers, key) ? [getOwn(headers, key) ?? [], text].flat() : text)
  }
  return { ...answer, headers }
}
