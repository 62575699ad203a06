// Routes connections to the Service `kube-dns` by the rules that each kube-proxy last reported, so that lookups do not
// depend on a running kube-proxy. It does no I/O.

import type { Destination, SocketAddress, Transport } from '../../io/sockets/index.js'
import { Balancer, type ProxyMode } from './balancer.js'
import { listenerFingerprint, type ProxyRule, ruleName, type ServiceListener } from './service-routing-rules.js'

/** A listener as a kube-proxy reports it. Only those of `kube-dns` come with their rule. */
export type ReportedListener = ServiceListener & { readonly rule?: ProxyRule }

export const reportedListener = (rule: ProxyRule): ReportedListener =>
  rule.service === 'kube-system/kube-dns' ? { ...rule.listener, rule } : rule.listener

/** Returns a string that changes whenever the fabric has to handle the listener differently. */
export const reportedFingerprint = (listener: ReportedListener): string =>
  listenerFingerprint(listener) + (JSON.stringify(listener.rule) ?? '')

interface Connection {
  readonly transport: Transport
  readonly listener: SocketAddress
  readonly client: SocketAddress
  readonly inside: boolean
}

export class DnsRoutes {
  readonly #balancer: Balancer
  /** Keyed by rule name and then by kube-proxy. The most recently changed rule comes last. */
  readonly #rules = new Map<string, Map<string, ProxyRule>>()

  constructor(random: () => number, mode: ProxyMode = 'iptables') {
    this.#balancer = new Balancer(mode === 'userspace' ? mode : 'iptables', random)
  }

  report(proxy: string, listeners: readonly ReportedListener[]): void {
    const reported = new Map(listeners.flatMap(({ rule }) => (rule === undefined ? [] : [[rule.name, rule] as const])))
    for (const [name, byProxy] of this.#rules) {
      if (JSON.stringify(byProxy.get(proxy)) !== JSON.stringify(reported.get(name))) byProxy.delete(proxy)
      if (byProxy.size === 0) this.#rules.delete(name)
    }
    for (const [name, rule] of reported) this.#rules.set(name, (this.#rules.get(name) ?? new Map()).set(proxy, rule))
  }

  /**
   * Returns undefined if no rule matches. Without a `proxy`, the newest rule applies. The DNS server of this process,
   * `localServer`, is preferred to those of other kabuki processes, which may not be routable.
   */
  endpointsFor(
    connection: Connection,
    proxy: string | undefined,
    localServer: string | undefined,
    nowMs: number
  ): readonly Destination[] | undefined {
    const { transport, listener, client, inside } = connection
    const byProxy = this.#rules.get(ruleName({ ...listener, transport }))
    const rule = proxy === undefined ? [...(byProxy?.values() ?? [])].at(-1) : byProxy?.get(proxy)
    if (rule === undefined) return undefined
    const local = (inside ? rule.endpointsInside : rule.endpoints).filter(({ address }) => address === localServer)
    const { endpoints } = this.#balancer.choose(rule, client.address, inside, nowMs)
    return local.length > 0 && endpoints.length > 0 ? local : endpoints
  }
}
