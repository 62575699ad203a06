// Pure functions that decide which ResourceClaims to create or reserve for a pod, and how to clean up a claim after its
// pods have finished.

import {
  deleteProtectionFinalizer,
  isCreatedFor,
  isReservedFor,
  type PodClaim,
  resolvePodClaim
} from '../../devices/index.js'
import type { Pod, ResourceClaim, ResourceClaimTemplate } from '../../kinds/index.js'
import { controllerOf } from '../../object/index.js'

/**
 * On a claim that was generated from a template, this annotation names the matching entry in the pod's
 * `spec.resourceClaims`.
 */
export const podClaimAnnotation = 'resource.kubernetes.io/pod-claim-name'
const generatedNameMax = 57 // Leaves space for a hyphen and five random characters in a 63-character name.

export interface ClaimLookup {
  getClaim(name: string): ResourceClaim | undefined
  /** The claims that the pod controls. */
  readonly ownedClaims: readonly ResourceClaim[]
}

export interface PodClaimsPlan {
  /** The claims to create from their templates. */
  readonly toCreate: readonly PodClaim[]
  /** The claims that were already created but are missing from the pod's status. */
  readonly namesToRecord: Readonly<Record<string, string>>
  /**
   * The allocated claims that are not reserved for the pod although it has a node. This happens when a pod is bound
   * without the scheduler.
   */
  readonly toReserve: readonly ResourceClaim[]
}

export function planForPod(pod: Pod, lookup: ClaimLookup): PodClaimsPlan {
  const toCreate: PodClaim[] = []
  const namesToRecord: Record<string, string> = {}
  const toReserve: ResourceClaim[] = []
  for (const podClaim of pod.spec.resourceClaims ?? []) {
    const resolved = resolvePodClaim(pod, podClaim)
    const claim = 'error' in resolved || resolved.name === undefined ? undefined : lookup.getClaim(resolved.name)
    if (claim !== undefined && ('error' in resolved || !resolved.isFromTemplate || isCreatedFor(pod, claim))) {
      const isBound = (pod.spec.nodeName ?? '') !== ''
      if (isBound && claim.status?.allocation !== undefined && !isReservedFor(pod, claim)) toReserve.push(claim)
      continue
    }
    if (podClaim.resourceClaimTemplateName === undefined || (!('error' in resolved) && resolved.name === undefined))
      continue
    const existing = lookup.ownedClaims.find(
      ({ metadata }) => metadata.annotations?.[podClaimAnnotation] === podClaim.name
    )
    if (existing === undefined) toCreate.push(podClaim)
    else namesToRecord[podClaim.name] = existing.metadata.name ?? ''
  }
  return { toCreate, namesToRecord, toReserve }
}

export function buildClaimFromTemplate(
  { metadata }: Pod,
  { name: claim }: PodClaim,
  { spec }: ResourceClaimTemplate,
  blocksOwner: boolean
) {
  const { name = '', namespace = '', uid = '' } = metadata
  const fullPrefix = `${name}-${claim}-`
  const truncateProportionally = (text: string): string =>
    text.slice(0, Math.floor((text.length * generatedNameMax) / fullPrefix.length))
  return {
    metadata: {
      generateName:
        fullPrefix.length > generatedNameMax
          ? `${truncateProportionally(name)}-${truncateProportionally(claim)}`
          : fullPrefix,
      namespace,
      annotations: { ...spec.metadata?.annotations, [podClaimAnnotation]: claim },
      ...(spec.metadata?.labels !== undefined && { labels: spec.metadata.labels }),
      ownerReferences: [
        { apiVersion: 'v1', kind: 'Pod', name, uid, controller: true, ...(blocksOwner && { blockOwnerDeletion: true }) }
      ]
    },
    spec: spec.spec ?? {}
  }
}

// Cleanup after pods finish ------------------------------------------------------------------------

export const isPodDone = ({ metadata, spec, status }: Pod): boolean =>
  status?.phase === 'Succeeded' ||
  status?.phase === 'Failed' ||
  (metadata.deletionTimestamp !== undefined && (spec.nodeName ?? '') === '')

export interface ClaimCleanupPlan {
  /** The new status, or undefined if it does not change. */
  readonly status?: ResourceClaim['status']
  /** Whether to remove the protection finalizer, because no pod uses the claim's devices any more. */
  readonly removeFinalizer: boolean
  /** Whether to delete the claim, because the pod that owns it no longer needs it. */
  readonly remove: boolean
}

/** `podOf` looks up a pod by name, and returns undefined if it does not exist. */
export function planForClaim(claim: ResourceClaim, podOf: (name: string) => Pod | undefined): ClaimCleanupPlan {
  const { metadata, status = {} } = claim
  const reserved = status.reservedFor ?? []
  const remaining = reserved.filter(({ name = '', uid }) => {
    const pod = podOf(name)
    return pod !== undefined && pod.metadata.uid === uid && !isPodDone(pod)
  })
  const isUnreserved = remaining.length === 0
  const isProtected = metadata.finalizers?.includes(deleteProtectionFinalizer) === true
  const isTerminating = isUnreserved && metadata.deletionTimestamp !== undefined
  const shouldDeallocate = isUnreserved && isProtected && (remaining.length < reserved.length || isTerminating)
  const { reservedFor: _reserved, allocation, ...rest } = status
  const next = {
    ...rest,
    ...(allocation !== undefined && !shouldDeallocate && { allocation }),
    ...(remaining.length > 0 && { reservedFor: remaining })
  }
  const owner = controllerOf(claim)
  const pod = owner?.kind === 'Pod' ? podOf(owner.name) : undefined
  return {
    ...((remaining.length < reserved.length || (shouldDeallocate && allocation !== undefined)) && { status: next }),
    removeFinalizer: shouldDeallocate,
    remove:
      isUnreserved &&
      metadata.deletionTimestamp === undefined &&
      pod !== undefined &&
      (pod.metadata.uid !== owner?.uid || isPodDone(pod))
  }
}
