// The standard scenarios turn a user's manifests into experiment files, and their reports into one verdict. This folder
// does no I/O. `setup` builds the cluster, `accounting` records what a run has exercised, and `patches` proposes and
// judges fixes. `exports` has the scenarios and the report for an export of a real cluster.

export { withAccount } from './accounting/settlement.js'
export { type Application, imagesOf, objectsOf, podSpecOf, type ScenarioSettings, workloadsOf } from './application.js'
export {
  applicationOf,
  formatScenarioFile,
  manifestsFileOf,
  runsOf,
  type Scenario,
  type ScenarioRun,
  scenarios
} from './catalogue.js'
export { convertCustomWorkloads } from './custom-workloads.js'
export { type ExportOutcome, type ExportReport, exportReportOf, rejectedExportReport } from './exports/report.js'
export { exportHtml, exportText, formatExportJunit } from './exports/report-formats.js'
export { type ExportRun, formatExportRunFile, planExportRuns, workloadNamesOf } from './exports/runs.js'
export { prepareManifests } from './manifests.js'
export { formatComponent, type Patch, patchApplication, patchManifests } from './patches/patch.js'
export { idOf, proposePatches } from './patches/proposals.js'
export { avoidableCauses, canAffect, describeEffect, judgeTrial } from './patches/trial.js'
export {
  mergeCauses,
  type ScenariosOutcome,
  type ScenariosReport,
  scenarioResultOf,
  scenariosReportOf
} from './report.js'
export { formatScenariosJunit, scenariosHtml, scenariosText } from './report-formats.js'
export { clusterFields } from './setup/cluster-plan.js'
export { type Setup, setUp } from './setup/setup.js'
export { type StartFailure, withoutWorkloads } from './startup.js'
export { type SurveyResult, surveyApplication } from './survey.js'
export { untestedWarnings } from './untested.js'
