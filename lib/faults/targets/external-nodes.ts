// Restricts faults on external nodes, whose kubelet runs outside this process. Only such a node's link to the API
// passes through this process.
//
// An external node is affected only if it is named explicitly. Globs, zones, roles and "all others" never include it.

import { machineOf } from '../../runtime/actor/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatNames } from '../message-formatting.js'
import { parseTarget } from './syntax.js'
import type { ExternalNode, FaultTopology, PodInfo } from './topology.js'

export type ExternalNodeSupport = Pick<FaultKind, 'supportsExternalNodes'>

/** Returns the names in a fault's targets, excluding pods. */
export const targetNamesOf = ({ targets }: Pick<FaultBase, 'targets'>): string[] =>
  targets.map(text => parseTarget(text)).flatMap(target => (target.of === 'parts' ? target.names : []))

/**
 * Adds the external nodes that the fault names to the topology's machines. Throws a `FaultError` if the fault cannot
 * affect one of them.
 */
export function withExternalNodes(
  { supportsExternalNodes }: ExternalNodeSupport,
  fault: FaultBase,
  topology: FaultTopology
): FaultTopology {
  const { externalNodes = [], machines } = topology
  if (externalNodes.length === 0) return topology
  const named = fault.targets.flatMap((text, at) =>
    targetNamesOf({ targets: [text] }).flatMap(name => {
      const node = externalNodes.find(candidate => candidate.name === machineOf(name))
      if (node === undefined) return []
      if (node.isOfKabuki || supportsExternalNodes !== true || name !== node.name)
        throw new FaultError(rejectionOf(node, fault), ['targets', at])
      return { name, isNode: true }
    })
  )
  return { ...topology, machines: [...machines, ...named] }
}

const rejectionOf = ({ name, isOfKabuki }: ExternalNode, { action }: FaultBase): string =>
  isOfKabuki
    ? `${name} belongs to another kabuki process, and faults only affect the local one: run this command on that node’s machine`
    : `${action} cannot hit ${name}: its kubelet runs outside kabuki, which sees only its requests. ` +
      `\`kabuki chaos cut ${name}\` cuts it from the API, and \`kabuki chaos api ${name} …\` adds a rule for its requests`

export const externalPodError = ({ namespace, name, node }: PodInfo): FaultError =>
  new FaultError(
    `pod/${namespace}/${name} is on ${node}, whose kubelet runs outside this process: faults cannot reach its containers`
  )

/** The links between the ends of a fault. */
interface Links {
  /** The second end of the link, as it is reported to the user. An empty list means "all others". */
  readonly others: readonly string[]
  has(a: string, b: string): boolean
}

/** Throws a `FaultError` if an external node is paired with a machine that runs no apiserver. */
export function reachableLinksOf(
  { externalNodes = [], parts }: FaultTopology,
  firstSide: readonly string[],
  others: readonly string[]
): Links {
  const externalNames = new Set(externalNodes.map(({ name }) => name))
  const servers = parts.filter(({ role }) => role === 'apiserver').map(({ address }) => machineOf(address))
  const has = (a: string, b: string): boolean =>
    (!externalNames.has(a) || servers.includes(b)) && (!externalNames.has(b) || servers.includes(a))
  for (const a of externalNames.size === 0 ? [] : firstSide) {
    const b = others.find(other => !has(a, other))
    if (b === undefined) continue
    const reason = `only the link from ${externalNames.has(a) ? a : b} to the API on ${formatNames(servers)} passes through kabuki`
    throw new FaultError(`${a} cannot be cut off from ${b}: ${reason}`, ['targets'])
  }
  return { others: others.length === 0 && firstSide.every(name => externalNames.has(name)) ? servers : others, has }
}
