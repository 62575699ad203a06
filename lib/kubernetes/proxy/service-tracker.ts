// Watches Services and EndpointSlices for a kube-proxy, and tracks which Services need new rules. The key of a Service
// is `namespace/name`.

import { type ApiClient, type ClientContext, Informer, resources } from '../client/index.js'
import type { EndpointSlice, Node, Service } from '../kinds/index.js'
import { serviceOf } from './cluster-dns.js'
import { hasZoneHints, type ProxyNodeView, type ProxyRule, rulesOf } from './service-routing-rules.js'

export class ServiceTracker {
  readonly #view: ProxyNodeView
  readonly #services: Informer<Service>
  readonly #slices: Informer<EndpointSlice>
  /** Watches the kube-proxy's own Node for its zone. It is started only when an EndpointSlice has zone hints. */
  readonly #ownNode: Informer<Node>
  readonly #changeCounts = { services: 0, endpoints: 0 }
  #changedKeys = new Set<string>()

  constructor(ctx: ClientContext, client: ApiClient, view: ProxyNodeView) {
    this.#view = view
    this.#services = new Informer(ctx, client, { resource: resources.services })
    this.#slices = new Informer<EndpointSlice>(ctx, client, { resource: resources.endpointSlices, indexers: { service: serviceOf } })
    this.#ownNode = new Informer(ctx, client, {
      resource: resources.nodes,
      fieldSelector: `metadata.name=${view.node}`,
      metadataOnly: true
    })
  }

  start(): void {
    const handleService = ({ metadata }: Service): void => {
      this.#changeCounts.services++
      this.#changedKeys.add(`${metadata.namespace}/${metadata.name}`)
    }
    const handleSlice = (slice: EndpointSlice): void => {
      this.#changeCounts.endpoints++
      for (const key of serviceOf(slice)) this.#changedKeys.add(key)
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
    this.#services.addHandler({ add: handleService, update: (_old, service) => handleService(service), delete: handleService })
    this.#slices.addHandler({ add: handleSlice, update: (_old, slice) => handleSlice(slice), delete: handleSlice })
    this.#services.start()
    this.#slices.start()
  }

  get isSynced(): boolean {
    return this.#services.synced && this.#slices.synced
  }

  get hasChanges(): boolean {
    return this.#changedKeys.size > 0
  }

  /** The number of changes since the start, for the kube-proxy's metrics. */
  get changeCounts(): { readonly services: number; readonly endpoints: number } {
    return this.#changeCounts
  }

  /** Returns the keys of the Services that have changed since the last call. */
  takeChanges(): ReadonlySet<string> {
    const keys = this.#changedKeys
    this.#changedKeys = new Set()
    return keys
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

  /** Returns the rules of a Service for this node. A deleted Service has none. */
  computeRules(key: string): readonly ProxyRule[] {
    const service = this.get(key)
    if (service === undefined) return []
    const node = this.#ownNode.store.get(this.#view.node)
    return rulesOf(service, this.slicesOf(key), { ...this.#view, zone: node && zoneOf(node) })
  }
}

const zoneOf = ({ metadata }: Node): string | undefined => metadata.labels?.['topology.kubernetes.io/zone']
