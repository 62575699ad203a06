// ClaimPlan: what is to be done for the ResourceClaims of a pod, and what becomes of a claim when pods end. Pure.

import { claimOf, isMadeFor, isReservedFor, type PodClaim, protection } from '../../devices/index.js'
import type { Pod, ResourceClaim, ResourceClaimTemplate } from '../../kinds/index.js'
import { controllerOf } from '../../object/index.js'

/** On a claim that was made from a template: which of the pod's claims it is. */
export const podClaimAnnotation = 'resource.kubernetes.io/pod-claim-name'
const generatedNameMax = 57 // Room for a hyphen and five letters in a name of 63.

export interface Known {
  claim(name: string): ResourceClaim | undefined
  /** Those that the pod controls. */
  readonly own: readonly ResourceClaim[]
}

export interface PodPlan {
  /** Claims to be made from their templates. */
  readonly make: readonly PodClaim[]
  /** Made already, but the pod's status does not name them. */
  readonly name: Readonly<Record<string, string>>
  /** The pod has a node, and its claim has devices, but not for it: somebody else than the scheduler bound it. */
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

// Claims whose pods end ----------------------------------------------------------------------------------

export const isDone = ({ metadata, spec, status }: Pod): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed' || (metadata.deletionTimestamp !== undefined && (spec.nodeName ?? '') === '')

export interface ClaimPlan {
  /** The new status; undefined: it stays. */
  readonly status?: ResourceClaim['status']
  /** Nobody has its devices any more: it may be deleted. */
  readonly unprotect: boolean
  /** Its pod does not need it any more. */
  readonly remove: boolean
}

/** `podOf`: undefined if there is no such pod. */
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
