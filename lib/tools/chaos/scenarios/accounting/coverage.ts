// Accounts for what the survey cannot know: whether the chosen scenarios disturbed each workload.

import type { PodDisruptionBudget } from '../../../../kubernetes/kinds/index.js'
import { isCoveredBy, objectName } from '../../diagnosis/index.js'
import { type Application, labelsOf, objectsOf, type Workload } from '../application.js'
import type { ScenarioRun } from '../catalogue.js'
import { isAutoscalerOf } from '../manifests.js'
import { canRollOut } from '../steps.js'
import type { Ledger } from './ledger.js'

/** The scenarios that are not named here hit a pod of every workload. */
function isDisturbedBy({ scenario }: ScenarioRun, workload: Workload, { manifests }: Application): boolean {
  if (scenario.name === 'rollout') return canRollOut(workload)
  if (scenario.name === 'replace-all') return workload.kind !== 'Pod'
  if (scenario.name === 'reapply') return objectsOf(manifests).some(object => isAutoscalerOf(object, objectName(workload)))
  return true
}

export function checkCoverage(application: Application, runs: readonly ScenarioRun[], ledger: Ledger): void {
  for (const workload of application.workloads) {
    const name = objectName(workload)
    if (!runs.some(run => isDisturbedBy(run, workload, application)))
      ledger.untested(name, `None of the chosen scenarios disturbs ${name}. Add pod-dies to --scenarios.`)
  }
  if (!runs.some(({ scenario }) => scenario.name === 'drain' || scenario.name === 'upgrade')) return
  const isAsked = (budget: PodDisruptionBudget): boolean =>
    application.workloads.some(workload => isCoveredBy(budget, workload.metadata.namespace, labelsOf(workload)))
  for (const budget of application.budgets.filter(isAsked)) ledger.exercised(objectName(budget))
}
