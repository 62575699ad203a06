// The fabric's list of nodes. It finds the node that owns an address, and tracks which kube-proxies are responsive.

import type { SocketAddress } from '../../io/sockets/index.js'
import type { Context, Ref } from '../../runtime/actor/index.js'
import { prefixOf } from '../network/index.js'
import type { ProxiedConnection, ProxyRoute, ReportedListener, ServiceListener } from '../proxy/index.js'
import { rotate, UnresponsivePeers } from './round-robin-over-responsive-servers.js'

/** The messages that the fabric sends to a kube-proxy. They are documented in actors/kube-proxy.ts. */
interface NodeProxyProtocol {
  endpointsFor(connection: ProxiedConnection): ProxyRoute
  listeners(): readonly ReportedListener[]
  servedAt(moved: { readonly listener: ServiceListener; readonly at: SocketAddress }): void
}

export interface FabricNode {
  readonly proxy: Ref<NodeProxyProtocol>
  /** The address prefix of the node and its pods, such as `127.9.2` or `fd00:10:244:2::`. */
  readonly prefix: string
}

export class FabricNodes {
  readonly #ctx: Context<unknown>
  readonly #unresponsive = new UnresponsivePeers()
  #nodes: readonly FabricNode[]

  constructor(ctx: Context<unknown>, nodes: readonly FabricNode[]) {
    this.#ctx = ctx
    this.#nodes = nodes
  }

  replace(nodes: readonly FabricNode[]): void {
    this.#nodes = nodes
  }

  /** Finds a node by its own address, or by the address of one of its pods. */
  findByAddress(address: string): FabricNode | undefined {
    return this.#nodes.find(({ prefix }) => prefix === prefixOf(address))
  }

  markUnresponsive({ proxy }: FabricNode): void {
    this.#unresponsive.add(proxy, this.#ctx.nowMs)
  }

  /** Returns the responsive nodes in round-robin order from `offset`. If none is responsive, it returns all nodes. */
  listCandidates(offset: number): FabricNode[] {
    const { nowMs } = this.#ctx
    const responsive = this.#nodes.filter(({ proxy }) => !this.#unresponsive.has(proxy, nowMs))
    return rotate(responsive.length > 0 ? responsive : this.#nodes, offset)
  }
}
