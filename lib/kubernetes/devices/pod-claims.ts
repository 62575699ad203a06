// Determines which ResourceClaims a pod has. For a claim that is created from a template, the controller records the
// generated name in the pod's status.

import type { Container, Pod, ResourceClaim } from '../kinds/index.js'
import { controllerOf } from '../object/index.js'

/** This finalizer prevents the deletion of an allocated claim until its devices are released. */
export const deleteProtectionFinalizer = 'resource.kubernetes.io/delete-protection'

export type PodClaim = NonNullable<Pod['spec']['resourceClaims']>[number]

const extendedResourcesClaimName = '<extended-resources>' // No claim in a spec can have this name.

/** Returns the claims in the pod's spec, plus the claim that the scheduler created for its extended resources. */
export function podClaimsOf({ spec: { resourceClaims = [] }, status }: Pod): readonly PodClaim[] {
  const resourceClaimName = status?.extendedResourceClaimStatus?.resourceClaimName
  return resourceClaimName === undefined
    ? resourceClaims
    : [...resourceClaims, { name: extendedResourcesClaimName, resourceClaimName }]
}

/** Returns the claims from `podClaimsOf` that a container uses. */
export function containerClaimsOf(
  { status }: Pod,
  { name, resources }: Container
): readonly { name: string; request?: string | undefined }[] {
  const mappings =
    status?.extendedResourceClaimStatus?.requestMappings?.filter(({ containerName }) => containerName === name) ?? []
  return [
    ...(resources?.claims ?? []),
    ...mappings.map(({ requestName }) => ({ name: extendedResourcesClaimName, request: requestName }))
  ]
}

/** Returns whether the pod gets the extended resource through a claim rather than from its node. */
export const isProvidedByClaim = ({ status }: Pod, resource: string): boolean =>
  status?.extendedResourceClaimStatus?.requestMappings?.some(({ resourceName }) => resourceName === resource) === true

/**
 * Returns the name of the ResourceClaim, which is undefined if the pod needs none. For a claim from a template, it
 * returns an error until the pod's status lists the claim.
 */
export function resolvePodClaim(
  { metadata, status }: Pod,
  { name, resourceClaimName }: PodClaim
): { readonly name: string | undefined; readonly isFromTemplate: boolean } | { readonly error: string } {
  if (resourceClaimName !== undefined) return { name: resourceClaimName, isFromTemplate: false }
  const claimStatus = status?.resourceClaimStatuses?.find(entry => entry.name === name)
  if (claimStatus !== undefined) return { name: claimStatus.resourceClaimName, isFromTemplate: true }
  return { error: `pod "${metadata.namespace}/${metadata.name}": ResourceClaim not created yet` }
}

export const isReservedFor = ({ metadata }: Pod, { status }: ResourceClaim): boolean =>
  status?.reservedFor?.some(({ uid }) => uid === metadata.uid) === true

/** Returns whether the claim was created for this pod, and not for another pod with the same name. */
export const isCreatedFor = ({ metadata }: Pod, claim: ResourceClaim): boolean =>
  controllerOf(claim)?.uid === metadata.uid
