// Suggests the current targets that a kind of fault accepts. A user can also type any other that the command accepts.

import type { FaultKind } from '../../../faults/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { isOutsideCluster, machineOf } from '../../../observability/history/story/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { canBeFlooded, podTargetOf, serviceTargetOf } from './active-faults.js'
import { machineListAt } from './machine-list.js'
import { groupTargetsOf } from './node-groups.js'

const suggestionsMax = 300
const apiClients = ['controller-manager', 'scheduler', 'kubelet', 'kube-proxy']

export function suggestTargets(history: ClusterHistory, kind: FaultKind): string[] {
  return [...new Set(candidatesOf(history, kind))].slice(0, suggestionsMax)
}

function candidatesOf(history: ClusterHistory, { name, targetType, takesControlPlane, random }: FaultKind): string[] {
  const us = history.untilUs
  const actors = history
    .actorsAt(us)
    .filter(
      ({ address, actor }) => !isOutsideCluster(machineOf(address)) && actor !== 'container' && actor !== 'supervisor'
    )
  const addresses = actors.map(({ address }) => address)
  const addressesOf = (roles: readonly string[]): string[] =>
    actors.filter(({ actor }) => roles.includes(actor)).map(({ address }) => address)
  const machines = (random?.role === undefined ? addresses : addressesOf([random.role])).map(machineOf)
  const leader = addressesOf(['store']).length > 0 ? ['store:leader'] : []
  const podsWhere = (isSuitable: (pod: TracedObject) => boolean): string[] =>
    history.objectsAt(us, 'pods/').filter(isSuitable).map(podTargetOf)
  const pods = podsWhere(() => true)
  // A fault of one role, such as that of a store member's disk, cannot hit a group of nodes.
  const groups = random?.role === undefined ? groupTargetsOf(machineListAt(history, us).workers) : []
  if (name === 'terminate')
    return history
      .objectsAt(us, 'minions/')
      .filter(isCloudInstance)
      .map(({ metadata }) => metadata.name)
  if (name === 'fail-probe') return podsWhere(hasProbe)
  switch (targetType) {
    case 'server': {
      const servers = addressesOf(['apiserver'])
      const services = history.objectsAt(us, 'services/specs/').filter(canBeFlooded).map(serviceTargetOf)
      return [servers.length === 1 ? 'apiserver' : '*/apiserver', ...servers, ...services]
    }
    case 'component':
      return [...leader, ...addressesOf(random?.roles ?? [])]
    case 'node':
      return [...groups, ...(takesControlPlane === true ? machines : addressesOf(['kubelet']).map(machineOf))]
    case 'machine':
      return [...leader, ...groups, ...machines]
    case 'link':
      return [...leader, ...groups, ...machines, ...podsWhere(({ spec }) => spec?.hostNetwork !== true)]
    case 'pod or machine':
      return [...leader, ...machines, ...podsWhere(pod => hasFaultyVolume(history, pod))]
    case 'pod':
    case 'future pod':
      return pods
    case 'part or nothing':
      return [...addressesOf(apiClients), ...addresses.filter(address => address.endsWith('-controller')), ...machines]
    case 'part':
    case 'part or pod': {
      const dns = history.objectAt('services/specs/kube-system/kube-dns', us) ? ['dns'] : []
      return [...leader, ...groups, ...machines, ...addresses, ...dns, ...pods]
    }
    case 'rule':
      return []
  }
}

/** The nodes of an export have zones and the provider IDs of a real cloud. */
const isCloudInstance = ({ spec }: TracedObject): boolean => String(spec?.providerID).startsWith('kabuki://')

const hasProbe = ({ spec }: TracedObject): boolean =>
  (spec?.containers ?? []).some((container: object) => Object.keys(container).some(field => field.endsWith('Probe')))

interface Volume {
  readonly persistentVolumeClaim?: { readonly claimName: string }
}

function hasFaultyVolume(history: ClusterHistory, { metadata, spec }: TracedObject): boolean {
  return (spec?.volumes ?? []).some(({ persistentVolumeClaim: claim }: Volume) => {
    const key = `persistentvolumeclaims/${metadata.namespace}/${claim?.claimName}`
    return claim !== undefined && history.objectAt(key, history.untilUs)?.spec?.storageClassName === 'faulty'
  })
}
