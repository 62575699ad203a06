// Indexes the API objects at one moment by owner, by Service and by node.
//
// The index is rebuilt for each moment, but an object's health is computed only once per version. Events are indexed on demand, because
// they are most of a large cluster's objects and are rarely viewed.

import { type Item, isWorkload, itemOf, itemsOf } from '../../../kubernetes/health/index.js'
import { matchesLabels, selectorOfMap } from '../../../kubernetes/object/index.js'
import { addTo, counted } from '../../../runtime/std/index.js'
import type { ObjectRecord, TracedObject } from '../../../runtime/trace/index.js'

export interface Part {
  readonly item: Item
  /** The object's relation to its parent, such as "receives traffic". It may be empty. */
  readonly note: string
  /** Marks the object as unhealthy regardless of its own status. */
  readonly isBad?: boolean
  /** The approximate number of children. The exact list is computed on demand. */
  readonly partCount: number
  readonly parts: () => readonly Part[]
}

const eventsPrefix = 'events/'
const lateUs = 1_000_000 // An Event that precedes an object's last change by more than this does not explain its current state.
const noParts = { partCount: 0, parts: (): readonly Part[] => [] } as const

export class Objects {
  readonly #items: readonly Item[]
  readonly #told: readonly ObjectRecord[]
  #toldItems: readonly Item[] | undefined
  readonly #byKey = new Map<string, Item>()
  readonly #byUid: ReadonlyMap<string, Item>
  readonly #byKind = new Map<string, Item[]>()
  readonly #byNode = new Map<string, Item[]>()
  readonly #slices = new Map<string, Item[]>() // Keyed by the namespace and name of the Service.
  readonly #events = new Map<string, Item[]>() // Keyed by the UID of the involved object.

  constructor(records: readonly ObjectRecord[]) {
    this.#told = records.filter(({ key }) => key.startsWith(eventsPrefix))
    this.#byUid = itemsOf(records)
    this.#items = [...this.#byUid.values()]
    for (const item of this.#items) this.#put(item)
  }

  #put(item: Item): void {
    const { key, object } = item
    this.#byKey.set(key, item)
    addTo(this.#byKind, object.kind, item)
    if (object.kind === 'Pod' && object.spec?.nodeName) addTo(this.#byNode, object.spec.nodeName, item)
    if (object.kind === 'EndpointSlice') addTo(this.#slices, serviceOf(object), item)
  }

  /** Indexes the Events on first use. They have neither owners nor dependents. */
  #eventItems(): readonly Item[] {
    this.#toldItems ??= this.#told.flatMap(({ key, object, atUs }) => {
      if (object === null) return []
      const item = itemOf(key, object, atUs)
      addTo(this.#events, (object.involvedObject ?? object.regarding)?.uid ?? '', item)
      return [item]
    })
    return this.#toldItems
  }

  get items(): readonly Item[] {
    return [...this.#items, ...this.#eventItems()]
  }

  get isEmpty(): boolean {
    return this.#items.length + this.#told.length === 0
  }

  get(key: string): Item | undefined {
    return key.startsWith(eventsPrefix) ? this.#eventItems().find(item => item.key === key) : this.#byKey.get(key)
  }

  ofKind(kind: string): readonly Item[] {
    return kind === 'Event' ? this.#eventItems() : (this.#byKind.get(kind) ?? [])
  }

  kinds(): readonly string[] {
    return [...this.#byKind.keys(), ...(this.#eventItems().length > 0 ? ['Event'] : [])].sort()
  }

  podsOn(node: string): readonly Item[] {
    return this.#byNode.get(node) ?? []
  }

  /** Returns the objects without an owner that run pods, directly or through their dependents. */
  workloads(): readonly Item[] {
    return this.#items.filter(isWorkload)
  }

  /** Returns the Events about an object, newest first. */
  eventsOf(object: TracedObject): readonly TracedObject[] {
    return this.#toldOf(object).map(event => event.object)
  }

  #toldOf({ kind, metadata }: TracedObject): readonly Item[] {
    this.#eventItems()
    const own = this.#events.get(metadata.uid ?? '') ?? []
    // A kubelet uses its node's name as the UID in Events, because it may not know the real UID yet.
    const all = kind === 'Node' && metadata.uid !== metadata.name ? [...own, ...(this.#events.get(metadata.name) ?? [])] : own
    return [...all].sort((a, b) => b.atUs - a.atUs)
  }

  /**
   * Explains why an object is unhealthy. It uses the reason from the object's condition, or else the latest Event
   * unless that is stale.
   */
  reasonOf({ object, atUs, health: { level, reason } }: Item): string {
    if (reason !== '' || level === 'good' || level === 'over') return reason
    const [event] = this.#toldOf(object)
    if (event === undefined || event.atUs < atUs - lateUs) return ''
    return `${event.object.reason}: ${event.object.message ?? event.object.note ?? ''}`
  }

  nodes(isShown: (pod: Item) => boolean): readonly Part[] {
    return this.ofKind('Node').map(item => {
      const pods = this.podsOn(item.object.metadata.name).filter(isShown)
      const note = pods.length === 0 ? '' : counted(pods.length, 'pod')
      return { item, note, partCount: pods.length, parts: () => pods.map(pod => ({ item: pod, note: '', ...noParts })) }
    })
  }

  /**
   * Returns each Service with the pods that it selects. A pod appears under its EndpointSlice, or directly under the
   * Service if it is in none.
   */
  services(): readonly Part[] {
    return this.ofKind('Service').map(item => {
      const slices = this.#slices.get(nameOf(item)) ?? []
      const isBad = selects(item) && !slices.some(({ object }) => (object.endpoints ?? []).some(isReady))
      const partCount = slices.length + (selects(item) ? 1 : 0)
      return { item, note: isBad ? 'no ready endpoints' : '', isBad, partCount, parts: () => this.#behind(item, slices) }
    })
  }

  #behind(service: Item, slices: readonly Item[]): readonly Part[] {
    const listed = new Set<Item>()
    const parts = slices.map(slice => {
      const pods = this.#endpoints(slice)
      for (const { item } of pods) listed.add(item)
      return { item: slice, note: counted((slice.object.endpoints ?? []).length, 'endpoint'), partCount: pods.length, parts: () => pods }
    })
    const others = this.#selected(service).filter(item => !listed.has(item))
    return [...parts, ...others.map(item => ({ item, note: 'not in any EndpointSlice', ...noParts }))]
  }

  #endpoints(slice: Item): readonly Part[] {
    const endpoints: readonly any[] = slice.object.endpoints ?? []
    return endpoints.flatMap(({ targetRef, conditions = {}, addresses = [] }) => {
      const item = this.#byUid.get(targetRef?.uid)
      const note = conditions.ready === false ? 'receives no traffic' : `receives traffic at ${addresses[0] ?? '?'}`
      return item === undefined ? [] : [{ item, note, ...noParts }]
    })
  }

  #selected(service: Item): readonly Item[] {
    if (!selects(service)) return []
    const { metadata, spec } = service.object
    const selector = selectorOfMap(spec.selector)
    return this.ofKind('Pod').filter(
      ({ object }) => object.metadata.namespace === metadata.namespace && matchesLabels(selector, object.metadata.labels as any)
    )
  }
}

const isReady = ({ conditions }: { readonly conditions?: { readonly ready?: boolean } }): boolean => conditions?.ready !== false
const selects = ({ object: { spec } }: Item): boolean => Object.keys(spec?.selector ?? {}).length > 0
export const nameOf = ({ object: { metadata } }: Item): string => `${metadata.namespace ?? ''}/${metadata.name}`
const serviceOf = ({ metadata }: TracedObject): string =>
  `${metadata.namespace ?? ''}/${(metadata.labels as any)?.['kubernetes.io/service-name'] ?? ''}`
