// Decides to which nodes a volume must be attached and from which it can be detached. This is a pure version of
// upstream's attach/detach reconciler.

import type { Node, PersistentVolume, Pod, VolumeAttachment } from '../../kinds/index.js'
import { findCondition, parseTime } from '../../object/index.js'
import { attachmentName, uniqueVolumeName } from '../../volumes/index.js'

export interface AttachWorld {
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
  readonly refused: readonly { readonly pod: Pod; readonly message: string }[]
  /** When to plan again, if a detach is waiting for an unresponsive node to time out. */
  readonly againAtMs: number | undefined
}

const silenceMs = 360_000 // As in upstream, a volume is forcibly detached from a node that has been unresponsive for this long.
const outOfService = 'node.kubernetes.io/out-of-service'

export function planAttachments({ volume, pods, attachments, node, nowMs }: AttachWorld): AttachPlan {
  const wanted = new Set(pods.map(({ spec }) => spec.nodeName ?? ''))
  const detach: VolumeAttachment[] = []
  let againAtMs: number | undefined
  for (const one of attachments) {
    const at = node(one.spec.nodeName ?? '')
    if (wanted.has(one.spec.nodeName ?? '') || one.metadata.deletionTimestamp !== undefined) continue
    const freeAtMs = at === undefined ? 0 : freeAt(volume, at)
    if (freeAtMs <= nowMs) detach.push(one)
    else if (freeAtMs !== Number.POSITIVE_INFINITY) againAtMs = Math.min(againAtMs ?? freeAtMs, freeAtMs)
  }
  const there = new Set(attachments.map(({ spec }) => spec.nodeName ?? ''))
  const missing = [...wanted].filter(name => !there.has(name) && node(name) !== undefined)
  if (isShared(volume)) return { attach: missing.map(name => named(volume, name)), detach, refused: [], againAtMs }
  const isFree = there.size === 0
  const refused = missing.slice(isFree ? 1 : 0).flatMap(name => refusals(volume, pods, name))
  return { attach: isFree ? missing.slice(0, 1).map(name => named(volume, name)) : [], detach, refused, againAtMs }
}

const named = (volume: PersistentVolume, node: string) => ({ name: attachmentName(volume, node), node })

/** Returns whether the volume may be attached to several nodes at once. */
const isShared = ({ spec: { accessModes = [] } }: PersistentVolume): boolean =>
  accessModes.length === 0 || accessModes.some(mode => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany')

/** Returns the earliest time at which the volume can be detached from a node where no pod needs it. */
function freeAt({ spec: { csi } }: PersistentVolume, { spec, status }: Node): number {
  if (spec?.taints?.some(({ key }) => key === outOfService) === true) return 0
  if (status?.volumesInUse?.includes(uniqueVolumeName(csi?.driver ?? '', csi?.volumeHandle ?? '')) !== true) return 0
  const ready = findCondition(status.conditions ?? [], 'Ready')
  return ready?.status === 'True' ? Number.POSITIVE_INFINITY : (parseTime(ready?.lastTransitionTime ?? '') ?? 0) + silenceMs
}

function refusals({ metadata }: PersistentVolume, pods: readonly Pod[], node: string): AttachPlan['refused'] {
  const others = pods.filter(({ spec }) => spec.nodeName !== node)
  return pods
    .filter(({ spec }) => spec.nodeName === node)
    .map(pod => ({ pod, message: `Multi-Attach error for volume "${metadata.name}" ${usersText(pod, others)}` }))
}

/** Lists by name only the pods that are in the same namespace as the blocked pod. */
function usersText({ metadata: { namespace } }: Pod, others: readonly Pod[]): string {
  const own = others.filter(({ metadata }) => metadata.namespace === namespace).map(({ metadata }) => metadata.name)
  const foreign = `${others.length - own.length} pod(s) in different namespaces`
  if (others.length === 0) return "Volume is already exclusively attached to one node and can't be attached to another"
  if (own.length === 0) return `Volume is already used by ${foreign}`
  return `Volume is already used by pod(s) ${own.join(', ')}${own.length < others.length ? ` and ${foreign}` : ''}`
}
