// Probes call a Service continuously during faults, and report what its callers saw. This folder does no I/O.

export { callersOf, type Probe, type ProbeAnswer, probeEveryMs, probeTimeoutMs, readProbe } from './probe.js'
export { probeLines } from './report.js'
export { simulatedAnswer } from './simulated.js'
export { type ProbeReport, ProbeTally } from './tally.js'
