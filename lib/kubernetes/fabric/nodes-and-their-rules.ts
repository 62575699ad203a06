// The fabric's list of nodes. Each has a table of rules, which stays while its kube-proxy is dead or paused.

import type { SocketAddress } from '../../io/sockets/index.js'
import { type Context, type Flow, machineOf, type Ref, sleep } from '../../runtime/actor/index.js'
import { prefixOf } from '../network/index.js'
import type { ProxyMode, ServiceListener } from '../proxy/index.js'
import { ReportedListeners } from './reported-listeners.js'
import { RuleTable } from './rule-table.js'

/** The messages that the fabric sends to a kube-proxy. They are documented in actors/kube-proxy.ts. */
interface NodeProxyProtocol {
  rewriteRules(): void
  servedAt(moved: { readonly service: string; readonly listener: ServiceListener; readonly at: SocketAddress }): void
}

interface NodeSpec {
  readonly proxy: Ref<NodeProxyProtocol>
  /** The address prefix of the node and its pods, such as `127.9.2` or `fd00:10:244:2::`. */
  readonly prefix: string
}

export interface FabricNode extends NodeSpec {
  readonly name: string
  readonly rules: RuleTable
}

const requestIntervalMs = 5_000

export class FabricNodes {
  readonly listeners = new ReportedListeners()
  readonly #ctx: Context<unknown>
  readonly #mode: ProxyMode
  #nodes: readonly FabricNode[] = []
  #byProxy: ReadonlyMap<string, FabricNode> = new Map()
  #byPrefix: ReadonlyMap<string | undefined, FabricNode> = new Map()

  constructor(ctx: Context<unknown>, mode: ProxyMode = 'iptables') {
    this.#ctx = ctx
    this.#mode = mode
  }

  get all(): readonly FabricNode[] {
    return this.#nodes
  }

  replace(nodes: readonly NodeSpec[]): void {
    const before = this.#nodes
    this.#nodes = nodes.map(node => {
      const rules = this.rulesOf(node.proxy) ?? new RuleTable(this.#mode, this.#ctx.random, this.listeners)
      return { ...node, name: machineOf(node.proxy), rules }
    })
    this.#byProxy = new Map(this.#nodes.map(node => [node.proxy, node]))
    this.#byPrefix = new Map(this.#nodes.map(node => [node.prefix, node]))
    for (const { proxy, rules } of before) if (!this.#byProxy.has(proxy)) rules.withdrawListeners()
    this.#ctx.run(this.#requestMissingRules(this.#nodes))
  }

  rulesOf(proxy: string): RuleTable | undefined {
    return this.#byProxy.get(proxy)?.rules
  }

  /** Finds a node by its own address, or by the address of one of its pods. */
  findByAddress(address: string): FabricNode | undefined {
    return this.#byPrefix.get(prefixOf(address))
  }

  /** A kube-proxy may have written before the fabric knew its node, or to an earlier incarnation of the fabric. */
  *#requestMissingRules(nodes: readonly FabricNode[]): Flow<void> {
    while (nodes === this.#nodes && nodes.some(({ rules }) => !rules.isWritten)) {
      for (const { proxy, rules } of nodes) if (!rules.isWritten) this.#ctx.tell(proxy, 'rewriteRules')
      yield* sleep('monotonic', requestIntervalMs)
    }
  }
}
