// Restricts faults on external nodes, whose kubelet runs outside this process. Only such a node's link to the API
// passes through this process.
//
// An external node is affected only if it is named explicitly. Globs, zones, roles and "all others" never include it.

import { machineOf } from '../../runtime/actor/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import type { FaultKind } from '../kind.js'
import { namesOf } from '../words.js'
import { parseTarget } from './syntax.js'
import type { ForeignNode, PodInfo, Topology } from './topology.js'

export type Reach = Pick<FaultKind, 'reachesForeign'>

/** Returns the names in a fault's targets, excluding pods. */
export const namesIn = ({ targets }: Pick<FaultBase, 'targets'>): string[] =>
  targets.map(parseTarget).flatMap(target => (target.of === 'parts' ? target.names : []))

/**
 * Adds the external nodes that the fault names to the topology's machines. Throws a `FaultError` if the fault cannot
 * affect one of them.
 */
export function withForeign({ reachesForeign }: Reach, fault: FaultBase, topology: Topology): Topology {
  const { foreign = [], machines } = topology
  if (foreign.length === 0) return topology
  const named = fault.targets.flatMap((text, at) =>
    namesIn({ targets: [text] }).flatMap(name => {
      const node = foreign.find(one => one.name === machineOf(name))
      if (node === undefined) return []
      if (node.isOfKabuki || reachesForeign !== true || name !== node.name) throw new FaultError(refusalOf(node, fault), ['targets', at])
      return { name, isNode: true }
    })
  )
  return { ...topology, machines: [...machines, ...named] }
}

const refusalOf = ({ name, isOfKabuki }: ForeignNode, { action }: FaultBase): string =>
  isOfKabuki
    ? `${name} belongs to another kabuki process, and faults only affect the local one: run this command on that node’s machine`
    : `${action} cannot hit ${name}: its kubelet runs outside kabuki, which sees only its requests. ` +
      `\`kabuki chaos cut ${name}\` cuts it from the API, and \`kabuki chaos api ${name} …\` adds a rule for its requests`

export const podRefusal = ({ namespace, name, node }: PodInfo): FaultError =>
  new FaultError(`pod/${namespace}/${name} is on ${node}, whose kubelet runs outside this process: faults cannot reach its containers`)

/** The links between the ends of a fault. */
interface Links {
  /** The second end of the link, as it is reported to the user. An empty list means "all others". */
  readonly others: readonly string[]
  has(a: string, b: string): boolean
}

/** Throws a `FaultError` if an external node is paired with a machine that runs no apiserver. */
export function linksOf({ foreign = [], parts }: Topology, ones: readonly string[], others: readonly string[]): Links {
  const outside = new Set(foreign.map(({ name }) => name))
  const servers = parts.filter(({ role }) => role === 'apiserver').map(({ address }) => machineOf(address))
  const has = (a: string, b: string): boolean => (!outside.has(a) || servers.includes(b)) && (!outside.has(b) || servers.includes(a))
  for (const a of outside.size === 0 ? [] : ones) {
    const b = others.find(other => !has(a, other))
    if (b === undefined) continue
    const why = `only the link from ${outside.has(a) ? a : b} to the API on ${namesOf(servers)} passes through kabuki`
    throw new FaultError(`${a} cannot be cut off from ${b}: ${why}`, ['targets'])
  }
  return { others: others.length === 0 && ones.every(name => outside.has(name)) ? servers : others, has }
}
