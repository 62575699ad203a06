// Discovers the resources that the API currently serves, each in the most preferred version that has it, and maps
// object references to resources.

import type { Flow } from '../../runtime/actor/index.js'
import { addTo } from '../../runtime/std/index.js'
import { type ApiClient, groupResource, type Resource, type Result } from '../client/index.js'
import { ownGroup } from '../names/index.js'
import { apiVersionOf } from '../object/index.js'

export interface Discovered extends Resource {
  readonly verbs: readonly string[]
}

export interface Discovery {
  readonly resources: readonly Discovered[]
  /** The groups whose discovery failed, so that their resources are unknown. */
  readonly failures: readonly Failure[]
}

interface Failure {
  /** This is undefined if the list of groups could not be read. Any group but the core group may then be missing. */
  readonly group: string | undefined
  readonly text: string // For example, `metrics.k8s.io/v1beta1: the server is currently unable to handle the request`.
}

interface GroupList {
  readonly groups?: readonly Group[]
}

interface Group {
  readonly name: string
  readonly preferredVersion?: Version
  readonly versions?: readonly Version[]
}

interface Version {
  readonly groupVersion: string
  readonly version: string
}

interface ResourceList {
  readonly resources?: readonly {
    readonly name: string
    readonly kind: string
    readonly namespaced: boolean
    readonly verbs: readonly string[]
  }[]
}

type GroupVersion = Pick<Resource, 'group' | 'version'>

/** Groups are queried one after another, so a hanging server must not delay the remaining groups for long. */
const groupTimeoutMs = 5_000

/** Queries the groups for which `isWanted` returns true. Subresources are omitted. */
export function* discover(client: ApiClient, isWanted: (group: string) => boolean = () => true): Flow<Discovery> {
  const resources = new Map<string, Discovered>()
  const failures: Failure[] = []
  const wanted: GroupVersion[] = [{ group: '', version: 'v1' }]
  const groups = yield* client.call<GroupList>('GET', '/apis')
  if (!groups.ok) failures.push({ group: undefined, text: `/apis: ${groups.error.message}` })
  for (const { name, preferredVersion, versions = [] } of groups.ok ? (groups.value.groups ?? []) : []) {
    // CRDs in one group can have different versions, so a kind may be missing from the preferred version.
    const inOrder = new Set([preferredVersion ?? [], versions].flat().map(({ version }) => version))
    for (const version of inOrder) wanted.push({ group: name, version })
  }
  for (const one of wanted.filter(({ group }) => isWanted(group))) {
    const served = yield* discoverVersion(client, one)
    for (const resource of served.ok ? served.value : []) {
      if (!resources.has(groupResource(resource))) resources.set(groupResource(resource), resource)
    }
    // A 404 is not a failure. It means that the version was removed after the groups were listed.
    if (!served.ok && served.error.code !== 404) failures.push({ group: one.group, text: `${apiVersionOf(one)}: ${served.error.message}` })
  }
  return { resources: [...resources.values()], failures }
}

/** Returns whether the group may serve more resources than discovery found. */
export const isInDoubt = ({ failures }: Discovery, group: string): boolean =>
  failures.some(failure => (failure.group === undefined ? group !== '' : failure.group === group))

function* discoverVersion(client: ApiClient, { group, version }: GroupVersion): Flow<Result<Discovered[]>> {
  const at = encodeURIComponent(version)
  const path = group === '' ? `/api/${at}` : `/apis/${encodeURIComponent(group)}/${at}`
  const list = yield* client.call<ResourceList>('GET', path, undefined, { timeoutMs: groupTimeoutMs })
  if (!list.ok) return list
  const plain = (list.value.resources ?? []).filter(({ name }) => !name.includes('/'))
  return { ok: true, value: plain.map(({ name, kind, namespaced, verbs }) => ({ group, version, kind, plural: name, namespaced, verbs })) }
}

/**
 * The garbage collector covers all resources that can be listed, watched and deleted. The exceptions are events, which
 * own nothing, and kabuki's actors and faults, which have no owners.
 */
export const isCollectable = ({ group, plural, verbs }: Discovered): boolean =>
  ['list', 'watch', 'delete'].every(verb => verbs.includes(verb)) &&
  group !== ownGroup &&
  !(plural === 'events' && (group === '' || group === 'events.k8s.io'))

/** Returns whether two resources have the same API path and the same kind. */
const isSameResource = (one: Resource, other: Resource): boolean =>
  one.plural === other.plural &&
  one.group === other.group &&
  one.version === other.version &&
  one.kind === other.kind &&
  one.namespaced === other.namespaced

/** Returns whether discovery shows that the resource was removed, or that its version, kind or scope changed. */
export function isGone(discovery: Discovery, resource: Resource): boolean {
  return !isInDoubt(discovery, resource.group) && !discovery.resources.some(one => isSameResource(one, resource))
}

/**
 * Maps the `apiVersion` and `kind` of a reference to a resource, like upstream's RESTMapper. Only served versions
 * match. An unknown kind is looked up on the server every time, because kinds can be added while the cluster runs.
 */
export class KindMap {
  readonly #client: ApiClient
  #served = new Map<string, readonly Discovered[]>() // The served resources, keyed by `apiVersion`.

  constructor(client: ApiClient) {
    this.#client = client
  }

  /** Replaces the cached mappings with a discovery result, but keeps those of the groups whose discovery failed. */
  learn(discovery: Discovery): void {
    const served = new Map<string, Discovered[]>()
    for (const resource of discovery.resources) {
      const apiVersion = apiVersionOf(resource)
      addTo(served, apiVersion, resource)
    }
    const kept = [...this.#served].filter(([, [first]]) => first !== undefined && isInDoubt(discovery, first.group))
    this.#served = new Map([...kept, ...served])
  }

  /** Returns undefined if the kind is not served or the lookup failed. */
  *find(apiVersion: string, kind: string): Flow<Resource | undefined> {
    // Upstream's mapper also accepts the kind in lower case.
    const isMeant = (one: Discovered): boolean => one.kind === kind || one.kind.toLowerCase() === kind
    const known = this.#served.get(apiVersion)?.find(isMeant)
    if (known !== undefined) return known
    const slash = apiVersion.indexOf('/')
    const wanted = { group: apiVersion.slice(0, Math.max(0, slash)), version: apiVersion.slice(slash + 1) }
    const served = yield* discoverVersion(this.#client, wanted)
    if (!served.ok) return undefined
    this.#served.set(apiVersion, served.value)
    return served.value.find(isMeant)
  }

  /** Like `find`, but falls back to any other version that the group serves. */
  *findInGroup(apiVersion: string, kind: string): Flow<Resource | undefined> {
    const named = yield* this.find(apiVersion, kind)
    const group = apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')))
    if (named !== undefined || group === '') return named
    const found = yield* this.#client.call<Group>('GET', `/apis/${encodeURIComponent(group)}`)
    for (const { groupVersion } of found.ok ? (found.value.versions ?? []) : []) {
      const other = yield* this.find(groupVersion, kind)
      if (other !== undefined) return other
    }
    return undefined
  }
}
