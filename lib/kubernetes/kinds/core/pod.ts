// Defines the Pod kind, which runs one or more containers on one node.

import { defaultGates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import { defineKind, keepMetadata, specChanged, statusSubresource } from '../define-kind.js'
import type { Kind, Subresource } from '../kind.js'
import { appArmorWarnings, copyAppArmor } from './convert-app-armor-annotations.js'
import { podCells, podColumns } from './pod-columns.js'
import { defaultPod } from './pod-defaults.js'
import { ephemeralContainersStrategy } from './pod-ephemeral-containers.js'
import { mergeLabelKeys } from './pod-match-label-keys.js'
import { resizeStrategy } from './pod-resize.js'
import { completePodResources, qosClassOf } from './pod-resource-defaults.js'
import type { Pod } from './pod-spec-interfaces.js'
import type { PodStatus } from './pod-status-interfaces.js'
import { validatePodStatusUpdate } from './pod-status-validation.js'
import { validatePodUpdate } from './pod-update-validation.js'
import { validateNewPod, validatePod } from './pod-validation.js'
import { podStatusWarnings, podWarnings } from './pod-warnings.js'

const connectSubresource = (name: string): Subresource => ({ name, kind: 'PodExecOptions', verbs: ['create', 'get'] })

/** If `podIP` and `podIPs` disagree, `podIP` wins, because older clients know only that field. */
function syncPodIps(status: PodStatus): void {
  const first = status.podIPs?.[0]?.ip
  if (status.podIP) {
    if (status.podIP !== first) status.podIPs = [{ ip: status.podIP }]
  } else if (first) status.podIP = first
}

/**
 * A client that does not know `observedGeneration` must not clear it. Conditions of one type are paired in their order.
 */
function keepObservedGenerations(status: PodStatus, old: PodStatus): void {
  if (old.observedGeneration !== undefined) status.observedGeneration ??= old.observedGeneration
  const byType = new Map<string, (number | undefined)[]>()
  for (const { type, observedGeneration } of [...(old.conditions ?? [])].reverse())
    byType.getOrInsert(type, []).push(observedGeneration)
  for (const condition of status.conditions ?? []) {
    const before = byType.get(condition.type)?.pop()
    if (before !== undefined) condition.observedGeneration ??= before
  }
}

/**
 * Preserves `resourceClaimStatuses` and `extendedResourceClaimStatus` if a client omits them. A client can still clear
 * `resourceClaimStatuses` by sending an empty list.
 */
function keepClaims(status: PodStatus, old: PodStatus): void {
  for (const name of ['resourceClaimStatuses', 'extendedResourceClaimStatus'] as (keyof PodStatus)[])
    if (status[name] === undefined && old[name] !== undefined) Object.assign(status, { [name]: old[name] })
}

export const podKind: Kind<Pod> = defineKind<Pod>({
  ...names.pods,
  subresources: [
    { ...connectSubresource('attach'), kind: 'PodAttachOptions' },
    { name: 'binding', kind: 'Binding', verbs: ['create'] },
    { name: 'ephemeralcontainers', kind: 'Pod', verbs: ['get', 'patch', 'update'], part: ephemeralContainersStrategy },
    { name: 'eviction', kind: 'Eviction', group: 'policy', version: 'v1', verbs: ['create'] },
    connectSubresource('exec'),
    { name: 'log', kind: 'Pod', verbs: ['get'] },
    { ...connectSubresource('portforward'), kind: 'PodPortForwardOptions' },
    { name: 'proxy', kind: 'PodProxyOptions', verbs: ['create', 'delete', 'get', 'patch', 'update'] },
    { name: 'resize', kind: 'Pod', verbs: ['get', 'patch', 'update'], part: resizeStrategy },
    statusSubresource('Pod')
  ],
  returnsDeletedObject: true,
  statusResetFields: { 'f:spec': {}, 'f:metadata': { 'f:deletionTimestamp': {}, 'f:ownerReferences': {} } },
  defaults: (pod, gates) => {
    defaultPod(pod, gates)
    pod.status ??= {}
    syncPodIps(pod.status)
  },
  prepareForCreate: (pod, gates = defaultGates) => {
    mergeLabelKeys(pod)
    copyAppArmor(pod)
    if (gates.has('PodLevelResourcesFixDefaulting')) completePodResources(pod.spec)
    const clientQosClass = gates.has('PodQualityAlwaysComputed') ? undefined : pod.status?.qosClass
    pod.status = { phase: 'Pending', qosClass: clientQosClass || qosClassOf(pod.spec, gates) }
    if ((pod.spec.schedulingGates ?? []).length > 0) {
      pod.status.conditions = [
        {
          type: 'PodScheduled',
          status: 'False',
          reason: 'SchedulingGated',
          message: 'Scheduling is blocked due to non-empty scheduling gates',
          ...(pod.metadata.creationTimestamp === undefined
            ? {}
            : { lastTransitionTime: pod.metadata.creationTimestamp })
        }
      ]
    }
  },
  prepareForUpdate: (pod, old, gates) => {
    if (old.spec.resources !== undefined && gates?.has('PodLevelResourcesFixDefaulting'))
      pod.spec.resources ??= old.spec.resources
    pod.status = old.status ?? {}
  },
  prepareForStatusUpdate: (pod, old, _nowMs, gates) => {
    pod.spec = old.spec
    // The QoS class is set on create. As in upstream, it is preserved if a kubelet omits it.
    const qosClass = pod.status?.qosClass || old.status?.qosClass
    if (qosClass !== undefined) pod.status = { ...pod.status, qosClass: qosClass }
    if (gates?.has('PodStatusKeepsClaims')) keepClaims(pod.status ?? {}, old.status ?? {})
    if (pod.status?.resourceClaimStatuses?.length === 0) delete pod.status.resourceClaimStatuses
    keepObservedGenerations(pod.status ?? {}, old.status ?? {})
    keepMetadata(pod, old, ['ownerReferences', 'deletionTimestamp'])
  },
  generationChanged: specChanged,
  validate: validatePod,
  validateNew: validateNewPod,
  validateUpdate: validatePodUpdate,
  validateStatusUpdate: validatePodStatusUpdate,
  warnings: podWarnings,
  warningsBeforeCreate: appArmorWarnings,
  statusWarnings: podStatusWarnings,
  selectableFields: [
    'spec.nodeName',
    'spec.restartPolicy',
    'spec.schedulerName',
    'spec.serviceAccountName',
    'spec.hostNetwork',
    'status.phase',
    'status.podIP',
    'status.podIPs',
    'status.nominatedNodeName'
  ],
  fields: pod => ({
    'spec.nodeName': pod.spec.nodeName ?? '',
    'spec.restartPolicy': pod.spec.restartPolicy ?? '',
    'spec.schedulerName': pod.spec.schedulerName ?? '',
    'spec.serviceAccountName': pod.spec.serviceAccountName ?? '',
    'spec.hostNetwork': String(pod.spec.hostNetwork ?? false),
    'status.phase': pod.status?.phase ?? '',
    'status.podIP': pod.status?.podIPs?.[0]?.ip ?? pod.status?.podIP ?? '',
    'status.nominatedNodeName': pod.status?.nominatedNodeName ?? ''
  }),
  columns: podColumns,
  cells: podCells,
  graceSeconds: (pod, requestedSeconds) => {
    if (!pod.spec.nodeName || pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed') return 0
    const seconds = requestedSeconds ?? pod.spec.terminationGracePeriodSeconds ?? 0
    return seconds < 0 ? 1 : seconds // Upstream treats a negative grace period as one second.
  }
})
