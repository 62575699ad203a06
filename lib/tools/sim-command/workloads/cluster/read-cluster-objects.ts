// Reads from the API all the objects that must reach their desired state.

import { type ApiClient, type Resource, resources } from '../../../../kubernetes/client/index.js'
import type { ApiObject } from '../../../../kubernetes/object/index.js'
import type { Flow } from '../../../../runtime/actor/index.js'
import type { ClusterState } from './convergence.js'
import { type PolicyState, policyResources, type UserCustomKind } from './crds-quotas-and-roles.js'
import { managedKinds } from './managed-kinds/index.js'
import type { ClusterHistory } from './store-change-history.js'

export const apiTimeoutMs = 5_000

const listedResources = {
  nodes: resources.nodes,
  deployments: resources.deployments,
  replicaSets: resources.replicaSets,
  pods: resources.pods,
  volumes: resources.persistentVolumes,
  services: resources.services,
  slices: resources.endpointSlices,
  endpoints: resources.endpoints,
  configMaps: resources.configMaps,
  dependents: resources.secrets,
  ...policyResources
}

/** Returns the cluster's state, or an error message if a list request fails. */
export function* readClusterState(
  client: ApiClient,
  namespace: string,
  userKinds: readonly UserCustomKind[],
  history: ClusterHistory
): Flow<(ClusterState & PolicyState) | string> {
  const lists: Record<string, readonly ApiObject[]> = {}
  for (const [name, resource] of Object.entries(listedResources)) {
    const scope = resource.namespaced && name !== 'dependents' ? { namespace } : {}
    const list = yield* client.list(resource as Resource, { ...scope, timeoutMs: apiTimeoutMs })
    if (!list.ok) return `${name}: ${list.error.reason} ${list.error.message}`
    lists[name] = list.value.items
  }
  const kept: (readonly ApiObject[])[] = []
  for (const { resource } of managedKinds) {
    const list = yield* client.list(resource, { namespace, timeoutMs: apiTimeoutMs })
    if (!list.ok) return `${resource.plural}: ${list.error.reason} ${list.error.message}`
    kept.push(list.value.items.map(object => ({ ...object, kind: resource.kind })))
  }
  const kinds: PolicyState['kinds'][number][] = []
  for (const { resource, definition } of userKinds) {
    const list = yield* client.list(resource, { namespace, timeoutMs: apiTimeoutMs })
    if (!list.ok && list.error.code !== 404) return `${definition}: ${list.error.reason} ${list.error.message}`
    kinds.push({ definition, isServed: list.ok, stored: history.currentRevisions(resource.plural).size })
  }
  const secrets = (lists.dependents ?? []).filter(({ metadata }) => metadata.namespace === namespace).length
  return { ...lists, kept, kinds, secrets } as unknown as ClusterState & PolicyState
}
