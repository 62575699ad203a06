// Turns a cluster's pools into its configured nodes, and makes further nodes for a pool.
//
// A cluster that has neither pools nor an export has one implicit pool, whose nodes get no label.

import { defaultPoolName, poolLabel, zoneLabel } from '../names/index.js'
import type { ClusterConfig } from './cluster-config.js'
import { copyNode, shrinkPool, typicalNodesOf } from './exported-pools.js'
import { newNodeNames } from './machine-names.js'
import { type NodeResources, withResources } from './node-resources.js'
import type { NodeSpec, NodeTaint } from './nodes.js'

export interface NodePool extends NodeResources {
  /** Only a pool of an export has a default, which is its size there. */
  readonly nodes?: number
  readonly labels?: Readonly<Record<string, string>>
  /** Each has the form of a Node's taint, or that of `kubectl taint`: `gpu=true:NoSchedule`. */
  readonly taints?: readonly (NodeTaint | string)[]
  /** The zones of a simulated cloud, over which the nodes are spread in order. Default: the cluster's `zones`. */
  readonly zones?: readonly string[]
  /** How long a node takes to boot if an experiment's step adds it. */
  readonly bootTimeMs?: number
}

export type PoolConfig = Pick<ClusterConfig, 'nodes' | 'nodeCapacity' | 'zones' | 'pools' | 'exportedNodes'>

/** A pool with its defaults applied. */
export interface ResolvedPool extends NodePool {
  readonly name: string
  readonly nodes: number
  /** The pool's nodes in the export. The list is empty if the pool is not from there. */
  readonly exported: readonly NodeSpec[]
  readonly isImplicit?: true
}

/** Returns undefined unless the text has the form `key[=value]:effect`. */
export function parseTaint(text: string): NodeTaint | undefined {
  const [, key, value, effect] = /^([^=:]+)(?:=([^=:]*))?:([^=:]+)$/.exec(text) ?? []
  return key === undefined || effect === undefined ? undefined : { key, ...(value && { value }), effect }
}

export const implicitPoolOf = ({ nodes, zones }: PoolConfig): ResolvedPool => ({
  name: defaultPoolName,
  nodes,
  zones,
  exported: [],
  isImplicit: true
})

/** The pools of an export come first. */
export function poolsOf(config: PoolConfig): ResolvedPool[] {
  const { pools, exportedNodes, nodeCapacity, zones } = config
  if (pools === undefined && exportedNodes === undefined)
    return [{ ...implicitPoolOf(config), capacity: { ...nodeCapacity } }]
  const exportedPools = Map.groupBy(exportedNodes ?? [], ({ pool }) => pool)
  const given = new Map(Object.entries(pools ?? {}))
  return [...new Set([...exportedPools.keys(), ...given.keys()])].map(name => {
    const pool = given.get(name) ?? {}
    const exported = exportedPools.get(name) ?? []
    const defaults = exported.length === 0 && {
      zones: pool.zones ?? zones,
      capacity: { ...nodeCapacity, ...pool.capacity }
    }
    return { ...pool, ...defaults, name, nodes: pool.nodes ?? exported.length, exported }
  })
}

/** Returns the number of nodes with which the cluster starts, unless some were added or removed. */
export const nodeCountOf = (config: PoolConfig): number => poolsOf(config).reduce((sum, { nodes }) => sum + nodes, 0)

/** Zones bring a simulated cloud, except beside an export, whose real cloud is not simulated. */
export const hasCloud = ({ exportedNodes, pools = {}, zones }: PoolConfig): boolean =>
  exportedNodes === undefined && (zones.length > 0 || Object.values(pools).some(pool => (pool.zones ?? []).length > 0))

export const isCloudInstance = (config: PoolConfig, { zone }: NodeSpec): boolean =>
  zone !== undefined && hasCloud(config)

/** Returns the nodes of all pools, pool by pool. */
export function configuredNodes(config: PoolConfig, member?: number): NodeSpec[] {
  const taken = (config.exportedNodes ?? []).map(({ name }) => name)
  return poolsOf(config).flatMap(pool => {
    const kept = shrinkPool(pool.exported, pool.nodes).map(node => withResources(node, pool))
    if (kept.length === pool.nodes) return kept
    const names = newNodeNames(pool.name, taken, member)
    const zones = emptiestZones(pool, kept)
    const makeNode = nodeFactoryOf(pool)
    const more = Array.from({ length: pool.nodes - kept.length }, () =>
      makeNode(names.next().value, zones.next().value)
    )
    taken.push(...more.map(({ name }) => name))
    return [...kept, ...more]
  })
}

export const zonesOf = ({ exported, zones = [] }: ResolvedPool): readonly string[] =>
  exported.length === 0 ? zones : [...new Set(exported.flatMap(({ zone }) => zone ?? []))]

/** Yields the zone for each further node: the first of those in which the pool has the fewest. */
export function* emptiestZones(pool: ResolvedPool, nodes: readonly NodeSpec[]): Generator<string | undefined, never> {
  const byZone = Map.groupBy(nodes, ({ zone }) => zone)
  const counts = zonesOf(pool).map(zone => ({ zone, count: byZone.get(zone)?.length ?? 0 }))
  for (;;) {
    const fewest = Math.min(...counts.map(({ count }) => count))
    const emptiest = counts.find(({ count }) => count === fewest)
    if (emptiest !== undefined) emptiest.count++
    yield emptiest?.zone
  }
}

/** For a pool of an export, the zone must be one that it has. */
export function nodeFactoryOf(pool: ResolvedPool): (name: string, zone: string | undefined) => NodeSpec {
  if (pool.exported.length > 0) {
    const typical = typicalNodesOf(pool.exported)
    return (name, zone) => withResources(copyNode(typical.get(zone) as NodeSpec, name), pool)
  }
  const taints = (pool.taints ?? []).map(taint =>
    typeof taint === 'string' ? (parseTaint(taint) as NodeTaint) : taint
  )
  const shared = withResources({ pool: pool.name, taints, capacity: {} }, pool)
  return (name, zone) => {
    const labels = { ...pool.labels, [poolLabel]: pool.name, ...(zone !== undefined && { [zoneLabel]: zone }) }
    return { ...shared, name, zone, labels: pool.isImplicit ? {} : labels }
  }
}
