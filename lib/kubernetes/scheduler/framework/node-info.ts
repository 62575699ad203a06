// A `NodeInfo` holds a node, its pods and the resources that they request. It is updated as pods are added and removed.
//
// The scheduler may see a pod before its node. The `NodeInfo` then has no `node`. It still accounts for its pods, but
// is not a candidate for scheduling.

import type { Node, Taint } from '../../kinds/index.js'
import { deepEqual } from '../../object/index.js'
import type { HostPort, Labels, PodInfo } from './pod-info.js'
import { addResources, noResources, type Resources, resourcesOf } from './resources.js'

/** The properties of a Node object that affect scheduling. */
export interface NodeFacts {
  readonly labels: Labels
  readonly fields: Labels // Contains `metadata.name`, for use by `matchFields`.
  readonly taints: readonly Taint[]
  readonly unschedulable: boolean
  readonly allocatable: Resources
  readonly images: ReadonlyMap<string, number> // The size in bytes of each image, by name.
  readonly features?: readonly string[] | undefined // The features that the kubelet declares.
}

export class NodeInfo {
  readonly name: string
  node: Node | undefined
  facts: NodeFacts
  index = -1 // The position in the cluster's node list, or -1 while there is no Node object.
  readonly pods = new Map<string, PodInfo>() // Keyed by pod UID.
  readonly requested = noResources()
  nonZeroMilliCpu = 0
  nonZeroMemory = 0
  readonly ports: HostPort[] = []
  /** The batch of pods for which the node, in its current state, has passed every local filter. 0 means none. */
  fitsBatch = 0
  /** The batch of pods for which `localScore` is the current sum of the node's local scores. 0 means none. */
  scoredBatch = 0
  localScore = 0

  constructor(name: string) {
    this.name = name
    this.facts = emptyNodeFacts(name)
  }

  /** Invalidates the cached plugin results. */
  changed(): void {
    this.fitsBatch = 0
    this.scoredBatch = 0
  }

  add(pod: PodInfo): void {
    this.pods.set(pod.uid, pod)
    this.#count(pod, 1)
    if (pod.ports.length > 0) this.ports.push(...pod.ports)
  }

  remove(pod: PodInfo): void {
    if (!this.pods.delete(pod.uid)) return
    this.#count(pod, -1)
    for (const port of pod.ports) this.ports.splice(this.ports.indexOf(port), 1)
  }

  #count(pod: PodInfo, sign: 1 | -1): void {
    this.changed()
    addResources(this.requested, pod.requests, sign)
    this.nonZeroMilliCpu += sign * pod.nonZeroMilliCpu
    this.nonZeroMemory += sign * pod.nonZeroMemory
  }
}

/** The inputs of resource-based scoring. */
export type NodeAmounts = Pick<NodeInfo, 'facts' | 'requested' | 'nonZeroMilliCpu' | 'nonZeroMemory'>

export function emptyNodeFacts(name: string): NodeFacts {
  return {
    labels: {},
    fields: { 'metadata.name': name },
    taints: [],
    unschedulable: false,
    allocatable: noResources(),
    images: new Map()
  }
}

/**
 * Extracts the node's scheduling properties. Unchanged values are reused from `before`, so that callers can compare by
 * identity and a heartbeat does not look like a change.
 */
export function nodeFactsOf({ metadata, spec, status }: Node, before?: NodeFacts): NodeFacts {
  const images = new Map<string, number>()
  for (const { names = [], sizeBytes = 0 } of status?.images ?? [])
    for (const name of names) images.set(name, sizeBytes)
  const facts: NodeFacts = {
    labels: metadata.labels ?? {},
    fields: { 'metadata.name': metadata.name ?? '' },
    taints: spec?.taints ?? [],
    unschedulable: spec?.unschedulable === true,
    allocatable: resourcesOf(status?.allocatable ?? status?.capacity),
    images,
    features: status?.declaredFeatures
  }
  if (before === undefined) return facts
  const labels = deepEqual(facts.labels, before.labels) ? before.labels : facts.labels
  const taints = deepEqual(facts.taints, before.taints) ? before.taints : facts.taints
  const allocatable = sameResources(facts.allocatable, before.allocatable) ? before.allocatable : facts.allocatable
  const same = labels === before.labels && taints === before.taints && allocatable === before.allocatable
  if (
    same &&
    facts.unschedulable === before.unschedulable &&
    sameMap(images, before.images) &&
    deepEqual(facts.features, before.features)
  )
    return before
  return { ...facts, labels, taints, allocatable }
}

export function sameResources(a: Resources, b: Resources): boolean {
  if (
    a.milliCpu !== b.milliCpu ||
    a.memory !== b.memory ||
    a.ephemeralStorage !== b.ephemeralStorage ||
    a.pods !== b.pods
  )
    return false
  return sameMap(a.scalars, b.scalars)
}

function sameMap(a: ReadonlyMap<string, number>, b: ReadonlyMap<string, number>): boolean {
  if (a.size !== b.size) return false
  for (const [name, amount] of a) if (b.get(name) !== amount) return false
  return true
}

/** Whether two host ports on the same node conflict. */
export function portsConflict(a: HostPort, b: HostPort): boolean {
  if (a.port !== b.port || a.protocol !== b.protocol) return false
  return a.ip === b.ip || a.ip === '0.0.0.0' || b.ip === '0.0.0.0'
}
