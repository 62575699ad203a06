// Decides to which nodes a volume must be attached and from which it can be detached. This is a pure version of
// upstream's attach/detach reconciler.

import type { Node, PersistentVolume, Pod, VolumeAttachment } from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import { attachmentName, uniqueVolumeName } from '../../volumes/index.js'

export interface AttachPlanInput {
  readonly volume: PersistentVolume
  /** The pods that use the volume and have not terminated. */
  readonly pods: readonly Pod[]
  /** All VolumeAttachments of the volume. */
  readonly attachments: readonly VolumeAttachment[]
  readonly node: (name: string) => Node | undefined
  /** Returns the volumes that were in use on a node when it was deleted. */
  readonly inUseOnDeletedNode?: (name: string) => readonly string[] | undefined
  /** Since when no pod has needed an attachment, by its name. It is the `unneededSinceMs` of the previous plan. */
  readonly unneededSinceMs: ReadonlyMap<string, number>
  readonly nowMs: number
}

export interface AttachPlan {
  readonly attach: readonly { readonly name: string; readonly node: string }[]
  readonly detach: readonly VolumeAttachment[]
  /** The pods that cannot use the volume because it is attached to another node, each with an error message. */
  readonly blockedPods: readonly { readonly pod: Pod; readonly message: string }[]
  /** When to plan again, if a detach is waiting for an unready node to time out. */
  readonly recheckAtMs: number | undefined
  readonly unneededSinceMs: ReadonlyMap<string, number>
}

interface DetachFacts {
  readonly isOutOfService: boolean
  readonly isReady: boolean
  readonly volumesInUse: readonly string[]
}

/**
 * As upstream, a volume is forcibly detached from an unready or deleted node once no pod has needed it there for this
 * long.
 */
export const forceDetachAfterMs = 360_000
const outOfServiceTaint = 'node.kubernetes.io/out-of-service'

export const planAttachments = (input: AttachPlanInput): AttachPlan => ({ ...planDetach(input), ...planAttach(input) })

const desiredNodesOf = (pods: readonly Pod[]): ReadonlySet<string> =>
  new Set(pods.map(({ spec }) => spec.nodeName ?? ''))

function planDetach(input: AttachPlanInput): Pick<AttachPlan, 'detach' | 'recheckAtMs' | 'unneededSinceMs'> {
  const { volume, pods, attachments, node, nowMs } = input
  const desiredNodes = desiredNodesOf(pods)
  const detach: VolumeAttachment[] = []
  const unneededSinceMs = new Map<string, number>()
  let recheckAtMs: number | undefined
  for (const attachment of attachments) {
    const { name = '', deletionTimestamp } = attachment.metadata
    const { nodeName = '' } = attachment.spec
    if (desiredNodes.has(nodeName) || deletionTimestamp !== undefined) continue
    const sinceMs = input.unneededSinceMs.get(name) ?? nowMs
    unneededSinceMs.set(name, sinceMs)
    const attachedNode = node(nodeName)
    const facts =
      attachedNode === undefined
        ? { isOutOfService: false, isReady: false, volumesInUse: input.inUseOnDeletedNode?.(nodeName) ?? [] }
        : detachFactsOf(attachedNode)
    const detachAtMs = earliestDetachMs(volume, facts, sinceMs)
    if (detachAtMs <= nowMs) detach.push(attachment)
    else if (detachAtMs !== Number.POSITIVE_INFINITY) recheckAtMs = Math.min(recheckAtMs ?? detachAtMs, detachAtMs)
  }
  return { detach, recheckAtMs, unneededSinceMs }
}

function planAttach({ volume, pods, attachments, node }: AttachPlanInput): Pick<AttachPlan, 'attach' | 'blockedPods'> {
  const desiredNodes = desiredNodesOf(pods)
  const attachedNodes = new Set(attachments.map(({ spec }) => spec.nodeName ?? ''))
  const missing = [...desiredNodes].filter(name => !attachedNodes.has(name) && node(name) !== undefined)
  if (allowsMultiAttach(volume)) return { attach: missing.map(name => attachmentFor(volume, name)), blockedPods: [] }
  const isUnattached = attachedNodes.size === 0
  const blockedPods = missing.slice(isUnattached ? 1 : 0).flatMap(name => multiAttachErrors(volume, pods, name))
  return { attach: isUnattached ? missing.slice(0, 1).map(name => attachmentFor(volume, name)) : [], blockedPods }
}

const attachmentFor = (volume: PersistentVolume, node: string) => ({ name: attachmentName(volume, node), node })

/** Returns whether the volume may be attached to several nodes at once. */
const allowsMultiAttach = ({ spec: { accessModes = [] } }: PersistentVolume): boolean =>
  accessModes.length === 0 || accessModes.some(mode => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany')

/** Returns the earliest time at which the volume can be detached from a node where no pod needs it. */
function earliestDetachMs({ spec: { csi } }: PersistentVolume, facts: DetachFacts, unneededSinceMs: number): number {
  const { isOutOfService, isReady, volumesInUse } = facts
  if (isOutOfService || !volumesInUse.includes(uniqueVolumeName(csi?.driver ?? '', csi?.volumeHandle ?? ''))) return 0
  return isReady ? Number.POSITIVE_INFINITY : unneededSinceMs + forceDetachAfterMs
}

/** Returns all that a plan reads from a node. When any of it changes, the node's volumes need a new plan. */
export const detachFactsOf = ({ spec, status }: Node): DetachFacts => ({
  isOutOfService: spec?.taints?.some(({ key }) => key === outOfServiceTaint) === true,
  isReady: findCondition(status?.conditions, 'Ready')?.status === 'True',
  volumesInUse: status?.volumesInUse ?? []
})

function multiAttachErrors(
  { metadata }: PersistentVolume,
  pods: readonly Pod[],
  node: string
): AttachPlan['blockedPods'] {
  const others = pods.filter(({ spec }) => spec.nodeName !== node)
  return pods
    .filter(({ spec }) => spec.nodeName === node)
    .map(pod => ({
      pod,
      message: `Multi-Attach error for volume "${metadata.name}" ${describeVolumeUsers(pod, others)}`
    }))
}

/** Lists by name only the pods that are in the same namespace as the blocked pod. */
function describeVolumeUsers({ metadata: { namespace } }: Pod, others: readonly Pod[]): string {
  const sameNamespace = others
    .filter(({ metadata }) => metadata.namespace === namespace)
    .map(({ metadata }) => metadata.name)
  const otherNamespacesText = `${others.length - sameNamespace.length} pod(s) in different namespaces`
  if (others.length === 0) return "Volume is already exclusively attached to one node and can't be attached to another"
  if (sameNamespace.length === 0) return `Volume is already used by ${otherNamespacesText}`
  return `Volume is already used by pod(s) ${sameNamespace.join(', ')}${sameNamespace.length < others.length ? ` and ${otherNamespacesText}` : ''}`
}
