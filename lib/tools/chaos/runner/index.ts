// Runs the three kinds of `kabuki chaos run` against clusters on threads: the standard scenarios, an experiment, and
// random faults. All use the prober, the API client and the health check of lib/tools/chaos/experiment.

export { ApiConnection } from './api-connection.js'
export type { ChaosRound } from './checked-fault-round.js'
export { readAdminCredentials, toolHeaders } from './credentials.js'
export { traceFileIn } from './debug-files.js'
export { runExportScenarios } from './export-runner.js'
export { isOptIn, liveFaultKinds } from './fault-plan.js'
export { controlsOf, runOnThreads } from './host.js'
export { holdsManifests, loadWorkload, readApplication, readExperimentFile, readStudyFile } from './inputs.js'
export { type LiveProbe, LiveRun } from './random-fault-loop.js'
export { observeRun, runAndJudge } from './run-observer.js'
export {
  emptyExperimentOf,
  experimentOf,
  type RunListener,
  type ScenarioHost,
  type ScenarioTask,
  type SurveyTask
} from './scenario-host.js'
export { runScenarios } from './scenario-runner.js'
export { SimulationRecording } from './simulation-recording.js'
export type { TargetCluster } from './target-cluster.js'
