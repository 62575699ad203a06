// Says why a volume is detached from a node, and why a pod has to wait for a volume that another node has.

import { deletionOf, type Hold, type Holds, lastChangeOf, resources } from '../../client/index.js'
import type { Pod, VolumeAttachment } from '../../kinds/index.js'
import { type ApiObject, isBeingDeleted } from '../../object/index.js'
import { uniqueVolumeName } from '../../volumes/index.js'
import { objectOf, type Why } from '../reasons.js'
import { type AttachPlanInput, detachFactsOf, forceDetachAfterMs } from './attach-plan.js'

const forceDetachAfter = `${forceDetachAfterMs / 60_000} minutes`

function isMountedOn({ volume, node, inUseOnDeletedNode }: AttachPlanInput, nodeName: string): boolean {
  const existing = node(nodeName)
  const inUse = existing === undefined ? (inUseOnDeletedNode?.(nodeName) ?? []) : detachFactsOf(existing).volumesInUse
  return inUse.includes(uniqueVolumeName(volume.spec.csi?.driver ?? '', volume.spec.csi?.volumeHandle ?? ''))
}

export function explainDetach(input: AttachPlanInput, { spec: { nodeName = '' } }: VolumeAttachment): Why {
  const volume = `the volume ${input.volume.metadata.name}`
  if (!isMountedOn(input, nodeName)) return { reason: `no pod on ${nodeName} needed ${volume}` }
  const node = input.node(nodeName)
  if (node !== undefined && detachFactsOf(node).isOutOfService)
    return {
      reason: `${nodeName} was out of service, and so could not unmount ${volume}`,
      causes: [lastChangeOf(node, 'outOfService')]
    }
  return {
    reason: `${nodeName} ${node === undefined ? 'was gone' : 'was not ready'} and had not unmounted ${volume} in ${forceDetachAfter}`,
    causes: [
      node === undefined ? deletionOf(objectOf(resources.nodes, { name: nodeName })) : lastChangeOf(node, 'Ready')
    ]
  }
}

function holdOfBlockedPod(input: AttachPlanInput, pod: Pod): Hold {
  const text = `cannot attach the volume ${input.volume.metadata.name} for {}`
  const user = input.pods.find(({ spec }) => spec.nodeName !== pod.spec.nodeName)
  if (user !== undefined)
    return { text: `${text}, because pod ${user.metadata.name} uses it on ${user.spec.nodeName}`, waitsFor: [user] }
  const [attachment] = input.attachments
  const { nodeName = '' } = attachment?.spec ?? {}
  if (attachment === undefined || isBeingDeleted(attachment) || !isMountedOn(input, nodeName))
    return { text: `${text} until it is detached from ${nodeName}`, waitsFor: input.attachments }
  const node = input.node(nodeName)
  if (node !== undefined && detachFactsOf(node).isReady) return { text: `${text} until ${nodeName} has unmounted it` }
  return {
    text: `${text}, because ${nodeName} has not unmounted it. It is detached by force after ${forceDetachAfter}`,
    causes: node && [lastChangeOf(node, 'Ready')]
  }
}

/** Publishes the holds on pods, each of which may wait for several volumes. */
export class BlockedPods {
  readonly #holds: Holds
  /** For each volume, the pods that wait for it, by their UID. */
  readonly #byVolume = new Map<string | undefined, Map<string | undefined, { pod: ApiObject; hold: Hold }>>()

  constructor(holds: Holds) {
    this.#holds = holds
  }

  set(input: AttachPlanInput, pods: readonly Pod[]): void {
    const blocked = new Map(pods.map(pod => [pod.metadata.uid, { pod, hold: holdOfBlockedPod(input, pod) }]))
    this.#replace(input.volume.metadata.name, blocked)
  }

  clear(volume: string): void {
    this.#replace(volume, new Map())
  }

  #replace(volume: string | undefined, blocked: Map<string | undefined, { pod: ApiObject; hold: Hold }>): void {
    const affected = [...(this.#byVolume.get(volume)?.values() ?? []), ...blocked.values()]
    if (blocked.size === 0) this.#byVolume.delete(volume)
    else this.#byVolume.set(volume, blocked)
    for (const { pod } of affected) {
      const { uid } = pod.metadata
      const waiting = this.#byVolume.values().find(pods => pods.has(uid))
      this.#holds.set(pod, waiting?.get(uid)?.hold)
    }
  }
}
