// Probes the servers behind APIServices, maintains their `Available` condition, and records the resources that they
// serve (kube-aggregator, pkg/controllers/status/remote).
//
// Each apiserver probes independently. It does so whenever the APIService, its Service or the endpoints change, soon
// after a failure, and every 30 seconds.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import {
  type ApiService,
  apiServiceKind,
  endpointSliceKind,
  endpointsKind,
  type Kind,
  type Service,
  serviceKind
} from '../../kinds/index.js'
import { type ApiObject, type Condition, setCondition } from '../../object/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { callRemote, type RemoteCallResult } from '../remote/https-client.js'
import { getCachedCoreObject, listServiceEndpoints } from '../remote/service-endpoints.js'
import { findOpenApiUrl, parseResourceList } from './convert-to-aggregated-discovery.js'
import type { AggregationContext } from './proxy.js'
import { aggregatorUser, configOf, identityHeadersOf } from './proxy.js'
import type { RemoteApiService, RemoteDiscovery } from './remote-api-services.js'

const probeTimeoutMs = 5_000
const probeIntervalMs = 30_000
const firstRetryMs = 5
const retryMs = 500
const triesMax = 20

const watchedKinds = [
  apiServiceKind,
  serviceKind,
  endpointsKind,
  endpointSliceKind
] as readonly unknown[] as readonly Kind[]

interface ActiveProbe {
  readonly fingerprint: string
  readonly running: FlowHandle
}

export class AvailabilityController {
  readonly #aggregation: AggregationContext
  readonly #patch: LoopbackClient
  readonly #watched = new Map<string, ActiveProbe>()

  /** `patch` sends merge patches. */
  constructor(aggregation: AggregationContext, patch: LoopbackClient) {
    this.#aggregation = aggregation
    this.#patch = patch
  }

  start(): void {
    for (const kind of watchedKinds) this.#aggregation.cache.subscribe(kind, () => this.#sync())
  }

  #sync(): void {
    const { ctx, remotes } = this.#aggregation
    const removed = new Set(this.#watched.keys())
    for (const remote of remotes.all) {
      removed.delete(remote.name)
      const fingerprint = this.#fingerprintOf(remote)
      const watched = this.#watched.get(remote.name)
      if (watched?.fingerprint === fingerprint) continue
      watched?.running.cancel()
      this.#watched.set(remote.name, { fingerprint, running: ctx.run(this.#probeLoop(remote)) })
    }
    for (const name of removed) {
      this.#watched.get(name)?.running.cancel()
      this.#watched.delete(name)
      ctx.run(this.#markLocal(name))
    }
  }

  /** Serializes the inputs of a probe, so that a change triggers a new one. The probe's own result is not included. */
  #fingerprintOf(remote: RemoteApiService): string {
    const { name = '', namespace = '', port } = remote.service
    const failure = checkBackingService(this.#aggregation, remote)
    const { spec } = getCachedCoreObject<Service>(this.#aggregation, 'services', namespace, name) ?? {}
    const usesEndpoints = failure === undefined && spec?.type === 'ClusterIP'
    const endpoints = usesEndpoints
      ? listServiceEndpoints(this.#aggregation, { namespace, name, port: String(port) })
      : spec
    return JSON.stringify([remote.spec, failure?.message, endpoints])
  }

  /** Called when an APIService is deleted or no longer references a Service. */
  *#markLocal(name: string): Flow<void> {
    for (let tries = 1; tries <= triesMax && !(yield* this.#writeCondition({ name }, local)); tries++)
      yield* sleep('monotonic', retryMs)
  }

  *#probeLoop(remote: RemoteApiService): Flow<void> {
    for (let waitMs = firstRetryMs; ;) {
      const failure = checkBackingService(this.#aggregation, remote)
      const result = failure === undefined ? yield* this.#probe(remote) : undefined
      const probeError = typeof result === 'string' ? result : undefined
      this.#aggregation.remotes.recordDiscovery(remote.name, typeof result === 'string' ? undefined : result)
      const condition = failure ?? (probeError === undefined ? passed : unavailable('FailedDiscoveryCheck', probeError))
      this.#aggregation.remotes.recordCheck(remote.name, condition === passed ? undefined : condition.reason)
      const isWritten = yield* this.#writeCondition(remote, condition)
      const isSettled = isWritten && probeError === undefined
      yield* sleep('monotonic', isSettled ? probeIntervalMs : waitMs)
      waitMs = isSettled ? firstRetryMs : Math.min(probeIntervalMs, waitMs * 2)
    }
  }

  /** Returns the server's discovery data, or an error message. */
  *#probe(remote: RemoteApiService): Flow<Omit<RemoteDiscovery, 'isCurrent'> | string> {
    const path = `/apis/${remote.group}/${remote.version}`
    const result = yield* this.#get(remote, path)
    const { name, namespace, port } = remote.service
    const url = `https://${name}.${namespace}.svc:${port}${path}`
    if (!result.ok) return `failing or missing response from ${url}: ${result.errorMessage}`
    const { status, body } = result.response
    if (status < 200 || status > 299)
      return `failing or missing response from ${url}: bad status from ${url}: ${status}`
    const index = yield* this.#get(remote, '/openapi/v3')
    return {
      resources: parseResourceList(body) ?? [],
      document: index.ok ? findOpenApiUrl(index.response.body, path) : undefined
    }
  }

  #get(remote: RemoteApiService, path: string): Flow<RemoteCallResult> {
    const { frontProxy } = this.#aggregation
    return callRemote(this.#aggregation, configOf(remote), {
      method: 'GET',
      path,
      headers: { accept: 'application/json', ...identityHeadersOf(aggregatorUser) },
      timeoutMs: probeTimeoutMs,
      skipTlsVerify: true, // Like upstream, skip TLS verification, because an impostor gains nothing from this probe.
      ...(frontProxy && { client: frontProxy })
    })
  }

  /** Returns false if the write fails, for example because of a conflict or because the store does not respond. */
  *#writeCondition({ name }: Pick<RemoteApiService, 'name'>, condition: Condition): Flow<boolean> {
    const { cache, ctx } = this.#aggregation
    const cacher = cache.cacherOf(apiServiceKind)
    const service = cacher.get(cacher.prefix + name)?.object() as (ApiService & ApiObject) | undefined
    if (service === undefined) return true
    const { metadata, status } = service
    const conditions = setCondition(status?.conditions, condition, ctx.clusterMs)
    if (conditions === status?.conditions) return true
    const { resourceVersion } = metadata
    const statusCode = yield* this.#patch('PATCH', `/apis/apiregistration.k8s.io/v1/apiservices/${name}/status`, {
      metadata: { resourceVersion },
      status: { conditions }
    })
    return statusCode < 300
  }
}

const unavailable = (reason: string, message: string): Condition => ({
  type: 'Available',
  status: 'False',
  reason,
  message
})
const local: Condition = {
  type: 'Available',
  status: 'True',
  reason: 'Local',
  message: 'Local APIServices are always available'
}
const passed: Condition = { type: 'Available', status: 'True', reason: 'Passed', message: 'all checks passed' }

/** Checks the Service and its endpoints in the cache. Returns an unavailable condition if there is a problem. */
export function checkBackingService(
  aggregation: AggregationContext,
  { service: { name = '', namespace = '', port = 443 } }: Pick<RemoteApiService, 'service'>
): Condition | undefined {
  const serviceText = `service/${name} in ${JSON.stringify(namespace)}`
  const service = getCachedCoreObject<Service>(aggregation, 'services', namespace, name)
  if (service === undefined) return unavailable('ServiceNotFound', `${serviceText} is not present`)
  if (service.spec.type !== 'ClusterIP') return undefined
  const served = service.spec.ports?.find(candidate => candidate.port === port)
  if (served === undefined) return unavailable('ServicePortError', `${serviceText} is not listening on port ${port}`)
  const found = listServiceEndpoints(aggregation, { namespace, name, port: String(port) })
  if (found === undefined) return unavailable('EndpointsNotFound', `cannot find endpointslices for ${serviceText}`)
  const portName = JSON.stringify(served.name ?? '')
  return found.length > 0
    ? undefined
    : unavailable('MissingEndpoints', `endpointslices for ${serviceText} have no addresses with port name ${portName}`)
}
