// Pure functions that derive the name, labels and volumes of a StatefulSet's pod from its ordinal. They follow
// upstream's stateful_set_utils.go.

import type { ControllerRevision, PersistentVolumeClaim, Pod, StatefulSet, Volume } from '../../kinds/index.js'
import { type ApiObject, controllerReference, type OwnerReference, semanticEqual } from '../../object/index.js'
import { templateOf } from '../pods/controller-revisions.js'
import { type NewPod, podFromTemplate } from '../pods/pod-control.js'

export const revisionLabel = 'controller-revision-hash'
const nameLabel = 'statefulset.kubernetes.io/pod-name'
const indexLabel = 'apps.kubernetes.io/pod-index'

export const startOrdinalOf = ({ spec }: StatefulSet): number => spec.ordinals?.start ?? 0
export const revisionOf = ({ metadata }: Pod): string => metadata.labels?.[revisionLabel] ?? ''

/**
 * Parses the ordinal from the pod's name. Returns undefined if the name does not have the form `<set name>-<ordinal>`.
 */
export function ordinalOf({ metadata }: Pod, set: StatefulSet): number | undefined {
  const { parent, ordinal } = /^(?<parent>.*)-(?<ordinal>\d{1,10})$/.exec(metadata.name ?? '')?.groups ?? {}
  return parent === set.metadata.name ? Number(ordinal) : undefined
}

export function isInOrdinalRange(pod: Pod, set: StatefulSet): boolean {
  const ordinal = ordinalOf(pod, set) ?? -1
  return ordinal >= startOrdinalOf(set) && ordinal < startOrdinalOf(set) + (set.spec.replicas ?? 1)
}

/** Builds the pod for an ordinal from the revision's template. */
export function buildStatefulPod(set: StatefulSet, ordinal: number, revision: ControllerRevision): NewPod {
  const { metadata, spec } = podFromTemplate(set, templateOf(revision))
  const name = `${set.metadata.name}-${ordinal}`
  const { serviceName = '' } = set.spec
  // The service name replaces the template's subdomain, even if it is empty.
  const { subdomain: _, ...templateSpec } = spec
  return {
    metadata: {
      ...metadata,
      name,
      labels: { ...metadata.labels, ...identityLabels(name, ordinal), [revisionLabel]: revision.metadata.name ?? '' }
    },
    spec: {
      ...templateSpec,
      hostname: name,
      ...(serviceName === '' ? {} : { subdomain: serviceName }),
      volumes: volumesOf(set, ordinal, spec.volumes ?? [])
    }
  }
}

const identityLabels = (name: string, ordinal: number): Record<string, string> => ({
  [nameLabel]: name,
  [indexLabel]: String(ordinal)
})

/**
 * Corrects the pod's identity labels and volumes. Returns the same object if its name label and volumes are already
 * correct. They can be wrong if the pod was adopted or the claim templates have changed.
 */
export function withIdentityAndStorage(pod: Pod, set: StatefulSet): Pod {
  const ordinal = ordinalOf(pod, set)
  if (ordinal === undefined) return pod
  const { name = '', labels } = pod.metadata
  const volumes = pod.spec.volumes ?? []
  const claimed = claimsOf(set, ordinal)
  const storageMatches = claimed.every(({ volumeName, claim }) =>
    volumes.some(
      volume => volume.name === volumeName && volume.persistentVolumeClaim?.claimName === claim.metadata.name
    )
  )
  if (labels?.[nameLabel] === name && storageMatches) return pod
  return {
    ...pod,
    metadata: { ...pod.metadata, labels: { ...labels, ...identityLabels(name, ordinal) } },
    spec: storageMatches ? pod.spec : { ...pod.spec, volumes: volumesOf(set, ordinal, volumes) }
  }
}

// Claims ------------------------------------------------------------------------------------------

export interface StatefulPodClaim {
  readonly volumeName: string // The name of the claim template, which is also the name of the pod's volume.
  readonly claim: PersistentVolumeClaim
}

export const claimsOf = (set: StatefulSet, ordinal: number): readonly StatefulPodClaim[] =>
  (set.spec.volumeClaimTemplates ?? []).map(claim => {
    const { name = '', labels } = claim.metadata
    const metadata = {
      ...claim.metadata,
      name: `${name}-${set.metadata.name}-${ordinal}`,
      namespace: set.metadata.namespace ?? '',
      labels: { ...labels, ...set.spec.selector.matchLabels }
    }
    const { status: _, ...rest } = claim
    return { volumeName: name, claim: { ...rest, metadata } }
  })

function volumesOf(set: StatefulSet, ordinal: number, volumes: readonly Volume[]): Volume[] {
  const claimed = claimsOf(set, ordinal).map(({ volumeName, claim }) => ({
    name: volumeName,
    persistentVolumeClaim: { claimName: claim.metadata.name ?? '' }
  }))
  return [...claimed, ...volumes.filter(({ name }) => !claimed.some(volume => volume.name === name))]
}

/**
 * Returns the owner references that the retention policy requires for a claim, or undefined if they need no change. The
 * owner is the StatefulSet, the pod once it is scaled down, or neither. The policy does not apply to a claim that has
 * another controller, or that belongs to an earlier StatefulSet or pod of the same name.
 */
export function desiredClaimOwners(
  claim: PersistentVolumeClaim,
  set: StatefulSet,
  pod: Pod
): readonly OwnerReference[] | undefined {
  const owners = claim.metadata.ownerReferences ?? []
  const refersTo = (owner: OwnerReference, object: ApiObject): boolean =>
    owner.apiVersion === object.apiVersion && owner.kind === object.kind && owner.name === object.metadata.name
  const isSetOrPod = (owner: OwnerReference): boolean => refersTo(owner, set) || refersTo(owner, pod)
  if (owners.some(owner => isSetOrPod(owner) && owner.uid !== set.metadata.uid && owner.uid !== pod.metadata.uid))
    return undefined
  const others = owners.filter(owner => !isSetOrPod(owner))
  const { whenDeleted = 'Retain', whenScaled = 'Retain' } = set.spec.persistentVolumeClaimRetentionPolicy ?? {}
  const hasOtherController = others.some(({ controller }) => controller === true)
  const desiredOwners: ApiObject[] = []
  if (!hasOtherController && whenScaled === 'Delete' && !isInOrdinalRange(pod, set)) desiredOwners.push(pod)
  else if (!hasOtherController && whenDeleted === 'Delete') desiredOwners.push(set)
  const next = [...others, ...desiredOwners.map(controllerReference)]
  const isUpToDate =
    next.length === owners.length && next.every(reference => owners.some(owner => semanticEqual(owner, reference)))
  return isUpToDate ? undefined : next
}

/** Returns whether the retention policy would delete the claim, but another controller owns it. */
export function hasConflictingController({ metadata }: PersistentVolumeClaim, set: StatefulSet, pod: string): boolean {
  const { whenDeleted = 'Retain', whenScaled = 'Retain' } = set.spec.persistentVolumeClaimRetentionPolicy ?? {}
  // biome-ignore format: one thought
  const isSetOrPod = ({ kind, name }: OwnerReference): boolean => `${kind} ${name}` === `StatefulSet ${set.metadata.name}` || `${kind} ${name}` === `Pod ${pod}`
  const others = (metadata.ownerReferences ?? []).filter(owner => !isSetOrPod(owner))
  return (whenDeleted === 'Delete' || whenScaled === 'Delete') && others.some(({ controller }) => controller === true)
}

/**
 * Returns whether the claim is owned by an earlier pod of the same name and will be deleted with it. A new pod must
 * wait until the claim is gone.
 */
export const isStaleClaim = (claim: PersistentVolumeClaim, set: StatefulSet, name: string): boolean =>
  set.spec.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete' &&
  (claim.metadata.ownerReferences ?? []).some(owner => owner.kind === 'Pod' && owner.name === name)
