// Selects the endpoint for a new connection according to the kube-proxy mode. With session affinity, a client keeps its
// previous endpoint.

import { cidrContains, type Destination } from '../../io/sockets/index.js'
import { crc32c, type Random } from '../../runtime/std/index.js'
import type { ProxyRule } from './service-routing-rules.js'

/**
 * `userspace` is round-robin and tries the next endpoint if one does not respond. `iptables` picks at random, and a
 * dead endpoint fails the connection. `ipvs-…` follow the IPVS schedulers: round-robin, least connections, destination
 * hashing and source hashing.
 */
export type ProxyMode = 'userspace' | 'iptables' | 'ipvs-rr' | 'ipvs-lc' | 'ipvs-dh' | 'ipvs-sh'

export interface EndpointChoice {
  /** The endpoints in the order in which to try them. If the list is empty, the connection is refused. */
  readonly endpoints: readonly Destination[]
  /**
   * If set, the code that forwards the connection picks the endpoint with the fewest connections, because only it has
   * the counts.
   */
  readonly usesLeastConnections?: true
  readonly why: string
}

interface Affinity {
  readonly endpoint: Destination
  untilMs: number
}

const clientsMax = 10_000 // The maximum number of session affinity entries. The oldest is evicted first.
const triesMax = 4 // The maximum number of endpoints to try before a connection is refused.

const isSameEndpoint = (a: Destination, b: Destination): boolean => a.address === b.address && a.port === b.port

export class Balancer {
  readonly #mode: ProxyMode
  readonly #random: Random
  readonly #next = new Map<string, number>()
  readonly #affinities = new Map<string, Affinity>()

  constructor(mode: ProxyMode, random: Random) {
    this.#mode = mode
    this.#random = random
  }

  /** `isInternal` is true if the client is a pod or a node. `nowMs` is in cluster time. */
  choose(rule: ProxyRule, client: string, isInternal: boolean, nowMs: number): EndpointChoice {
    const { servicePort: name, affinityMs } = rule
    const endpoints = isInternal ? rule.endpointsInside : rule.endpoints
    if (rule.sources?.some(range => cidrContains(range.trim(), client)) === false)
      return { endpoints: [], why: 'its client is in none of the loadBalancerSourceRanges' }
    if (endpoints.length === 0) return { endpoints, why: 'it has no ready endpoint that may be used' }
    const key = `${name} ${client}`
    const affinity = affinityMs === 0 ? undefined : this.#affinities.get(key)
    const sticky =
      affinity !== undefined && affinity.untilMs > nowMs
        ? endpoints.find(endpoint => isSameEndpoint(endpoint, affinity.endpoint))
        : undefined
    const choice =
      sticky !== undefined ? this.#chooseSticky(sticky, endpoints) : this.#chooseByMode(rule, client, endpoints)
    if (affinityMs > 0) {
      this.#affinities.delete(key)
      this.#affinities.set(key, { endpoint: choice.endpoints[0] as Destination, untilMs: nowMs + affinityMs })
      if (this.#affinities.size > clientsMax) this.#affinities.delete(this.#affinities.keys().next().value as string)
    }
    return choice
  }

  /** Returns the endpoints over which the connections of many clients in the cluster spread evenly. */
  spread({ endpointsInside: endpoints, listener }: ProxyRule): readonly Destination[] {
    if (this.#mode !== 'ipvs-dh' || endpoints.length === 0) return endpoints
    return [endpoints[addressHash(listener.address) % endpoints.length] as Destination]
  }

  forget(servicePort: string): void {
    this.#next.delete(servicePort)
  }

  #chooseSticky(endpoint: Destination, endpoints: readonly Destination[]): EndpointChoice {
    const others = this.#mode === 'userspace' ? endpoints.filter(other => !isSameEndpoint(other, endpoint)) : []
    return { endpoints: [endpoint, ...others].slice(0, triesMax), why: 'its client had it before (session affinity)' }
  }

  #chooseByMode(
    { servicePort, listener, affinityMs }: ProxyRule,
    client: string,
    endpoints: readonly Destination[]
  ): EndpointChoice {
    const pick = (index: number, reason: string): EndpointChoice => ({
      endpoints: [endpoints[index % endpoints.length] as Destination],
      why: reason
    })
    switch (this.#mode) {
      case 'iptables':
        return pick(Math.floor(this.#random() * endpoints.length), 'by chance')
      case 'ipvs-rr':
        return pick(this.#nextIndex(servicePort), 'its turn')
      case 'ipvs-dh':
        return pick(addressHash(listener.address), 'by the address that was dialled')
      case 'ipvs-sh':
        return pick(addressHash(client), 'by the address of its client')
      case 'ipvs-lc':
        // Session affinity must record the endpoint here, so it uses round-robin instead of least connections.
        return affinityMs > 0
          ? pick(this.#nextIndex(servicePort), 'its turn')
          : { endpoints, usesLeastConnections: true, why: 'it had the fewest connections' }
      default: {
        const first = this.#nextIndex(servicePort) % endpoints.length
        return {
          endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)].slice(0, triesMax),
          why: 'its turn'
        }
      }
    }
  }

  #nextIndex(servicePort: string): number {
    const turn = this.#next.get(servicePort) ?? 0
    this.#next.set(servicePort, turn + 1)
    return turn
  }
}

export const addressHash = (text: string): number => crc32c(new TextEncoder().encode(text))
