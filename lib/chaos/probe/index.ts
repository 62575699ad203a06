// Probes call a Service or run a command continuously during faults, and report what a client saw. This folder does no I/O.

export { backendsOf } from './backends.js'
export { type CallerNode, chooseCaller } from './caller.js'
export { commandTarget, judgeCommand } from './command.js'
export { percentiles } from './latency.js'
export {
  callsMin,
  failure,
  type Probe,
  type ProbeAnswer,
  probeEveryMs,
  probeTimeoutMs,
  readPodProbe,
  readProbe,
  timedOut,
  underWayMax,
  withBaseline
} from './probe.js'
export { probeLines } from './report.js'
export { pauseWarnings, policyWarnings, portOf, type ServiceView } from './service.js'
export { type ClientSockets, callService } from './service-call.js'
export { SimulatedCalls, type SimulatedView } from './simulated.js'
export { type ProbeReport, ProbeTally } from './tally.js'
