// Holds the current rules of one kube-proxy, routes connections by them, and records its recent decisions.

import type { Destination, Listener, SocketAddress, Transport } from '../../io/sockets/index.js'
import type { Service } from '../kinds/index.js'
import { Balancer, type ProxyMode } from './balancer.js'
import { DecisionLog, type ProxyExplanation, ruleFilterOf } from './decision-log.js'
import { type ReportedListener, reportedListener } from './route-connections-to-kube-dns.js'
import { explainUnproxied, type ProxyRule, ruleName } from './service-routing-rules.js'

export interface ProxiedConnection {
  readonly transport: Transport
  readonly listener: SocketAddress
  readonly client: SocketAddress
  /** This is true if the client is a pod or a node, and did not dial the address of another node. */
  readonly inside: boolean
}

export interface ProxyRoute {
  readonly endpoints: readonly Destination[]
  /** If this is set, the sockets port tries only the endpoint that has the fewest connections. */
  readonly isFewest?: true
}

export class RuleTable {
  readonly #node: string
  readonly #mode: ProxyMode
  readonly #balancer: Balancer
  readonly #decisions = new DecisionLog()
  readonly #byName = new Map<string, ProxyRule>()
  readonly #byService = new Map<string, readonly ProxyRule[]>()

  constructor(node: string, mode: ProxyMode, random: () => number) {
    this.#node = node
    this.#mode = mode
    this.#balancer = new Balancer(mode, random)
  }

  /** A live view of the rules, by the `namespace/name` of their Service. Services without rules are omitted. */
  get byService(): ReadonlyMap<string, readonly ProxyRule[]> {
    return this.#byService
  }

  replace(serviceKey: string, rules: readonly ProxyRule[]): void {
    const oldRules = this.#byService.get(serviceKey) ?? []
    for (const rule of oldRules) this.#byName.delete(rule.name)
    for (const rule of rules) this.#byName.set(rule.name, rule)
    for (const { servicePort } of oldRules) if (!rules.some(rule => rule.servicePort === servicePort)) this.#balancer.forget(servicePort)
    if (rules.length > 0) this.#byService.set(serviceKey, rules)
    else this.#byService.delete(serviceKey)
  }

  find(listener: Listener): ProxyRule | undefined {
    return this.#byName.get(ruleName(listener))
  }

  route({ transport, listener, client, inside }: ProxiedConnection, nowMs: number): ProxyRoute {
    const rule = this.find({ ...listener, transport })
    if (rule === undefined) return { endpoints: [] }
    const choice = this.#balancer.choose(rule, client.address, inside, nowMs)
    this.#decisions.record(nowMs, client.address, rule, choice)
    return { endpoints: choice.endpoints, ...(choice.usesLeastConnections === true ? { isFewest: true } : {}) }
  }

  /**
   * Returns the listeners that the fabric should have. A rule without endpoints must refuse connections, like
   * upstream's REJECT rule. On a loopback address the operating system does that if there is no listener. Other
   * addresses are listed with `isRefused`.
   */
  listListeners(): readonly ReportedListener[] {
    return [...this.#byName.values()].flatMap(rule => {
      const { listener, endpoints, endpointsInside } = rule
      if (endpoints.length + endpointsInside.length > 0) return [reportedListener(rule)]
      return listener.address.startsWith('127.') ? [] : [{ ...listener, isRefused: true }]
    })
  }

  /**
   * Returns the rules and recent decisions that match the target, and the reason if a matching Service has no rules.
   */
  explain(target: string, services: readonly Service[]): ProxyExplanation {
    const matchesTarget = ruleFilterOf(target)
    const rules = [...this.#byName.values()]
      .filter(matchesTarget)
      .map(({ name, service, endpoints }) => ({ name, service, endpoints: endpoints.map(({ address, port }) => ({ address, port })) }))
    const decisions = this.#decisions.filter(({ rule, service }) => matchesTarget({ name: rule, service }))
    const servicesWithoutRules = services.flatMap(service => {
      const key = `${service.metadata.namespace}/${service.metadata.name}`
      const reason = matchesTarget({ name: '', service: key }) ? explainUnproxied(service) : undefined
      return reason === undefined ? [] : [{ service: key, why: reason }]
    })
    return { node: this.#node, mode: this.#mode, rules, decisions, others: servicesWithoutRules }
  }
}
