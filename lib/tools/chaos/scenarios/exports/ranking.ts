// Orders what workloads suffer, the worst first.

import type { WorkloadLoss } from '../../losses/index.js'

/** A blocked drain, which has no loss, comes after the replicas that never return, and before those that do. */
function severityOf(loss: WorkloadLoss | undefined): readonly number[] {
  if (loss === undefined) return [0, 1]
  const { replicas, lost, lostForMs, outageMs, neverReturn } = loss
  return [neverReturn / replicas, 0, outageMs, (lost / replicas) * lostForMs]
}

export function compareLosses(a: WorkloadLoss | undefined, b: WorkloadLoss | undefined): number {
  const ofA = severityOf(a)
  const differences = severityOf(b).map((value, index) => value - (ofA[index] ?? 0))
  return differences.find(difference => difference !== 0) ?? 0
}
