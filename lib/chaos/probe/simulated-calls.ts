// Computes the result of a call to a Service in a simulated cluster, which has no servers, kube-proxy or DNS server. It
// models the steps of a real call: the DNS lookup, the choice of an endpoint, the handshake and the request.
//
// It sends no messages and has its own random number generator, so a probe does not change the simulation.

import type { Container, EndpointSlice, Pod, Service } from '../../kubernetes/kinds/index.js'
import { Balancer, type ProxyMode, rulesOf, serviceNameLabel } from '../../kubernetes/proxy/index.js'
import { isRejecting, type LinkCondition, randomLinkDelayMs } from '../../runtime/actor/index.js'
import type { Random } from '../../runtime/std/index.js'
import { failedCall, type Probe, type ProbeCallResult, probeTimeoutMs, timedOutCall } from './availability-probe.js'
import { backendsOf } from './backend-pod-tracker.js'
import { chooseCallerNode } from './caller-node.js'
import {
  isHeadless,
  noEndpointMessage,
  policyWarnings,
  readyAddresses,
  resolveProbePort,
  type ServiceView,
  servingContainerOf,
  targetPortOf
} from './probed-service-lookup.js'

interface Route {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

export interface SimulatedView {
  /** Returns the latest stored objects whose keys start with a prefix such as `pods/default/`. */
  objects(prefix: string): readonly unknown[]
  readonly nodes: readonly SimulatedNode[]
  /** The network links that have a fault, each in the form `from>to`. */
  readonly faultyLinks: readonly string[]
  readonly nowMs: number
  route(node: string, to: Pod | 'dns'): Route
  isPaused(pod: Pod, container: Container): boolean
}

interface SimulatedNode {
  readonly name: string
  readonly isRunning: boolean
  /** True if the node is paused or powered off, so that connections time out instead of being refused. */
  readonly isSilent: boolean
  readonly reachesApi: boolean
  readonly zone: string | undefined
}

/** How long Linux and its resolver wait before they first send a lost packet again. */
const resendMs = { lookup: 5_000, handshake: 1_000, data: 200 }
const connectionRefused = failedCall('the connection failed (ECONNREFUSED)')

export class SimulatedCalls {
  readonly #random: Random
  readonly #balancer: Balancer
  /** Each node's last view of each Service. A node that cannot reach the API server keeps its old proxy rules. */
  readonly #lastSeenServices = new Map<string, ServiceView>()

  constructor(mode: ProxyMode, random: Random) {
    this.#random = random
    this.#balancer = new Balancer(mode, random)
  }

  call(probe: Probe, cluster: SimulatedView): ProbeCallResult {
    const { namespace, name } = probe
    const { objects, nodes } = cluster
    const service = (objects(`services/specs/${namespace}/`) as readonly Service[]).find(({ metadata }) => metadata.name === name)
    const slices = (objects(`endpointslices/${namespace}/`) as readonly EndpointSlice[]).filter(
      ({ metadata }) => metadata.labels?.[serviceNameLabel] === name
    )
    const current = { service, slices }
    for (const node of nodes) if (node.reachesApi) this.#lastSeenServices.set(`${node.name} ${namespace}/${name}`, current)
    const caller = chooseCallerNode(probe.node, nodes, cluster.faultyLinks)
    if (typeof caller === 'string') return failedCall(caller)
    const { node } = caller
    const port = resolveProbePort(probe, current)
    if (typeof port === 'string') return failedCall(port)
    const pods = objects(`pods/${namespace}/`) as readonly Pod[]
    const addresses = isHeadless(service) ? this.#pick(readyAddresses(current)) : this.#endpoints(probe, port, node, cluster)
    const endpoints = addresses.map(address => pods.find(({ status }) => status?.podIP === address && status.phase === 'Running'))
    const warnings = [...policyWarnings(objects(`networkpolicies/${namespace}/`).length > 0), ...caller.warnings]
    return {
      ...this.#send(probe, node, endpoints, targetPortOf(service, port), cluster),
      node,
      port,
      warnings,
      backends: backendsOf(service ? [service] : [], pods, false, port)
    }
  }

  #pick(addresses: string[]): string[] {
    return addresses.splice(Math.floor(this.#random() * addresses.length), 1)
  }

  /** The addresses that the node's kube-proxy would try. */
  #endpoints({ namespace, name }: Probe, port: number, node: string, { nodes, nowMs }: SimulatedView): string[] {
    const { service, slices = [] } = this.#lastSeenServices.get(`${node} ${namespace}/${name}`) ?? {}
    const zone = nodes.find(candidate => candidate.name === node)?.zone
    const rules = service === undefined ? [] : rulesOf(service, slices, { node, zone, nodeAddresses: [] })
    const rule = rules.find(({ listener }) => !listener.promised && listener.transport === 'TCP' && listener.port === port)
    if (rule === undefined) return []
    const { endpoints, usesLeastConnections } = this.#balancer.choose(rule, node, true, nowMs)
    const addresses = endpoints.map(({ address }) => address)
    return usesLeastConnections ? this.#pick(addresses) : addresses
  }

  #send(
    probe: Probe,
    node: string,
    endpoints: readonly (Pod | undefined)[],
    targetPort: number | string,
    cluster: SimulatedView
  ): ProbeCallResult {
    const { timeoutMs = probeTimeoutMs } = probe
    const lookupMs = probe.skipsDns === true ? 0 : this.#roundTripMs(cluster.route(node, 'dns'), resendMs.lookup, timeoutMs)
    if (lookupMs > timeoutMs) return timedOutCall(timeoutMs, 'answer from DNS')
    let lastFailure = failedCall(noEndpointMessage)
    for (const [index, pod] of endpoints.entries()) {
      const podNode = cluster.nodes.find(({ name }) => name === pod?.spec.nodeName)
      lastFailure = connectionRefused
      if (pod === undefined || podNode === undefined) continue
      const route = cluster.route(node, pod)
      if (isRejecting(route.out, route.back) || (!podNode.isRunning && index + 1 < endpoints.length)) continue
      let tookMs = lookupMs + this.#roundTripMs(route, resendMs.handshake, timeoutMs)
      if (tookMs > timeoutMs || podNode.isSilent) return timedOutCall(timeoutMs)
      const server = servingContainerOf(pod, targetPort)
      if (!podNode.isRunning || !isRunning(pod, server)) continue
      // The kernel completes a handshake even for a process that is frozen.
      if (probe.protocol !== 'tcp')
        tookMs += cluster.isPaused(pod, server) ? Number.POSITIVE_INFINITY : this.#roundTripMs(route, resendMs.data, timeoutMs)
      return tookMs > timeoutMs ? timedOutCall(timeoutMs) : { isAnswered: true, why: '', tookMs }
    }
    return lastFailure
  }

  /** Returns the time of one round trip, including retransmissions. It stops retransmitting once the time exceeds `timeoutMs`. */
  #roundTripMs({ out, back }: Route, firstResendMs: number, timeoutMs: number): number {
    const isLost = ({ cut, loss = 0 }: LinkCondition): boolean => cut === true || this.#random() < loss
    let tookMs = randomLinkDelayMs(out, this.#random) + randomLinkDelayMs(back, this.#random)
    // Add one millisecond, so that a packet that is resent exactly at the timeout counts as too late.
    for (let waitMs = firstResendMs; tookMs <= timeoutMs && (isLost(out) || isLost(back)); waitMs *= 2) tookMs += waitMs + 1
    return tookMs
  }
}

function isRunning({ status }: Pod, container: Container): boolean {
  const statuses = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])]
  return statuses.some(({ name, state }) => name === container.name && state?.running !== undefined)
}
