// The catalogue lists the kinds that the server currently serves, with the path, storage location and stored form of
// each. Kinds can be added and removed at runtime. The watch cache, the schemas, the API documents and open watches are
// notified in the same turn.
//
// Several resources can be views of one storage, such as the Events of core/v1 and events.k8s.io/v1, or the versions of
// a custom kind. One kind is stored, and the others are converted from it.

import { apiVersionOf, type Kind, type KindView } from '../../kinds/index.js'
import { type GroupKind, type GroupResource, type Schemas, withZeros } from '../../object/index.js'

export interface Resource {
  readonly kind: Kind
  readonly apiVersion: string
  readonly groupResource: GroupResource
  readonly groupKind: GroupKind
  /** The kind in which the objects are stored. */
  readonly stored: Kind
  /** The key prefix, such as `/registry/pods/`. A key consists of this prefix, the namespace if any, and the name. */
  readonly prefix: string
  /** This is absent if objects are stored in the form in which they are served. */
  readonly convert?: KindView
  /** Returns the object as Go would serialize it, with zero values for the fields that are never omitted. */
  withZeros<T extends object>(object: T, writesNulls?: boolean): T
}

/** A replaced resource appears in both lists, so its watches must restart. */
export interface CatalogueChange {
  readonly added: readonly Resource[]
  readonly removed: readonly Resource[]
}

export class Catalogue {
  #all: readonly Resource[] = []
  /** Increases with every change. Data derived from the catalogue is valid while this number stays the same. */
  generation = 0
  readonly #byPath = new Map<string, Resource>()
  readonly #byKind = new Map<string, Resource>()
  #groups = new Map<string, readonly string[]>() // The versions of each group, the preferred one first.
  #kindsByApiVersion = new Map<string, Kind[]>()
  readonly #listeners: ((change: CatalogueChange) => void)[] = []

  readonly schemas: Schemas

  /** `schemas` is not used until objects are serialized. */
  constructor(kinds: readonly Kind[] = [], schemas: Schemas = { get: () => undefined }) {
    this.schemas = schemas
    this.add(kinds)
  }

  /** All resources, in the order in which they were added. */
  get all(): readonly Resource[] {
    return this.#all
  }

  /** Adds kinds, and replaces any existing kind with the same group, version and plural. */
  add(kinds: readonly Kind[]): void {
    const added = kinds.map(kind => resourceOf(kind, this.schemas))
    this.#applyChange(added, added.map(pathOf))
  }

  /**
   * Removes kinds, so that requests for them get 404. Their objects stay in the store and reappear if the kind is added
   * again.
   */
  remove(kinds: readonly Kind[]): void {
    this.#applyChange(
      [],
      kinds.map(kind => pathOf({ kind }))
    )
  }

  subscribe(listener: (change: CatalogueChange) => void): void {
    this.#listeners.push(listener)
  }

  get(group: string, version: string, plural: string): Resource | undefined {
    return this.#byPath.get(`${group}/${version}/${plural}`)
  }

  /** Looks up a resource by API version and kind, such as `apps/v1` and `Deployment`. */
  ofKind(apiVersion: string, kind: string): Resource | undefined {
    return this.#byKind.get(`${apiVersion}/${kind}`)
  }

  /** Returns false once the resource has been removed or replaced. */
  has(resource: Resource): boolean {
    return this.#byPath.get(pathOf(resource)) === resource
  }

  /** Returns the versions of a group, the preferred one first. The core group is ''. */
  versions(group: string): readonly string[] | undefined {
    return this.#groups.get(group)
  }

  /** Returns the kinds of one version of a group, in the order in which they were added. */
  kindsOf(group: string, version: string): readonly Kind[] {
    return this.#kindsByApiVersion.get(`${group}/${version}`) ?? []
  }

  get groups(): readonly string[] {
    return [...this.#groups.keys()]
  }

  of(kind: Kind): Resource {
    const found = this.get(kind.group, kind.version, kind.plural)
    if (found === undefined) throw new Error(`${kind.plural} is not served`)
    return found
  }

  #applyChange(added: readonly Resource[], paths: readonly string[]): void {
    const removed = paths.flatMap(path => this.#byPath.get(path) ?? [])
    for (const resource of removed) {
      this.#byPath.delete(pathOf(resource))
      this.#byKind.delete(`${resource.apiVersion}/${resource.kind.kind}`)
    }
    for (const resource of added) {
      this.#byPath.set(pathOf(resource), resource)
      this.#byKind.set(`${resource.apiVersion}/${resource.kind.kind}`, resource)
    }
    // A replaced resource keeps its position, so that the discovery documents do not change needlessly.
    const retained = this.#all.flatMap(resource => this.#byPath.get(pathOf(resource)) ?? [])
    this.#all = [...new Set([...retained, ...added])]
    const groups = new Map<string, string[]>()
    this.#kindsByApiVersion = new Map()
    for (const { kind } of this.#all) {
      groups.getOrInsert(kind.group, []).push(kind.version)
      this.#kindsByApiVersion.getOrInsert(`${kind.group}/${kind.version}`, []).push(kind)
    }
    this.#groups = new Map([...groups].map(([group, versions]) => [group, [...new Set(versions)].sort(byPreference)]))
    this.generation++
    for (const listener of this.#listeners) listener({ added, removed })
  }
}

export const registryRoot = '/registry/'

export const prefixOf = (kind: Kind): string => `${registryRoot}${kind.storagePrefix}/`

export const keyOf = (resource: Resource, namespace: string, name: string): string =>
  resource.kind.namespaced ? `${resource.prefix}${namespace}/${name}` : resource.prefix + name

const pathOf = ({ kind }: Pick<Resource, 'kind'>): string => `${kind.group}/${kind.version}/${kind.plural}`

function resourceOf(kind: Kind, schemas: Schemas): Resource {
  const stored = kind.viewOf?.kind ?? kind
  return {
    withZeros: (object, writesNulls) =>
      kind.schema === undefined ? withZeros(schemas, kind.schemaName, object, writesNulls) : object,
    kind,
    apiVersion: apiVersionOf(kind),
    groupResource: { group: kind.group, resource: kind.plural },
    // Errors name the stored kind, so an events.k8s.io Event is reported as a core Event.
    groupKind: { group: stored.group, kind: stored.kind },
    stored,
    prefix: prefixOf(stored),
    ...(kind.viewOf === undefined ? {} : { convert: kind.viewOf })
  }
}

const stages = ['alpha', 'beta', '']

/**
 * Orders versions as v2, v1, v1beta2, v1beta1, v1alpha1, followed by names in any other format (apimachinery's
 * version.CompareKubeAwareVersionStrings).
 */
function byPreference(a: string, b: string): number {
  const [x, y] = [rankOf(a), rankOf(b)]
  if (x === undefined || y === undefined) return x === y ? (a < b ? -1 : a > b ? 1 : 0) : x === undefined ? 1 : -1
  return y.stage - x.stage || y.major - x.major || y.minor - x.minor
}

function rankOf(
  version: string
): { readonly stage: number; readonly major: number; readonly minor: number } | undefined {
  const [, major, stage = '', minor = '0'] = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version) ?? []
  return major === undefined ? undefined : { stage: stages.indexOf(stage), major: Number(major), minor: Number(minor) }
}
