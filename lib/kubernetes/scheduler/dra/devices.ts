// Devices (DRA): the claims, classes and devices that the scheduler knows of, and which devices it has promised to pods that are being bound.

import { allocate, claimOf, type DeviceNode, DevicePools, isMadeFor, isReservedFor } from '../../devices/index.js'
import type { DeviceAllocation, DeviceClass, Pod, ResourceClaim, ResourceSlice } from '../../kinds/index.js'
import { objectKey } from '../../object/index.js'
import type { NodeFacts } from '../framework/node-info.js'
import { compileRequired, matchesRequired, type RequiredNodeAffinity } from '../framework/node-selector.js'
import { PluginFault } from '../framework/plugin.js'

/** What is to be written before a pod that has these claims can go to its node. */
export interface DeviceChoice {
  readonly claims: readonly {
    readonly claim: ResourceClaim
    /** Undefined: it has devices already, which the pod will use, too. */
    readonly allocation: DeviceAllocation | undefined
  }[]
}

export const notThere = 'resourceclaim not available on the node'

export class Devices {
  readonly claims = new Map<string, ResourceClaim>()
  readonly classes = new Map<string, DeviceClass>()
  readonly #pools = new DevicePools()
  readonly #promised = new Map<string, { readonly pod: string; readonly ids: readonly string[] }>() // By the key of the claim.
  readonly #selectors = new WeakMap<object, RequiredNodeAffinity | undefined>()
  #taken: ReadonlySet<string> | undefined

  /** An older state than the one known is ignored: what was written is known before the informer tells of it. */
  setClaim(claim: ResourceClaim): void {
    const key = objectKey(claim.metadata)
    const known = this.claims.get(key)
    if (known !== undefined && known.metadata.uid === claim.metadata.uid && revisionOf(known) > revisionOf(claim)) return
    this.claims.set(key, claim)
    this.#taken = undefined
  }

  deleteClaim({ metadata }: ResourceClaim): void {
    this.claims.delete(objectKey(metadata))
    this.#taken = undefined
  }

  setSlice(slice: ResourceSlice): void {
    this.#pools.set(slice)
  }

  deleteSlice(slice: ResourceSlice): void {
    this.#pools.delete(slice)
  }

  /** The claims of a pod, or why it can go nowhere, in upstream's words. */
  claimsOf(pod: Pod): readonly ResourceClaim[] | string {
    const claims = this.madeFor(pod)
    if (typeof claims === 'string') return claims
    for (const claim of claims) {
      const fault = this.#faultOf(claim)
      if (fault !== undefined) return fault
    }
    return claims
  }

  /** The claims of a pod, or which of them is not there. */
  madeFor(pod: Pod): readonly ResourceClaim[] | string {
    const found: ResourceClaim[] = []
    for (const wanted of pod.spec.resourceClaims ?? []) {
      const named = claimOf(pod, wanted)
      if ('fault' in named) return named.fault
      if (named.name === undefined) continue
      const key = `${pod.metadata.namespace}/${named.name}`
      const claim = this.claims.get(key)
      if (claim === undefined) return `resourceclaim.resource.k8s.io "${named.name}" not found`
      if (claim.metadata.deletionTimestamp !== undefined) return `resourceclaim "${claim.metadata.name}" is being deleted`
      if (named.isOwn && !isMadeFor(pod, claim)) {
        return `ResourceClaim ${key} was not created for pod ${objectKey(pod.metadata)} (pod is not owner)`
      }
      found.push(claim)
    }
    return found
  }

  #faultOf(claim: ResourceClaim): string | undefined {
    const key = objectKey(claim.metadata)
    if (claim.status?.allocation !== undefined) return undefined
    if (this.#promised.has(key)) return `resource claim ${key} is in the process of being allocated`
    for (const { name, exactly, firstAvailable = [] } of claim.spec.devices?.requests ?? []) {
      for (const { request, itsClass = '' } of exactly === undefined
        ? firstAvailable.map(one => ({ request: `${name}/${one.name}`, itsClass: one.deviceClassName }))
        : [{ request: name, itsClass: exactly.deviceClassName }]) {
        if (!this.classes.has(itsClass)) return `request ${request}: device class ${itsClass} does not exist`
      }
    }
    return undefined
  }

  /** What the pod's claims come to on that node, or why it cannot go there. */
  choose(claims: readonly ResourceClaim[], node: NodeFacts): DeviceChoice | string {
    const waiting = claims.filter(({ status }) => status?.allocation === undefined)
    let allocations: readonly DeviceAllocation[] = []
    if (waiting.length > 0) {
      const pools = this.#pools.within(this.#asked(node))
      const given = allocate({ claims: waiting, pools, classes: this.classes, taken: this.#takenIds() })
      if ('fault' in given) throw new PluginFault(`running "DynamicResources" filter plugin: ${given.fault}`)
      if (given.allocations === undefined) return 'cannot allocate all claims'
      allocations = given.allocations
    }
    if (!claims.every(claim => this.#isWithin(claim, node))) return notThere
    return { claims: claims.map(claim => ({ claim, allocation: allocations[waiting.indexOf(claim)] })) }
  }

  /** A claim that has devices where the pod cannot go, and that nobody else uses: it may look for others. */
  idle(pod: Pod, nodes: Iterable<NodeFacts>): ResourceClaim | undefined {
    const claims = this.claimsOf(pod)
    if (typeof claims === 'string') return undefined
    const facts = [...nodes]
    return claims.find(
      claim =>
        claim.status?.allocation !== undefined &&
        (claim.status.reservedFor ?? []).every(({ uid }) => uid === pod.metadata.uid) &&
        facts.some(node => !this.#isWithin(claim, node))
    )
  }

  #asked(node: NodeFacts): DeviceNode {
    const name = node.fields['metadata.name'] ?? ''
    return { name, isSelected: ({ spec }) => spec.nodeSelector !== undefined && this.#selects(spec.nodeSelector, node) }
  }

  #isWithin({ status }: ResourceClaim, node: NodeFacts): boolean {
    const selector = status?.allocation?.nodeSelector
    return selector === undefined || this.#selects(selector, node)
  }

  #selects(selector: NonNullable<DeviceAllocation['nodeSelector']>, node: NodeFacts): boolean {
    if (!this.#selectors.has(selector)) this.#selectors.set(selector, compileRequired(undefined, selector.nodeSelectorTerms))
    const compiled = this.#selectors.get(selector)
    return compiled === undefined || matchesRequired(compiled, node)
  }

  // Who has what -------------------------------------------------------------------------------------

  #takenIds(): ReadonlySet<string> {
    if (this.#taken !== undefined) return this.#taken
    const taken = new Set<string>()
    for (const { status } of this.claims.values()) for (const id of status === undefined ? [] : idsOf(status.allocation)) taken.add(id)
    for (const { ids } of this.#promised.values()) for (const id of ids) taken.add(id)
    this.#taken = taken
    return taken
  }

  /** Nobody else is offered these devices until the claims say who has them, or the pod was not bound. */
  promise(pod: string, { claims }: DeviceChoice): void {
    for (const { claim, allocation } of claims) {
      if (allocation !== undefined) this.#promised.set(objectKey(claim.metadata), { pod, ids: idsOf(allocation) })
    }
    this.#taken = undefined
  }

  /** Whether the pod was promised anything. */
  release(pod: string): boolean {
    const before = this.#promised.size
    for (const [key, promised] of this.#promised) if (promised.pod === pod) this.#promised.delete(key)
    const isLess = this.#promised.size < before
    if (isLess) this.#taken = undefined
    return isLess
  }
}

export const isAllReserved = (pod: Pod, { claims }: DeviceChoice): boolean => claims.every(({ claim }) => isReservedFor(pod, claim))

const revisionOf = ({ metadata }: ResourceClaim): number => Number(metadata.resourceVersion ?? 0)

/** Devices that are only looked at are nobody's. */
const idsOf = (allocation: DeviceAllocation | undefined): string[] =>
  (allocation?.devices?.results ?? [])
    .filter(({ adminAccess }) => adminAccess !== true)
    .map(({ driver, pool, device }) => `${driver}/${pool}/${device}`)
