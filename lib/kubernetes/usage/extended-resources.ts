// Extended resources backed by DRA: which DeviceClass a resource's name means, and what ResourceClaims take of a quota on such a name.

import { type ApiObject, addQuantities, controllerOf, fromUnits, type Quantity, subtractQuantities } from '../object/index.js'
import { implicitPrefix, ofDeviceClass, type Usage, usageOf } from './quota-usage.js'

export const extendedClaimAnnotation = 'resource.kubernetes.io/extended-resource-claim'

interface ClassLike extends ApiObject {
  readonly spec?: { readonly extendedResourceName?: string }
}

interface OwnerLike extends ApiObject {
  readonly status?: { readonly extendedResourceClaimStatus?: { readonly resourceClaimName?: string } }
}

/** The uid of the pod for whose extended resources the claim says that it was made. */
export const extendedOwnerOf = (claim: ApiObject): string | undefined =>
  claim.metadata.annotations?.[extendedClaimAnnotation] === 'true' ? controllerOf(claim)?.uid : undefined

/** If several classes provide the resource, the newest wins, and then the first by name. */
export function classOfResource<T extends ClassLike>(classes: Iterable<T>, resource: string): T | undefined {
  let found: T | undefined
  for (const one of classes) {
    const { name = '', creationTimestamp = '' } = one.metadata
    if (resource !== one.spec?.extendedResourceName && resource !== implicitPrefix + name) continue
    const { name: other = '', creationTimestamp: then = '' } = found?.metadata ?? {}
    if (found === undefined || creationTimestamp > then || (creationTimestamp === then && name < other)) found = one
  }
  return found
}

export const isExtendedLimit = (limited: string): boolean => limited.startsWith('requests.') && limited.includes('/')

/** All classes, and the pods and claims of the claim's namespace. */
interface ClaimSurroundings {
  readonly classes: readonly ClassLike[]
  pod(name: string): OwnerLike | undefined
  claims(): readonly ApiObject[]
}

/** Its devices under the resource names of their classes, without those that its pod is counted for. */
export function extendedUsageOf(claim: ApiObject, around: ClaimSurroundings): Usage {
  const devices = usageOf({ group: 'resource.k8s.io', plural: 'resourceclaims' }, claim)
  const usage = new Map<string, Quantity>()
  for (const { metadata, spec } of around.classes) {
    const count = devices.get(`${metadata.name}${ofDeviceClass}`)
    if (count === undefined) continue
    for (const name of [implicitPrefix + metadata.name, spec?.extendedResourceName])
      if (name !== undefined) usage.set(`requests.${name}`, addQuantities(usage.get(`requests.${name}`) ?? fromUnits(0), count))
  }
  const pod = countedOwnerOf(claim, around)
  for (const [name, amount] of pod === undefined ? [] : usageOf({ group: '', plural: 'pods' }, pod, true)) {
    const rest = subtractQuantities(usage.get(name) ?? amount, amount)
    if (rest.nano > 0n) usage.set(name, rest)
    else usage.delete(name)
  }
  return usage
}

/** Anybody can annotate a claim, so a pod pays for one only: the one that its status names, and until then its oldest. */
function countedOwnerOf(claim: ApiObject, around: ClaimSurroundings): ApiObject | undefined {
  const uid = extendedOwnerOf(claim)
  const pod = uid === undefined ? undefined : around.pod(controllerOf(claim)?.name ?? '')
  if (pod === undefined || pod.metadata.uid !== uid) return undefined
  const named = pod.status?.extendedResourceClaimStatus?.resourceClaimName
  if (named !== undefined) return named === claim.metadata.name ? pod : undefined
  // One that is not stored yet is the youngest.
  const rank = ({ metadata }: ApiObject): string => (metadata.resourceVersion ? `${metadata.creationTimestamp} ${metadata.name}` : '~')
  return around.claims().some(other => extendedOwnerOf(other) === uid && rank(other) < rank(claim)) ? undefined : pod
}
