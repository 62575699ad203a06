// Lists the nodes that run outside this process, from their Node and Pod objects.

import { hasBuiltInKubelet, isKabukiNodeName, memberOf } from '../names/index.js'
import { findCondition } from '../object/index.js'
import type { ClusterStatus, ExternalNodeLine } from './cluster-status.js'
import type { StoredObject } from './ownership-tree.js'

/** Excludes Node objects left over from this process's own nodes. */
export function externalNodesOf(
  { machines }: Pick<ClusterStatus, 'machines'>,
  objects: readonly StoredObject[]
): ExternalNodeLine[] {
  const members = new Set(machines.filter(({ name }) => name !== 'root').map(({ name }) => memberOf(name)))
  const ownNames = new Set(machines.map(({ name }) => name))
  const pods = new Map<string, number>()
  for (const { object } of objects) {
    if (object?.kind !== 'Pod' || ['Succeeded', 'Failed'].includes(object.status?.phase)) continue
    pods.set(object.spec?.nodeName, (pods.get(object.spec?.nodeName) ?? 0) + 1)
  }
  return objects.flatMap(({ object }) => {
    if (object?.kind !== 'Node') return []
    const { name } = object.metadata
    if (ownNames.has(name) || (hasBuiltInKubelet(object) && members.has(memberOf(name)))) return []
    const { conditions = [], addresses = [], nodeInfo = {} } = object.status ?? {}
    return {
      name,
      isReady: findCondition(conditions, 'Ready')?.status === 'True',
      isOfKabuki: isKabukiNodeName(name),
      address: addresses.find(({ type }: { readonly type: string }) => type.endsWith('IP'))?.address ?? '',
      kubeletVersion: nodeInfo.kubeletVersion ?? '',
      containerRuntime: nodeInfo.containerRuntimeVersion ?? '',
      pods: pods.get(name) ?? 0
    }
  })
}
