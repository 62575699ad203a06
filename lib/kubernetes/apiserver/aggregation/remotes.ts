// Tracks the group versions that aggregated API servers serve, which are the APIServices with a `service`, and their
// latest discovery data.
//
// The list is rebuilt from the cache on the first use after a change. If it is empty, it adds no cost to requests.

import { type ApiService, type ApiServiceSpec, apiServiceKind } from '../../kinds/index.js'
import { type ApiObject, isConditionTrue } from '../../object/index.js'
import type { Catalogue } from '../resources/catalogue.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { WatchCache } from '../storage/watch-cache/watch-cache.js'
import { type Order, orderOf } from './local-api-services.js'
import type { DiscoveredResource } from './resources.js'

export interface Remote {
  /** The APIService's name, such as `v1alpha1.wardle.example.com`. */
  readonly name: string
  readonly group: string
  readonly version: string
  readonly service: NonNullable<ApiServiceSpec['service']>
  readonly spec: ApiServiceSpec
  /** The APIService's `Available` condition, which any apiserver may have written. */
  readonly isAvailable: boolean
}

export interface Heard {
  /** This is undefined until the server has responded once. */
  readonly resources: readonly DiscoveredResource[] | undefined
  /** The URL of the server's OpenAPI v3 document, if it has one, such as `/openapi/v3/apis/wardle.example.com/v1alpha1?hash=…`. */
  readonly document: string | undefined
  /** Whether the latest probe succeeded. */
  readonly isCurrent: boolean
}

const nothing: Heard = { resources: undefined, document: undefined, isCurrent: false }
/** This also matches OpenAPI v3 paths, because an aggregated server serves its own documents. */
const versionPath = /^(?:\/openapi\/v3)?\/apis\/([^/?]+)\/([^/?]+)/

export class Remotes {
  readonly #cache: WatchCache
  readonly #catalogue: Catalogue
  readonly #virtuals: readonly Pick<Remote, 'group' | 'version'>[]
  readonly #read = new WeakMap<Entry, ApiService>()
  readonly #heard = new Map<string, Heard>()
  #isStale = true
  #all = new Map<string, Remote>() // This map and the next are keyed by `GROUP/VERSION`.
  #orders = new Map<string, Order>()

  constructor(cache: WatchCache, catalogue: Catalogue, virtuals: readonly Pick<Remote, 'group' | 'version'>[]) {
    this.#virtuals = virtuals
    this.#cache = cache
    this.#catalogue = catalogue
    cache.follow(apiServiceKind, () => {
      this.#isStale = true
    })
  }

  get all(): Iterable<Remote> {
    this.#catchUp()
    return this.#all.values()
  }

  get(group: string, version: string): Remote | undefined {
    this.#catchUp()
    return this.#all.get(`${group}/${version}`)
  }

  /**
   * Returns the aggregated server for a path, if any. While that server is unavailable, a group version that also
   * exists locally is served locally.
   */
  serving(path: string): Remote | undefined {
    this.#catchUp()
    if (this.#all.size === 0) return undefined
    const [, group = '', version = ''] = versionPath.exec(path) ?? []
    const remote = this.#all.get(`${group}/${version}`)
    return remote === undefined || remote.isAvailable || !this.#isKnownHere(group, version) ? remote : undefined
  }

  /** Returns the priority that determines a version's position in discovery. */
  order(group: string, version: string): Order {
    this.#catchUp()
    return this.#orders.get(`${group}/${version}`) ?? orderOf(group, version, false)
  }

  heard({ name }: Pick<Remote, 'name'>): Heard {
    return this.#heard.get(name) ?? nothing
  }

  /** Pass undefined if the probe failed. The previous data is then retained and marked as stale. */
  hear(name: string, said: Omit<Heard, 'isCurrent'> | undefined): void {
    const { resources, document } = said ?? this.heard({ name })
    this.#heard.set(name, { resources, document, isCurrent: said !== undefined })
  }

  #isKnownHere(group: string, version: string): boolean {
    return (
      this.#catalogue.versions(group)?.includes(version) === true ||
      this.#virtuals.some(one => one.group === group && one.version === version)
    )
  }

  #catchUp(): void {
    if (!this.#isStale) return
    this.#isStale = false
    this.#all = new Map()
    this.#orders = new Map()
    if (this.#catalogue.get(apiServiceKind.group, apiServiceKind.version, apiServiceKind.plural) === undefined) return
    const cacher = this.#cache.cacherOf(apiServiceKind)
    cacher.visit(cacher.prefix, '', entry => {
      const known = this.#read.get(entry) ?? (entry.object() as ApiService & ApiObject)
      this.#read.set(entry, known)
      this.#add(known)
      return undefined
    })
    const names = new Set([...this.#all.values()].map(({ name }) => name))
    for (const name of this.#heard.keys()) if (!names.has(name)) this.#heard.delete(name)
  }

  #add({ metadata, spec, status }: ApiService): void {
    const { group = '', version = '', groupPriorityMinimum, versionPriority, service } = spec
    const at = `${group}/${version}`
    this.#orders.set(at, { group: groupPriorityMinimum, version: versionPriority })
    // The core group is always served locally, because the cluster cannot work without it.
    if (service === undefined || group === '') return
    const isAvailable = isConditionTrue(status?.conditions, 'Available')
    this.#all.set(at, { name: metadata.name ?? '', group, version, service, spec, isAvailable })
  }
}
