// Discovers the resources that the API currently serves, each in the most preferred version that has it, and maps
// object references to resources.

import type { Flow } from '../../runtime/actor/index.js'
import { type ApiClient, type ApiResult, groupResource, type Resource } from '../client/index.js'
import { kabukiGroup } from '../names/index.js'
import { apiVersionOf } from '../object/index.js'

export interface DiscoveredResource extends Resource {
  readonly verbs: readonly string[]
}

export interface DiscoveryResult {
  readonly resources: readonly DiscoveredResource[]
  /** The groups whose discovery failed, so that their resources are unknown. */
  readonly failures: readonly DiscoveryFailure[]
}

interface DiscoveryFailure {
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

/** Queries the groups for which `includesGroup` returns true. Subresources are omitted. */
export function* discover(
  client: ApiClient,
  includesGroup: (group: string) => boolean = () => true
): Flow<DiscoveryResult> {
  const resources = new Map<string, DiscoveredResource>()
  const failures: DiscoveryFailure[] = []
  const groupVersions: GroupVersion[] = [{ group: '', version: 'v1' }]
  const groups = yield* client.call<GroupList>('GET', '/apis')
  if (!groups.ok) failures.push({ group: undefined, text: `/apis: ${groups.error.message}` })
  for (const { name, preferredVersion, versions = [] } of groups.ok ? (groups.value.groups ?? []) : []) {
    // CRDs in one group can have different versions, so a kind may be missing from the preferred version.
    const inOrder = new Set([preferredVersion ?? [], versions].flat().map(({ version }) => version))
    for (const version of inOrder) groupVersions.push({ group: name, version })
  }
  for (const groupVersion of groupVersions.filter(({ group }) => includesGroup(group))) {
    const served = yield* discoverVersion(client, groupVersion)
    for (const resource of served.ok ? served.value : []) {
      resources.getOrInsert(groupResource(resource), resource)
    }
    // A 404 is not a failure. It means that the version was removed after the groups were listed.
    if (!served.ok && served.error.code !== 404)
      failures.push({ group: groupVersion.group, text: `${apiVersionOf(groupVersion)}: ${served.error.message}` })
  }
  return { resources: [...resources.values()], failures }
}

/** Returns whether the group may serve more resources than discovery found. */
export const isGroupIncomplete = ({ failures }: DiscoveryResult, group: string): boolean =>
  failures.some(failure => (failure.group === undefined ? group !== '' : failure.group === group))

function* discoverVersion(client: ApiClient, { group, version }: GroupVersion): Flow<ApiResult<DiscoveredResource[]>> {
  const encodedVersion = encodeURIComponent(version)
  const path = group === '' ? `/api/${encodedVersion}` : `/apis/${encodeURIComponent(group)}/${encodedVersion}`
  const list = yield* client.call<ResourceList>('GET', path, undefined, { timeoutMs: groupTimeoutMs })
  if (!list.ok) return list
  const topLevel = (list.value.resources ?? []).filter(({ name }) => !name.includes('/'))
  return {
    ok: true,
    value: topLevel.map(({ name, kind, namespaced, verbs }) => ({
      group,
      version,
      kind,
      plural: name,
      namespaced,
      verbs
    }))
  }
}

/**
 * The garbage collector covers all resources that can be listed, watched and deleted. The exceptions are events, which
 * own nothing, and kabuki's actors and faults, which have no owners.
 */
export const isCollectable = ({ group, plural, verbs }: DiscoveredResource): boolean =>
  ['list', 'watch', 'delete'].every(verb => verbs.includes(verb)) &&
  group !== kabukiGroup &&
  !(plural === 'events' && (group === '' || group === 'events.k8s.io'))

/** Returns whether two resources have the same API path and the same kind. */
const isSameResource = (resource: Resource, other: Resource): boolean =>
  resource.plural === other.plural &&
  resource.group === other.group &&
  resource.version === other.version &&
  resource.kind === other.kind &&
  resource.namespaced === other.namespaced

/** Returns whether discovery shows that the resource was removed, or that its version, kind or scope changed. */
export function isNoLongerServed(discovery: DiscoveryResult, resource: Resource): boolean {
  return (
    !isGroupIncomplete(discovery, resource.group) &&
    !discovery.resources.some(candidate => isSameResource(candidate, resource))
  )
}

/**
 * Maps the `apiVersion` and `kind` of a reference to a resource, like upstream's RESTMapper. Only served versions
 * match. An unknown kind is looked up on the server every time, because kinds can be added while the cluster runs.
 */
export class RestMapper {
  readonly #client: ApiClient
  #served = new Map<string, readonly DiscoveredResource[]>() // The served resources, keyed by `apiVersion`.

  constructor(client: ApiClient) {
    this.#client = client
  }

  /** Replaces the cached mappings with a discovery result, but keeps those of the groups whose discovery failed. */
  update(discovery: DiscoveryResult): void {
    const served = Map.groupBy(discovery.resources, resource => apiVersionOf(resource))
    const retained = [...this.#served].filter(
      ([, [first]]) => first !== undefined && isGroupIncomplete(discovery, first.group)
    )
    this.#served = new Map([...retained, ...served])
  }

  /** Returns undefined if the kind is not served or the lookup failed. */
  *find(apiVersion: string, kind: string): Flow<Resource | undefined> {
    // Upstream's mapper also accepts the kind in lower case.
    const matchesKind = (candidate: DiscoveredResource): boolean =>
      candidate.kind === kind || candidate.kind.toLowerCase() === kind
    const cached = this.#served.get(apiVersion)?.find(matchesKind)
    if (cached !== undefined) return cached
    const slash = apiVersion.indexOf('/')
    const groupVersion = { group: apiVersion.slice(0, Math.max(0, slash)), version: apiVersion.slice(slash + 1) }
    const served = yield* discoverVersion(this.#client, groupVersion)
    if (!served.ok) return undefined
    this.#served.set(apiVersion, served.value)
    return served.value.find(matchesKind)
  }

  /** Like `find`, but falls back to any other version that the group serves. */
  *findInGroup(apiVersion: string, kind: string): Flow<Resource | undefined> {
    const exactMatch = yield* this.find(apiVersion, kind)
    const group = apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')))
    if (exactMatch !== undefined || group === '') return exactMatch
    const found = yield* this.#client.call<Group>('GET', `/apis/${encodeURIComponent(group)}`)
    for (const { groupVersion } of found.ok ? (found.value.versions ?? []) : []) {
      const other = yield* this.find(groupVersion, kind)
      if (other !== undefined) return other
    }
    return undefined
  }
}
