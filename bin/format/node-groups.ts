// Formats the nodes of `kabuki status` as one row for each pool, zone and state.

import type { MachineStatus } from '../../lib/kubernetes/health/index.js'
import { defaultPoolName, isKabukiNodeName } from '../../lib/kubernetes/names/index.js'
import { formatCount, truncateToWidth } from '../../lib/runtime/std/index.js'
import { formatTable } from './table.js'

export interface NodeLine extends MachineStatus {
  /** This is undefined if the node's kubelet is not running. */
  readonly load: { readonly unit: string; readonly count: number } | undefined
  /** How often its components have restarted. */
  readonly restarts: number
}

const head = ['POOL', 'ZONE', 'STATE', 'RUNS', 'NODES']
const poolWidthMax = 20
const zoneWidthMax = 16
const columnGap = 3

/** The nodes of `--nodes` without zones have nothing to be grouped by, and short names. */
export const hasNodeGroups = (machines: readonly MachineStatus[]): boolean =>
  machines.some(
    ({ name, pool, zone }) =>
      pool !== undefined && (pool !== defaultPoolName || zone !== undefined || !isKabukiNodeName(name))
  )

/** A row names its nodes if they fit in the width, and counts them otherwise. */
export function renderNodeGroups(nodes: readonly NodeLine[], width: number): string {
  const sorted = nodes.toSorted(
    (a, b) => compare(a.pool, b.pool) || compare(a.zone, b.zone) || compare(b.state, a.state)
  )
  const groups = [...Map.groupBy(sorted, ({ pool, zone, state }) => `${pool}/${zone}/${state}`).values()]
  const rows = groups.map(describeGroup)
  const widthOf = (column: number): number => Math.max(...[head, ...rows].map(row => row[column]?.length ?? 0))
  const usedWidth = head.slice(0, -1).reduce((sum, _, column) => sum + widthOf(column) + columnGap, 0)
  const namesOf = (group: readonly NodeLine[]): string => {
    const names = group.map(({ name }) => name).join(', ')
    return usedWidth + names.length <= width ? names : formatCount(group.length, 'node')
  }
  return formatTable(
    head,
    groups.map((group, at) => [...(rows[at] ?? []), namesOf(group)])
  )
}

const compare = (a = '', b = ''): number => a.localeCompare(b, 'en', { numeric: true })

function describeGroup(group: readonly NodeLine[]): string[] {
  const { pool = '', zone = '-', state } = group[0] as NodeLine
  const loads = group.flatMap(({ load }) => load ?? [])
  const count = loads.reduce((sum, load) => sum + load.count, 0)
  const restarts = group.reduce((sum, node) => sum + node.restarts, 0)
  const runs = [
    ...(loads[0] === undefined ? [] : [formatCount(count, loads[0].unit)]),
    ...(restarts === 0 || state === 'down' ? [] : [formatCount(restarts, 'restart')])
  ]
  return [shorten(pool, poolWidthMax), shorten(zone, zoneWidthMax), state, runs.join(', ') || '-']
}

/** Keeps the end, by which the names of zones and pools usually differ. */
function shorten(name: string, width: number): string {
  if (name.length <= width) return name
  const endLength = width / 2
  return truncateToWidth(name, width - endLength) + name.slice(-endLength)
}
