// The scheduler's cache of PersistentVolumeClaims, PersistentVolumes and StorageClasses. It also tracks which volumes
// are reserved for pods that are being bound.

import { getOwn } from '../../../runtime/std/index.js'
import type { PersistentVolume, PersistentVolumeClaim, Pod, StorageClass } from '../../kinds/index.js'
import { compareQuantities, quantity, unitValue } from '../../object/index.js'
import {
  claimKeyOf,
  claimNameOf,
  classNameOf,
  findMatchingVolume,
  isClaimOwnedBy,
  isDelayedBinding,
  isFullyBound
} from '../../volumes/index.js'
import type { NodeFacts } from '../framework/node-info.js'
import { compileRequired, matchesRequired, type RequiredNodeAffinity } from '../framework/node-selector.js'
import { CsiAttachments } from './csi-attachments.js'
import { CsiCapacities } from './csi-capacities.js'

/** What must be written before a pod with these claims can be bound to its node. */
export interface VolumeChoice {
  readonly bind: readonly { readonly volume: PersistentVolume; readonly claim: PersistentVolumeClaim }[]
  readonly provision: readonly PersistentVolumeClaim[] // The claims that need a new volume.
}

export interface PodClaims {
  readonly bound: readonly PersistentVolumeClaim[]
  /**
   * The claims that wait for their first consumer. As in upstream, they are sorted by ascending size, so that each gets
   * the smallest volume that fits.
   */
  readonly delayed: readonly PersistentVolumeClaim[]
}

const noProvisioner = 'kubernetes.io/no-provisioner'

export class StorageCache {
  readonly attachments = new CsiAttachments(this)
  readonly capacities = new CsiCapacities()
  readonly claims = new Map<string, PersistentVolumeClaim>()
  readonly volumes = new Map<string, PersistentVolume>()
  readonly classes = new Map<string, StorageClass>()
  readonly #assumedVolumes = new Map<string, string>() // Maps a volume's name to the UID of the pod that reserved it.
  readonly #podCountsByClaim = new Map<string, number>() // The number of assigned pods that use each claim.
  readonly #affinities = new WeakMap<PersistentVolume, { readonly required: RequiredNodeAffinity | undefined }>()

  /** Returns the pod's claims, or upstream's message for why it is unschedulable. */
  claimsOf(pod: Pod): PodClaims | string {
    const bound: PersistentVolumeClaim[] = []
    const delayed: PersistentVolumeClaim[] = []
    for (const volume of pod.spec.volumes ?? []) {
      const name = claimNameOf(pod, volume)
      if (name === undefined) continue
      const claim = this.claims.get(`${pod.metadata.namespace}/${name}`)
      const error = validateClaim(pod, claim, name, volume.ephemeral !== undefined)
      if (claim === undefined || error !== undefined) return error ?? ''
      const isWaiting = isDelayedBinding(this.classes.get(classNameOf(claim))) && (claim.spec.volumeName ?? '') === ''
      if (isFullyBound(claim)) bound.push(claim)
      else if (isWaiting) delayed.push(claim)
      else return 'pod has unbound immediate PersistentVolumeClaims'
    }
    return { bound, delayed: delayed.sort((a, b) => compareQuantities(sizeOf(a), sizeOf(b))) }
  }

  /** Chooses volumes for the pod's claims on this node, or returns why the pod does not fit. */
  choose({ bound, delayed }: PodClaims, node: NodeFacts): VolumeChoice | string {
    for (const { spec } of bound) {
      const volume = this.volumes.get(spec.volumeName ?? '')
      if (volume === undefined) return 'node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)'
      if (!this.#fits(volume, node)) return "node(s) didn't match PersistentVolume's node affinity"
    }
    const taken = new Set(this.#assumedVolumes.keys())
    const bind: { volume: PersistentVolume; claim: PersistentVolumeClaim }[] = []
    const provision: PersistentVolumeClaim[] = []
    for (const claim of delayed) {
      const volume = findMatchingVolume({
        claim,
        volumes: this.volumes.values(),
        taken,
        fits: candidate => this.#fits(candidate, node)
      })
      if (volume === undefined) {
        const error = this.#checkProvisioning(claim, node)
        if (error !== undefined) return error
        provision.push(claim)
        continue
      }
      taken.add(volume.metadata.name ?? '')
      bind.push({ volume, claim })
    }
    return { bind, provision }
  }

  /**
   * Returns the requested bytes and the capacity for each StorageClass. The capacity is that of the chosen volumes or,
   * if none was chosen, the free space for new ones.
   */
  utilization(claims: PodClaims, node: NodeFacts): (readonly [requested: number, capacity: number])[] {
    const choice = this.choose(claims, node)
    if (typeof choice === 'string') return []
    const sums = new Map<string, readonly [number, number]>()
    const add = (claim: PersistentVolumeClaim, capacity: string, isShared: boolean): void => {
      const [requested, before] = sums.get(classNameOf(claim)) ?? [0, 0]
      sums.set(classNameOf(claim), [
        requested + unitValue(sizeOf(claim)),
        (isShared ? 0 : before) + unitValue(quantity(capacity))
      ])
    }
    for (const { claim, volume } of choice.bind) add(claim, volume.spec.capacity?.storage ?? '0', false)
    for (const claim of choice.bind.length > 0 ? [] : choice.provision) {
      const available = this.capacities.roomFor(
        claim,
        this.classes.get(classNameOf(claim)) as StorageClass,
        node.labels
      )
      if (available?.capacity !== undefined) add(claim, available.capacity, true)
    }
    return [...sums.values()]
  }

  #fits(volume: PersistentVolume, node: NodeFacts): boolean {
    const cached = this.#affinities.getOrInsertComputed(volume, () => ({
      required: compileRequired(undefined, volume.spec.nodeAffinity?.required?.nodeSelectorTerms)
    }))
    return cached.required === undefined || matchesRequired(cached.required, node)
  }

  /** Returns the reason why no volume can be provisioned for the claim on this node, or undefined if one can. */
  #checkProvisioning(claim: PersistentVolumeClaim, { labels }: NodeFacts): string | undefined {
    const noVolumeReason = "node(s) didn't find available persistent volumes to bind"
    const storageClass = this.classes.get(classNameOf(claim))
    if (storageClass === undefined || storageClass.provisioner === noProvisioner) return noVolumeReason
    const { allowedTopologies = [] } = storageClass
    const matches = ({ matchLabelExpressions = [] }: (typeof allowedTopologies)[number]): boolean =>
      matchLabelExpressions.every(({ key = '', values = [] }) => values.includes(getOwn(labels, key) ?? ''))
    if (allowedTopologies.length > 0 && !allowedTopologies.some(matches)) return noVolumeReason
    return this.capacities.hasRoom(claim, storageClass, labels) ? undefined : 'node(s) did not have enough free storage'
  }

  // Reservations and claim usage

  /** Reserves these volumes until the pod is bound or binding fails. */
  promise(uid: string, { bind }: VolumeChoice): void {
    for (const { volume } of bind) this.#assumedVolumes.set(volume.metadata.name ?? '', uid)
  }

  /** Returns whether the pod had a reservation. */
  release(uid: string): boolean {
    const before = this.#assumedVolumes.size
    for (const [name, owner] of this.#assumedVolumes) if (owner === uid) this.#assumedVolumes.delete(name)
    return this.#assumedVolumes.size < before
  }

  /** Records that a pod with this claim was added to a node or removed from it. */
  count(claim: string, change: 1 | -1): void {
    const users = this.users(claim) + change
    if (users > 0) this.#podCountsByClaim.set(claim, users)
    else this.#podCountsByClaim.delete(claim)
  }

  users(claim: string): number {
    return this.#podCountsByClaim.get(claim) ?? 0
  }

  /** Returns the claims that only one pod may use. */
  exclusive(claims: readonly string[]): readonly string[] {
    return claims.filter(key => this.claims.get(key)?.spec.accessModes?.includes('ReadWriteOncePod') === true)
  }
}

const sizeOf = ({ spec }: PersistentVolumeClaim) => quantity(spec.resources?.requests?.storage ?? '0')

function validateClaim(
  pod: Pod,
  claim: PersistentVolumeClaim | undefined,
  name: string,
  isEphemeral: boolean
): string | undefined {
  if (claim === undefined) {
    const waitingReason = `waiting for ephemeral volume controller to create the persistentvolumeclaim "${name}"`
    return isEphemeral ? waitingReason : `persistentvolumeclaim "${name}" not found`
  }
  if (claim.status?.phase === 'Lost') {
    return `persistentvolumeclaim "${name}" bound to non-existent persistentvolume "${claim.spec.volumeName ?? ''}"`
  }
  if (claim.metadata.deletionTimestamp !== undefined) return `persistentvolumeclaim "${name}" is being deleted`
  if (!isEphemeral || isClaimOwnedBy(claim, pod)) return undefined
  return `PVC ${claimKeyOf(claim)} was not created for pod ${pod.metadata.namespace}/${pod.metadata.name} (pod is not owner)`
}
