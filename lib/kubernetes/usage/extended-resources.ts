// Supports extended resources that are backed by DRA. It maps a resource name to its DeviceClass, and computes how much
// ResourceClaims use of a quota on that name.

import {
  type ApiObject,
  addQuantities,
  controllerOf,
  fromUnits,
  type Quantity,
  subtractQuantities
} from '../object/index.js'
import { deviceClassQuotaSuffix, deviceClassResourcePrefix, type Usage, usageOf } from './quota-usage.js'

export const extendedClaimAnnotation = 'resource.kubernetes.io/extended-resource-claim'

interface ClassLike extends ApiObject {
  readonly spec?: { readonly extendedResourceName?: string }
}

interface OwnerLike extends ApiObject {
  readonly status?: { readonly extendedResourceClaimStatus?: { readonly resourceClaimName?: string } }
}

/** Returns the owning pod's UID if the claim is annotated as an extended resource claim. */
export const extendedOwnerOf = (claim: ApiObject): string | undefined =>
  claim.metadata.annotations?.[extendedClaimAnnotation] === 'true' ? controllerOf(claim)?.uid : undefined

/** If several classes provide the resource, the newest wins, and then the first by name. */
export function classOfResource<T extends ClassLike>(classes: Iterable<T>, resource: string): T | undefined {
  let found: T | undefined
  for (const deviceClass of classes) {
    const { name = '', creationTimestamp = '' } = deviceClass.metadata
    if (resource !== deviceClass.spec?.extendedResourceName && resource !== deviceClassResourcePrefix + name) continue
    const { name: other = '', creationTimestamp: otherTimestamp = '' } = found?.metadata ?? {}
    if (
      found === undefined ||
      creationTimestamp > otherTimestamp ||
      (creationTimestamp === otherTimestamp && name < other)
    )
      found = deviceClass
  }
  return found
}

export const isExtendedLimit = (resourceName: string): boolean =>
  resourceName.startsWith('requests.') && resourceName.includes('/')

/** All classes, and the pods and claims of the claim's namespace. */
interface ClaimContext {
  readonly classes: readonly ClassLike[]
  pod(name: string): OwnerLike | undefined
  claims(): readonly ApiObject[]
}

/**
 * Returns the claim's device counts under the extended resource names of their classes, minus the amounts that are
 * already charged to its pod.
 */
export function extendedUsageOf(claim: ApiObject, context: ClaimContext): Usage {
  const devices = usageOf({ group: 'resource.k8s.io', plural: 'resourceclaims' }, claim)
  const usage = new Map<string, Quantity>()
  for (const { metadata, spec } of context.classes) {
    const count = devices.get(`${metadata.name}${deviceClassQuotaSuffix}`)
    if (count === undefined) continue
    for (const name of [deviceClassResourcePrefix + metadata.name, spec?.extendedResourceName])
      if (name !== undefined)
        usage.set(`requests.${name}`, addQuantities(usage.get(`requests.${name}`) ?? fromUnits(0), count))
  }
  const pod = countedOwnerOf(claim, context)
  for (const [name, amount] of pod === undefined ? [] : usageOf({ group: '', plural: 'pods' }, pod, true)) {
    const remaining = subtractQuantities(usage.get(name) ?? amount, amount)
    if (remaining.nano > 0n) usage.set(name, remaining)
    else usage.delete(name)
  }
  return usage
}

/**
 * Returns the pod whose quota usage covers this claim. Any user can annotate a claim, so a pod covers only the claim
 * named in its status, or its oldest claim until the status is set.
 */
function countedOwnerOf(claim: ApiObject, context: ClaimContext): ApiObject | undefined {
  const uid = extendedOwnerOf(claim)
  const pod = uid === undefined ? undefined : context.pod(controllerOf(claim)?.name ?? '')
  if (pod === undefined || pod.metadata.uid !== uid) return undefined
  const statusClaimName = pod.status?.extendedResourceClaimStatus?.resourceClaimName
  if (statusClaimName !== undefined) return statusClaimName === claim.metadata.name ? pod : undefined
  // A claim that is not stored yet sorts as the newest.
  const rank = ({ metadata }: ApiObject): string =>
    metadata.resourceVersion ? `${metadata.creationTimestamp} ${metadata.name}` : '~'
  return context.claims().some(other => extendedOwnerOf(other) === uid && rank(other) < rank(claim)) ? undefined : pod
}
