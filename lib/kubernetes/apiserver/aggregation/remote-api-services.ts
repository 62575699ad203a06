// Tracks the group versions that aggregated API servers serve, which are the APIServices with a `service`, and their
// latest discovery data.
//
// The list is rebuilt from the cache on the first use after a change. If it is empty, it adds no cost to requests.

import { CounterVector, counterFamily, gaugeFamily, type MetricFamily } from '../../../runtime/std/index.js'
import { type ApiService, type ApiServiceSpec, apiServiceKind } from '../../kinds/index.js'
import { type ApiObject, isConditionTrue } from '../../object/index.js'
import type { Catalogue } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { WatchCache } from '../storage/watch-cache/watch-cache.js'
import type { DiscoveredResource } from './convert-to-aggregated-discovery.js'
import { type DiscoveryPriority, priorityOf } from './local-api-services.js'

export interface RemoteApiService {
  /** The APIService's name, such as `v1alpha1.wardle.example.com`. */
  readonly name: string
  readonly group: string
  readonly version: string
  readonly service: NonNullable<ApiServiceSpec['service']>
  readonly spec: ApiServiceSpec
  /** The APIService's `Available` condition, which any apiserver may have written. */
  readonly isAvailable: boolean
}

export interface RemoteDiscovery {
  /** This is undefined until the server has responded once. */
  readonly resources: readonly DiscoveredResource[] | undefined
  /**
   * The URL of the server's OpenAPI v3 document, if it has one, such as
   * `/openapi/v3/apis/wardle.example.com/v1alpha1?hash=…`.
   */
  readonly document: string | undefined
  /** Whether the latest probe succeeded. */
  readonly isCurrent: boolean
}

const emptyDiscovery: RemoteDiscovery = { resources: undefined, document: undefined, isCurrent: false }
/** This also matches OpenAPI v3 paths, because an aggregated server serves its own documents. */
const versionPath = /^(?:\/openapi\/v3)?\/apis\/([^/?]+)\/([^/?]+)/

export class RemoteApiServices {
  readonly #cache: WatchCache
  readonly #catalogue: Catalogue
  readonly #virtuals: readonly Pick<RemoteApiService, 'group' | 'version'>[]
  readonly #decoded = new WeakMap<CacheEntry, ApiService>()
  readonly #discovery = new Map<string, RemoteDiscovery>()
  /** Whether this server's latest check passed, by the name of the APIService. */
  readonly #hasPassed = new Map<string, boolean>()
  readonly #outages = new CounterVector()
  #isStale = true
  #all = new Map<string, RemoteApiService>() // This map and the next are keyed by `GROUP/VERSION`.
  #priorities = new Map<string, DiscoveryPriority>()

  constructor(
    cache: WatchCache,
    catalogue: Catalogue,
    virtuals: readonly Pick<RemoteApiService, 'group' | 'version'>[]
  ) {
    this.#virtuals = virtuals
    this.#cache = cache
    this.#catalogue = catalogue
    cache.subscribe(apiServiceKind, () => {
      this.#isStale = true
    })
  }

  get all(): Iterable<RemoteApiService> {
    this.#refresh()
    return this.#all.values()
  }

  get(group: string, version: string): RemoteApiService | undefined {
    this.#refresh()
    return this.#all.get(`${group}/${version}`)
  }

  /**
   * Returns the aggregated server for a path, if any. While that server is unavailable, a group version that also
   * exists locally is served locally.
   */
  findForPath(path: string): RemoteApiService | undefined {
    this.#refresh()
    if (this.#all.size === 0) return undefined
    const [, group = '', version = ''] = versionPath.exec(path) ?? []
    const remote = this.#all.get(`${group}/${version}`)
    return remote === undefined || remote.isAvailable || !this.#isServedLocally(group, version) ? remote : undefined
  }

  /** Returns the priority that determines a version's position in discovery. */
  priorityOf(group: string, version: string): DiscoveryPriority {
    this.#refresh()
    return this.#priorities.get(`${group}/${version}`) ?? priorityOf(group, version, false)
  }

  discoveryOf({ name }: Pick<RemoteApiService, 'name'>): RemoteDiscovery {
    return this.#discovery.get(name) ?? emptyDiscovery
  }

  /** Pass undefined if the probe failed. The previous data is then retained and marked as stale. */
  recordDiscovery(name: string, discovery: Omit<RemoteDiscovery, 'isCurrent'> | undefined): void {
    const { resources, document } = discovery ?? this.discoveryOf({ name })
    this.#discovery.set(name, { resources, document, isCurrent: discovery !== undefined })
  }

  /** Records the result of an availability check. `reason` is undefined if it passed. */
  recordCheck(name: string, reason: string | undefined): void {
    if (reason !== undefined) this.#outages.add({ name, reason }, Number(this.#hasPassed.get(name) === true))
    this.#hasPassed.set(name, reason === undefined)
  }

  metricFamilies(): MetricFamily[] {
    this.#refresh()
    const unavailable = [...this.#hasPassed].map(([name, hasPassed]) => ({
      labels: { name },
      value: Number(!hasPassed)
    }))
    return [
      gaugeFamily('aggregator_unavailable_apiservice', 'Whether an aggregated API is unavailable.', unavailable),
      counterFamily(
        'aggregator_unavailable_apiservice_total',
        'How often an aggregated API became unavailable.',
        this.#outages.samples()
      )
    ]
  }

  #isServedLocally(group: string, version: string): boolean {
    return (
      this.#catalogue.versions(group)?.includes(version) === true ||
      this.#virtuals.some(virtual => virtual.group === group && virtual.version === version)
    )
  }

  #refresh(): void {
    if (!this.#isStale) return
    this.#isStale = false
    this.#all = new Map()
    this.#priorities = new Map()
    if (this.#catalogue.get(apiServiceKind.group, apiServiceKind.version, apiServiceKind.plural) === undefined) return
    const cacher = this.#cache.cacherOf(apiServiceKind)
    cacher.visit(cacher.prefix, '', entry => {
      const apiService = this.#decoded.getOrInsertComputed(entry, () => entry.object() as ApiService & ApiObject)
      this.#add(apiService)
      return undefined
    })
    const names = new Set(this.#all.values().map(({ name }) => name))
    for (const name of this.#discovery.keys()) if (!names.has(name)) this.#discovery.delete(name)
    for (const name of this.#hasPassed.keys()) if (!names.has(name)) this.#hasPassed.delete(name)
  }

  #add({ metadata, spec, status }: ApiService): void {
    const { group = '', version = '', groupPriorityMinimum, versionPriority, service } = spec
    const groupVersion = `${group}/${version}`
    this.#priorities.set(groupVersion, { group: groupPriorityMinimum, version: versionPriority })
    // The core group is always served locally, because the cluster cannot work without it.
    if (service === undefined || group === '') return
    const isAvailable = isConditionTrue(status?.conditions, 'Available')
    this.#all.set(groupVersion, { name: metadata.name ?? '', group, version, service, spec, isAvailable })
  }
}
