// probe: a Service that is called all the time while things break, and what its callers saw. Pure.

export { callersOf, type Probe, type ProbeAnswer, probeEveryMs, probeTimeoutMs, readProbe } from './probe.js'
export { probeLines } from './report.js'
export { simulatedAnswer } from './simulated.js'
export { type ProbeReport, ProbeTally } from './tally.js'
