// Adds the list of problems to a cluster's status. The command computes it, so the cluster does no such work by itself.

import type { ClusterStatus, ClusterStatusReport } from '../../../lib/kubernetes/health/index.js'
import { type ClusterObservation, externalNodesOf, problemsOf } from '../../../lib/kubernetes/health/index.js'
import { findNetworkProblems, type RoutedNode } from '../../../lib/kubernetes/network/index.js'

export function withProblems(status: ClusterStatus, objects: ClusterObservation['objects']): ClusterStatusReport {
  const components = status.actors.map(line => ({ address: line.address, actor: line.actor, state: line.state, facts: line }))
  const problems = problemsOf({ components, cuts: status.cuts, slowMs: status.slowMs ?? {}, objects })
  if (typeof objects === 'string') return { ...status, problems }
  const externalNodes = externalNodesOf(status, objects)
  const nodes = objects.flatMap(({ object }) => (object?.kind === 'Node' ? [object as RoutedNode] : []))
  const missing = status.network && findNetworkProblems(status.network, nodes)
  return { ...status, problems, ...(missing && { missing }), ...(externalNodes.length > 0 && { foreignNodes: externalNodes }) }
}
