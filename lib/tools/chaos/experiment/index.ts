// Chaos experiments that are written in a file: the parser, the runner for both threads and the simulator, and the
// report. This folder does no I/O.

export { ExperimentApiClient } from './api-client.js'
export { isProberMessage } from './call-tracer.js'
export { rejectHostAccess, rejectUnsimulatedOptions } from './cluster-field-parser.js'
export type {
  AdvanceResult,
  ApiCall,
  ContainerCommand,
  ContainerCommandResult,
  ContainerImage,
  ControllerCrash,
  ExperimentHost,
  FactsFollower,
  Imitation,
  PendingResult,
  RecordedHistory,
  RunningCommand
} from './cluster-interface.js'
export { awaitResult, runConcurrently, sleep, type Task } from './cluster-interface.js'
export type { ClusterOptionName } from './cluster-options.js'
export type { ControllerLoader } from './controller-parser.js'
export {
  type ExperimentProgress,
  readSubmittedExperiment,
  type SubmittedExperiment,
  seedDefault
} from './dashboard-submitted-experiment.js'
export { evictionMs } from './diagnosis-recorder.js'
export { isHealthy } from './expected-condition.js'
export {
  durationMsMax,
  type Experiment,
  ExperimentError,
  fileBytesMax,
  flattenSteps,
  formatProblemAt,
  manifestsOf,
  objectsMax,
  type ProbeWithBounds,
  probesMax,
  recordsMetrics,
  unitOfMeasure,
  withNestedSteps
} from './experiment.js'
export {
  nearestLine,
  parseDocument,
  readExperiment,
  readExperimentDocument,
  readWorkloadFile
} from './experiment-file-parser.js'
export { estimateExportMemoryMb, estimateMemoryMb } from './experiment-size.js'
export type { ExportLoader } from './export-parser.js'
export { HealthCheck } from './health-check.js'
export { renderHtmlReport } from './html-report.js'
export { install, isWebhookConfiguration } from './installer.js'
export { causeFinding, experimentName, type JudgedReport, type JudgeOptions, judgeExperiment } from './judgement.js'
export { formatJunitReport } from './junit.js'
export type { MeasureResult } from './measurer.js'
export { describeStep, findStep, omitSteps, withoutSteps } from './omitted-steps.js'
export { withPodLimit } from './pod-limit.js'
export { longestStartMs, rulesLagMs } from './preparation.js'
export { hasSecrets, resolvePrivateText, selectsSecrets, withoutSecrets } from './private-text.js'
export { readProbeFlag } from './probe-parser.js'
export { ExperimentProber } from './prober.js'
export { checkProbeBounds, type ExperimentCheck, type ExperimentReport, rejectedReport, reportLines } from './report.js'
export { adaptToSharedCluster } from './reuse-dashboard-cluster.js'
export { ExperimentRun, rejectCommands, rejectWorkload, tickMs } from './run-experiment.js'
export type { RunHistory } from './run-history.js'
export { findEndpointPods } from './selected-pods.js'
export { type Points, pointsMax, resample, roundPoint, sampleEveryMs } from './series/points.js'
export type { SeriesMark, SeriesResult } from './series/series-recorder.js'
export { describeRange, drawSparkline, highestOf } from './series/series-text.js'
export { serverFieldsOf } from './server-fields.js'
export type { FileLoader } from './step-parser.js'
export { doubtsAboutBounds } from './undecided-bounds.js'
export { describeUnhealthyPods } from './unhealthy-pods.js'
export { checkHistory } from './workload/checks/check-history.js'
export type { Operation } from './workload/history.js'
export { toJepsenHistory } from './workload/jepsen-history.js'
export { workloadRemarks } from './workload/workload-report.js'
