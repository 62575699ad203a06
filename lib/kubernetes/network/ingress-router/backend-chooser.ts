// Decides what the Ingress router does with a request: it responds itself, or forwards the request to one endpoint.
// The real router and the simulated one share this.

import type { Destination, SocketAddress } from '../../../io/sockets/index.js'
import { type RoutedHost, type RoutedPath, rewriteUrl, routeOf } from './protocol.js'
import {
  cookieOf,
  corsHeaders,
  type DirectResponse,
  directResponseFor,
  isForCanary,
  type RouteOptions,
  type RouterRequest
} from './route-options.js'

/** The backend that a request is forwarded to, and the headers to add to its response. */
export interface ChosenBackend {
  readonly to: Destination
  readonly path: RoutedPath
  readonly backendUrl: string
  readonly extraResponseHeaders: Readonly<Record<string, string>>
}

/** What the choice needs from a host that can compute hashes. */
export interface RouterHashes {
  verifyPassword(password: string, hash: string): boolean
  /** Returns the value of the affinity cookie for an endpoint. */
  affinityKeyOf(endpoint: SocketAddress): string
}

export const noRouteResponse = { status: 404, text: 'no Ingress has this host and path\n' } as const

const countersMax = 4_096

export class BackendChooser {
  readonly #hashes: RouterHashes
  readonly #counters = new Map<string, number>()

  constructor(hashes: RouterHashes) {
    this.#hashes = hashes
  }

  choose(hosts: readonly RoutedHost[], request: RouterRequest): ChosenBackend | DirectResponse {
    const { headers, url, isSecure } = request
    const { verifyPassword, affinityKeyOf } = this.#hashes
    const host = String(headers.host ?? '')
    const route = routeOf(hosts, host, url)
    if (route === undefined) return noRouteResponse
    // ingress-nginx also redirects to HTTPS if the host has a certificate.
    if (route.isSecure && !isSecure)
      return { status: 308, headers: { location: `https://${host.replace(/:\d+$/, '')}${url}` } }
    const { path } = route
    const { options = {} } = path
    const { canary, cookie, cors } = options
    const direct = directResponseFor(options, request, verifyPassword)
    if (direct !== undefined) return direct
    const isCanary =
      canary !== undefined && isForCanary(canary, request, this.#nextCount(`canary ${path.path} ${host}`))
    const endpoints = isCanary ? canary.endpoints : path.endpoints
    const sticky = cookie && endpoints.find(endpoint => affinityKeyOf(endpoint) === cookieOf(request, cookie.name))
    const to =
      sticky ??
      endpoints[this.#nextCount(endpoints.map(({ address, port }) => `${address}:${port}`).join()) % endpoints.length]
    if (to === undefined) return { status: 503, text: 'the Service of this path has no ready endpoints\n' }
    const extraResponseHeaders = {
      ...(cors !== undefined && corsHeaders(cors, String(headers.origin ?? ''))),
      ...(cookie !== undefined &&
        sticky === undefined && { 'set-cookie': cookieText(cookie, path, affinityKeyOf(to), isSecure) })
    }
    return { to, path, extraResponseHeaders, backendUrl: rewriteUrl(path, url) }
  }

  /** Returns the number of earlier calls with this key, for round-robin selection. */
  #nextCount(key: string): number {
    const count = this.#counters.get(key) ?? 0
    if (this.#counters.size > countersMax) this.#counters.clear()
    this.#counters.set(key, count + 1)
    return count
  }
}

function cookieText(
  { name, path, maxAgeSeconds }: NonNullable<RouteOptions['cookie']>,
  routed: RoutedPath,
  value: string,
  isSecure: boolean
): string {
  const cookiePath = path ?? (routed.isPattern === true ? '/' : routed.path)
  const age = maxAgeSeconds === undefined ? '' : `; Max-Age=${maxAgeSeconds}`
  return `${name}=${value}${age}; Path=${cookiePath}${isSecure ? '; Secure' : ''}; HttpOnly`
}
