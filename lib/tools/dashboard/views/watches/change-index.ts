// Indexes the latest object changes by resource, to count those that a watcher has not received yet.

import { matchesLabels, type Selector } from '../../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { addToMultimap } from '../../../../runtime/std/index.js'
import type { ObjectRecord, TracedObject } from '../../../../runtime/trace/index.js'
import { systemNamespaces } from '../objects/object-rows.js'

/** Describes which objects a watch selects. */
export interface WatchQuery {
  readonly resource: string
  readonly namespace: string
  readonly labels: Selector | undefined
  /** The node that the watch is limited to, or undefined for all nodes. */
  readonly node: string | undefined
  readonly name: string | undefined
  /** All terms of the watch's field selector. */
  readonly fields?: readonly FieldTerm[]
  /** Whether the watch only tracks owners and deletions. It then receives few updates, but every deletion. */
  readonly isOwnershipOnly?: boolean
  readonly filterText: string
  /**
   * Whether the request predates the recording or was truncated. The watch may then select fewer objects than this
   * query does.
   */
  readonly isGuessed?: boolean
}

export interface FieldTerm {
  readonly path: readonly string[]
  readonly value: string
  readonly isEqual: boolean
}

interface Change {
  readonly isDeletion: boolean
  readonly revision: number
  readonly atUs: number
  /** For a deletion, this is the last version of the object. */
  readonly object: TracedObject
}

export class ChangeIndex {
  revision = 0
  readonly #byResource = new Map<string, Change[]>()
  /** Pod changes are also indexed by node, because each kubelet watches only its own pods. */
  readonly #byNode = new Map<string, Change[]>()

  constructor(history: ClusterHistory, us: number) {
    for (const record of history.objectRecordsAt(us)) {
      const object = record.object ?? lastVersionBefore(history.objectVersions(record.key), record)
      if (object === undefined) continue
      const { revision, atUs } = record
      const change = { revision, atUs, object, isDeletion: record.object === null }
      this.revision = Math.max(this.revision, revision)
      addToMultimap(this.#byResource, resourceOf(object.kind), change)
      if (object.kind === 'Pod') addToMultimap(this.#byNode, object.spec?.nodeName ?? '', change)
    }
    for (const changes of [...this.#byResource.values(), ...this.#byNode.values()])
      changes.sort((a, b) => b.revision - a.revision)
  }

  newestOf(resource: string): Change | undefined {
    return this.#byResource.get(resource)?.[0]
  }

  /** Whether the resource has or had an object that is not part of every cluster. */
  hasUserObjects(resource: string): boolean {
    return this.#byResource.get(resource)?.some(({ object }) => isFromUser(object)) === true
  }

  /** Counts the matching changes after `revision`, and returns the time of the oldest. */
  missedBy(
    query: WatchQuery,
    revision: number
  ): { readonly behind: number; readonly behindSinceUs: number | undefined } {
    const { node } = query
    const changes = node === undefined ? this.#byResource.get(query.resource) : this.#byNode.get(node)
    let behind = 0
    let behindSinceUs: number | undefined
    for (const change of changes ?? []) {
      if (change.revision <= revision || revision === 0 || query.isGuessed === true) break
      if (!matchesQuery(query, change.object) || (query.isOwnershipOnly === true && !change.isDeletion)) continue
      behind++
      behindSinceUs = change.atUs
    }
    return { behind, behindSinceUs }
  }
}

/** Kubernetes creates these objects itself, outside its own namespaces. */
const builtIn =
  /^(Event\/.*|ConfigMap\/kube-root-ca\.crt|ServiceAccount\/default|(Service|Endpoints|EndpointSlice)\/kubernetes)$/
const builtInGroup = /^(v1|[^.]+\/.*|.*\.k8s\.io\/.*)$/

function isFromUser({ apiVersion, kind, metadata: { name, namespace } }: TracedObject): boolean {
  if (namespace === undefined) return kind === 'PersistentVolume' || !builtInGroup.test(apiVersion)
  return !systemNamespaces.includes(namespace) && !builtIn.test(`${kind}/${name}`)
}

const lastVersionBefore = (versions: readonly ObjectRecord[], until: ObjectRecord): TracedObject | undefined =>
  versions.slice(0, versions.indexOf(until)).findLast(({ object }) => object !== null)?.object ?? undefined

function matchesQuery({ namespace, labels, name, node, fields = [] }: WatchQuery, object: TracedObject): boolean {
  const { metadata, spec } = object
  const valueAt = (path: readonly string[]): string =>
    String(path.reduce((part: any, step) => part?.[step], object) ?? '')
  if (fields.some(({ path, value, isEqual }) => (valueAt(path) === value) !== isEqual)) return false
  if (namespace !== '' && metadata.namespace !== namespace) return false
  if (labels !== undefined && !matchesLabels(labels, metadata.labels as Record<string, string> | undefined))
    return false
  return (name === undefined || name === metadata.name) && (node === undefined || node === (spec?.nodeName ?? ''))
}

// Kinds and resources ------------------------------------------------------------------------------------------

const resourceCacheMax = 10_000
const resourceCache = new Map<string, string>()

/** Returns the resource name of a kind by forming its English plural, as all built-in resources do. */
export function resourceOf(kind: string): string {
  let resource = resourceCache.get(kind)
  if (resource !== undefined) return resource
  const name = kind.toLowerCase()
  if (name === '' || name === 'endpoints') resource = name
  else if (/(?:s|x|ch|sh)$/.test(name)) resource = `${name}es`
  else resource = /[^aeiou]y$/.test(name) ? `${name.slice(0, -1)}ies` : `${name}s`
  if (resourceCache.size >= resourceCacheMax) resourceCache.clear()
  resourceCache.set(kind, resource)
  return resource
}
