// Serves a kube-proxy's HTTP ports: its own health check and metrics, and the `healthCheckNodePort` of each Service.

import type { SocketDataHandler } from '../../io/sockets/index.js'
import type { Context, Flow } from '../../runtime/actor/index.js'
import { type ApiClient, resources } from '../client/index.js'
import type { ProxyMode } from './balancer.js'
import { isEligible, pathOf, proxyStatusResponse, statusPorts } from './health-and-metrics.js'
import { healthPortOf, serviceHealthResponse } from './health-check-node-port.js'
import { ServedPorts } from './health-port-listeners.js'
import type { ServiceTracker } from './service-tracker.js'

interface ProxyHealthServerOptions {
  readonly ctx: Context<unknown>
  readonly client: ApiClient
  readonly services: ServiceTracker
  readonly node: string
  readonly address: string
  readonly mode: ProxyMode
}

type SocketResponse = ReturnType<SocketDataHandler['heard']>

/** How long a load balancer's health check waits for the API server to return the Node. */
const nodeTimeoutMs = 1_000

export class ProxyHealthServer {
  readonly #options: ProxyHealthServerOptions
  readonly #ports: ServedPorts

  constructor(options: ProxyHealthServerOptions) {
    this.#options = options
    this.#ports = new ServedPorts(options.ctx, options.address)
  }

  start(): void {
    for (const name of ['healthz', 'metrics'] as const) this.#ports.set(name, statusPorts[name])
  }

  /** Opens or closes the health check port of a Service that has changed. The key is `namespace/name`. */
  updateService(key: string): void {
    const service = this.#options.services.get(key)
    this.#ports.set(key, service && healthPortOf(service))
  }

  *respond(port: number, request: Uint8Array): Flow<SocketResponse> {
    const { services, node } = this.#options
    const owner = this.#ports.ownerOf(port)
    if (owner === undefined || request.length === 0) return { bytes: new Uint8Array(0), hangsUp: owner === undefined }
    if (owner === 'healthz' || owner === 'metrics') return yield* this.#respondWithStatus(owner, pathOf(request))
    return serviceHealthResponse(owner, services.slicesOf(owner), node)
  }

  *#respondWithStatus(portName: keyof typeof statusPorts, path: string | undefined): Flow<SocketResponse> {
    const { ctx, client, services, node, mode } = this.#options
    const isHealthCheck = path === '/healthz' && portName === 'healthz'
    const result = isHealthCheck
      ? yield* client.get(resources.nodes, { name: node }, { timeoutMs: nodeTimeoutMs })
      : undefined
    return proxyStatusResponse(portName, path, {
      mode,
      nowMs: ctx.clusterMs,
      // If the Node cannot be read, it is assumed to be still eligible for traffic.
      isEligible: result === undefined || !result.ok || isEligible(result.value),
      changes: services.changeCounts
    })
  }
}
