// Indexes the API objects at one moment by owner, by Service and by node.
//
// The index is rebuilt for each moment, but an object's health is computed only once per version. Events are indexed on
// demand, because they are most of a large cluster's objects and are rarely viewed.

import {
  buildOwnershipGraph,
  createOwnershipNode,
  isWorkload,
  type OwnershipNode
} from '../../../../kubernetes/health/index.js'
import { matchesLabels, selectorOfMap } from '../../../../kubernetes/object/index.js'
import { formatCount } from '../../../../runtime/std/index.js'
import type { ObjectRecord, TracedObject } from '../../../../runtime/trace/index.js'

export interface ObjectTreeNode {
  readonly item: OwnershipNode
  /** The object's relation to its parent, such as "receives traffic". It may be empty. */
  readonly note: string
  /** Marks the object as unhealthy regardless of its own status. */
  readonly isBad?: boolean
  /** The approximate number of children. The exact list is computed on demand. */
  readonly childCount: number
  readonly children: () => readonly ObjectTreeNode[]
}

const eventsPrefix = 'events/'
// An Event that precedes an object's last change by more than this does not explain its current state.
const staleEventUs = 1_000_000
const noChildren = { childCount: 0, children: (): readonly ObjectTreeNode[] => [] } as const

export class ObjectIndex {
  readonly #items: readonly OwnershipNode[]
  readonly #eventRecords: readonly ObjectRecord[]
  #cachedEventItems: readonly OwnershipNode[] | undefined
  readonly #byKey = new Map<string, OwnershipNode>()
  readonly #byUid: ReadonlyMap<string, OwnershipNode>
  readonly #byKind = new Map<string, OwnershipNode[]>()
  readonly #byNode = new Map<string, OwnershipNode[]>()
  readonly #slices = new Map<string, OwnershipNode[]>() // Keyed by the namespace and name of the Service.
  readonly #events = new Map<string, OwnershipNode[]>() // Keyed by the UID of the involved object.

  constructor(records: readonly ObjectRecord[]) {
    this.#eventRecords = records.filter(({ key }) => key.startsWith(eventsPrefix))
    this.#byUid = buildOwnershipGraph(records)
    this.#items = [...this.#byUid.values()]
    for (const item of this.#items) this.#put(item)
  }

  #put(item: OwnershipNode): void {
    const { key, object } = item
    this.#byKey.set(key, item)
    this.#byKind.getOrInsert(object.kind, []).push(item)
    if (object.kind === 'Pod' && object.spec?.nodeName) this.#byNode.getOrInsert(object.spec.nodeName, []).push(item)
    if (object.kind === 'EndpointSlice') this.#slices.getOrInsert(serviceOf(object), []).push(item)
  }

  /** Indexes the Events on first use. They have neither owners nor dependents. */
  #eventItems(): readonly OwnershipNode[] {
    this.#cachedEventItems ??= this.#eventRecords.flatMap(({ key, object, atUs }) => {
      if (object === null) return []
      const item = createOwnershipNode(key, object, atUs)
      this.#events.getOrInsert((object.involvedObject ?? object.regarding)?.uid ?? '', []).push(item)
      return [item]
    })
    return this.#cachedEventItems
  }

  get items(): readonly OwnershipNode[] {
    return [...this.#items, ...this.#eventItems()]
  }

  get isEmpty(): boolean {
    return this.#items.length + this.#eventRecords.length === 0
  }

  get(key: string): OwnershipNode | undefined {
    return key.startsWith(eventsPrefix) ? this.#eventItems().find(item => item.key === key) : this.#byKey.get(key)
  }

  ofKind(kind: string): readonly OwnershipNode[] {
    return kind === 'Event' ? this.#eventItems() : (this.#byKind.get(kind) ?? [])
  }

  kinds(): readonly string[] {
    return [...this.#byKind.keys(), ...(this.#eventItems().length > 0 ? ['Event'] : [])].sort()
  }

  podsOn(node: string): readonly OwnershipNode[] {
    return this.#byNode.get(node) ?? []
  }

  /** Returns the objects without an owner that run pods, directly or through their dependents. */
  workloads(): readonly OwnershipNode[] {
    return this.#items.filter(isWorkload)
  }

  /** Returns the Events about an object, newest first. */
  eventsOf(object: TracedObject): readonly TracedObject[] {
    return this.#eventItemsOf(object).map(event => event.object)
  }

  #eventItemsOf({ kind, metadata }: TracedObject): readonly OwnershipNode[] {
    this.#eventItems()
    const byUid = this.#events.get(metadata.uid ?? '') ?? []
    // A kubelet uses its node's name as the UID in Events, because it may not know the real UID yet.
    const all =
      kind === 'Node' && metadata.uid !== metadata.name ? [...byUid, ...(this.#events.get(metadata.name) ?? [])] : byUid
    return all.toSorted((a, b) => b.atUs - a.atUs)
  }

  /**
   * Explains why an object is unhealthy. It uses the reason from the object's condition, or else the latest Event
   * unless that is stale.
   */
  reasonOf({ object, atUs, health: { level, reason } }: OwnershipNode): string {
    if (reason !== '' || level === 'good' || level === 'over') return reason
    const [event] = this.#eventItemsOf(object)
    if (event === undefined || event.atUs < atUs - staleEventUs) return ''
    return `${event.object.reason}: ${event.object.message ?? event.object.note ?? ''}`
  }

  nodes(isShown: (pod: OwnershipNode) => boolean): readonly ObjectTreeNode[] {
    return this.ofKind('Node').map(item => {
      const pods = this.podsOn(item.object.metadata.name).filter(isShown)
      const note = pods.length === 0 ? '' : formatCount(pods.length, 'pod')
      return {
        item,
        note,
        childCount: pods.length,
        children: () => pods.map(pod => ({ item: pod, note: '', ...noChildren }))
      }
    })
  }

  /**
   * Returns each Service with the pods that it selects. A pod appears under its EndpointSlice, or directly under the
   * Service if it is in none.
   */
  services(): readonly ObjectTreeNode[] {
    return this.ofKind('Service').map(item => {
      const slices = this.#slices.get(namespacedNameOf(item)) ?? []
      const isBad = hasSelector(item) && !slices.some(({ object }) => (object.endpoints ?? []).some(isReady))
      const childCount = slices.length + (hasSelector(item) ? 1 : 0)
      return {
        item,
        note: isBad ? 'no ready endpoints' : '',
        isBad,
        childCount,
        children: () => this.#backendsOf(item, slices)
      }
    })
  }

  #backendsOf(service: OwnershipNode, slices: readonly OwnershipNode[]): readonly ObjectTreeNode[] {
    const listed = new Set<OwnershipNode>()
    const sliceNodes = slices.map(slice => {
      const pods = this.#endpoints(slice)
      for (const { item } of pods) listed.add(item)
      return {
        item: slice,
        note: formatCount((slice.object.endpoints ?? []).length, 'endpoint'),
        childCount: pods.length,
        children: () => pods
      }
    })
    const others = this.#selectedPods(service).filter(item => !listed.has(item))
    return [...sliceNodes, ...others.map(item => ({ item, note: 'not in any EndpointSlice', ...noChildren }))]
  }

  #endpoints(slice: OwnershipNode): readonly ObjectTreeNode[] {
    const endpoints: readonly any[] = slice.object.endpoints ?? []
    return endpoints.flatMap(({ targetRef, conditions = {}, addresses = [] }) => {
      const item = this.#byUid.get(targetRef?.uid)
      const note = conditions.ready === false ? 'receives no traffic' : `receives traffic at ${addresses[0] ?? '?'}`
      return item === undefined ? [] : [{ item, note, ...noChildren }]
    })
  }

  #selectedPods(service: OwnershipNode): readonly OwnershipNode[] {
    if (!hasSelector(service)) return []
    const { metadata, spec } = service.object
    const selector = selectorOfMap(spec.selector)
    return this.ofKind('Pod').filter(
      ({ object }) =>
        object.metadata.namespace === metadata.namespace && matchesLabels(selector, object.metadata.labels as any)
    )
  }
}

const isReady = ({ conditions }: { readonly conditions?: { readonly ready?: boolean } }): boolean =>
  conditions?.ready !== false
const hasSelector = ({ object: { spec } }: OwnershipNode): boolean => Object.keys(spec?.selector ?? {}).length > 0
export const namespacedNameOf = ({ object: { metadata } }: OwnershipNode): string =>
  `${metadata.namespace ?? ''}/${metadata.name}`
const serviceOf = ({ metadata }: TracedObject): string =>
  `${metadata.namespace ?? ''}/${(metadata.labels as any)?.['kubernetes.io/service-name'] ?? ''}`
