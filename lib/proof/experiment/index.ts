// experiment: chaos that is written down in a file: its reader, its runner for both hosts, and its report. Pure.

export { type Experiment, ExperimentError, fileBytesMax } from './experiment.js'
export { type GivenExperiment, type Progress, readGiven, seedDefault } from './given.js'
export { asGuest } from './guest.js'
export type { ApiCall, Command, ExperimentHost, Later } from './host.js'
export { junitOf } from './junit.js'
export { readExperiment } from './reader.js'
export { type Check, type Report, refusedReport, reportLines } from './report.js'
export { ExperimentRun, refuseCommands, tickMs } from './run.js'
