// Decides what the kernel does with connections from real pods to Services, and keeps the kernel up to date.

import { cidrContains, type Destination, type NatRule, type NatTarget, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, sleep } from '../../runtime/actor/index.js'
import { addressHash, type ProxyMode } from './balancer.js'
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
const retryMs = 1_000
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

/** As in upstream, connections are rejected if the Service has no endpoints, and dropped if it only lacks local ones. */
function targetOf({ listener, hasOnlyRemote }: ProxyRule, endpoints: readonly Destination[], { podRange, mode }: NatView): NatTarget {
  if (endpoints.length === 0) return hasOnlyRemote === true ? 'drop' : 'reject'
  if (endpoints.length > endpointsMax || !endpoints.every(({ address }) => cidrContains(podRange, address))) return 'proxy'
  if (mode === 'ipvs-lc' && endpoints.length > 1) return 'proxy' // nftables cannot compare numbers of connections.
  const all = endpoints.map(({ address, port }) => ({ address, port }))
  return mode === 'ipvs-dh' ? all.splice(addressHash(listener.address) % all.length, 1) : all
}

/** Writes one update at a time. The first one, and the one after a failure, replace all of the node's rules. */
export class NatWriter {
  readonly #ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>
  readonly #view: NatView
  readonly #rules: ReadonlyMap<string, readonly ProxyRule[]>
  readonly #changed = new Set<string>()
  #isSynced = false
  #isWriting = false

  /** `rules` is the kube-proxy's live map, by namespace/name. */
  constructor(ctx: Pick<Context<unknown>, 'port' | 'run' | 'log'>, view: NatView, rules: ReadonlyMap<string, readonly ProxyRule[]>) {
    this.#ctx = ctx
    this.#view = view
    this.#rules = rules
  }

  update(services: Iterable<string>): void {
    for (const name of services) this.#changed.add(name)
    if (this.#isWriting) return
    this.#isWriting = true
    this.#ctx.run(this.#write())
  }

  *#write(): Flow<void> {
    const { node, nodeAddress } = this.#view
    while (!this.#isSynced || this.#changed.size > 0) {
      const isComplete = !this.#isSynced
      const names = [...(isComplete ? this.#rules.keys() : this.#changed)]
      this.#changed.clear()
      const services = Object.fromEntries(names.map(name => [name, natRulesOf(this.#rules.get(name) ?? [], this.#view)]))
      const response = yield* ask(this.#ctx.port(socketsPort), writeTimeoutMs, 'translate', { node, nodeAddress, services, isComplete })
      this.#isSynced = response.ok
      if (response.ok) continue
      this.#ctx.log('cannot write the rules of Services to the kernel', { detail: response.error.detail })
      yield* sleep('real', retryMs)
    }
    this.#isWriting = false
  }
}
