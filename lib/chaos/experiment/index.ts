// Chaos experiments that are written in a file: the parser, the runner for both hosts, and the report. This folder does no I/O.

export type { ClusterOptionName } from './cluster-options.js'
export { rejectHostAccess, rejectUnsimulatedOptions } from './cluster-reader.js'
export { type Experiment, ExperimentError, fileBytesMax, formatProblemAt, type ProbeWithBounds } from './experiment.js'
export type { ApiCall, ExperimentHost, PendingResult, RunningCommand } from './host.js'
export { formatJunitReport } from './junit.js'
export { readProbeFlag } from './probe-reader.js'
export { readExperiment } from './reader.js'
export { checkProbeBounds, type ExperimentCheck, type ExperimentReport, rejectedReport, reportLines } from './report.js'
export { ExperimentRun, rejectCommands, tickMs } from './run.js'
export { adaptToSharedCluster } from './shared-cluster.js'
export { type ExperimentProgress, readSubmittedExperiment, type SubmittedExperiment, seedDefault } from './submitted-experiment.js'
