// Pure functions that decide which ResourceClaims to create or reserve for a pod, and how to clean up a claim after its
// pods have finished.

import { claimOf, isMadeFor, isReservedFor, type PodClaim, protection } from '../../devices/index.js'
import type { Pod, ResourceClaim, ResourceClaimTemplate } from '../../kinds/index.js'
import { controllerOf } from '../../object/index.js'

/** On a claim that was generated from a template, this annotation names the matching entry in the pod's `spec.resourceClaims`. */
export const podClaimAnnotation = 'resource.kubernetes.io/pod-claim-name'
const generatedNameMax = 57 // Leaves space for a hyphen and five random characters in a 63-character name.

export interface Known {
  claim(name: string): ResourceClaim | undefined
  /** The claims that the pod controls. */
  readonly own: readonly ResourceClaim[]
}

export interface PodPlan {
  /** The claims to create from their templates. */
  readonly make: readonly PodClaim[]
  /** The claims that were already created but are missing from the pod's status. */
  readonly name: Readonly<Record<string, string>>
  /**
   * The allocated claims that are not reserved for the pod although it has a node. This happens when a pod is bound
   * without the scheduler.
   */
  readonly reserve: readonly ResourceClaim[]
}

export function planForPod(pod: Pod, known: Known): PodPlan {
  const make: PodClaim[] = []
  const name: Record<string, string> = {}
  const reserve: ResourceClaim[] = []
  for (const wanted of pod.spec.resourceClaims ?? []) {
    const named = claimOf(pod, wanted)
    const claim = 'fault' in named || named.name === undefined ? undefined : known.claim(named.name)
    if (claim !== undefined && ('fault' in named || !named.isOwn || isMadeFor(pod, claim))) {
      const isBound = (pod.spec.nodeName ?? '') !== ''
      if (isBound && claim.status?.allocation !== undefined && !isReservedFor(pod, claim)) reserve.push(claim)
      continue
    }
    if (wanted.resourceClaimTemplateName === undefined || (!('fault' in named) && named.name === undefined)) continue
    const made = known.own.find(({ metadata }) => metadata.annotations?.[podClaimAnnotation] === wanted.name)
    if (made === undefined) make.push(wanted)
    else name[wanted.name] = made.metadata.name ?? ''
  }
  return { make, name, reserve }
}

export function claimFor({ metadata }: Pod, { name: claim }: PodClaim, { spec }: ResourceClaimTemplate, blocksOwner: boolean) {
  const { name = '', namespace = '', uid = '' } = metadata
  const long = `${name}-${claim}-`
  const share = (text: string): string => text.slice(0, Math.floor((text.length * generatedNameMax) / long.length))
  return {
    metadata: {
      generateName: long.length > generatedNameMax ? `${share(name)}-${share(claim)}` : long,
      namespace,
      annotations: { ...spec.metadata?.annotations, [podClaimAnnotation]: claim },
      ...(spec.metadata?.labels !== undefined && { labels: spec.metadata.labels }),
      ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true, ...(blocksOwner && { blockOwnerDeletion: true }) }]
    },
    spec: spec.spec ?? {}
  }
}

// Cleanup after pods finish ------------------------------------------------------------------------

export const isDone = ({ metadata, spec, status }: Pod): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed' || (metadata.deletionTimestamp !== undefined && (spec.nodeName ?? '') === '')

export interface ClaimPlan {
  /** The new status, or undefined if it does not change. */
  readonly status?: ResourceClaim['status']
  /** Whether to remove the protection finalizer, because no pod uses the claim's devices any more. */
  readonly unprotect: boolean
  /** Whether to delete the claim, because the pod that owns it no longer needs it. */
  readonly remove: boolean
}

/** `podOf` looks up a pod by name, and returns undefined if it does not exist. */
export function planForClaim(claim: ResourceClaim, podOf: (name: string) => Pod | undefined): ClaimPlan {
  const { metadata, status = {} } = claim
  const reserved = status.reservedFor ?? []
  const left = reserved.filter(({ name = '', uid }) => {
    const pod = podOf(name)
    return pod !== undefined && pod.metadata.uid === uid && !isDone(pod)
  })
  const isFree = left.length === 0
  const isProtected = metadata.finalizers?.includes(protection) === true
  const isEnding = isFree && metadata.deletionTimestamp !== undefined
  const lets = isFree && isProtected && (left.length < reserved.length || isEnding)
  const { reservedFor: _reserved, allocation, ...rest } = status
  const next = { ...rest, ...(allocation !== undefined && !lets && { allocation }), ...(left.length > 0 && { reservedFor: left }) }
  const owner = controllerOf(claim)
  const pod = owner?.kind === 'Pod' ? podOf(owner.name) : undefined
  return {
    ...((left.length < reserved.length || (lets && allocation !== undefined)) && { status: next }),
    unprotect: lets,
    remove: isFree && metadata.deletionTimestamp === undefined && pod !== undefined && (pod.metadata.uid !== owner?.uid || isDone(pod))
  }
}
