// Defines the protocol of the Ingress router, an I/O port that accepts HTTP requests at one address and forwards them
// to backends by host and path.
//
// The actor that owns the router provides a route table. The router selects the backend, terminates TLS and pipes the
// bytes, including those of WebSockets. Requests never wait for the actor.

import type { Destination, SocketAddress } from '../../../io/sockets/index.js'
import type { PortKind } from '../../../runtime/actor/index.js'
import type { RouteOptions } from './route-options.js'

export const routerPort: PortKind<RouterProtocol> = { name: 'router' }

export const routerPorts = { http: 80, https: 443 } as const

export interface RouterProtocol {
  /**
   * Replaces the route table. A table without hosts closes the listeners. The reply lists the TCP ports that had to be
   * bound elsewhere on the host machine. The request is rejected in the same cases as `SocketsProtocol.listen`.
   */
  route(table: RouteTable): { readonly moved: readonly { readonly from: number; readonly to: SocketAddress }[] }
}

export interface RouteTable {
  readonly address: string // The router listens on ports 80 and 443 of this address.
  readonly hosts: readonly RoutedHost[]
  readonly certificates: readonly RoutedCertificate[]
}

export interface RoutedHost {
  /** An exact name such as `shop.example`, a wildcard for one label such as `*.example`, or empty for any host. */
  readonly host: string
  readonly paths: readonly RoutedPath[]
  readonly isSecure: boolean // Whether plain HTTP requests are redirected to HTTPS.
}

export interface RoutedPath {
  readonly path: string
  readonly isExact: boolean
  /** If set, the path is a case-insensitive regular expression that is anchored at the start. */
  readonly isPattern?: true
  readonly endpoints: readonly Destination[]
  readonly rewrite?: string // The path that is sent to the backend instead. `$1` refers to the pattern's first group.
  readonly options?: RouteOptions
}

export interface RoutedCertificate {
  readonly host: string // This has the same format as `RoutedHost.host`.
  readonly certPem: string
  readonly keyPem: string
}

const nameOf = (host: string): string => host.toLowerCase().replace(/:\d+$/, '')

/** Returns 3 for an exact match, 2 for a wildcard that covers one label, 1 for the catch-all, and 0 for no match. */
const hostMatchScore = (pattern: string, name: string): number =>
  pattern === ''
    ? 1
    : pattern === name
      ? 3
      : pattern.startsWith('*.') && name.slice(name.indexOf('.')) === pattern.slice(1)
        ? 2
        : 0

/** Returns the choices whose host pattern matches most specifically. */
export function bestHostMatches<T extends { readonly host: string }>(
  choices: readonly T[],
  host: string
): readonly T[] {
  const name = nameOf(host)
  const best = Math.max(0, ...choices.map(choice => hostMatchScore(choice.host, name)))
  return best === 0 ? [] : choices.filter(choice => hostMatchScore(choice.host, name) === best)
}

/**
 * Selects a route by the Ingress rules: the most specific host, then an exact path, then the longest prefix of whole
 * segments. If no path of that host matches, the catch-all hosts are tried.
 */
export function routeOf(
  hosts: readonly RoutedHost[],
  host: string,
  url: string
): { readonly path: RoutedPath; readonly isSecure: boolean } | undefined {
  const path = normalizePath(url)
  const bestHosts = bestHostMatches(hosts, host)
  for (const group of [bestHosts, hosts.filter(routedHost => routedHost.host === '')]) {
    const found = group
      .flatMap(routedHost =>
        routedHost.paths
          .filter(candidate => matchesPath(candidate, path))
          .map(candidate => ({ path: candidate, isSecure: routedHost.isSecure }))
      )
      .sort((a, b) => Number(b.path.isExact) - Number(a.path.isExact) || b.path.path.length - a.path.path.length)
    if (found[0] !== undefined) return found[0]
  }
  return undefined
}

/**
 * Normalizes the path to the form that a backend will use and that nginx matches. Otherwise `/open/../admin` would
 * reach `/admin` without its password. Only unnecessary percent-escapes are decoded.
 */
function normalizePath(url: string): string {
  const path = (url.split(/[?#]/)[0] as string).replace(/%[2-7][\da-f]/gi, escaped => {
    const character = String.fromCharCode(Number.parseInt(escaped.slice(1), 16))
    return /[\w.~/-]/.test(character) ? character : escaped
  })
  if (!path.startsWith('/')) return path
  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '.' && segment !== '') segments.push(segment)
  }
  return `/${segments.join('/')}${segments.length > 0 && /\/\.{0,2}$/.test(path) ? '/' : ''}`
}

/** Returns the URL for the backend. A rewrite replaces the path and keeps the query. */
export function rewriteUrl(routed: RoutedPath, url: string): string {
  const { rewrite } = routed
  if (rewrite === undefined) return url
  const query = url.indexOf('?')
  const groups =
    routed.isPattern === true
      ? (matchPattern(routed, url.slice(0, query < 0 ? undefined : query)) ?? matchPattern(routed, normalizePath(url)))
      : null
  const path = rewrite.replace(/\$(\d)/g, (_, number: string) => groups?.[Number(number)] ?? '')
  return query < 0 ? path : path + url.slice(query)
}

/** An invalid regular expression matches nothing. */
function matchPattern({ path: rulePath }: RoutedPath, path: string): RegExpExecArray | null {
  try {
    return new RegExp(`^${rulePath}`, 'i').exec(path)
  } catch {
    return null
  }
}

function matchesPath(routed: RoutedPath, path: string): boolean {
  const { path: rulePath, isExact } = routed
  if (isExact) return path === rulePath
  if (routed.isPattern === true) return matchPattern(routed, path) !== null
  const prefix = rulePath.replace(/\/$/, '')
  return path === prefix || path.startsWith(`${prefix}/`)
}
