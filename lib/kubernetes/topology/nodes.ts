// Lists a cluster's nodes: the configured ones, minus removed nodes, plus added nodes. All functions are pure.
// Each node has the index of an address range, which stays the same when other nodes are added or removed.

import type { ClusterConfig } from './cluster-config.js'
import { configuredNodes, nodeCountOf, type PoolConfig } from './pools.js'

export interface NodeTaint {
  readonly key: string
  readonly value?: string
  readonly effect: string
}

/** A node as data. Nothing about it follows from its name. */
export interface NodeSpec {
  readonly name: string
  readonly pool: string
  readonly zone?: string | undefined
  readonly labels: Readonly<Record<string, string>>
  readonly taints: readonly NodeTaint[]
  /** Overrides the default capacity of each resource that it names. */
  readonly capacity: Readonly<Record<string, string>>
  /** What pods may request. A resource that it does not name is allocatable in full. */
  readonly allocatable?: Readonly<Record<string, string>> | undefined
}

export interface ClusterNode extends NodeSpec {
  /** The zero-based index of the node's address range. */
  readonly index: number
  /** The node's place among the configured nodes, and their number. This is absent if it is not one of them. */
  readonly configured?: { readonly position: number; readonly count: number }
}

/** How a cluster's nodes have come to differ from its configuration. No name is both added and removed. */
export interface NodeChanges {
  readonly added: readonly NodeSpec[]
  readonly removed: readonly string[]
  /** The node that has or last had each address range, by index. It is '' for a range that was never used. */
  readonly rangeOwners: readonly string[]
}

export type NodeConfig = PoolConfig & Pick<ClusterConfig, 'runtime'>

export interface NodeEnvironment {
  readonly nodeChanges?: NodeChanges
  readonly member?: number | undefined
}

export const noNodeChanges: NodeChanges = { added: [], removed: [], rangeOwners: [] }
/**
 * The node limit for each runtime. With stand-ins, the Nth range is 127.P.N.0/24, and the ranges below and above the
 * nodes belong to API servers and load balancers.
 */
export const nodesMax: Readonly<Record<ClusterConfig['runtime'], number>> = {
  'stand-in': 254,
  runc: 254,
  simulated: 5_000
}

/** Returns the nodes in the order of their addresses. Those for which the runtime has no range left are omitted. */
export const listNodes = (config: NodeConfig, environment: NodeEnvironment = {}): ClusterNode[] =>
  placeNodes(config, environment).nodes

/** Returns the same changes, with every node's range recorded, so that it outlasts a change of the configuration. */
export function withRangesRecorded(config: NodeConfig, environment: NodeEnvironment): NodeChanges {
  const { nodeChanges = noNodeChanges } = environment
  return { ...nodeChanges, rangeOwners: placeNodes(config, environment).rangeOwners }
}

function placeNodes(config: NodeConfig, { nodeChanges = noNodeChanges, member }: NodeEnvironment) {
  const configured = configuredNodes(config, member)
  const positions = new Map(configured.map(({ name }, position) => [name, position]))
  const specs = new Map([...configured, ...nodeChanges.added].map(node => [node.name, node]))
  const names = [...specs.keys()]
  for (const name of nodeChanges.removed) specs.delete(name)
  const rangeOwners = assignRanges(nodeChanges.rangeOwners, names, specs, nodesMax[config.runtime])
  const nodes = rangeOwners.flatMap((name, index): ClusterNode[] => {
    const spec = specs.get(name)
    if (spec === undefined) return []
    const position = positions.get(name)
    return [{ ...spec, index, ...(position !== undefined && { configured: { position, count: configured.length } }) }]
  })
  return { nodes, rangeOwners }
}

/**
 * A name keeps its range, and a new name gets the first unused one. Only when none is left does a node take the range
 * of one that does not run, because others may still send traffic there.
 */
function assignRanges(
  before: readonly string[],
  names: readonly string[],
  running: ReadonlyMap<string, NodeSpec>,
  rangesMax: number
): string[] {
  const owners = before.slice(0, rangesMax)
  const placed = new Set(owners)
  let unused = 0
  let abandoned = 0
  for (const name of names) {
    if (placed.has(name)) continue
    while (owners[unused]) unused++
    if (unused < rangesMax) owners[unused] = name
    else if (running.has(name)) {
      while (running.has(owners[abandoned] ?? '')) abandoned++
      if (abandoned < rangesMax) owners[abandoned] = name
    }
  }
  return owners
}

/**
 * Removed nodes still count here, so that a cluster keeps its network even if all its configured nodes were removed.
 */
export const hasNodes = (config: PoolConfig, { nodeChanges }: NodeEnvironment): boolean =>
  nodeCountOf(config) + (nodeChanges?.added.length ?? 0) > 0

/** Whether pods can be called. On real sockets, simulated containers cannot, because they have no real addresses. */
export const hasPodNetwork = (
  { runtime }: Pick<ClusterConfig, 'runtime'>,
  { hasSimulatedSockets }: { readonly hasSimulatedSockets?: true }
): boolean => runtime !== 'simulated' || hasSimulatedSockets === true

export function withNode(config: NodeConfig, environment: NodeEnvironment, node: NodeSpec): NodeChanges {
  const { added, removed, rangeOwners } = withRangesRecorded(config, environment)
  const nodeChanges = { added: [...added, node], removed: removed.filter(name => name !== node.name), rangeOwners }
  return withRangesRecorded(config, { ...environment, nodeChanges })
}

/** Removes a node. Only a configured one needs an entry in `removed`. */
export function withoutNode(config: NodeConfig, environment: NodeEnvironment, name: string): NodeChanges {
  const { added, removed, rangeOwners } = withRangesRecorded(config, environment)
  const isConfigured = configuredNodes(config, environment.member).some(node => node.name === name)
  return {
    added: added.filter(node => node.name !== name),
    removed: isConfigured ? [...removed, name] : removed,
    rangeOwners
  }
}
