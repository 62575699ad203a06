// Chooses the node from which a probe calls a Service.
//
// By default, a probe measures the Service and not its own node, so it calls from the running node with the fewest
// faults. If that hides what clients on another running node see, a warning says so.

import type { Probe, ProbeCallResult } from './availability-probe.js'

export interface CallerNode {
  readonly name: string
  readonly isRunning: boolean
  readonly isProxyDown?: boolean
}

export interface ChosenCaller {
  readonly node: string
  readonly warnings: readonly string[]
}

/**
 * Returns the node to call from, or an error message if no call can be made. Each entry of `faultyLinks` has the form
 * `from>to`. Among equals, `previousNode` wins, because a node that has just returned lacks its Service rules.
 */
export function chooseCallerNode(
  requestedNode: string | undefined,
  nodes: readonly CallerNode[],
  faultyLinks: readonly string[],
  previousNode?: string
): ChosenCaller | string {
  if (requestedNode !== undefined) {
    const node = nodes.find(({ name }) => name === requestedNode)
    if (node === undefined) return `there is no built-in node ${requestedNode}`
    return node.isRunning ? { node: requestedNode, warnings: [] } : `the client's node ${requestedNode} is not running`
  }
  const counts = new Map<string, number>()
  for (const machine of faultyLinks.flatMap(link => link.split('>')))
    counts.set(machine, (counts.get(machine) ?? 0) + 1)
  const faultsOf = ({ name, isProxyDown }: CallerNode): number =>
    isProxyDown ? faultyLinks.length + 1 : (counts.get(name) ?? 0)
  const [best, ...others] = nodes
    .filter(({ isRunning }) => isRunning)
    .sort((a, b) => faultsOf(a) - faultsOf(b) || Number(b.name === previousNode) - Number(a.name === previousNode))
  if (best === undefined) return 'no running node can call it'
  const worst = others.findLast(node => faultsOf(node) > 0)?.name
  const warning = `clients on ${worst} were hit by a fault, but not measured: add a probe with \`node: ${worst}\``
  return { node: best.name, warnings: worst === undefined ? [] : [warning] }
}

/**
 * Adds the client's node to a result. A call from a pod, or to an Ingress or a load balancer, does not depend on it.
 */
export function withCaller(
  { via, from }: Probe,
  result: ProbeCallResult,
  { node, warnings }: ChosenCaller
): ProbeCallResult {
  if (from !== undefined || via === 'ingress' || via === 'loadBalancer') return result
  return { ...result, node, warnings: [...(result.warnings ?? []), ...warnings] }
}
