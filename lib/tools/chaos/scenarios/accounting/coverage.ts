// Accounts for what the survey cannot know: whether the chosen scenarios disturbed each workload.

import type { PodDisruptionBudget } from '../../../../kubernetes/kinds/index.js'
import { isCoveredBy, objectName } from '../../diagnosis/index.js'
import { type Application, labelsOf } from '../application.js'
import type { ScenarioRun } from '../catalogue.js'
import { skipReasonOf } from '../untested.js'
import type { Ledger } from './ledger.js'

export function checkCoverage(application: Application, runs: readonly ScenarioRun[], ledger: Ledger): void {
  for (const workload of application.workloads) {
    const name = objectName(workload)
    if (runs.every(({ scenario }) => skipReasonOf(scenario, workload, application) !== undefined))
      ledger.untested(name, `None of the chosen scenarios disturbs ${name}. Add pod-dies to --scenarios.`)
  }
  if (!runs.some(({ scenario }) => scenario.name === 'drain' || scenario.name === 'upgrade')) return
  const isAsked = (budget: PodDisruptionBudget): boolean =>
    application.workloads.some(workload => isCoveredBy(budget, workload.metadata.namespace, labelsOf(workload)))
  for (const budget of application.budgets.filter(isAsked)) ledger.exercised(objectName(budget))
}
