// Probes the servers behind APIServices, maintains their `Available` condition, and records the resources that they
// serve (kube-aggregator, pkg/controllers/status/remote).
//
// Each apiserver probes independently. It does so whenever the APIService, its Service or the endpoints change, soon
// after a failure, and every 30 seconds.

import { type Flow, type Running, sleep } from '../../../runtime/actor/index.js'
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
import type { Send } from '../context/loopback.js'
import { type Called, callRemote } from '../remote/call.js'
import { coreObject, placesOfService } from '../remote/service-place.js'
import type { Aggregating } from './forwarding.js'
import { aggregator, configOf, identityOf } from './forwarding.js'
import type { Heard, Remote } from './remotes.js'
import { documentIn, resourcesOf } from './resources.js'

const lookTimeoutMs = 5_000
const lookEveryMs = 30_000
const firstRetryMs = 5
const retryMs = 500
const triesMax = 20

const followed = [apiServiceKind, serviceKind, endpointsKind, endpointSliceKind] as readonly unknown[] as readonly Kind[]

interface Watched {
  readonly basis: string
  readonly running: Running
}

export class Availability {
  readonly #aggregation: Aggregating
  readonly #patch: Send
  readonly #watched = new Map<string, Watched>()

  /** `patch` sends merge patches. */
  constructor(aggregation: Aggregating, patch: Send) {
    this.#aggregation = aggregation
    this.#patch = patch
  }

  start(): void {
    for (const kind of followed) this.#aggregation.cache.follow(kind, () => this.#follow())
  }

  #follow(): void {
    const { ctx, remotes } = this.#aggregation
    const gone = new Set(this.#watched.keys())
    for (const remote of remotes.all) {
      gone.delete(remote.name)
      const basis = this.#basisOf(remote)
      const watched = this.#watched.get(remote.name)
      if (watched?.basis === basis) continue
      watched?.running.cancel()
      this.#watched.set(remote.name, { basis, running: ctx.run(this.#watch(remote)) })
    }
    for (const name of gone) {
      this.#watched.get(name)?.running.cancel()
      this.#watched.delete(name)
      ctx.run(this.#handBack(name))
    }
  }

  /** Serializes the inputs of a probe, so that a change triggers a new one. The probe's own result is not included. */
  #basisOf(remote: Remote): string {
    const { name = '', namespace = '', port } = remote.service
    const fault = faultOf(this.#aggregation, remote)
    const { spec } = coreObject<Service>(this.#aggregation, 'services', namespace, name) ?? {}
    const isFollowed = fault === undefined && spec?.type === 'ClusterIP'
    const places = isFollowed ? placesOfService(this.#aggregation, { namespace, name, port: String(port) }) : spec
    return JSON.stringify([remote.spec, fault?.message, places])
  }

  /** Called when an APIService is deleted or no longer references a Service. */
  *#handBack(name: string): Flow<void> {
    for (let tries = 1; tries <= triesMax && !(yield* this.#write({ name }, local)); tries++) yield* sleep('real', retryMs)
  }

  *#watch(remote: Remote): Flow<void> {
    for (let waitMs = firstRetryMs; ; ) {
      const fault = faultOf(this.#aggregation, remote)
      const said = fault === undefined ? yield* this.#look(remote) : undefined
      const failed = typeof said === 'string' ? said : undefined
      this.#aggregation.remotes.hear(remote.name, typeof said === 'string' ? undefined : said)
      const isWritten = yield* this.#write(remote, fault ?? (failed === undefined ? passed : unavailable('FailedDiscoveryCheck', failed)))
      const isSettled = isWritten && failed === undefined
      yield* sleep('real', isSettled ? lookEveryMs : waitMs)
      waitMs = isSettled ? firstRetryMs : Math.min(lookEveryMs, waitMs * 2)
    }
  }

  /** Returns the server's discovery data, or an error message. */
  *#look(remote: Remote): Flow<Omit<Heard, 'isCurrent'> | string> {
    const path = `/apis/${remote.group}/${remote.version}`
    const called = yield* this.#ask(remote, path)
    const { name, namespace, port } = remote.service
    const url = `https://${name}.${namespace}.svc:${port}${path}`
    if (!called.ok) return `failing or missing response from ${url}: ${called.why}`
    const { status, body } = called.response
    if (status < 200 || status > 299) return `failing or missing response from ${url}: bad status from ${url}: ${status}`
    const index = yield* this.#ask(remote, '/openapi/v3')
    return { resources: resourcesOf(body) ?? [], document: index.ok ? documentIn(index.response.body, path) : undefined }
  }

  #ask(remote: Remote, path: string): Flow<Called> {
    const { frontProxy } = this.#aggregation
    return callRemote(this.#aggregation, configOf(remote), {
      method: 'GET',
      path,
      headers: { accept: 'application/json', ...identityOf(aggregator) },
      timeoutMs: lookTimeoutMs,
      trustsAnybody: true, // Like upstream, skip TLS verification, because an impostor gains nothing from this probe.
      ...(frontProxy && { client: frontProxy })
    })
  }

  /** Returns false if the write conflicts with another, or if the store does not respond. */
  *#write({ name }: Pick<Remote, 'name'>, condition: Condition): Flow<boolean> {
    const { cache, ctx } = this.#aggregation
    const cacher = cache.cacherOf(apiServiceKind)
    const service = cacher.get(cacher.prefix + name)?.object() as (ApiService & ApiObject) | undefined
    if (service === undefined) return true
    const { metadata, status } = service
    const conditions = setCondition(status?.conditions, condition, ctx.clusterMs)
    if (conditions === status?.conditions) return true
    const { resourceVersion } = metadata
    const written = yield* this.#patch('PATCH', `/apis/apiregistration.k8s.io/v1/apiservices/${name}/status`, {
      metadata: { resourceVersion },
      status: { conditions }
    })
    return written < 300
  }
}

const unavailable = (reason: string, message: string): Condition => ({ type: 'Available', status: 'False', reason, message })
const local: Condition = { type: 'Available', status: 'True', reason: 'Local', message: 'Local APIServices are always available' }
const passed: Condition = { type: 'Available', status: 'True', reason: 'Passed', message: 'all checks passed' }

/** Checks the Service and its endpoints in the cache. Returns an unavailable condition if there is a problem. */
export function faultOf(
  aggregation: Aggregating,
  { service: { name = '', namespace = '', port = 443 } }: Pick<Remote, 'service'>
): Condition | undefined {
  const at = `service/${name} in ${JSON.stringify(namespace)}`
  const service = coreObject<Service>(aggregation, 'services', namespace, name)
  if (service === undefined) return unavailable('ServiceNotFound', `${at} is not present`)
  if (service.spec.type !== 'ClusterIP') return undefined
  const served = service.spec.ports?.find(one => one.port === port)
  if (served === undefined) return unavailable('ServicePortError', `${at} is not listening on port ${port}`)
  const found = placesOfService(aggregation, { namespace, name, port: String(port) })
  if (found === undefined) return unavailable('EndpointsNotFound', `cannot find endpointslices for ${at}`)
  const portName = JSON.stringify(served.name ?? '')
  return found.length > 0
    ? undefined
    : unavailable('MissingEndpoints', `endpointslices for ${at} have no addresses with port name ${portName}`)
}
