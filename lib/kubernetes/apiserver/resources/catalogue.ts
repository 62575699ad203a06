// Catalogue: the kinds the server serves now: under which path, and where and in which form each is stored. Kinds come and go while it runs,
// and who has to know is told in the same turn: the watch cache, schemas, documents, and those who watch.
//
// Several resources may be views of one storage (events of core/v1 and of events.k8s.io/v1, the versions of a custom kind): the storage has
// a kind of its own, and the others convert.

import { apiVersionOf, type Kind, type View } from '../../kinds/index.js'
import { type GroupKind, type GroupResource, type Schemas, withZeros } from '../../object/index.js'

export interface Resource {
  readonly kind: Kind
  readonly apiVersion: string
  readonly groupResource: GroupResource
  readonly groupKind: GroupKind
  /** The kind objects are stored as. */
  readonly stored: Kind
  /** `/registry/pods/`: keys are this, the namespace if any, and the name. */
  readonly prefix: string
  /** Absent: stored as it is served. */
  readonly convert?: View
  /** An object of it as Go writes it: with the fields that are never left out. */
  withZeros<T extends object>(object: T, writesNulls?: boolean): T
}

/** What is replaced is in both: who watches it begins anew. */
export interface Change {
  readonly added: readonly Resource[]
  readonly removed: readonly Resource[]
}

export class Catalogue {
  #all: readonly Resource[] = []
  /** Counts the changes: what was made of the catalogue is good while it stands. */
  edition = 0
  readonly #byPath = new Map<string, Resource>()
  readonly #byKind = new Map<string, Resource>()
  #groups = new Map<string, readonly string[]>() // Versions, the preferred one first.
  readonly #followers: ((change: Change) => void)[] = []

  readonly schemas: Schemas

  /** `schemas`: asked once objects are written. */
  constructor(kinds: readonly Kind[] = [], schemas: Schemas = { get: () => undefined }) {
    this.schemas = schemas
    this.add(kinds)
  }

  /** In the order in which they came. */
  get all(): readonly Resource[] {
    return this.#all
  }

  /** A kind of the same group, version and plural as one that is there takes its place. */
  add(kinds: readonly Kind[]): void {
    const added = kinds.map(kind => resourceOf(kind, this.schemas))
    this.#change(added, added.map(pathOf))
  }

  /** Requests of them are 404 from here on. Their objects stay in the store, and are there again should the kind come back. */
  remove(kinds: readonly Kind[]): void {
    this.#change(
      [],
      kinds.map(kind => pathOf({ kind }))
    )
  }

  follow(follower: (change: Change) => void): void {
    this.#followers.push(follower)
  }

  get(group: string, version: string, plural: string): Resource | undefined {
    return this.#byPath.get(`${group}/${version}/${plural}`)
  }

  /** `apps/v1`, `Deployment` */
  ofKind(apiVersion: string, kind: string): Resource | undefined {
    return this.#byKind.get(`${apiVersion}/${kind}`)
  }

  /** False once it was removed or replaced. */
  has(resource: Resource): boolean {
    return this.#byPath.get(pathOf(resource)) === resource
  }

  /** The versions of a group, the preferred one first; the core group is ''. */
  versions(group: string): readonly string[] | undefined {
    return this.#groups.get(group)
  }

  get groups(): readonly string[] {
    return [...this.#groups.keys()]
  }

  of(kind: Kind): Resource {
    const found = this.get(kind.group, kind.version, kind.plural)
    if (found === undefined) throw new Error(`${kind.plural} is not served`)
    return found
  }

  #change(added: readonly Resource[], paths: readonly string[]): void {
    const removed = paths.flatMap(path => this.#byPath.get(path) ?? [])
    for (const resource of removed) {
      this.#byPath.delete(pathOf(resource))
      this.#byKind.delete(`${resource.apiVersion}/${resource.kind.kind}`)
    }
    for (const resource of added) {
      this.#byPath.set(pathOf(resource), resource)
      this.#byKind.set(`${resource.apiVersion}/${resource.kind.kind}`, resource)
    }
    // What is replaced keeps its place, so that discovery does not change for nothing.
    const kept = this.#all.flatMap(resource => this.#byPath.get(pathOf(resource)) ?? [])
    this.#all = [...new Set([...kept, ...added])]
    const groups = new Map<string, string[]>()
    for (const { kind } of this.#all) groups.set(kind.group, [...(groups.get(kind.group) ?? []), kind.version])
    this.#groups = new Map([...groups].map(([group, versions]) => [group, [...new Set(versions)].sort(byPreference)]))
    this.edition++
    for (const follower of this.#followers) follower({ added, removed })
  }
}

export const registryRoot = '/registry/'

export const prefixOf = (kind: Kind): string => `${registryRoot}${kind.storedUnder}/`

export const keyOf = (resource: Resource, namespace: string, name: string): string =>
  resource.kind.namespaced ? `${resource.prefix}${namespace}/${name}` : resource.prefix + name

const pathOf = ({ kind }: Pick<Resource, 'kind'>): string => `${kind.group}/${kind.version}/${kind.plural}`

function resourceOf(kind: Kind, schemas: Schemas): Resource {
  const stored = kind.viewOf?.kind ?? kind
  return {
    withZeros: (object, writesNulls) => (kind.schema === undefined ? withZeros(schemas, kind.schemaName, object, writesNulls) : object),
    kind,
    apiVersion: apiVersionOf(kind),
    groupResource: { group: kind.group, resource: kind.plural },
    groupKind: { group: stored.group, kind: stored.kind }, // As errors name it: events of events.k8s.io are core's.
    stored,
    prefix: prefixOf(stored),
    ...(kind.viewOf === undefined ? {} : { convert: kind.viewOf })
  }
}

const stages = ['alpha', 'beta', '']

/** v2, v1, v1beta2, v1beta1, v1alpha1, and then what is no such version (apimachinery's version.CompareKubeAwareVersionStrings). */
function byPreference(a: string, b: string): number {
  const [x, y] = [rankOf(a), rankOf(b)]
  if (x === undefined || y === undefined) return x === y ? (a < b ? -1 : a > b ? 1 : 0) : x === undefined ? 1 : -1
  return y.stage - x.stage || y.major - x.major || y.minor - x.minor
}

function rankOf(version: string): { readonly stage: number; readonly major: number; readonly minor: number } | undefined {
  const [, major, stage = '', minor = '0'] = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version) ?? []
  return major === undefined ? undefined : { stage: stages.indexOf(stage), major: Number(major), minor: Number(minor) }
}
