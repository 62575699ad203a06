// Watches Services and EndpointSlices for a kube-proxy, and tracks which Services need new rules. The key of a Service
// is `namespace/name`.

import { type ApiClient, type ClientContext, Informer, resources } from '../client/index.js'
import type { EndpointSlice, Node, Service } from '../kinds/index.js'
import { serviceOf } from './cluster-dns.js'
import { hasZoneHints, revisionOf } from './endpoint-selection.js'
import type { RuleChanges } from './rule-sync.js'
import { type ProxyNodeView, rulesOf, type ServiceRules } from './service-routing-rules.js'

export class ServiceTracker {
  readonly #view: ProxyNodeView
  readonly #services: Informer<Service>
  readonly #slices: Informer<EndpointSlice>
  /** Watches the kube-proxy's own Node for its zone. It is started only when an EndpointSlice has zone hints. */
  readonly #ownNode: Informer<Node>
  readonly #changeCounts = { services: 0, endpoints: 0 }
  /** The revision of the latest event, for each Service that has changed. */
  readonly #changed = new Map<string, number>()
  #revision = 0

  constructor(ctx: ClientContext, client: ApiClient, view: ProxyNodeView) {
    this.#view = view
    this.#services = new Informer(ctx, client, { resource: resources.services })
    this.#slices = new Informer<EndpointSlice>(ctx, client, {
      resource: resources.endpointSlices,
      indexers: { service: serviceOf }
    })
    this.#ownNode = new Informer(ctx, client, {
      resource: resources.nodes,
      fieldSelector: `metadata.name=${view.node}`,
      metadataOnly: true
    })
  }

  start(): void {
    const handleService = (service: Service): void => {
      this.#changeCounts.services++
      this.#markChanged(`${service.metadata.namespace}/${service.metadata.name}`, service)
    }
    const handleSlice = (slice: EndpointSlice): void => {
      this.#changeCounts.endpoints++
      for (const key of serviceOf(slice)) this.#markChanged(key, slice)
      if (hasZoneHints(slice)) this.#ownNode.start()
    }
    const handleZoneChange = (): void => {
      for (const slice of this.#slices.store.values()) if (hasZoneHints(slice)) handleSlice(slice)
    }
    this.#ownNode.addHandler({
      add: handleZoneChange,
      update: (old, node) => {
        if (zoneOf(old) !== zoneOf(node)) handleZoneChange()
      }
    })
    this.#services.addHandler({
      add: handleService,
      update: (old, service) => (old === service ? undefined : handleService(service)),
      delete: handleService
    })
    this.#slices.addHandler({
      add: handleSlice,
      update: (old, slice) => (old === slice ? undefined : handleSlice(slice)),
      delete: handleSlice
    })
    this.#services.start()
    this.#slices.start()
  }

  get isSynced(): boolean {
    return this.#services.synced && this.#slices.synced
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0
  }

  /** The number of changes since the start, for the kube-proxy's metrics. */
  get changeCounts(): { readonly services: number; readonly endpoints: number } {
    return this.#changeCounts
  }

  /** The revision up to which `takeChanges` has reported which Services exist. */
  get revision(): number {
    return this.#revision
  }

  /** Returns the rules of the Services that have changed since the last call. */
  takeChanges(): RuleChanges {
    const changes = new Map<string, () => ServiceRules>()
    for (const [key, revision] of this.#changed) changes.set(key, this.#deferRules(key, revision))
    this.#changed.clear()
    this.#revision = Number(this.#services.resourceVersion)
    return changes
  }

  get(key: string): Service | undefined {
    return this.#services.store.get(key)
  }

  list(): readonly Service[] {
    return [...this.#services.store.values()]
  }

  slicesOf(key: string): readonly EndpointSlice[] {
    return this.#slices.store.byIndex('service', key)
  }

  #markChanged(key: string, object: Service | EndpointSlice): void {
    this.#changed.set(key, Math.max(this.#changed.get(key) ?? 0, revisionOf(object)))
  }

  /** Returns a function that computes the rules of a Service as it is now. A deleted Service has none. */
  #deferRules(key: string, eventRevision: number): () => ServiceRules {
    const service = this.get(key)
    if (service === undefined) return () => ({ rules: [], revision: eventRevision })
    const slices = this.slicesOf(key)
    const { node: name, nodeAddresses } = this.#view
    const node = this.#ownNode.store.get(name)
    return () => ({
      rules: rulesOf(service, slices, { node: name, nodeAddresses, zone: node && zoneOf(node) }),
      revision: Math.max(eventRevision, revisionOf(service), ...slices.map(revisionOf))
    })
  }
}

const zoneOf = ({ metadata }: Node): string | undefined => metadata.labels?.['topology.kubernetes.io/zone']
