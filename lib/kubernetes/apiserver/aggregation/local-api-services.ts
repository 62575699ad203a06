// Builds an APIService for each group version that this server serves itself, as kube-aggregator's autoregistration
// does. Their priorities determine the order of groups in discovery (pkg/controlplane/apiserver/aggregator.go).

import { getOwn } from '../../../runtime/std/index.js'
import type { ApiService } from '../../kinds/index.js'

export const autoManagedLabel = 'kube-aggregator.kubernetes.io/automanaged'
/** Label value for APIServices that are added while the server runs and may be removed again. */
export const manageContinuously = 'true'
const manageOnStart = 'onstart'

const priorities: Readonly<Record<string, number>> = {
  'apiregistration.k8s.io': 20_001, // This group has no APIService, and is listed before all others.
  '': 18_000,
  apps: 17_800,
  'events.k8s.io': 17_750,
  'authentication.k8s.io': 17_700,
  'authorization.k8s.io': 17_600,
  autoscaling: 17_500,
  batch: 17_400,
  'certificates.k8s.io': 17_300,
  'networking.k8s.io': 17_200,
  policy: 17_100,
  'rbac.authorization.k8s.io': 17_000,
  'storage.k8s.io': 16_800,
  'apiextensions.k8s.io': 16_700,
  'admissionregistration.k8s.io': 16_700,
  'scheduling.k8s.io': 16_600,
  'coordination.k8s.io': 16_500,
  'node.k8s.io': 16_300,
  'discovery.k8s.io': 16_200,
  'resource.k8s.io': 16_200,
  'flowcontrol.apiserver.k8s.io': 16_100,
  'storagemigration.k8s.io': 15_800
}
const customPriority = 1_000
const customVersionPriority = 100
const versionPriorities: Readonly<Record<string, number>> = {
  v1: 1,
  'autoscaling/v2': 30,
  'flowcontrol.apiserver.k8s.io/v1': 21,
  'resource.k8s.io/v1': 21
}
const versionPriority = 15

/** Discovery lists groups and versions with a higher priority first. */
export interface DiscoveryPriority {
  readonly group: number
  readonly version: number
}

export function priorityOf(group: string, version: string, isCustom: boolean): DiscoveryPriority {
  if (isCustom) return { group: customPriority, version: customVersionPriority }
  const name = group === '' ? version : `${group}/${version}`
  return {
    group: getOwn(priorities, group) ?? customPriority,
    version: getOwn(versionPriorities, name) ?? versionPriority
  }
}

/**
 * Whether the group is one of the built-in groups in `priorities`. A group such as metrics.k8s.io has its own server,
 * and its APIService is installed with that server.
 */
export const hasLocalService = (group: string): boolean => getOwn(priorities, group) !== undefined

export function localService(group: string, version: string, isCustom: boolean, now: string): ApiService {
  const priority = priorityOf(group, version, isCustom)
  const available = {
    type: 'Available',
    status: 'True',
    reason: 'Local',
    message: 'Local APIServices are always available'
  }
  return {
    apiVersion: 'apiregistration.k8s.io/v1',
    kind: 'APIService',
    metadata: {
      name: `${version}.${group}`,
      labels: { [autoManagedLabel]: isCustom ? manageContinuously : manageOnStart }
    },
    spec: {
      ...(group === '' ? {} : { group }),
      version,
      groupPriorityMinimum: priority.group,
      versionPriority: priority.version
    },
    status: { conditions: [{ ...available, lastTransitionTime: now }] }
  }
}
