// Computes a cluster's nodes: the configured ones, minus removed nodes, plus added nodes. All functions are pure.
// The number in a node's name determines its addresses, so they stay the same when other nodes are added or removed.

import { memberName, memberOf } from '../names/index.js'
import type { ClusterConfig } from './cluster-config.js'

export interface AddedNode {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[]
  /** Overrides the default capacity of each resource that it names. */
  readonly capacity: Readonly<Record<string, string>>
}

/** A node as data. Nothing about it follows from its name. */
export interface NodeSpec extends AddedNode {
  readonly pool: string
  readonly zone?: string | undefined
  /** What pods may request. A resource that it does not name is allocatable in full. */
  readonly allocatable?: Readonly<Record<string, string>> | undefined
}

/** The nodes that `kabuki node` has added to or removed from a cluster. No name is in both lists. */
export interface NodeChanges {
  readonly added: readonly AddedNode[]
  readonly removed: readonly string[]
}

type NodeCountConfig = Pick<ClusterConfig, 'nodes' | 'runtime'>
type WithNodeChanges = { readonly nodeChanges?: NodeChanges }
type WithSockets = { readonly hasSimulatedSockets?: true }

export const noNodeChanges: NodeChanges = { added: [], removed: [] }
export const zoneLabel = 'topology.kubernetes.io/zone'
/**
 * The node limit for each runtime. With stand-ins, node N has the address 127.P.N.1, and the ranges below and above the
 * nodes belong to API servers and load balancers.
 */
export const nodesMax: Readonly<Record<ClusterConfig['runtime'], number>> = {
  'stand-in': 254,
  runc: 254,
  simulated: 5_000
}

export const controlMachineName = (index: number, member?: number): string => memberName(`control-${index}`, member)
export const workerMachineName = (index: number, member?: number): string => memberName(`worker-${index + 1}`, member)
/** Returns the zero-based index of a node among those of its kabuki process, or NaN for an invalid node name. */
export const workerIndex = (name: string): number => Number(/^(?:m[1-9]-)?worker-([1-9]\d{0,5})$/.exec(name)?.[1]) - 1

/**
 * Returns the indexes of all nodes in ascending order. Added nodes beyond the runtime's limit have no addresses and are
 * omitted.
 */
export function nodeIndexes(
  { nodes, runtime }: NodeCountConfig,
  { added, removed }: NodeChanges = noNodeChanges
): number[] {
  const indexes = new Set(Array.from({ length: nodes }, (_, index) => index))
  for (const name of removed) indexes.delete(workerIndex(name))
  for (const { name } of added) if (workerIndex(name) < nodesMax[runtime]) indexes.add(workerIndex(name))
  return [...indexes].sort((a, b) => a - b)
}

/**
 * Removed nodes still count here, so that a cluster keeps its network even if all its configured nodes were removed.
 */
export const hasNodes = (config: NodeCountConfig, { nodeChanges }: WithNodeChanges): boolean =>
  config.nodes + (nodeChanges?.added.length ?? 0) > 0
/** Whether pods can be called. On real sockets, simulated containers cannot, because they have no real addresses. */
export const hasPodNetwork = ({ runtime }: NodeCountConfig, { hasSimulatedSockets }: WithSockets): boolean =>
  runtime !== 'simulated' || hasSimulatedSockets === true
/** Returns the indexes of the nodes that are connected to the fabric. */
export const networkedNodeIndexes = (config: NodeCountConfig, environment: WithNodeChanges & WithSockets): number[] =>
  hasPodNetwork(config, environment) ? nodeIndexes(config, environment.nodeChanges) : []
export const addedNode = ({ nodeChanges }: WithNodeChanges, index: number) =>
  nodeChanges?.added.find(({ name }) => workerIndex(name) === index)

/**
 * Returns the name after the highest one in use or, if that exceeds the limit, the lowest free name. Returns undefined
 * if all names are taken.
 */
export function nextNodeName({ runtime }: NodeCountConfig, taken: readonly string[], member = 0): string | undefined {
  const memberNodes = taken.filter(name => memberOf(name) === member)
  const indexes = new Set(memberNodes.map(workerIndex).filter(index => index < nodesMax[runtime]))
  const next = Math.max(-1, ...indexes) + 1
  if (next < nodesMax[runtime]) return workerMachineName(next, member)
  for (let index = 0; index < next; index++) if (!indexes.has(index)) return workerMachineName(index, member)
  return undefined
}

export const withNode = ({ added, removed }: NodeChanges, node: AddedNode): NodeChanges => ({
  added: [...added, node],
  removed: removed.filter(name => name !== node.name)
})

/** Removes a node. Only nodes within the configured count need an entry in `removed`. */
export const withoutNode = (
  { nodes }: NodeCountConfig,
  { added, removed }: NodeChanges,
  name: string
): NodeChanges => ({
  added: added.filter(node => node.name !== name),
  removed: workerIndex(name) < nodes ? [...removed, name] : removed
})
