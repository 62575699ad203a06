// router: a port that takes HTTP requests in at one address and passes them on, by host and path, to whoever stands behind.
//
// The owner gives it a table; the port chooses, pipes the bytes, also those of WebSockets, and sees to TLS. Nothing waits for the owner.

import type { Destination, SocketAddress } from '../../../io/sockets/index.js'
import type { PortKind } from '../../../runtime/actor/index.js'
import type { RouteOptions } from './route-options.js'

export const routerPort: PortKind<RouterProtocol> = { name: 'router' }

export interface RouterProtocol {
  /** From now on. Without hosts nobody listens. Answers where the host finds it, if that is elsewhere; refused as `listen` of the sockets port. */
  route(table: RouteTable): { readonly moved: readonly { readonly from: number; readonly to: SocketAddress }[] }
}

export interface RouteTable {
  readonly address: string // At its ports 80 and 443.
  readonly hosts: readonly RoutedHost[]
  readonly certificates: readonly RoutedCertificate[]
}

export interface RoutedHost {
  readonly host: string // `shop.example`, `*.example` for one label more, or '' for any.
  readonly paths: readonly RoutedPath[]
  readonly isSecure: boolean // Plain requests are sent to https.
}

export interface RoutedPath {
  readonly path: string
  readonly isExact: boolean
  /** The path is a regular expression, for whatever begins with it; case does not matter. */
  readonly isPattern?: true
  readonly endpoints: readonly Destination[]
  readonly rewrite?: string // What is asked for instead of the path; `$1` is what its first group has matched.
  readonly options?: RouteOptions
}

export interface RoutedCertificate {
  readonly host: string // As of a host.
  readonly certPem: string
  readonly keyPem: string
}

const nameOf = (host: string): string => host.toLowerCase().replace(/:\d+$/, '')

/** 3: that very name; 2: by its wildcard, which stands for one label; 1: any. */
const closeness = (pattern: string, name: string): number =>
  pattern === '' ? 1 : pattern === name ? 3 : pattern.startsWith('*.') && name.slice(name.indexOf('.')) === pattern.slice(1) ? 2 : 0

/** Whichever names the host best. */
export function closest<T extends { readonly host: string }>(choices: readonly T[], host: string): readonly T[] {
  const name = nameOf(host)
  const best = Math.max(0, ...choices.map(choice => closeness(choice.host, name)))
  return best === 0 ? [] : choices.filter(choice => closeness(choice.host, name) === best)
}

/**
 * As upstream's Ingress has it: the host that is named best, then an exact path, then the longest prefix, by whole elements. What no path of
 * that host takes goes to the hosts that take any.
 */
export function routeOf(
  hosts: readonly RoutedHost[],
  host: string,
  url: string
): { readonly path: RoutedPath; readonly isSecure: boolean } | undefined {
  const path = normalPath(url)
  const named = closest(hosts, host)
  for (const group of [named, hosts.filter(one => one.host === '')]) {
    const found = group
      .flatMap(one => one.paths.filter(candidate => takes(candidate, path)).map(candidate => ({ path: candidate, isSecure: one.isSecure })))
      .sort((a, b) => Number(b.path.isExact) - Number(a.path.isExact) || b.path.path.length - a.path.path.length)
    if (found[0] !== undefined) return found[0]
  }
  return undefined
}

/**
 * The path as a backend will read it, and as nginx matches it: else `/open/../admin` would get to `/admin` without its password. Only escapes
 * that need not be there are undone.
 */
function normalPath(url: string): string {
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

/** What is asked of whoever stands behind: the same, or another path with the same query. */
export function askedOf(routed: RoutedPath, url: string): string {
  const { rewrite } = routed
  if (rewrite === undefined) return url
  const query = url.indexOf('?')
  const groups =
    routed.isPattern === true ? (matched(routed, url.slice(0, query < 0 ? undefined : query)) ?? matched(routed, normalPath(url))) : null
  const path = rewrite.replace(/\$(\d)/g, (_, number: string) => groups?.[Number(number)] ?? '')
  return query < 0 ? path : path + url.slice(query)
}

/** What is no regular expression matches nothing. */
function matched({ path: wanted }: RoutedPath, path: string): RegExpExecArray | null {
  try {
    return new RegExp(`^${wanted}`, 'i').exec(path)
  } catch {
    return null
  }
}

function takes(routed: RoutedPath, path: string): boolean {
  const { path: wanted, isExact } = routed
  if (isExact) return path === wanted
  if (routed.isPattern === true) return matched(routed, path) !== null
  const prefix = wanted.replace(/\/$/, '')
  return path === prefix || path.startsWith(`${prefix}/`)
}
