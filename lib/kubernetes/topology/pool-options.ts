// Validates the option `pools`, for experiments, `startCluster` and `kabuki up` alike.

import { formatDuration, parseDuration } from '../../runtime/std/index.js'
import { isKabukiNodeName, poolLabel, zoneLabel } from '../names/index.js'
import {
  type ConfigReader,
  compareQuantities,
  isMap,
  labelValueErrors,
  parseQuantity,
  qualifiedNameErrors,
  quantity
} from '../object/index.js'
import { type ClusterConfig, isJoinableCluster } from './cluster-config.js'
import { nodeNameError } from './machine-names.js'
import { capacityOf } from './node-resources.js'
import { type NodeChanges, type NodeSpec, type NodeTaint, nodesMax } from './nodes.js'
import { configuredNodes, hasCloud, type NodePool, nodeCountOf, parseTaint, poolsOf } from './pools.js'

export const bootTimeMsMax = 3_600_000
const poolsMax = 100
/** A node has a /24 for itself and its pods. */
const podsMax = 250
const taintEffects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute']
const namedResources = ['cpu', 'memory', 'pods']
const labelsOfKabuki = new Map([
  [poolLabel, 'it holds the name of the pool'],
  [zoneLabel, 'use zones'],
  ['kubernetes.io/hostname', 'it holds the name of each node']
])
const labelValueRule = 'up to 63 letters, digits, -, _ and ., with a letter or digit at each end'

const isName = (text: string): boolean => text !== '' && labelValueErrors(text).length === 0

/** Reports invalid fields to the reader. The result is also valid as input. */
export function readPools(fields: ConfigReader): Record<string, NodePool> {
  const { names } = fields
  if (names.length === 0) fields.fault('', 'must name a pool, such as { general: { nodes: 3 } }')
  if (names.length > poolsMax) fields.fault('', `has ${names.length} pools; the limit is ${poolsMax}`)
  for (const name of names) if (!isName(name)) fields.fault(name, `the name of a pool must be ${labelValueRule}`)
  return Object.fromEntries(names.slice(0, poolsMax).map(name => [name, readPool(fields.map(name))]))
}

function readPool(fields: ConfigReader): NodePool {
  const ifGiven = <V>(name: string, read: () => V): V | undefined => (fields.has(name) ? read() : undefined)
  const pool = {
    nodes: ifGiven('nodes', () => fields.whole('nodes', 0, { min: 0, max: nodesMax.simulated })),
    ...Object.fromEntries(namedResources.map(name => [name, ifGiven(name, () => readAmount(fields, name))])),
    capacity: ifGiven('capacity', () => readAmounts(fields.map('capacity'))),
    allocatable: ifGiven('allocatable', () => readAllocatable(fields)),
    labels: ifGiven('labels', () => readLabels(fields.map('labels'))),
    taints: ifGiven('taints', () => readTaints(fields)),
    zones: ifGiven('zones', () => readZones(fields)),
    bootTimeMs: readBootTime(fields)
  }
  for (const name of namedResources)
    if (fields.has(name) && pool.capacity?.[name] !== undefined)
      fields.fault(name, `is the same as capacity.${name}: remove one`)
  fields.endWithChoices()
  return Object.fromEntries(Object.entries(pool).filter(([, value]) => value !== undefined))
}

function readAmount(fields: ConfigReader, name: string): string {
  const value = fields.raw(name)
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : ''
  const parsed = parseQuantity(text)
  const isCounted = name === 'pods' || name.includes('/')
  if (!parsed.ok || text.startsWith('-')) fields.fault(name, 'must be a quantity, such as 4, 500m or 16Gi')
  else if (isCounted && parsed.quantity.nano % quantity('1').nano !== 0n) fields.fault(name, 'must be a whole number')
  return text
}

function readAmounts(fields: ConfigReader): Record<string, string> {
  for (const name of fields.names)
    if (qualifiedNameErrors(name).length > 0) fields.fault(name, 'is not a resource name, such as nvidia.com/gpu')
  return Object.fromEntries(fields.names.map(name => [name, readAmount(fields, name)]))
}

function readAllocatable(fields: ConfigReader): NodePool['allocatable'] {
  const value = fields.raw('allocatable')
  if (isMap(value)) return readAmounts(fields.map('allocatable'))
  if (typeof value === 'string' && /^\d+(\.\d+)?%$/.test(value) && Number.parseFloat(value) <= 100) return value
  fields.fault('allocatable', 'must be a share such as 90%, or amounts such as { cpu: 3920m }')
  return undefined
}

/** YAML reads an unquoted `true` or `2` as another type than a string. */
function readLabels(fields: ConfigReader): Record<string, string> {
  const entries = fields.names.map(key => {
    const value = fields.raw(key) ?? ''
    const reason = labelsOfKabuki.get(key)
    if (reason !== undefined) fields.fault(key, `cannot be set: ${reason}`)
    else if (qualifiedNameErrors(key).length > 0) fields.fault(key, 'is not a label key, such as example.com/disk')
    else if (typeof value === 'object' || labelValueErrors(String(value)).length > 0)
      fields.fault(key, `must be ${labelValueRule}`)
    return [key, String(value)]
  })
  return Object.fromEntries(entries)
}

function readTaints(fields: ConfigReader): NodeTaint[] {
  const items = fields.raw('taints')
  if (!Array.isArray(items)) {
    fields.fault('taints', 'must be a list, such as [gpu=true:NoSchedule]')
    return []
  }
  const seen = new Set<string>()
  return items.flatMap((item, index) => {
    const taint: unknown = typeof item === 'string' ? parseTaint(item) : item
    if (!isTaint(taint)) {
      fields.fault(`taints[${index}]`, `must be key=value:effect, where the effect is ${taintEffects.join(' or ')}`)
      return []
    }
    const id = `${taint.key}:${taint.effect}`
    if (seen.has(id)) fields.fault(`taints[${index}]`, 'has the key and the effect of an earlier taint')
    seen.add(id)
    return [taint]
  })
}

function isTaint(taint: unknown): taint is NodeTaint {
  if (!isMap(taint)) return false
  const { key, value = '', effect, ...others } = taint
  if (typeof key !== 'string' || typeof value !== 'string' || Object.keys(others).length > 0) return false
  return (
    qualifiedNameErrors(key).length + labelValueErrors(value).length === 0 && taintEffects.includes(effect as string)
  )
}

function readZones(fields: ConfigReader): string[] {
  const zones = fields.texts('zones')
  if (!zones.every(isName)) fields.fault('zones', `each must be ${labelValueRule}`)
  return zones
}

function readBootTime(fields: ConfigReader): number | undefined {
  const text = fields.raw('bootTime')
  if (fields.has('bootTimeMs')) {
    if (text !== undefined) fields.fault('bootTime', 'is the same as bootTimeMs: remove one')
    return fields.whole('bootTimeMs', 0, { min: 0, max: bootTimeMsMax })
  }
  if (text === undefined) return undefined
  const ms = typeof text === 'string' || text === 0 ? parseDuration(String(text)) : undefined
  if (ms !== undefined && ms <= bootTimeMsMax) return Math.round(ms)
  fields.fault('bootTime', `must be a duration of up to ${formatDuration(bootTimeMsMax)}, such as 90s`)
  return undefined
}

/** Returns why the cluster cannot have its pools or its exported nodes. Each pool alone must already be valid. */
export function nodesError(config: ClusterConfig): string | undefined {
  const { pools, exportedNodes, runtime } = config
  if (pools === undefined && exportedNodes === undefined) return undefined
  if (isJoinableCluster(config))
    return 'a cluster that other machines or kabuki processes can join has no pools, because only the names worker-N are reserved for its nodes: use --nodes'
  if (config.controllerManagers === 0 && hasCloud(config))
    return 'the zones of a pool need a controller manager, which runs their cloud'
  const count = nodeCountOf(config)
  if (count > nodesMax[runtime]) {
    const advice = runtime === 'simulated' ? '' : ': for more, use the runtime simulated'
    return `the pools have ${count} nodes, and the limit is ${nodesMax[runtime]}${advice}`
  }
  for (const { name } of exportedNodes ?? []) {
    const error = nodeNameError(name)
    if (error !== undefined) return error
  }
  return poolFieldsError(config) ?? poolResourcesError(config)
}

/** Returns why the nodes that were added during an earlier start cannot run in this cluster. */
export function addedNodesError(config: ClusterConfig, { added }: NodeChanges): string | undefined {
  const unreserved = isJoinableCluster(config) ? added.find(({ name }) => !isKabukiNodeName(name)) : undefined
  if (unreserved === undefined) return undefined
  return `a cluster that others can join has only nodes called worker-N: start it as before, and run \`kabuki node remove ${unreserved.name}\``
}

function poolFieldsError(config: ClusterConfig): string | undefined {
  const exportedNames = poolsOf(config).flatMap(({ name, exported }) => (exported.length > 0 ? [name] : []))
  for (const [name, pool] of Object.entries(config.pools ?? {})) {
    const fixed = (['labels', 'taints', 'zones'] as const).find(field => pool[field] !== undefined)
    if (exportedNames.includes(name) && fixed !== undefined)
      return `the pool ${name} is from the export, so its ${fixed} cannot change: add a pool with another name`
    if (exportedNames.includes(name) || pool.nodes !== undefined) continue
    const hint = exportedNames.length === 0 ? '' : `, because the export has only ${exportedNames.join(', ')}`
    return `the pool ${name} needs its number of nodes${hint}`
  }
  return undefined
}

function poolResourcesError(config: ClusterConfig): string | undefined {
  for (const node of configuredNodes(config)) {
    const error = Object.hasOwn(config.pools ?? {}, node.pool) ? nodeResourcesError(config, node) : undefined
    if (error !== undefined) return `in the pool ${node.pool}, ${error}`
  }
  return undefined
}

export function nodeResourcesError({ runtime }: ClusterConfig, node: NodeSpec): string | undefined {
  const exceeds = (amount: string, limit: string): boolean => compareQuantities(quantity(amount), quantity(limit)) > 0
  if (runtime !== 'simulated' && exceeds(capacityOf(node, 'pods'), String(podsMax)))
    return `a node has addresses for ${podsMax} pods, not for ${capacityOf(node, 'pods')}`
  for (const [name, amount] of Object.entries(node.allocatable ?? {}))
    if (exceeds(amount, capacityOf(node, name)))
      return `the allocatable ${name} (${amount}) is more than the capacity (${capacityOf(node, name)})`
  return undefined
}
