// Records why a pod fits no node, and formats the reasons like upstream's `framework.FitError`.

import type { Rejection } from './plugin.js'

export interface Diagnosis {
  readonly nodesTotal: number
  readonly rejections: ReadonlyMap<string, Rejection> // Keyed by node name.
  /** The rejection for nodes that were not examined. */
  readonly unexaminedRejection?: Rejection
  /** Set if a plugin rejected the pod before any node was examined. */
  readonly preFilterRejection?: Rejection
  /**
   * The plugins that rejected the pod. The pod is retried after an event that is relevant to one of them, or after any
   * event if the set is empty.
   */
  readonly plugins: ReadonlySet<string>
}

export const noNodesMessage = 'no nodes available to schedule pods'

/**
 * Returns a message such as `0/3 nodes are available: 1 Insufficient cpu, 2 node(s) were
 * unschedulable.`, followed by `suffix`.
 */
export function formatFitError(diagnosis: Diagnosis, suffix: string): string {
  const { nodesTotal, rejections, unexaminedRejection, preFilterRejection } = diagnosis
  let text = `0/${nodesTotal} nodes are available:`
  if (preFilterRejection !== undefined) text += ` ${preFilterRejection.reasons.join(', ')}.`
  else {
    const counts = new Map<string, number>()
    const count = (reasons: readonly string[], nodes: number): void => {
      for (const reason of reasons) counts.set(reason, (counts.get(reason) ?? 0) + nodes)
    }
    for (const { reasons } of rejections.values()) count(reasons, 1)
    if (unexaminedRejection !== undefined && rejections.size < nodesTotal)
      count(unexaminedRejection.reasons, nodesTotal - rejections.size)
    // Upstream also sorts the entries as strings, including their leading counts.
    const histogram = [...counts].map(([reason, nodes]) => `${nodes} ${reason}`).sort()
    if (histogram.length > 0) text += ` ${histogram.join(', ')}.`
  }
  return suffix === '' ? text : `${text} ${suffix}`
}
