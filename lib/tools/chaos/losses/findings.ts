// Decides which losses fail a run. A workload that keeps a Ready pod and gets the others back is only reported.

import { type Finding, findingId } from '../../findings/index.js'
import { type DrainBlocker, describeBlocker } from './drain-blockers.js'
import { describeLoss, type WorkloadLoss } from './losses.js'

export interface Losses {
  readonly workloads: readonly WorkloadLoss[]
  readonly blockers: readonly DrainBlocker[]
}

/** `where` names the run. */
export function lossFindings({ workloads, blockers }: Losses, where: string): Finding[] {
  const findingOf = (cause: string, object: string, title: string): Finding => ({
    id: findingId(cause, object),
    title,
    object,
    evidence: [`seen in ${where}`]
  })
  const ofWorkloads = workloads.flatMap(loss => {
    if (loss.neverReturn > 0) return findingOf('never-recovers', loss.workload, describeLoss(loss))
    return loss.outageMs > 0 ? findingOf('outage', loss.workload, describeLoss(loss)) : []
  })
  const ofDrains = blockers.map(blocker =>
    blocker.budget === undefined
      ? findingOf('drain-stuck', blocker.workload, describeBlocker(blocker))
      : findingOf('budget-blocks-drain', blocker.budget, describeBlocker(blocker))
  )
  return [...ofWorkloads, ...ofDrains]
}
