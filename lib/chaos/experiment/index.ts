// Chaos experiments that are written in a file: the parser, the runner for both hosts, and the report. This folder does no I/O.

export type { ClusterOptionName } from './cluster-options.js'
export { refuseHostAccess, refuseUnsimulated } from './cluster-reader.js'
export { type BoundProbe, type Experiment, ExperimentError, fileBytesMax, problemAt } from './experiment.js'
export { type GivenExperiment, type Progress, readGiven, seedDefault } from './given.js'
export { asGuest } from './guest.js'
export type { ApiCall, Command, ExperimentHost, Later } from './host.js'
export { junitOf } from './junit.js'
export { readProbeFlag } from './probe-reader.js'
export { readExperiment } from './reader.js'
export { boundChecks, type Check, type Report, refusedReport, reportLines } from './report.js'
export { ExperimentRun, refuseCommands, tickMs } from './run.js'
