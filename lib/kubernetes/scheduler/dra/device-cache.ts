// The scheduler's cache for Dynamic Resource Allocation (DRA). It holds the claims, classes and devices, and tracks
// which devices are reserved for pods that are being bound.

import {
  allocate,
  type CapacityAmounts,
  type DeviceNode,
  DevicePools,
  type DevicesInUse,
  isCreatedFor,
  isOfClass,
  isReservedFor,
  resolvePodClaim
} from '../../devices/index.js'
import type { Gates } from '../../feature-gates/index.js'
import type {
  DeviceAllocation,
  DeviceClass,
  DeviceTaintRule,
  Pod,
  ResourceClaim,
  ResourceSlice
} from '../../kinds/index.js'
import { objectKey } from '../../object/index.js'
import { classOfResource, extendedOwnerOf } from '../../usage/index.js'
import type { NodeAmounts, NodeFacts, NodeInfo } from '../framework/node-info.js'
import { compileRequired, matchesRequired, type RequiredNodeAffinity } from '../framework/node-selector.js'
import { PluginError } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import { checkDeviceReadiness } from './binding-conditions.js'
import { buildExtendedClaim, type ExtendedClaim } from './extended-resource-claim.js'

/** What must be written before a pod with these claims can be bound to its node. */
export interface DeviceChoice {
  readonly claims: readonly {
    readonly claim: ResourceClaim
    /** Undefined if the claim already has devices, which the pod will share. */
    readonly allocation: DeviceAllocation | undefined
  }[]
  /**
   * The claim for the pod's extended resources. It is also listed in `claims`, and has not been created in the API yet.
   */
  readonly extended?: ExtendedClaim | undefined
}

export const claimUnavailableReason = 'resourceclaim not available on the node'

export class DeviceCache {
  readonly claims = new Map<string, ResourceClaim>()
  readonly classes = new Map<string, DeviceClass>()
  readonly rules = new Map<string, DeviceTaintRule>()
  /**
   * Devices that were allocated before this time and are not ready have timed out. It is set for the pod that is being
   * scheduled.
   */
  overdueMs = 0
  readonly #gates: Gates
  readonly #pools = new DevicePools()
  /** The keys are claim keys, or the pod's UID for a claim that is not created yet. */
  readonly #assumedAllocations = new Map<string, { readonly pod: string; readonly allocation: DeviceAllocation }>()
  readonly #selectors = new WeakMap<object, RequiredNodeAffinity | undefined>()
  #inUseCache: DevicesInUse | undefined

  constructor(gates: Gates) {
    this.#gates = gates
  }

  /**
   * Ignores a state older than the known one, because the scheduler knows its own writes before the informer reports
   * them.
   */
  setClaim(claim: ResourceClaim): void {
    const key = objectKey(claim.metadata)
    const cached = this.claims.get(key)
    if (cached !== undefined && cached.metadata.uid === claim.metadata.uid && revisionOf(cached) > revisionOf(claim))
      return
    this.claims.set(key, claim)
    this.#inUseCache = undefined
  }

  deleteClaim({ metadata }: ResourceClaim): void {
    this.claims.delete(objectKey(metadata))
    this.#inUseCache = undefined
  }

  setSlice(slice: ResourceSlice): void {
    this.#pools.set(slice)
  }

  deleteSlice(slice: ResourceSlice): void {
    this.#pools.delete(slice)
  }

  /** Returns the pod's claims, or upstream's message for why it is unschedulable. */
  claimsOf(pod: Pod): readonly ResourceClaim[] | string {
    const claims = this.madeFor(pod)
    if (typeof claims === 'string') return claims
    for (const claim of claims) {
      const error = this.#validateClaim(claim)
      if (error !== undefined) return error
    }
    return claims
  }

  /**
   * Returns the pod's claims, or a message that says which one is missing, is being deleted or belongs to another pod.
   */
  madeFor(pod: Pod): readonly ResourceClaim[] | string {
    const found: ResourceClaim[] = []
    for (const podClaim of pod.spec.resourceClaims ?? []) {
      const resolved = resolvePodClaim(pod, podClaim)
      if ('error' in resolved) return resolved.error
      if (resolved.name === undefined) continue
      const key = `${pod.metadata.namespace}/${resolved.name}`
      const claim = this.claims.get(key)
      if (claim === undefined) return `resourceclaim.resource.k8s.io "${resolved.name}" not found`
      if (claim.metadata.deletionTimestamp !== undefined)
        return `resourceclaim "${claim.metadata.name}" is being deleted`
      if (resolved.isFromTemplate && !isCreatedFor(pod, claim)) {
        return `ResourceClaim ${key} was not created for pod ${objectKey(pod.metadata)} (pod is not owner)`
      }
      found.push(claim)
    }
    return found
  }

  #validateClaim(claim: ResourceClaim): string | undefined {
    const key = objectKey(claim.metadata)
    if (claim.status?.allocation !== undefined) return undefined
    if (this.#assumedAllocations.has(key)) return `resource claim ${key} is in the process of being allocated`
    for (const { name, exactly, firstAvailable = [] } of claim.spec.devices?.requests ?? []) {
      for (const { request, itsClass: className = '' } of exactly === undefined
        ? firstAvailable.map(subrequest => ({
            request: `${name}/${subrequest.name}`,
            itsClass: subrequest.deviceClassName
          }))
        : [{ request: name, itsClass: exactly.deviceClassName }]) {
        if (!this.classes.has(className)) return `request ${request}: device class ${className} does not exist`
      }
    }
    return undefined
  }

  /**
   * The pod's extended resources that a DeviceClass provides, in order. With `node`, only those that the node lacks
   * itself.
   */
  classesFor(
    { requests: { scalars } }: PodInfo,
    node?: NodeFacts
  ): readonly (readonly [resource: string, name: string])[] {
    if (scalars.size === 0 || this.classes.size === 0 || !this.#gates.has('DRAExtendedResource')) return none
    return [...scalars.keys()].sort().flatMap(resource => {
      const name =
        scalars.get(resource) &&
        !node?.allocatable.scalars.get(resource) &&
        classOfResource(this.classes.values(), resource)?.metadata.name
      return name ? [[resource, name] as const] : []
    })
  }

  /** The extended resource claim that an earlier attempt left behind. It must be deleted first. */
  leftOver(pod: PodInfo): ResourceClaim | undefined {
    return this.classesFor(pod).length === 0
      ? undefined
      : [...this.claims.values()].find(claim => extendedOwnerOf(claim) === pod.uid)
  }

  /**
   * Returns the node's resource amounts for scoring. Devices of the classes that the pod requests count as extended
   * resources of the node.
   */
  counted(pod: PodInfo, node: NodeInfo): NodeAmounts {
    const classes = this.classesFor(pod, node.facts)
    if (classes.length === 0) return node
    const { facts, requested } = node
    const { taken, shares } = this.#inUse()
    const [allocatable, used] = [new Map(facts.allocatable.scalars), new Map(requested.scalars)]
    const devices = this.#pools.within(this.#toDeviceNode(facts), this.#gates).flatMap(pool => pool.devices)
    for (const [resource, name] of classes) {
      const classDevices = devices.filter(device => isOfClass(device, this.classes.get(name) as DeviceClass))
      allocatable.set(resource, classDevices.length)
      used.set(resource, classDevices.filter(({ id }) => taken.has(id) || shares?.has(id)).length)
    }
    return {
      ...node,
      facts: { ...facts, allocatable: { ...facts.allocatable, scalars: allocatable } },
      requested: { ...requested, scalars: used }
    }
  }

  /** Allocates the pod's claims and extended resources on this node, or returns why the pod does not fit. */
  choose(pod: PodInfo, podClaims: readonly ResourceClaim[], node: NodeFacts): DeviceChoice | string {
    const classes = this.classesFor(pod, node)
    const extended = classes.length === 0 ? undefined : buildExtendedClaim(pod.pod, classes)
    const claims = extended === undefined ? podClaims : [...podClaims, extended.claim]
    const unallocated = claims.filter(({ status }) => status?.allocation === undefined)
    let allocations: readonly DeviceAllocation[] = []
    if (unallocated.length > 0) {
      const [deviceNode, gates, rules] = [this.#toDeviceNode(node), this.#gates, [...this.rules.values()]]
      const pools = this.#pools.within(deviceNode, gates)
      const result = allocate({
        claims: unallocated,
        pools,
        classes: this.classes,
        rules,
        nodeName: deviceNode.name,
        gates,
        ...this.#inUse()
      })
      if ('error' in result) throw new PluginError(`running "DynamicResources" filter plugin: ${result.error}`)
      if (result.allocations === undefined)
        return pools.some(({ error }) => error)
          ? 'invalid resource pools were encountered'
          : 'cannot allocate all claims'
      allocations = result.allocations
    }
    if (!claims.every(claim => this.#isAvailableOn(claim, node))) return claimUnavailableReason
    return { extended, claims: claims.map(claim => ({ claim, allocation: allocations[unallocated.indexOf(claim)] })) }
  }

  /**
   * Finds a claim that no other pod uses and whose devices are where this pod cannot run, so that it can be
   * reallocated.
   */
  idle(pod: Pod, nodes: Iterable<NodeFacts>): ResourceClaim | undefined {
    const claims = this.claimsOf(pod)
    if (typeof claims === 'string') return undefined
    const facts = [...nodes]
    return claims.find(
      claim =>
        claim.status?.allocation !== undefined &&
        (claim.status.reservedFor ?? []).every(({ uid }) => uid === pod.metadata.uid) &&
        facts.some(node => !this.#isAvailableOn(claim, node))
    )
  }

  #toDeviceNode(node: NodeFacts): DeviceNode {
    const name = node.fields['metadata.name'] ?? ''
    return { name, isSelected: selector => this.#selects(selector, node) }
  }

  /**
   * Whether the node can access the claim's devices. Devices that failed to become ready are not available on any node.
   */
  #isAvailableOn(claim: ResourceClaim, node: NodeFacts): boolean {
    if (
      this.#gates.has('DRADeviceBindingConditions') &&
      typeof checkDeviceReadiness(claim, this.overdueMs) === 'string'
    )
      return false
    const selector = claim.status?.allocation?.nodeSelector
    return selector === undefined || this.#selects(selector, node)
  }

  #selects(selector: NonNullable<DeviceAllocation['nodeSelector']>, node: NodeFacts): boolean {
    const compiled = this.#selectors.getOrInsertComputed(selector, () =>
      compileRequired(undefined, selector.nodeSelectorTerms)
    )
    return compiled === undefined || matchesRequired(compiled, node)
  }

  // Devices in use

  #inUse(): DevicesInUse {
    if (this.#inUseCache !== undefined) return this.#inUseCache
    const taken = new Set<string>()
    const shares = new Map<string, CapacityAmounts[]>()
    const count = (allocation: DeviceAllocation | undefined): void => {
      for (const { driver, pool, device, adminAccess, shareID, consumedCapacity = {} } of allocation?.devices
        ?.results ?? []) {
        if (adminAccess === true) continue // Admin access does not occupy a device.
        if (shareID === undefined) taken.add(`${driver}/${pool}/${device}`)
        else shares.getOrInsert(`${driver}/${pool}/${device}`, []).push(consumedCapacity)
      }
    }
    for (const { status } of this.claims.values()) count(status?.allocation)
    for (const [key, { allocation }] of this.#assumedAllocations)
      if (this.claims.get(key)?.status?.allocation === undefined) count(allocation)
    this.#inUseCache = { taken, shares }
    return this.#inUseCache
  }

  /** Reserves these devices until the claims record the allocation, or until binding fails. */
  promise(pod: string, { claims, extended }: DeviceChoice): void {
    for (const { claim, allocation } of claims) {
      if (allocation !== undefined)
        this.#assumedAllocations.set(claim === extended?.claim ? pod : objectKey(claim.metadata), { pod, allocation })
    }
    this.#inUseCache = undefined
  }

  /** Returns whether the pod had a reservation. */
  release(pod: string): boolean {
    const before = this.#assumedAllocations.size
    for (const [key, assumed] of this.#assumedAllocations) if (assumed.pod === pod) this.#assumedAllocations.delete(key)
    const wasReleased = this.#assumedAllocations.size < before
    if (wasReleased) this.#inUseCache = undefined
    return wasReleased
  }
}

export const isAllReserved = (pod: Pod, { claims }: DeviceChoice): boolean =>
  claims.every(({ claim }) => isReservedFor(pod, claim))

const revisionOf = ({ metadata }: ResourceClaim): number => Number(metadata.resourceVersion ?? 0)

const none: readonly never[] = []
