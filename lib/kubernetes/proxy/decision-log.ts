// Records where a node's rules sent its most recent connections, and explains a Service's rules for `kabuki route`.

import type { SocketAddress } from '../../io/sockets/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { Service } from '../kinds/index.js'
import type { EndpointChoice, ProxyMode } from './balancer.js'
import { explainUnproxied, type ProxyRule, type ServiceRules } from './service-routing-rules.js'

const decisionsMax = 256 // The number of decisions that are kept for each node. The oldest are dropped.

export interface ProxyDecision {
  readonly atMs: number // This is in cluster time.
  readonly client: string
  readonly rule: string
  readonly service: string
  readonly to: string // The endpoint that is tried first.
  readonly why: string
}

export interface ProxyExplanation {
  readonly node: string
  readonly mode: ProxyMode
  readonly rules: readonly {
    readonly name: string
    readonly service: string
    readonly endpoints: readonly SocketAddress[]
  }[]
  readonly decisions: readonly ProxyDecision[]
  /** The requested Services that have no rules, each with the reason. */
  readonly others: readonly { readonly service: string; readonly why: string }[]
}

export class DecisionLog {
  readonly #latest: ProxyDecision[] = []

  record(
    atMs: number,
    client: string,
    rule: ProxyRule,
    { endpoints, why, usesLeastConnections }: EndpointChoice
  ): void {
    const [endpoint] = endpoints
    const to =
      endpoint === undefined
        ? 'nobody'
        : usesLeastConnections === true
          ? 'one of its endpoints'
          : joinHostPort(endpoint.address, endpoint.port)
    this.#latest.push({ atMs, client, rule: rule.name, service: rule.service, to, why })
    if (this.#latest.length > decisionsMax) this.#latest.shift()
  }

  list(target: string): readonly ProxyDecision[] {
    const matchesTarget = ruleFilterOf(target)
    return this.#latest.filter(({ rule, service }) => matchesTarget({ name: rule, service }))
  }
}

/** Returns the rules that match the target, and the reason if a matching Service has no rules. */
export function explainRules(
  target: string,
  applied: Iterable<ServiceRules>,
  services: readonly Service[]
): Pick<ProxyExplanation, 'rules' | 'others'> {
  const matchesTarget = ruleFilterOf(target)
  const rules = [...applied]
    .flatMap(service => service.rules.filter(matchesTarget))
    .map(({ name, service, endpoints }) => ({
      name,
      service,
      endpoints: endpoints.map(({ address, port }) => ({ address, port }))
    }))
  const others = services.flatMap(service => {
    const key = `${service.metadata.namespace}/${service.metadata.name}`
    const reason = matchesTarget({ name: '', service: key }) ? explainUnproxied(service) : undefined
    return reason === undefined ? [] : [{ service: key, why: reason }]
  })
  return { rules, others }
}

/**
 * Returns a predicate for the rules that match a target. The target is `web`, `web.shop`, `shop/web` or a listener's
 * address, optionally followed by a port such as `:80`.
 */
function ruleFilterOf(target: string): (rule: Pick<ProxyRule, 'name' | 'service'>) => boolean {
  const isIpv6 = target.split(':').length > 2 // An IPv6 target has the form `fd00::1` or `[fd00::1]:80`.
  const [, host = '', port] = (isIpv6 ? /^\[?([^\]]*)(?:\]:(\d+)|\])?$/ : /^(.*?)(?::(\d+))?$/).exec(target) ?? []
  const [name, namespace = 'default'] = host.includes('/') ? host.split('/').reverse() : host.split('.')
  const isAddress = isIpv6 || /^[\d.]+$/.test(host)
  return rule => {
    const [, address = '', number = ''] = /^\S+ \[?(.*?)\]?:(\d+)$/.exec(rule.name) ?? []
    return (
      (isAddress ? address === host : rule.service === `${namespace}/${name}`) &&
      (port === undefined || number === port)
    )
  }
}
