// Decides what a node is like that joins a running cluster, on either host.

import { defaultPoolName, isKabukiNodeName, memberName, zoneLabel } from '../names/index.js'
import { labelValueBytesMax, labelValueErrors } from '../object/index.js'
import { type ClusterConfig, isJoinableCluster } from './cluster-config.js'
import { newNodeNames, nodeNameError } from './machine-names.js'
import { listNodes, type NodeEnvironment, type NodeSpec, nodesMax } from './nodes.js'
import { emptiestZones, implicitPoolOf, nodeFactoryOf, poolsOf, type ResolvedPool, zonesOf } from './pools.js'

export interface NodeRequest {
  /** The pool whose nodes the new one is like. Without it, the node joins `worker`. */
  readonly pool?: string | undefined
  /** Default: the zone in which the pool has the fewest nodes. */
  readonly zone?: string | undefined
  /** Default: `POOL-N`, with the number after the highest in use. */
  readonly name?: string | undefined
}

export interface PoolState {
  readonly name: string
  /** This is absent if the pool does not set it. */
  readonly bootTimeMs?: number | undefined
  /** The nodes that have a machine, whether or not it is up, in the order of their addresses. */
  readonly nodes: readonly Pick<NodeSpec, 'name' | 'zone'>[]
}

/** Lists the pools, including the empty ones. */
export function listPools(config: ClusterConfig, environment: NodeEnvironment): PoolState[] {
  const bootTimes = new Map(poolsOf(config).map(({ name, bootTimeMs }) => [name, bootTimeMs]))
  const members = Map.groupBy(listNodes(config, environment), ({ pool }) => pool)
  return [...new Set([...bootTimes.keys(), ...members.keys()])].map(pool => ({
    name: pool,
    bootTimeMs: bootTimes.get(pool),
    nodes: (members.get(pool) ?? []).map(({ name, zone }) => ({ name, zone }))
  }))
}

/** A generated name is none of `avoided`. Throws an error with advice for the user if the request cannot be met. */
export function planNode(
  config: ClusterConfig,
  environment: NodeEnvironment,
  request: NodeRequest,
  avoided: readonly string[]
): NodeSpec {
  const { member = 0 } = environment
  const nodes = listNodes(config, environment)
  const running = nodes.map(({ name }) => name)
  const pool = findPool(config, request.pool)
  const name = request.name ?? newNodeNames(pool.name, [...running, ...avoided], member).next().value
  checkName(config, String(name), member)
  if (running.includes(name)) throw new Error(`${name} already exists`)
  if (nodes.length >= nodesMax[config.runtime])
    throw new Error(`there are addresses for ${nodesMax[config.runtime]} nodes, and all are taken`)
  if (request.zone !== undefined) checkZone(pool, String(request.zone))
  const members = nodes.filter(node => node.pool === pool.name)
  const zone = request.zone ?? emptiestZones(pool, members).next().value
  const node = nodeFactoryOf(pool)(name, zone)
  // The cloud knows only the zones of the configured nodes, so the kubelet reports this one.
  return zone === undefined ? node : { ...node, labels: { ...node.labels, [zoneLabel]: zone } }
}

/** A node for which no pool is named does not get the `nodeCapacity` of the implicit pool's initial nodes. */
function findPool(config: ClusterConfig, name: string | undefined): ResolvedPool {
  const pools = poolsOf(config)
  const pool = pools.find(candidate => candidate.name === (name ?? defaultPoolName))
  if (name === undefined && (pool === undefined || pool.isImplicit)) return implicitPoolOf(config)
  if (pool !== undefined) return pool
  const names = pools.map(candidate => candidate.name).join(', ')
  throw new Error(`there is no pool ${JSON.stringify(name)}: the pools are ${names}`)
}

function checkName(config: ClusterConfig, name: string, member: number): void {
  const error = nodeNameError(name, member)
  if (error !== undefined) throw new Error(error)
  if (name.length > labelValueBytesMax)
    throw new Error(`a node's name is also its hostname label, so it has at most ${labelValueBytesMax} characters`)
  if (isJoinableCluster(config) && !isKabukiNodeName(name))
    throw new Error(
      `others can join this cluster, and only the names ${memberName('worker-N', member)} are reserved for its nodes: use one of them`
    )
}

function checkZone(pool: ResolvedPool, zone: string): void {
  const quoted = JSON.stringify(zone)
  if (zone === '' || labelValueErrors(zone).length > 0) throw new Error(`${quoted} is not a valid name for a zone`)
  const zones = zonesOf(pool)
  const takesAnyZone = pool.isImplicit === true || (zones.length === 0 && pool.exported.length === 0)
  if (takesAnyZone || zones.includes(zone)) return
  throw new Error(`the pool ${pool.name} is not in the zone ${quoted}: it is in ${zones.join(', ') || 'none'}`)
}
