// The per-path options that Ingress annotations configure, such as redirects, authentication and canaries. The
// functions are pure.

import type { Destination } from '../../../io/sockets/index.js'
import { cidrContains } from '../../../io/sockets/index.js'
import { getOwn, tryAtob } from '../../../runtime/std/index.js'

export interface RouteOptions {
  /** Redirects all requests to this location. */
  readonly redirect?: { readonly location: string; readonly status: number }
  /** Requests for `/` are redirected to this path. */
  readonly appRoot?: string
  readonly cors?: Cors
  /**
   * If `allowed` is set, a client's address must be in one of its ranges. The address must not be in any `denied`
   * range.
   */
  readonly allowed?: readonly string[]
  readonly denied?: readonly string[]
  /** Requires HTTP basic authentication. If there are no users, every request is rejected. */
  // The hashes are in htpasswd format.
  readonly login?: { readonly realm: string; readonly hashes: Readonly<Record<string, string>> }
  /** A session affinity cookie, which sends all requests of a client to the same endpoint. */
  readonly cookie?: { readonly name: string; readonly path?: string; readonly maxAgeSeconds?: number }
  readonly canary?: Canary
  readonly bodyBytesMax?: number // A value of 0 means no limit.
  readonly answerMs?: number
  readonly sentHost?: string // Replaces the Host header that is sent to the backend.
  readonly sentPrefix?: string // Sent to the backend as `X-Forwarded-Prefix`.
  /** Whether the backend uses TLS. Its certificate is not verified. */
  readonly isTls?: true
}

export interface Cors {
  readonly origins: readonly string[] // Each entry is `*` or a pattern such as `https://*.example.com`.
  readonly methods: string
  readonly headers: string
  readonly exposed?: string
  readonly isWithCredentials: boolean
  readonly maxAgeSeconds: number
}

/** A second version of the backend, which receives a share of the requests. */
export interface Canary {
  readonly endpoints: readonly Destination[]
  readonly weight: number // The canary receives `weight` out of every `weightTotal` requests.
  readonly weightTotal: number
  /**
   * Requests whose header matches `value` or `pattern` go to the canary. If neither is set, the header value `always`
   * selects the canary and `never` avoids it.
   */
  readonly header?: { readonly name: string; readonly value?: string; readonly pattern?: string }
  readonly cookie?: string // The name of a cookie whose value, `always` or `never`, selects or avoids the canary.
}

/** The fields of a request that the route options depend on. Header names are in lower case. */
export interface RouterRequest {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
  readonly client: string
  readonly isSecure: boolean
}

/** A response that the router sends itself, without contacting a backend. */
export interface DirectResponse {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  readonly text?: string
}

const textOf = (value: string | readonly string[] | undefined): string =>
  typeof value === 'string' ? value : (value?.join(', ') ?? '')

/**
 * Returns a response if the request must not be forwarded. The checks run in the same order as in nginx. `verify`
 * checks a password against its hash.
 */
export function directResponseFor(
  options: RouteOptions,
  request: RouterRequest,
  verify: (password: string, hash: string) => boolean
): DirectResponse | undefined {
  const { redirect, appRoot, cors, allowed, denied, login, bodyBytesMax = 0 } = options
  const { headers, client } = request
  if (redirect !== undefined) return { status: redirect.status, headers: { location: redirect.location } }
  if (appRoot !== undefined && /^\/(\?|$)/.test(request.url))
    return {
      status: 302,
      headers: { location: `${request.isSecure ? 'https' : 'http'}://${textOf(headers.host)}${appRoot}` }
    }
  const corsResponseHeaders = cors === undefined ? undefined : corsHeaders(cors, textOf(headers.origin))
  if (corsResponseHeaders !== undefined && request.method === 'OPTIONS')
    return { status: 204, headers: corsResponseHeaders }
  const containsClient = (range: string): boolean => cidrContains(range, client)
  if (denied?.some(containsClient) === true || allowed?.some(containsClient) === false)
    return { status: 403, text: 'access from this address is denied\n' }
  if (login !== undefined && !isAuthenticated(login.hashes, textOf(headers.authorization), verify))
    return {
      status: 401,
      headers: { 'www-authenticate': `Basic realm="${login.realm}"` },
      text: 'a user name and password are required\n'
    }
  if (bodyBytesMax > 0 && Number(textOf(headers['content-length'])) > bodyBytesMax)
    return { status: 413, text: `a request has at most ${bodyBytesMax} bytes\n` }
  return undefined
}

function isAuthenticated(
  hashes: Readonly<Record<string, string>>,
  authorization: string,
  verify: (password: string, hash: string) => boolean
): boolean {
  const [, encoded] = /^Basic +([\w+/=]+)$/i.exec(authorization) ?? []
  if (encoded === undefined) return false
  const [, name = '', password = ''] = /^([^:]*):(.*)$/s.exec(tryAtob(encoded) ?? '') ?? []
  return Object.hasOwn(hashes, name) && verify(password, hashes[name] as string)
}

/** Returns undefined if the origin is not allowed. */
export function corsHeaders(cors: Cors, origin: string): Record<string, string> | undefined {
  const isAny = cors.origins.includes('*')
  if (!isAny && !cors.origins.some(allowed => originPattern(allowed).test(origin))) return undefined
  return {
    'access-control-allow-origin': isAny ? '*' : origin,
    ...(cors.isWithCredentials && { 'access-control-allow-credentials': 'true' }),
    'access-control-allow-methods': cors.methods,
    'access-control-allow-headers': cors.headers,
    ...(cors.exposed !== undefined && { 'access-control-expose-headers': cors.exposed }),
    'access-control-max-age': String(cors.maxAgeSeconds)
  }
}

/** A `*` in an origin matches one DNS label. */
const originPattern = (allowed: string): RegExp =>
  new RegExp(`^${RegExp.escape(allowed).replace('\\*', '[A-Za-z0-9-]+')}$`, 'i')

export const cookieOf = ({ headers }: Pick<RouterRequest, 'headers'>, name: string): string | undefined =>
  textOf(headers.cookie)
    .split(/; */)
    .find(pair => pair.startsWith(`${name}=`))
    ?.slice(name.length + 1)

/**
 * Decides by header, then by cookie, then by weight. `requestIndex` is the number of earlier requests, so a weight of
 * 20% selects every fifth request.
 */
export function isForCanary(
  { header, cookie, weight, weightTotal }: Canary,
  request: Pick<RouterRequest, 'headers'>,
  requestIndex: number
): boolean {
  if (header !== undefined) {
    const value = textOf(getOwn(request.headers, header.name.toLowerCase()))
    if (header.value !== undefined || header.pattern !== undefined) {
      if (
        value !== '' &&
        (header.value === undefined ? matchesPattern(value, header.pattern ?? '') : value === header.value)
      )
        return true
    } else if (value === 'always' || value === 'never') return value === 'always'
  }
  const value = cookie === undefined ? undefined : cookieOf(request, cookie)
  if (value === 'always' || value === 'never') return value === 'always'
  return Math.floor(((requestIndex + 1) * weight) / weightTotal) > Math.floor((requestIndex * weight) / weightTotal)
}

function matchesPattern(text: string, pattern: string): boolean {
  try {
    return new RegExp(pattern).test(text)
  } catch {
    return false
  }
}
