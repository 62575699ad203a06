// Builds the discovery documents, which list the server's groups, versions, resources and verbs, in upstream's legacy
// and aggregated formats.
//
// The documents list only what is actually served, so unimplemented subresources are omitted.

import { encodeBase64, sha256 } from '../../../runtime/std/index.js'
import { apiVersionOf, type Kind, type Subresource } from '../../kinds/index.js'
import type { Aggregating } from '../aggregation/forwarding.js'
import { type MediaType, parseAccept } from '../request/negotiation.js'
import { handlerOf } from '../subresources/handlers.js'
import { type VirtualResource, verbsOf } from '../virtual/virtual-resources.js'

export interface Discovery extends Aggregating {
  readonly virtuals: readonly VirtualResource[]
}

const aggregated = { g: 'apidiscovery.k8s.io', v: 'v2', as: 'APIGroupDiscoveryList' }
export const aggregatedType = `application/json;g=${aggregated.g};v=${aggregated.v};as=${aggregated.as}`

export function wantsAggregated(accept: string | undefined): boolean {
  if (accept === undefined || !accept.includes(aggregated.as)) return false
  const first = parseAccept(accept).find(({ type }) => ['application/json', '*/*', 'application/*'].includes(type))
  return first !== undefined && isAggregated(first)
}

const isAggregated = ({ parameters }: MediaType): boolean =>
  parameters.as === aggregated.as && parameters.g === aggregated.g && parameters.v === aggregated.v

/** Returns the aggregated discovery document for `/api` if `core` is true, or else for `/apis`. */
export function aggregatedDiscovery(discovery: Discovery, core: boolean): object {
  const groups = groupsOf(discovery).filter(group => (group === '') === core)
  const items = groups.map(group => ({
    metadata: core ? { creationTimestamp: null } : { name: group, creationTimestamp: null },
    versions: versionsOf(discovery, group).map(version => discoveredVersion(discovery, group, version))
  }))
  return { kind: 'APIGroupDiscoveryList', apiVersion: 'apidiscovery.k8s.io/v2', metadata: {}, items }
}

function discoveredVersion(discovery: Discovery, group: string, version: string): object {
  const remote = discovery.remotes.serving(`/apis/${group}/${version}`)
  if (remote !== undefined) {
    const { resources, isCurrent } = discovery.remotes.heard(remote)
    return { version, freshness: isCurrent ? 'Current' : 'Stale', ...(resources !== undefined && { resources }) }
  }
  const virtuals = virtualOf(discovery, group, version).map(one => ({
    resource: one.plural,
    responseKind: responseKindOf({ kind: one.kind }),
    scope: one.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: one.singular,
    verbs: verbsOf(one)
  }))
  const resources = [...virtuals, ...kindsOf(discovery, group, version).map(discoveredKind)]
  return { version, freshness: 'Current', resources: resources.sort((a, b) => (a.resource < b.resource ? -1 : 1)) }
}

function discoveredKind(kind: Kind): { readonly resource: string; readonly [name: string]: unknown } {
  const subresources = servedOf(kind).map(subresource => ({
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

export const servedOf = (kind: Kind): readonly Subresource[] => kind.subresources.filter(one => handlerOf(kind, one) !== undefined)

/** As upstream, an empty group and version stand for the group and version of the enclosing entry. */
const responseKindOf = ({ group = '', version = '', kind }: Pick<Subresource, 'group' | 'version' | 'kind'>): object => ({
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
export const groupList = (discovery: Discovery): object => ({
  kind: 'APIGroupList',
  apiVersion: 'v1',
  groups: groupsOf(discovery)
    .filter(group => group !== '')
    .map(group => groupOf(discovery, group))
})

/** Returns the paths of all named groups and their versions, such as `/apis/apps` and `/apis/apps/v1`. */
export const groupPaths = (discovery: Discovery): string[] =>
  groupsOf(discovery)
    .filter(group => group !== '')
    .flatMap(group => [`/apis/${group}`, ...versionsOf(discovery, group).map(version => `/apis/${group}/${version}`)])

/** Returns the document for a group path such as `/apis/apps`, or undefined if the group does not exist. */
export function groupDocument(discovery: Discovery, group: string): object | undefined {
  if (group === '' || !groupsOf(discovery).includes(group)) return undefined
  return { kind: 'APIGroup', apiVersion: 'v1', ...groupOf(discovery, group) }
}

function groupOf(discovery: Discovery, name: string): object {
  const versions = versionsOf(discovery, name).map(version => ({ groupVersion: `${name}/${version}`, version }))
  return { name, versions, preferredVersion: versions[0] }
}

/** Returns the document for a path such as `/api/v1` or `/apis/apps/v1`, or undefined if the version does not exist. */
export function resourceList(discovery: Discovery, group: string, version: string): object | undefined {
  if (!versionsOf(discovery, group).includes(version)) return undefined
  const entries = kindsOf(discovery, group, version).flatMap(kind => [
    {
      name: kind.plural,
      singularName: kind.singular,
      namespaced: kind.namespaced,
      kind: kind.kind,
      verbs: kind.verbs,
      ...(kind.shortNames.length === 0 ? {} : { shortNames: kind.shortNames }),
      ...(kind.categories.length === 0 ? {} : { categories: kind.categories }),
      // A kind that cannot be created is never stored, so it has no storage version.
      ...(kind.verbs.includes('create') ? { storageVersionHash: storageVersionHash(discovery.catalogue.of(kind).stored) } : {})
    },
    ...servedOf(kind).map(subresource => ({
      name: `${kind.plural}/${subresource.name}`,
      singularName: '',
      namespaced: kind.namespaced,
      ...(subresource.group === undefined ? {} : { group: subresource.group, version: subresource.version }),
      kind: subresource.kind,
      verbs: subresource.verbs
    }))
  ])
  const virtuals = virtualOf(discovery, group, version).map(one => ({
    name: one.plural,
    singularName: one.singular,
    namespaced: one.namespaced,
    kind: one.kind,
    verbs: verbsOf(one)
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

const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1)

/** Hashes the stored group, version and kind, as upstream does in endpoints/discovery/storageversionhash.go. */
function storageVersionHash({ group, version, kind }: Kind): string {
  const digest = sha256(`${group}/${version}/${kind}`)
  return encodeBase64(digest.subarray(0, hashBytes))
}

const hashBytes = 8

/** Returns the groups in the order in which clients should search them. As upstream, they are sorted by APIService priority. */
function groupsOf(discovery: Discovery): string[] {
  const { catalogue, remotes, virtuals } = discovery
  const all = new Set([...catalogue.groups, ...virtuals.map(one => one.group), ...[...remotes.all].map(one => one.group)])
  const ranked = [...all].map(group => ({
    group,
    rank: Math.max(...servedVersions(discovery, group).map(version => remotes.order(group, version).group))
  }))
  return ranked.sort((a, b) => b.rank - a.rank || (a.group < b.group ? -1 : 1)).map(({ group }) => group)
}

function versionsOf(discovery: Discovery, group: string): string[] {
  const rank = (version: string): number => discovery.remotes.order(group, version).version
  return servedVersions(discovery, group).sort((a, b) => rank(b) - rank(a))
}

function servedVersions({ catalogue, remotes, virtuals }: Discovery, group: string): string[] {
  const others = [...virtuals, ...remotes.all].filter(one => one.group === group).map(one => one.version)
  return [...new Set([...(catalogue.versions(group) ?? []), ...others])]
}

const kindsOf = ({ catalogue }: Discovery, group: string, version: string): Kind[] =>
  catalogue.all.map(({ kind }) => kind).filter(kind => kind.group === group && kind.version === version)

const virtualOf = ({ virtuals }: Discovery, group: string, version: string): VirtualResource[] =>
  virtuals.filter(one => one.group === group && one.version === version)
