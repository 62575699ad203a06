// Foreign: what a fault can do to a node whose kubelet is no actor of this process. Only its link to the API passes through this process.
//
// Guarantee: such a node is hit only by its own name. No glob, zone or role stands for it, and "all others" leaves it out.

import { machineOf } from '../../runtime/actor/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import type { FaultKind } from '../kind.js'
import { namesOf } from '../words.js'
import { parseTarget } from './syntax.js'
import type { ForeignNode, PodInfo, Topology } from './topology.js'

export type Reach = Pick<FaultKind, 'reachesForeign'>

/** Without pods. */
export const namesIn = ({ targets }: Pick<FaultBase, 'targets'>): string[] =>
  targets.map(parseTarget).flatMap(target => (target.of === 'parts' ? target.names : []))

/** The topology in which the foreign nodes that the fault names are machines. Throws a FaultError if it cannot hit one of them. */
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
    ? `${name} is a node of another kabuki, and a fault holds only in the kabuki that is told: run this on the machine of that one`
    : `${action} cannot hit ${name}: its kubelet runs outside kabuki, which sees only its requests. ` +
      `\`kabuki chaos cut ${name}\` cuts it from the API, and \`kabuki chaos api ${name} …\` makes a rule for its requests`

export const podRefusal = ({ namespace, name, node }: PodInfo): FaultError =>
  new FaultError(`pod/${namespace}/${name} is on ${node}, whose kubelet runs outside this kabuki: no fault reaches its containers`)

/** Says whether two machines have a link that can fail. Throws a FaultError if a foreign node is named against a machine without the API. */
export function linkTest(
  { foreign = [], parts }: Topology,
  ones: readonly string[],
  others: readonly string[]
): (a: string, b: string) => boolean {
  const outside = new Set(foreign.map(({ name }) => name))
  const servers = parts.filter(({ role }) => role === 'apiserver').map(({ address }) => machineOf(address))
  const isLinked = (a: string, b: string): boolean => (!outside.has(a) || servers.includes(b)) && (!outside.has(b) || servers.includes(a))
  for (const a of outside.size === 0 ? [] : ones) {
    const b = others.find(other => !isLinked(a, other))
    if (b === undefined) continue
    const node = outside.has(a) ? a : b
    throw new FaultError(`kabuki cannot cut ${a} off from ${b}: it holds only the link of ${node} to the API, on ${namesOf(servers)}`, [
      'targets'
    ])
  }
  return isLinked
}
