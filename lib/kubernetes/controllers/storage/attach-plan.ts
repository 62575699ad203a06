// Decides to which nodes a volume must be attached and from which it can be detached. This is a pure version of
// upstream's attach/detach reconciler.

import type { Node, PersistentVolume, Pod, VolumeAttachment } from '../../kinds/index.js'
import { findCondition, parseTime } from '../../object/index.js'
import { attachmentName, uniqueVolumeName } from '../../volumes/index.js'

export interface AttachPlanInput {
  readonly volume: PersistentVolume
  /** The pods that use the volume and have not terminated. */
  readonly pods: readonly Pod[]
  /** All VolumeAttachments of the volume. */
  readonly attachments: readonly VolumeAttachment[]
  readonly node: (name: string) => Node | undefined
  readonly nowMs: number
}

export interface AttachPlan {
  readonly attach: readonly { readonly name: string; readonly node: string }[]
  readonly detach: readonly VolumeAttachment[]
  /** The pods that cannot use the volume because it is attached to another node, each with an error message. */
  readonly blockedPods: readonly { readonly pod: Pod; readonly message: string }[]
  /** When to plan again, if a detach is waiting for an unready node to time out. */
  readonly recheckAtMs: number | undefined
}

/** As in upstream, a volume that no pod needs on an unready node is forcibly detached after this long. */
const forceDetachAfterMs = 360_000
const outOfServiceTaint = 'node.kubernetes.io/out-of-service'

export function planAttachments({ volume, pods, attachments, node, nowMs }: AttachPlanInput): AttachPlan {
  const desiredNodes = new Set(pods.map(({ spec }) => spec.nodeName ?? ''))
  const detach: VolumeAttachment[] = []
  let recheckAtMs: number | undefined
  for (const attachment of attachments) {
    const attachedNode = node(attachment.spec.nodeName ?? '')
    if (desiredNodes.has(attachment.spec.nodeName ?? '') || attachment.metadata.deletionTimestamp !== undefined) continue
    const detachAtMs = attachedNode === undefined ? 0 : earliestDetachMs(volume, attachedNode)
    if (detachAtMs <= nowMs) detach.push(attachment)
    else if (detachAtMs !== Number.POSITIVE_INFINITY) recheckAtMs = Math.min(recheckAtMs ?? detachAtMs, detachAtMs)
  }
  const attachedNodes = new Set(attachments.map(({ spec }) => spec.nodeName ?? ''))
  const missing = [...desiredNodes].filter(name => !attachedNodes.has(name) && node(name) !== undefined)
  if (allowsMultiAttach(volume)) return { attach: missing.map(name => attachmentFor(volume, name)), detach, blockedPods: [], recheckAtMs }
  const isUnattached = attachedNodes.size === 0
  const blockedPods = missing.slice(isUnattached ? 1 : 0).flatMap(name => multiAttachErrors(volume, pods, name))
  return { attach: isUnattached ? missing.slice(0, 1).map(name => attachmentFor(volume, name)) : [], detach, blockedPods, recheckAtMs }
}

const attachmentFor = (volume: PersistentVolume, node: string) => ({ name: attachmentName(volume, node), node })

/** Returns whether the volume may be attached to several nodes at once. */
const allowsMultiAttach = ({ spec: { accessModes = [] } }: PersistentVolume): boolean =>
  accessModes.length === 0 || accessModes.some(mode => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany')

/** Returns the earliest time at which the volume can be detached from a node where no pod needs it. */
function earliestDetachMs({ spec: { csi } }: PersistentVolume, { spec, status }: Node): number {
  if (spec?.taints?.some(({ key }) => key === outOfServiceTaint) === true) return 0
  if (status?.volumesInUse?.includes(uniqueVolumeName(csi?.driver ?? '', csi?.volumeHandle ?? '')) !== true) return 0
  const ready = findCondition(status.conditions ?? [], 'Ready')
  return ready?.status === 'True' ? Number.POSITIVE_INFINITY : (parseTime(ready?.lastTransitionTime ?? '') ?? 0) + forceDetachAfterMs
}

function multiAttachErrors({ metadata }: PersistentVolume, pods: readonly Pod[], node: string): AttachPlan['blockedPods'] {
  const others = pods.filter(({ spec }) => spec.nodeName !== node)
  return pods
    .filter(({ spec }) => spec.nodeName === node)
    .map(pod => ({ pod, message: `Multi-Attach error for volume "${metadata.name}" ${describeVolumeUsers(pod, others)}` }))
}

/** Lists by name only the pods that are in the same namespace as the blocked pod. */
function describeVolumeUsers({ metadata: { namespace } }: Pod, others: readonly Pod[]): string {
  const sameNamespace = others.filter(({ metadata }) => metadata.namespace === namespace).map(({ metadata }) => metadata.name)
  const otherNamespacesText = `${others.length - sameNamespace.length} pod(s) in different namespaces`
  if (others.length === 0) return "Volume is already exclusively attached to one node and can't be attached to another"
  if (sameNamespace.length === 0) return `Volume is already used by ${otherNamespacesText}`
  return `Volume is already used by pod(s) ${sameNamespace.join(', ')}${sameNamespace.length < others.length ? ` and ${otherNamespacesText}` : ''}`
}
