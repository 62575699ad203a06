// Builds the discovery documents, which list the server's groups, versions, resources and verbs, in upstream's legacy
// and aggregated formats.
//
// The documents list only what is actually served, so unimplemented subresources are omitted.

import { memoizeByObject, sha256 } from '../../../runtime/std/index.js'
import { apiVersionOf, type Kind, type Subresource } from '../../kinds/index.js'
import type { AggregationContext } from '../aggregation/proxy.js'
import { type MediaType, parseAccept } from '../request/content-negotiation.js'
import { subresourceHandlerOf } from '../subresources/handlers.js'
import { type VirtualResource, verbsOf } from '../virtual/virtual-resources.js'

export interface DiscoveryContext extends AggregationContext {
  readonly virtuals: readonly VirtualResource[]
}

const aggregated = { g: 'apidiscovery.k8s.io', v: 'v2', as: 'APIGroupDiscoveryList' }
export const aggregatedDiscoveryContentType = `application/json;g=${aggregated.g};v=${aggregated.v};as=${aggregated.as}`

export function wantsAggregated(accept: string | undefined): boolean {
  if (accept === undefined || !accept.includes(aggregated.as)) return false
  const first = parseAccept(accept).find(({ type }) => ['application/json', '*/*', 'application/*'].includes(type))
  return first !== undefined && isAggregated(first)
}

const isAggregated = ({ parameters }: MediaType): boolean =>
  parameters.as === aggregated.as && parameters.g === aggregated.g && parameters.v === aggregated.v

/** Returns the aggregated discovery document for `/api` if `core` is true, or else for `/apis`. */
export function aggregatedDiscovery(discovery: DiscoveryContext, core: boolean): object {
  const groups = groupsOf(discovery).filter(group => (group === '') === core)
  const items = groups.map(group => ({
    metadata: core ? { creationTimestamp: null } : { name: group, creationTimestamp: null },
    versions: versionsOf(discovery, group).map(version => aggregatedVersionEntry(discovery, group, version))
  }))
  return { kind: 'APIGroupDiscoveryList', apiVersion: 'apidiscovery.k8s.io/v2', metadata: {}, items }
}

function aggregatedVersionEntry(discovery: DiscoveryContext, group: string, version: string): object {
  const remote = discovery.remotes.findForPath(`/apis/${group}/${version}`)
  if (remote !== undefined) {
    const { resources, isCurrent } = discovery.remotes.discoveryOf(remote)
    return { version, freshness: isCurrent ? 'Current' : 'Stale', ...(resources !== undefined && { resources }) }
  }
  const virtuals = virtualResourcesOf(discovery, group, version).map(virtual => ({
    resource: virtual.plural,
    responseKind: responseKindOf({ kind: virtual.kind }),
    scope: virtual.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: virtual.singular,
    verbs: verbsOf(virtual)
  }))
  const resources = [...virtuals, ...discovery.catalogue.kindsOf(group, version).map(aggregatedResourceEntry)]
  return { version, freshness: 'Current', resources: resources.sort((a, b) => (a.resource < b.resource ? -1 : 1)) }
}

function aggregatedResourceEntry(kind: Kind): { readonly resource: string; readonly [name: string]: unknown } {
  const subresources = servedSubresources(kind).map(subresource => ({
    subresource: subresource.name,
    responseKind: responseKindOf(subresource),
    verbs: subresource.verbs
  }))
  return {
    resource: kind.plural,
    responseKind: responseKindOf({ kind: kind.kind }),
    scope: kind.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: kind.singular,
    verbs: kind.verbs,
    ...(kind.shortNames.length === 0 ? {} : { shortNames: kind.shortNames }),
    ...(kind.categories.length === 0 ? {} : { categories: kind.categories }),
    ...(subresources.length === 0 ? {} : { subresources })
  }
}

export const servedSubresources = (kind: Kind): readonly Subresource[] =>
  kind.subresources.filter(subresource => subresourceHandlerOf(kind, subresource) !== undefined)

/** As upstream, an empty group and version stand for the group and version of the enclosing entry. */
const responseKindOf = ({
  group = '',
  version = '',
  kind
}: Pick<Subresource, 'group' | 'version' | 'kind'>): object => ({
  group,
  version,
  kind
})

/** Returns the document served at `/api`. */
export const coreVersions = (): object => ({
  kind: 'APIVersions',
  versions: ['v1'],
  serverAddressByClientCIDRs: [{ clientCIDR: '0.0.0.0/0', serverAddress: '127.0.0.1:6443' }]
})

/** Returns the document served at `/apis`. */
export const groupList = (discovery: DiscoveryContext): object => ({
  kind: 'APIGroupList',
  apiVersion: 'v1',
  groups: groupsOf(discovery)
    .filter(group => group !== '')
    .map(group => groupOf(discovery, group))
})

/** Returns the paths of all named groups and their versions, such as `/apis/apps` and `/apis/apps/v1`. */
export const groupPaths = (discovery: DiscoveryContext): string[] =>
  groupsOf(discovery)
    .filter(group => group !== '')
    .flatMap(group => [`/apis/${group}`, ...versionsOf(discovery, group).map(version => `/apis/${group}/${version}`)])

/** Returns the document for a group path such as `/apis/apps`, or undefined if the group does not exist. */
export function groupDocument(discovery: DiscoveryContext, group: string): object | undefined {
  if (group === '' || !groupsOf(discovery).includes(group)) return undefined
  return { kind: 'APIGroup', apiVersion: 'v1', ...groupOf(discovery, group) }
}

function groupOf(discovery: DiscoveryContext, name: string): object {
  const versions = versionsOf(discovery, name).map(version => ({ groupVersion: `${name}/${version}`, version }))
  return { name, versions, preferredVersion: versions[0] }
}

/** Returns the document for a path such as `/api/v1` or `/apis/apps/v1`, or undefined if the version does not exist. */
export function resourceList(discovery: DiscoveryContext, group: string, version: string): object | undefined {
  if (!versionsOf(discovery, group).includes(version)) return undefined
  const entries = discovery.catalogue.kindsOf(group, version).flatMap(resourceListEntriesOf)
  const virtuals = virtualResourcesOf(discovery, group, version).map(virtual => ({
    name: virtual.plural,
    singularName: virtual.singular,
    namespaced: virtual.namespaced,
    kind: virtual.kind,
    verbs: verbsOf(virtual)
  }))
  const groupVersion = apiVersionOf({ group, version })
  // Upstream omits `apiVersion` from the resource list of the core group.
  return {
    kind: 'APIResourceList',
    ...(group !== '' && { apiVersion: 'v1' }),
    groupVersion,
    resources: [...virtuals, ...entries].sort(byName)
  }
}

/** Returns the entries of a kind and its subresources. They are computed once, because each includes a SHA-256 hash. */
const resourceListEntriesOf = memoizeByObject(
  (kind: Kind): readonly { readonly name: string; readonly [field: string]: unknown }[] => [
    {
      name: kind.plural,
      singularName: kind.singular,
      namespaced: kind.namespaced,
      kind: kind.kind,
      verbs: kind.verbs,
      ...(kind.shortNames.length === 0 ? {} : { shortNames: kind.shortNames }),
      ...(kind.categories.length === 0 ? {} : { categories: kind.categories }),
      // A kind that cannot be created is never stored, so it has no storage version.
      ...(kind.verbs.includes('create') ? { storageVersionHash: storageVersionHash(kind.viewOf?.kind ?? kind) } : {})
    },
    ...servedSubresources(kind).map(subresource => ({
      name: `${kind.plural}/${subresource.name}`,
      singularName: '',
      namespaced: kind.namespaced,
      ...(subresource.group === undefined ? {} : { group: subresource.group, version: subresource.version }),
      kind: subresource.kind,
      verbs: subresource.verbs
    }))
  ]
)

const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1)

/** Hashes the stored group, version and kind, as upstream does in endpoints/discovery/storageversionhash.go. */
function storageVersionHash({ group, version, kind }: Kind): string {
  const digest = sha256(`${group}/${version}/${kind}`)
  return digest.subarray(0, hashBytes).toBase64()
}

const hashBytes = 8

/**
 * Returns the groups in the order in which clients should search them. As upstream, they are sorted by APIService
 * priority.
 */
function groupsOf(discovery: DiscoveryContext): string[] {
  const { catalogue, remotes, virtuals } = discovery
  const all = new Set([
    ...catalogue.groups,
    ...virtuals.map(api => api.group),
    ...[...remotes.all].map(api => api.group)
  ])
  const ranked = [...all].map(group => ({
    group,
    rank: Math.max(...servedVersions(discovery, group).map(version => remotes.priorityOf(group, version).group))
  }))
  return ranked.sort((a, b) => b.rank - a.rank || (a.group < b.group ? -1 : 1)).map(({ group }) => group)
}

function versionsOf(discovery: DiscoveryContext, group: string): string[] {
  const rank = (version: string): number => discovery.remotes.priorityOf(group, version).version
  return servedVersions(discovery, group).sort((a, b) => rank(b) - rank(a))
}

function servedVersions({ catalogue, remotes, virtuals }: DiscoveryContext, group: string): string[] {
  const others = [...virtuals, ...remotes.all].filter(api => api.group === group).map(api => api.version)
  return [...new Set([...(catalogue.versions(group) ?? []), ...others])]
}

const virtualResourcesOf = ({ virtuals }: DiscoveryContext, group: string, version: string): VirtualResource[] =>
  virtuals.filter(virtual => virtual.group === group && virtual.version === version)
