// Discovery: the kinds an API serves now, each in the most preferred version that has it; and which of them a reference means.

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
  /** Groups that could not be asked: what they serve is not known. */
  readonly failures: readonly Failure[]
}

interface Failure {
  /** Undefined: the list of groups could not be read, so any but the core group may be missing. */
  readonly group: string | undefined
  readonly text: string // `metrics.k8s.io/v1beta1: the server is currently unable to handle the request`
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

/** The server of a group may hang, and the other groups are asked after it. */
const groupTimeoutMs = 5_000

/** Subresources are left out. `isWanted`: which groups are asked. */
export function* discover(client: ApiClient, isWanted: (group: string) => boolean = () => true): Flow<Discovery> {
  const resources = new Map<string, Discovered>()
  const failures: Failure[] = []
  const wanted: GroupVersion[] = [{ group: '', version: 'v1' }]
  const groups = yield* client.call<GroupList>('GET', '/apis')
  if (!groups.ok) failures.push({ group: undefined, text: `/apis: ${groups.error.message}` })
  for (const { name, preferredVersion, versions = [] } of groups.ok ? (groups.value.groups ?? []) : []) {
    // Definitions share a group without sharing its versions: a kind need not be in the preferred one.
    const inOrder = new Set([preferredVersion ?? [], versions].flat().map(({ version }) => version))
    for (const version of inOrder) wanted.push({ group: name, version })
  }
  for (const one of wanted.filter(({ group }) => isWanted(group))) {
    const served = yield* discoverVersion(client, one)
    for (const resource of served.ok ? served.value : []) {
      if (!resources.has(groupResource(resource))) resources.set(groupResource(resource), resource)
    }
    // A version that is gone since the groups were listed serves nothing.
    if (!served.ok && served.error.code !== 404) failures.push({ group: one.group, text: `${apiVersionOf(one)}: ${served.error.message}` })
  }
  return { resources: [...resources.values()], failures }
}

/** Whether that group may serve more than discovery found. */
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

/** What the garbage collector looks after: all that can be listed, watched and deleted, but events, which own nothing, and kabuki's own objects, which have no owners. */
export const isCollectable = ({ group, plural, verbs }: Discovered): boolean =>
  ['list', 'watch', 'delete'].every(verb => verbs.includes(verb)) &&
  group !== ownGroup &&
  !(plural === 'events' && (group === '' || group === 'events.k8s.io'))

/** Whether both are read at the same path, and hold the same kind. */
const isSameResource = (one: Resource, other: Resource): boolean =>
  one.plural === other.plural &&
  one.group === other.group &&
  one.version === other.version &&
  one.kind === other.kind &&
  one.namespaced === other.namespaced

/** Whether that resource is served no more as it was. */
export function isGone(discovery: Discovery, resource: Resource): boolean {
  return !isInDoubt(discovery, resource.group) && !discovery.resources.some(one => isSameResource(one, resource))
}

/**
 * From the apiVersion and kind of a reference to the resource, as upstream's RESTMapper: a version counts only if it is served. What is not known is
 * asked for each time, since kinds come while the cluster runs.
 */
export class KindMap {
  readonly #client: ApiClient
  #served = new Map<string, readonly Discovered[]>() // By apiVersion.

  constructor(client: ApiClient) {
    this.#client = client
  }

  /** What discovery found; what was known before is forgotten, but for the groups that could not be asked. */
  learn(discovery: Discovery): void {
    const served = new Map<string, Discovered[]>()
    for (const resource of discovery.resources) {
      const apiVersion = apiVersionOf(resource)
      addTo(served, apiVersion, resource)
    }
    const kept = [...this.#served].filter(([, [first]]) => first !== undefined && isInDoubt(discovery, first.group))
    this.#served = new Map([...kept, ...served])
  }

  /** Undefined: it is not served, or nobody could say. */
  *find(apiVersion: string, kind: string): Flow<Resource | undefined> {
    // As upstream, whose mapper knows the name in lower case, too.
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

  /** The version named only says which is liked best: any that the group serves will do. */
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
