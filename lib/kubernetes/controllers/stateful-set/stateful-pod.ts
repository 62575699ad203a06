// Pure functions that derive the name, labels and volumes of a StatefulSet's pod from its ordinal. They follow
// upstream's stateful_set_utils.go.

import type { ControllerRevision, PersistentVolumeClaim, Pod, StatefulSet, Volume } from '../../kinds/index.js'
import { type ApiObject, controllerReference, type OwnerReference, semanticEqual } from '../../object/index.js'
import { type NewPod, podOf } from '../pods/pod-control.js'
import { templateOf } from '../pods/revisions.js'

export const revisionLabel = 'controller-revision-hash'
const nameLabel = 'statefulset.kubernetes.io/pod-name'
const indexLabel = 'apps.kubernetes.io/pod-index'

export const startOf = ({ spec }: StatefulSet): number => spec.ordinals?.start ?? 0
export const revisionOf = ({ metadata }: Pod): string => metadata.labels?.[revisionLabel] ?? ''

/** Parses the ordinal from the pod's name. Returns undefined if the name does not have the form `<set name>-<ordinal>`. */
export function ordinalOf({ metadata }: Pod, set: StatefulSet): number | undefined {
  const { parent, ordinal } = /^(?<parent>.*)-(?<ordinal>\d{1,10})$/.exec(metadata.name ?? '')?.groups ?? {}
  return parent === set.metadata.name ? Number(ordinal) : undefined
}

export function isInRange(pod: Pod, set: StatefulSet): boolean {
  const ordinal = ordinalOf(pod, set) ?? -1
  return ordinal >= startOf(set) && ordinal < startOf(set) + (set.spec.replicas ?? 1)
}

/** Builds the pod for an ordinal from the revision's template. */
export function statefulPod(set: StatefulSet, ordinal: number, revision: ControllerRevision): NewPod {
  const { metadata, spec } = podOf(set, templateOf(revision))
  const name = `${set.metadata.name}-${ordinal}`
  const { serviceName = '' } = set.spec
  const { subdomain: _, ...kept } = spec // The service name replaces the template's subdomain, even if it is empty.
  return {
    metadata: {
      ...metadata,
      name,
      labels: { ...metadata.labels, ...identity(name, ordinal), [revisionLabel]: revision.metadata.name ?? '' }
    },
    spec: {
      ...kept,
      hostname: name,
      ...(serviceName === '' ? {} : { subdomain: serviceName }),
      volumes: volumesOf(set, ordinal, spec.volumes ?? [])
    }
  }
}

const identity = (name: string, ordinal: number): Record<string, string> => ({ [nameLabel]: name, [indexLabel]: String(ordinal) })

/**
 * Returns the pod with the correct identity labels and volumes, or the same object if it already has them. They can be
 * wrong if the pod was adopted or the claim templates have changed.
 */
export function conformed(pod: Pod, set: StatefulSet): Pod {
  const ordinal = ordinalOf(pod, set)
  if (ordinal === undefined) return pod
  const { name = '', labels } = pod.metadata
  const volumes = pod.spec.volumes ?? []
  const claimed = claimsOf(set, ordinal)
  const isStored = claimed.every(({ template, claim }) =>
    volumes.some(one => one.name === template && one.persistentVolumeClaim?.claimName === claim.metadata.name)
  )
  if (labels?.[nameLabel] === name && isStored) return pod
  return {
    ...pod,
    metadata: { ...pod.metadata, labels: { ...labels, ...identity(name, ordinal) } },
    spec: isStored ? pod.spec : { ...pod.spec, volumes: volumesOf(set, ordinal, volumes) }
  }
}

// Claims ------------------------------------------------------------------------------------------

export interface PodClaim {
  readonly template: string // The name of the claim template, which is also the name of the pod's volume.
  readonly claim: PersistentVolumeClaim
}

export const claimsOf = (set: StatefulSet, ordinal: number): readonly PodClaim[] =>
  (set.spec.volumeClaimTemplates ?? []).map(claim => {
    const { name = '', labels } = claim.metadata
    const metadata = {
      ...claim.metadata,
      name: `${name}-${set.metadata.name}-${ordinal}`,
      namespace: set.metadata.namespace ?? '',
      labels: { ...labels, ...set.spec.selector.matchLabels }
    }
    const { status: _, ...rest } = claim
    return { template: name, claim: { ...rest, metadata } }
  })

function volumesOf(set: StatefulSet, ordinal: number, volumes: readonly Volume[]): Volume[] {
  const claimed = claimsOf(set, ordinal).map(({ template, claim }) => ({
    name: template,
    persistentVolumeClaim: { claimName: claim.metadata.name ?? '' }
  }))
  return [...claimed, ...volumes.filter(({ name }) => !claimed.some(one => one.name === name))]
}

/**
 * Returns the owner references that the retention policy requires for a claim, or undefined if they need no change. The
 * owner is the StatefulSet, the pod once it is scaled down, or neither. The policy does not apply to a claim that has
 * another controller, or that belongs to an earlier StatefulSet or pod of the same name.
 */
export function claimOwners(claim: PersistentVolumeClaim, set: StatefulSet, pod: Pod): readonly OwnerReference[] | undefined {
  const owners = claim.metadata.ownerReferences ?? []
  const names = (owner: OwnerReference, object: ApiObject): boolean =>
    owner.apiVersion === object.apiVersion && owner.kind === object.kind && owner.name === object.metadata.name
  const isOurs = (owner: OwnerReference): boolean => names(owner, set) || names(owner, pod)
  if (owners.some(owner => isOurs(owner) && owner.uid !== set.metadata.uid && owner.uid !== pod.metadata.uid)) return undefined
  const others = owners.filter(owner => !isOurs(owner))
  const { whenDeleted = 'Retain', whenScaled = 'Retain' } = set.spec.persistentVolumeClaimRetentionPolicy ?? {}
  const isManaged = others.some(({ controller }) => controller === true)
  const wanted: ApiObject[] = []
  if (!isManaged && whenScaled === 'Delete' && !isInRange(pod, set)) wanted.push(pod)
  else if (!isManaged && whenDeleted === 'Delete') wanted.push(set)
  const next = [...others, ...wanted.map(controllerReference)]
  const isRight = next.length === owners.length && next.every(one => owners.some(owner => semanticEqual(owner, one)))
  return isRight ? undefined : next
}

/** Returns whether the retention policy would delete the claim, but another controller owns it. */
export function isOthers({ metadata }: PersistentVolumeClaim, set: StatefulSet, pod: string): boolean {
  const { whenDeleted = 'Retain', whenScaled = 'Retain' } = set.spec.persistentVolumeClaimRetentionPolicy ?? {}
  const isOurs = ({ kind, name }: OwnerReference): boolean => `${kind} ${name}` === `StatefulSet ${set.metadata.name}` || `${kind} ${name}` === `Pod ${pod}` // biome-ignore format: one thought
  const others = (metadata.ownerReferences ?? []).filter(owner => !isOurs(owner))
  return (whenDeleted === 'Delete' || whenScaled === 'Delete') && others.some(({ controller }) => controller === true)
}

/**
 * Returns whether the claim is owned by an earlier pod of the same name and will be deleted with it. A new pod must
 * wait until the claim is gone.
 */
export const isStaleClaim = (claim: PersistentVolumeClaim, set: StatefulSet, name: string): boolean =>
  set.spec.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete' &&
  (claim.metadata.ownerReferences ?? []).some(owner => owner.kind === 'Pod' && owner.name === name)
