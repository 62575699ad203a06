// Decides what the kernel does with connections from real pods to Services, and writes that to the kernel.

import { cidrContains, type Destination, type NatRule, type NatTarget, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, type Outcome } from '../../runtime/actor/index.js'
import { addressHash, type ProxyMode } from './balancer.js'
import type { RuleWrite } from './rule-writer.js'
import type { ProxyRule } from './service-routing-rules.js'

export interface NatView {
  readonly node: string
  readonly nodeAddress: string
  /** The kernel can route to the endpoints in this range. Others, such as programs on the host, need the proxy. */
  readonly podRange: string
  readonly mode: ProxyMode
}

/** A rule with more endpoints would not fit into one transaction of the kernel. */
const endpointsMax = 500
const writeTimeoutMs = 60_000
const picks: Partial<Record<ProxyMode, NatRule['pick']>> = { iptables: 'random', 'ipvs-sh': 'source hash' }

export function natRulesOf(rules: readonly ProxyRule[], view: NatView): NatRule[] {
  // In a real pod, 127.0.0.1 is the pod itself.
  return rules
    .filter(({ listener }) => listener.address !== '127.0.0.1')
    .map(rule => {
      const { listener, servicePort, affinityMs, sources } = rule
      const { transport, address, port } = listener
      return {
        listener: { transport, address, port },
        servicePort,
        inside: targetOf(rule, rule.endpointsInside, view),
        ...(address === view.nodeAddress && { outside: targetOf(rule, rule.endpoints, view) }),
        pick: picks[view.mode] ?? 'round robin',
        affinityMs,
        ...(sources && { sources })
      }
    })
}

/**
 * As in upstream, connections are rejected if the Service has no endpoints, and dropped if it only lacks local ones.
 */
function targetOf(
  { listener, hasOnlyRemote }: ProxyRule,
  endpoints: readonly Destination[],
  { podRange, mode }: NatView
): NatTarget {
  if (endpoints.length === 0) return hasOnlyRemote === true ? 'drop' : 'reject'
  if (endpoints.length > endpointsMax || !endpoints.every(({ address }) => cidrContains(podRange, address)))
    return 'proxy'
  if (mode === 'ipvs-lc' && endpoints.length > 1) return 'proxy' // nftables cannot compare numbers of connections.
  const all = endpoints.map(({ address, port }) => ({ address, port }))
  return mode === 'ipvs-dh' ? all.splice(addressHash(listener.address) % all.length, 1) : all
}

export function writeNatRules(
  ctx: Pick<Context<unknown>, 'port'>,
  view: NatView,
  write: RuleWrite
): Flow<Outcome<unknown>> {
  const { node, nodeAddress } = view
  const services = Object.fromEntries(write.services.map(([key, { rules }]) => [key, natRulesOf(rules, view)]))
  return ask(ctx.port(socketsPort), writeTimeoutMs, 'translate', {
    node,
    nodeAddress,
    services,
    isComplete: write.isComplete
  })
}
