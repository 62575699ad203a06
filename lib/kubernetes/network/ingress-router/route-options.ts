// RouteOptions: what a router does with the requests of a path besides passing them on, as annotations of Ingresses ask for it. Pure.

import type { Destination } from '../../../io/sockets/index.js'
import { contains } from '../../../io/sockets/index.js'
import { binaryOfBase64, getOwn } from '../../../runtime/std/index.js'

export interface RouteOptions {
  /** Sent elsewhere, all of them. */
  readonly redirect?: { readonly location: string; readonly status: number }
  /** Whoever asks for `/` is sent to that path. */
  readonly appRoot?: string
  readonly cors?: Cors
  /** Ranges of addresses: only clients of `allowed`, and none of `denied`. */
  readonly allowed?: readonly string[]
  readonly denied?: readonly string[]
  /** Who has to say a name and a password; with no names, nobody gets in. */
  readonly login?: { readonly realm: string; readonly hashes: Readonly<Record<string, string>> } // As htpasswd writes them.
  /** A client's requests go to where its first one went. */
  readonly cookie?: { readonly name: string; readonly path?: string; readonly maxAgeSeconds?: number }
  readonly canary?: Canary
  readonly bodyBytesMax?: number // 0: no limit.
  readonly answerMs?: number
  readonly sentHost?: string // Instead of the host that was asked for.
  readonly sentPrefix?: string // As `X-Forwarded-Prefix`.
  /** Whoever stands behind speaks TLS, with any certificate. */
  readonly isTls?: true
}

export interface Cors {
  readonly origins: readonly string[] // `*`, or as `https://*.example.com`.
  readonly methods: string
  readonly headers: string
  readonly exposed?: string
  readonly isWithCredentials: boolean
  readonly maxAgeSeconds: number
}

/** Another version, which gets some of the requests. */
export interface Canary {
  readonly endpoints: readonly Destination[]
  readonly weight: number // Out of `weightTotal`.
  readonly weightTotal: number
  /** Those who send `value`; without one `always` asks for it, and `never` against it. */
  readonly header?: { readonly name: string; readonly value?: string; readonly pattern?: string }
  readonly cookie?: string // `always` or `never`.
}

/** A request as far as these options look at it; names of headers are small. */
export interface Asked {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
  readonly client: string
  readonly isSecure: boolean
}

/** What the router says by itself. */
export interface OwnAnswer {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  readonly text?: string
}

const textOf = (value: string | readonly string[] | undefined): string => (typeof value === 'string' ? value : (value?.join(', ') ?? ''))

/** What is said instead of passing the request on, in the order in which nginx comes to it. `knows`: whether a password fits its hash. */
export function ownAnswer(options: RouteOptions, asked: Asked, knows: (password: string, hash: string) => boolean): OwnAnswer | undefined {
  const { redirect, appRoot, cors, allowed, denied, login, bodyBytesMax = 0 } = options
  const { headers, client } = asked
  if (redirect !== undefined) return { status: redirect.status, headers: { location: redirect.location } }
  if (appRoot !== undefined && /^\/(\?|$)/.test(asked.url))
    return { status: 302, headers: { location: `${asked.isSecure ? 'https' : 'http'}://${textOf(headers.host)}${appRoot}` } }
  const crossing = cors === undefined ? undefined : corsHeaders(cors, textOf(headers.origin))
  if (crossing !== undefined && asked.method === 'OPTIONS') return { status: 204, headers: crossing }
  const isOf = (range: string): boolean => contains(range, client)
  if (denied?.some(isOf) === true || allowed?.some(isOf) === false) return { status: 403, text: 'access from this address is denied\n' }
  if (login !== undefined && !isKnown(login.hashes, textOf(headers.authorization), knows))
    return { status: 401, headers: { 'www-authenticate': `Basic realm="${login.realm}"` }, text: 'a user name and password are required\n' }
  if (bodyBytesMax > 0 && Number(textOf(headers['content-length'])) > bodyBytesMax)
    return { status: 413, text: `a request has at most ${bodyBytesMax} bytes\n` }
  return undefined
}

function isKnown(
  hashes: Readonly<Record<string, string>>,
  authorization: string,
  knows: (password: string, hash: string) => boolean
): boolean {
  const [, encoded] = /^Basic +([\w+/=]+)$/i.exec(authorization) ?? []
  if (encoded === undefined) return false
  const [, name = '', password = ''] = /^([^:]*):(.*)$/s.exec(binaryOfBase64(encoded) ?? '') ?? []
  return Object.hasOwn(hashes, name) && knows(password, hashes[name] as string)
}

/** Undefined: not for that origin. */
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

const escaped = (text: string): string => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')

/** A star stands for what is before the first dot. */
const originPattern = (allowed: string): RegExp => new RegExp(`^${escaped(allowed).replace('\\*', '[A-Za-z0-9-]+')}$`, 'i')

export const cookieOf = ({ headers }: Pick<Asked, 'headers'>, name: string): string | undefined =>
  textOf(headers.cookie)
    .split(/; */)
    .find(pair => pair.startsWith(`${name}=`))
    ?.slice(name.length + 1)

/** Header, cookie, weight: the first that says something counts. `turn`: how many asked before; a weight of 20 is each fifth. */
export function isForCanary({ header, cookie, weight, weightTotal }: Canary, asked: Pick<Asked, 'headers'>, turn: number): boolean {
  if (header !== undefined) {
    const said = textOf(getOwn(asked.headers, header.name.toLowerCase()))
    if (header.value !== undefined || header.pattern !== undefined) {
      if (said !== '' && (header.value === undefined ? fits(said, header.pattern ?? '') : said === header.value)) return true
    } else if (said === 'always' || said === 'never') return said === 'always'
  }
  const said = cookie === undefined ? undefined : cookieOf(asked, cookie)
  if (said === 'always' || said === 'never') return said === 'always'
  return Math.floor(((turn + 1) * weight) / weightTotal) > Math.floor((turn * weight) / weightTotal)
}

function fits(text: string, pattern: string): boolean {
  try {
    return new RegExp(pattern).test(text)
  } catch {
    return false
  }
}
