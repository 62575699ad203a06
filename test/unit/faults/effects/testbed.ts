// A cluster with observers in it. The pods `victim` and `neighbour` run on worker-1, and `peer` runs on worker-2. The
// test itself observes as `host`, and reads `status` from the API. Each observer reports values under keys:
//
//   service, direct, ingress   a call between `victim` and `peer`: by Service, by address, or by Ingress
//   neighbour, host, nodePort  a call to the neighbour's Service, to a server on the host, or to the victim's NodePort
//   api, udp                   a write to the API; ten datagrams that the peer echoes
//   time, timer                the error of the clock in seconds; a timer of half an hour
//   start, emptyDir            a start of the container, and whether it found its earlier file
//   canary, lookup, config, endpoints, newPod, change
//                              these are `ok` until the observer sees what `change` does

import type { Injected } from '../../../../lib/faults/index.js'
import { isHealthy, type Observations } from './symptoms.js'

export interface Backend {
  /** The keys that this runtime can report, as `OBSERVER.KEY`. */
  readonly keys: readonly string[]
  /** Rejects unless the API accepts the request. */
  request(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<any>
  inject(fault: object): Promise<Injected>
  /** The containers and volumes of an observer. */
  podSpec(name: string, port: number): Promise<{ readonly containers: readonly object[] }>
  /** Lets about a second pass, and returns the keys and values that were reported meanwhile. */
  observe(): Promise<readonly (readonly [string, string])[]>
  stop(): Promise<void>
}

export const core = '/api/v1/namespaces/default'
export const ingresses = '/apis/networking.k8s.io/v1/namespaces/default/ingresses'
export const ports = { victim: 8090, neighbour: 8080, peer: 8080 }
/** agnhost serves both paths. */
export const ingressPaths = { victim: '/hostname', peer: '/clientip' }
const slices =
  '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=kubernetes.io/service-name=canary'
const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1'
const setupRoundsMax = 90
const events = /\.(start|emptyDir|timer)$/

export class Testbed {
  readonly backend: Backend
  readonly #values = new Map<string, string[]>()
  #isChanged = false
  #writes = 0
  #renewTime: string | undefined

  constructor(backend: Backend) {
    this.backend = backend
  }

  readonly observations: Observations = key => this.#values.get(key) ?? []

  has(key: string): boolean {
    return this.backend.keys.includes(key)
  }

  clear(): void {
    this.#values.clear()
  }

  async deploy(): Promise<void> {
    const { request } = this.backend
    const expose = (name: string, app: string, overrides = {}) =>
      request('POST', `${core}/services`, {
        metadata: { name },
        spec: { selector: { app }, ports: [{ port: ports[app] }], ...overrides }
      })
    await expose('victim', 'victim', { type: 'NodePort' })
    await expose('victim-pods', 'victim', { clusterIP: 'None', publishNotReadyAddresses: true })
    for (const name of ['peer-pods', 'canary-pods']) await expose(name, 'peer', { clusterIP: 'None' })
    await expose('canary', 'peer')
    for (const name of ['peer', 'neighbour']) await expose(name, name)
    for (const name of ['config', 'written'])
      await request('POST', `${core}/configmaps`, { metadata: { name }, data: { value: 'ok' } })
    const paths = ['victim', 'peer'].map(name => ({
      path: ingressPaths[name],
      pathType: 'Prefix',
      backend: { service: { name, port: { number: ports[name] } } }
    }))
    await request('POST', ingresses, { metadata: { name: 'all' }, spec: { rules: [{ http: { paths } }] } })
    await this.#createPod('peer', { nodeName: 'worker-2' })
  }

  /**
   * Replaces the pods that an earlier fault has touched, so that no back-off is left, and waits until every observer is
   * healthy.
   */
  async prepare(hostNetwork: boolean): Promise<void> {
    await this.#until('the API to accept a write', () => this.change(false).then(() => true))
    for (const [name, isOnHost] of Object.entries({ neighbour: false, victim: hostNetwork })) {
      const pod = await this.backend.request('GET', `${core}/pods/${name}`).catch(() => undefined)
      const isUnharmed = pod?.status.containerStatuses?.every(
        ({ restartCount, state }) => restartCount === 0 && state.running
      )
      if (isUnharmed && (pod.spec.hostNetwork ?? false) === isOnHost) continue
      await this.#until(`${name} to be deleted`, () =>
        this.backend.request('DELETE', `${core}/pods/${name}`).then(
          () => false,
          () => true
        )
      )
      const priorityClassName = name === 'victim' ? '' : 'system-node-critical' // A kubelet evicts the victim first.
      await this.#createPod(name, {
        nodeName: 'worker-1',
        priorityClassName,
        hostNetwork: isOnHost,
        dnsPolicy: 'ClusterFirstWithHostNet'
      })
    }
    await this.observe()
    const unhealthy = await this.unhealthy(
      this.backend.keys.filter(key => !events.test(key)),
      setupRoundsMax
    )
    if (unhealthy.length > 0) throw new Error(`unhealthy without a fault: ${this.describe(unhealthy)}`)
  }

  /** Returns the keys that report no healthy value from now on, within that many rounds. */
  async unhealthy(keys: readonly string[], roundsMax: number): Promise<string[]> {
    this.clear()
    return this.unmet(keys, key => this.observations(key).some(value => isHealthy(key, value)), roundsMax)
  }

  /** Observes until each item has been met once. Returns those that were not met within that many rounds. */
  async unmet<T>(items: readonly T[], isMet: (item: T) => boolean, roundsMax: number): Promise<T[]> {
    let remaining = [...items]
    for (let round = 0; round < roundsMax && remaining.length > 0; round++) {
      await this.observe()
      remaining = remaining.filter(item => !isMet(item))
    }
    return remaining
  }

  describe(keys: readonly string[]): string {
    return keys.map(key => `${key} [${this.observations(key).slice(-4)}]`).join(', ')
  }

  /** Lists the latest warning Events, which show whether a probe or a node failed. */
  async describeWarnings(): Promise<string> {
    const { items } = await this.backend.request('GET', `${core}/events?fieldSelector=type=Warning`)
    const lines = items.map(
      event => `${event.lastTimestamp ?? event.eventTime} ${event.involvedObject.name}: ${event.message}`
    )
    return lines.sort().slice(-20).join('\n')
  }

  /** Empties the canary's Services, edits the ConfigMap and binds a new pod to worker-1, or undoes that. */
  async change(isChanged: boolean): Promise<void> {
    const { request } = this.backend
    for (const name of ['canary', 'canary-pods'])
      await request('PATCH', `${core}/services/${name}`, { spec: { selector: { app: isChanged ? 'none' : 'peer' } } })
    await request('PATCH', `${core}/configmaps/config`, { data: { value: isChanged ? 'failed' : 'ok' } })
    const spec = { nodeName: 'worker-1', containers: [{ name: 'main', image: 'pause', imagePullPolicy: 'Never' }] }
    if (isChanged) await request('POST', `${core}/pods`, { metadata: { name: 'new' }, spec })
    else if (this.#isChanged) await request('DELETE', `${core}/pods/new?gracePeriodSeconds=0`)
    this.#isChanged = isChanged
  }

  async observe(): Promise<void> {
    const [reported, ...checked] = await Promise.all([
      this.backend.observe(),
      ...Object.entries(this.#checks())
        .filter(([key]) => this.has(key))
        .map(async ([key, check]) => [key, await check().catch(() => 'unknown')] as const)
    ])
    for (const [key, value] of [...reported, ...checked])
      if (value !== undefined)
        this.#values.set(key, [...this.observations(key), value === true ? 'ok' : value === false ? 'failed' : value])
  }

  #checks(): Record<string, () => Promise<boolean | string | undefined>> {
    const { request } = this.backend
    const victim = async () => (await request('GET', `${core}/pods/victim`)).status
    return {
      'host.change': async () => !this.#isChanged,
      'host.api': () =>
        request('PATCH', `${core}/configmaps/written`, { data: { count: `${this.#writes++}` } }).then(() => true),
      'status.newPod': async () =>
        !this.#isChanged || (await request('GET', `${core}/pods/new`)).status.startTime === undefined,
      'status.endpoints': async () =>
        (await request('GET', slices)).items.some(({ endpoints }) => endpoints?.length > 0),
      'status.ready': async () =>
        (await victim()).conditions.some(({ type, status }) => type === 'Ready' && status === 'True'),
      'status.start': async () => ((await victim()).containerStatuses[0].restartCount > 0 ? 'yes' : undefined),
      'status.time': async () => {
        const { metadata, spec } = await request('GET', lease)
        if (spec.renewTime === this.#renewTime) return undefined
        this.#renewTime = spec.renewTime
        return `${Math.round((Date.parse(spec.renewTime) - Date.parse(metadata.managedFields.at(-1).time)) / 1000)}`
      }
    }
  }

  async #createPod(name: string, placement: object): Promise<void> {
    const { containers, ...rest } = await this.#until(`the addresses that ${name} calls`, () =>
      this.backend.podSpec(name, ports[name])
    )
    const readinessProbe = { httpGet: { port: ports[name] }, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 }
    const server = { ...containers.at(-1), ports: [{ containerPort: ports[name] }], readinessProbe }
    const spec = {
      ...rest,
      ...placement,
      containers: [...containers.slice(0, -1), server],
      terminationGracePeriodSeconds: 1
    }
    await this.backend.request('POST', `${core}/pods`, { metadata: { name, labels: { app: name } }, spec })
  }

  async #until<T>(description: string, attempt: () => Promise<T>): Promise<T> {
    for (let round = 0; round < setupRoundsMax; round++) {
      const result = await attempt().catch(() => undefined)
      if (result) return result
      await this.backend.observe()
    }
    throw new Error(`timed out waiting for ${description}`)
  }
}

export const apiKeys = ['host.change', 'host.api', 'status.newPod', 'status.endpoints']
