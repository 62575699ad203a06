// Finds the endpoints for a connection to a Service by asking the kube-proxy of the connection's entry node. That is
// the node whose address was dialled, or else the client's node.
//
// A connection from the host to an address such as 127.0.0.1 has no entry node. The router then acts as a load balancer
// in front of all nodes, and tries the next node if one has no endpoint, as can happen with the traffic policy `Local`.
//
// Connections to `kube-dns` are routed by the rules that the kube-proxies last reported, without asking them.

import { ask, type Context, type Flow, machineOf } from '../../runtime/actor/index.js'
import { addressHash, type DnsRoutes, type ProxiedConnection } from '../proxy/index.js'
import type { ConnectionRoute, IncomingConnection } from './connection-route.js'
import type { FabricNode, FabricNodes } from './find-node-by-address.js'
import type { ListenerReconciler } from './listener-reconciler.js'
import type { ProxyReports } from './listeners-reported-by-kube-proxies.js'
import { type BuiltInDns, startDnsServer } from './on-demand-servers.js'
import { peerFailuresMax, peerTimeoutMs } from './timeouts-and-failure-limits.js'

interface ServiceRouterDependencies {
  readonly ctx: Context<unknown>
  readonly nodes: FabricNodes
  readonly reports: Pick<ProxyReports, 'has'>
  readonly listeners: Pick<ListenerReconciler, 'hasSessionAffinity'>
  readonly dnsRoutes: DnsRoutes
}

export class ServiceRouter {
  readonly #dependencies: ServiceRouterDependencies
  #nextOffset = 0
  #hasDnsStarted = false

  constructor(dependencies: ServiceRouterDependencies) {
    this.#dependencies = dependencies
  }

  *route(connection: IncomingConnection, dns: BuiltInDns | undefined): Flow<ConnectionRoute> {
    const { ctx, nodes, reports, dnsRoutes } = this.#dependencies
    const clientNode = nodes.findByAddress(connection.client.address)
    const entryNode = nodes.findByAddress(connection.listener.address) ?? clientNode
    // As in kube-proxy's rules, a client that dials another node's address counts as external on that node.
    const request: ProxiedConnection = { ...connection, inside: clientNode !== undefined && clientNode === entryNode }

    const reportingProxy = entryNode !== undefined && reports.has(entryNode.proxy) ? entryNode.proxy : undefined
    const dnsServers = dnsRoutes.endpointsFor(request, reportingProxy, dns?.address, ctx.clusterMs)
    if (dnsServers !== undefined) {
      if (dns !== undefined && !this.#hasDnsStarted && dnsServers[0]?.address === dns.address) {
        yield* startDnsServer(ctx, dns)
        this.#hasDnsStarted = true
      }
      return { endpoints: dnsServers }
    }

    let failures = 0
    for (const node of this.#selectNodes(connection, entryNode)) {
      const reply = yield* ask(node.proxy, peerTimeoutMs, 'endpointsFor', request)
      if (reply.ok && reply.value.endpoints.length > 0) return reply.value
      if (reply.ok) continue
      nodes.markUnresponsive(node)
      if (++failures === peerFailuresMax) break
    }
    return { endpoints: [] }
  }

  /** Returns the nodes whose kube-proxies are asked, in order. */
  #selectNodes({ listener, transport, client, isolated }: IncomingConnection, entryNode: FabricNode | undefined): readonly FabricNode[] {
    const { nodes, listeners } = this.#dependencies
    // With session affinity a client must always reach the same kube-proxy, which remembers the client's endpoint.
    const offset = listeners.hasSessionAffinity({ ...listener, transport }) ? addressHash(client.address) : this.#nextOffset++
    if (entryNode !== undefined) return [entryNode]
    // Isolated nodes come last, because their endpoints are stale and a load balancer would not reach them.
    const rankOf = ({ proxy }: FabricNode): number => Number(isolated?.includes(machineOf(proxy)) === true)
    return nodes.listCandidates(offset).sort((a, b) => rankOf(a) - rankOf(b))
  }
}
