// Holds the rules that one node's kube-proxy last wrote, as that node's kernel would, and routes connections by them.

import {
  Balancer,
  DecisionLog,
  type ProxyMode,
  type ProxyRule,
  type RuleWrite,
  type ServiceListener
} from '../proxy/index.js'
import type { ConnectionRoute } from './connection-route.js'
import type { ReportedListeners } from './reported-listeners.js'

export interface NodeRuleWrite extends RuleWrite {
  /** The revision up to which the kube-proxy knows which Services exist. */
  readonly revision: number
}

/** What a node knows about a listener as of a revision: its rule, or that it has none. */
interface RuleLookup {
  readonly rule?: ProxyRule
  readonly revision: number
}

export class RuleTable {
  readonly decisions = new DecisionLog()
  readonly #balancer: Balancer
  readonly #byName = new Map<string, Required<RuleLookup>>()
  readonly #byService = new Map<string, readonly ProxyRule[]>()
  readonly #reported: ReportedListeners
  #revision: number | undefined

  constructor(mode: ProxyMode, random: () => number, reported: ReportedListeners) {
    this.#reported = reported
    this.#balancer = new Balancer(mode, random)
  }

  get isWritten(): boolean {
    return this.#revision !== undefined
  }

  /** Returns whether the write changed the listeners of all nodes together. */
  write({ services, isComplete, revision }: NodeRuleWrite): boolean {
    const written = new Map(services)
    const keys = [...new Set([...(isComplete ? this.#byService.keys() : []), ...written.keys()])]
    const before = this.#listenersOf(keys)
    for (const key of keys) this.#replace(key, written.get(key)?.rules ?? [], written.get(key)?.revision ?? 0)
    this.#revision = revision
    return this.#reported.replace(before, this.#listenersOf(keys))
  }

  /** Call this when the node is removed. */
  withdrawListeners(): void {
    this.#reported.replace(this.#listenersOf([...this.#byService.keys()]), [])
  }

  #listenersOf(keys: readonly string[]): ServiceListener[] {
    const listeners: ServiceListener[] = []
    for (const key of keys) for (const rule of this.#byService.get(key) ?? []) listeners.push(...listenersOf(rule))
    return listeners
  }

  #replace(key: string, rules: readonly ProxyRule[], revision: number): void {
    for (const { name, servicePort } of this.#byService.get(key) ?? []) {
      // Another Service may have taken over the address.
      if (this.#byName.get(name)?.rule.service === key) this.#byName.delete(name)
      if (!rules.some(rule => rule.servicePort === servicePort)) this.#balancer.forget(servicePort)
    }
    for (const rule of rules) this.#byName.set(rule.name, { rule, revision })
    if (rules.length > 0) this.#byService.set(key, rules)
    else this.#byService.delete(key)
  }

  find(name: string): RuleLookup {
    return this.#byName.get(name) ?? { revision: this.#revision ?? 0 }
  }

  spread(rule: ProxyRule): ReturnType<Balancer['spread']> {
    return this.#balancer.spread(rule)
  }

  route(rule: ProxyRule, client: string, isInternal: boolean, nowMs: number): ConnectionRoute {
    const choice = this.#balancer.choose(rule, client, isInternal, nowMs)
    this.decisions.record(nowMs, client, rule, choice)
    return { endpoints: choice.endpoints, ...(choice.usesLeastConnections === true ? { isFewest: true } : {}) }
  }
}

/**
 * A rule without endpoints must refuse connections, like upstream's REJECT rule. On a loopback address the operating
 * system does that if there is no listener. Other addresses are listed with `isRefused`.
 */
function listenersOf({ listener, endpoints, endpointsInside }: ProxyRule): ServiceListener[] {
  if (endpoints.length + endpointsInside.length > 0) return [listener]
  return listener.address.startsWith('127.') ? [] : [{ ...listener, isRefused: true }]
}
