// PodClaims: which ResourceClaims a pod has. One that comes from a template has a name that the controller wrote into the pod's status.

import type { Container, Pod, ResourceClaim } from '../kinds/index.js'
import { controllerOf } from '../object/index.js'

/** Keeps an allocated claim until its devices are free. */
export const protection = 'resource.kubernetes.io/delete-protection'

export type PodClaim = NonNullable<Pod['spec']['resourceClaims']>[number]

const extended = '<extended-resources>' // No claim in a spec can have this name.

/** Those of its spec, and the one that the scheduler made for its extended resources. */
export function podClaimsOf({ spec: { resourceClaims = [] }, status }: Pod): readonly PodClaim[] {
  const resourceClaimName = status?.extendedResourceClaimStatus?.resourceClaimName
  return resourceClaimName === undefined ? resourceClaims : [...resourceClaims, { name: extended, resourceClaimName }]
}

/** Which of `podClaimsOf` a container uses. */
export function containerClaimsOf(
  { status }: Pod,
  { name, resources }: Container
): readonly { name: string; request?: string | undefined }[] {
  const own = status?.extendedResourceClaimStatus?.requestMappings?.filter(({ containerName }) => containerName === name) ?? []
  return [...(resources?.claims ?? []), ...own.map(({ requestName }) => ({ name: extended, request: requestName }))]
}

/** Whether the pod gets that extended resource by a claim, and not from its node. */
export const isClaimed = ({ status }: Pod, resource: string): boolean =>
  status?.extendedResourceClaimStatus?.requestMappings?.some(({ resourceName }) => resourceName === resource) === true

/** `name` undefined: the pod needs none. `fault`: it has none yet. */
export function claimOf(
  { metadata, status }: Pod,
  { name, resourceClaimName }: PodClaim
): { readonly name: string | undefined; readonly isOwn: boolean } | { readonly fault: string } {
  if (resourceClaimName !== undefined) return { name: resourceClaimName, isOwn: false }
  const made = status?.resourceClaimStatuses?.find(one => one.name === name)
  if (made !== undefined) return { name: made.resourceClaimName, isOwn: true }
  return { fault: `pod "${metadata.namespace}/${metadata.name}": ResourceClaim not created yet` }
}

export const isReservedFor = ({ metadata }: Pod, { status }: ResourceClaim): boolean =>
  status?.reservedFor?.some(({ uid }) => uid === metadata.uid) === true

/** The claim was made for the pod, and for no other of its name. */
export const isMadeFor = ({ metadata }: Pod, claim: ResourceClaim): boolean => controllerOf(claim)?.uid === metadata.uid
