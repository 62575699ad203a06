// Adds the list of problems to a cluster's status. The command computes it, so the cluster does no such work by itself.

import type { ClusterStatus, ClusterStatusReport, ComponentState } from '../../../lib/kubernetes/health/index.js'
import { type ClusterObservation, externalNodesOf, problemsOf } from '../../../lib/kubernetes/health/index.js'
import { findNetworkProblems, type RoutedNode } from '../../../lib/kubernetes/network/index.js'

export const componentsOf = ({ actors }: ClusterStatus): ComponentState[] =>
  actors.map(line => ({ address: line.address, actor: line.actor, state: line.state, facts: line }))

export function withProblems(
  status: ClusterStatus,
  objects: ClusterObservation['objects'],
  deletedPodUids: ReadonlySet<string>
): ClusterStatusReport {
  const { cuts, slowMs = {} } = status
  const problems = problemsOf({
    components: componentsOf(status),
    cuts,
    slowMs,
    objects,
    isPodDeleted: pod => deletedPodUids.has(pod.uid)
  })
  if (typeof objects === 'string') return { ...status, problems }
  const externalNodes = externalNodesOf(status, objects)
  const nodes = objects.flatMap(({ object }) => (object?.kind === 'Node' ? [object as RoutedNode] : []))
  const missing = status.network && findNetworkProblems(status.network, nodes)
  return {
    ...status,
    problems,
    ...(missing && { missing }),
    ...(externalNodes.length > 0 && { foreignNodes: externalNodes })
  }
}
