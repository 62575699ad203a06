// Finds the endpoints for a connection to a Service by the rules of its entry node. That is the node whose address was
// dialled, or else the client's node.
//
// A connection from the host to an address such as 127.0.0.1 has no entry node. The router then acts as a load balancer
// in front of the running nodes, and prefers those with the newest rules. It does the same for the pods of a node whose
// kube-proxy has not written yet, because here they can start before it.

import type { Context, Flow } from '../../runtime/actor/index.js'
import { addressHash, type ProxyRule, ruleName } from '../proxy/index.js'
import type { ConnectionRoute, IncomingConnection } from './connection-route.js'
import type { FabricNode, FabricNodes } from './nodes-and-their-rules.js'
import { type BuiltInDns, startDnsServer } from './on-demand-servers.js'
import { rotate } from './round-robin-over-responsive-servers.js'

interface ChosenRule {
  readonly node: FabricNode
  readonly rule?: ProxyRule
}

export class ServiceRouter {
  readonly #ctx: Context<unknown>
  readonly #nodes: FabricNodes
  #nextOffset = 0
  #hasDnsStarted = false

  constructor(ctx: Context<unknown>, nodes: FabricNodes) {
    this.#ctx = ctx
    this.#nodes = nodes
  }

  *route(connection: IncomingConnection, dns: BuiltInDns | undefined): Flow<ConnectionRoute> {
    const { client, listener, transport, stopped = [] } = connection
    const name = ruleName({ ...listener, transport })
    const clientNode = this.#nodes.findByAddress(client.address)
    const entryNode = this.#nodes.findByAddress(listener.address) ?? clientNode
    const { node, rule } =
      (entryNode?.rules.isWritten ? lookUp(entryNode, name) : this.#balance(name, connection)) ?? {}
    if (node === undefined || rule === undefined) return { endpoints: [] }
    // As in kube-proxy's rules, a client that dials another node's address counts as external on that node.
    const isInternal = clientNode !== undefined && clientNode === entryNode
    if (!isInternal && stopped.includes(node.name)) return { endpoints: [] }
    // kube-proxy rejects a connection if the Service has no endpoints, but drops it if only the node has none.
    if (isInternal && rule.hasOnlyRemote === true && rule.endpointsInside.length === 0)
      return { endpoints: [], isDropped: true }

    // The DNS server of this process is preferred to those of other kabuki processes, which may not be routable.
    const localDns = (isInternal ? rule.endpointsInside : rule.endpoints).find(
      ({ address }) => address === dns?.address
    )
    if (dns === undefined || localDns === undefined)
      return node.rules.route(rule, client.address, isInternal, this.#ctx.clusterMs)
    if (!this.#hasDnsStarted) yield* startDnsServer(this.#ctx, dns)
    this.#hasDnsStarted = true
    return { endpoints: [localDns] }
  }

  #balance(name: string, { client, stopped = [], isolated = [] }: IncomingConnection): ChosenRule | undefined {
    const running = this.#nodes.all
      .filter(node => node.rules.isWritten && !stopped.includes(node.name))
      .map(node => lookUp(node, name))
    const hasAffinity = running.some(({ rule }) => rule !== undefined && rule.affinityMs > 0)
    // Isolated nodes come last, because a load balancer would not reach them.
    const rankOf = ({ node }: ChosenRule): number => Number(isolated.includes(node.name))
    const inTurn = rotate(running, hasAffinity ? addressHash(client.address) : this.#nextOffset++)
    const ranked = inTurn.toSorted((a, b) => rankOf(a) - rankOf(b) || b.revision - a.revision)
    // Under the traffic policy `Local`, a node without a ready endpoint is passed over.
    const serving = ranked.filter(({ rule }) => rule?.hasOnlyRemote !== true)
    const best = serving.find(({ rule }) => rule?.isDraining !== true) ?? serving[0] ?? ranked[0]
    // A client with session affinity stays with the node that remembers its endpoint, even if another has newer rules.
    return hasAffinity && inTurn[0] !== undefined ? { ...best, node: inTurn[0].node } : best
  }
}

const lookUp = (node: FabricNode, name: string) => ({ node, ...node.rules.find(name) })
