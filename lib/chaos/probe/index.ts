// Probes call a Service or run a command continuously during faults, and report what a client saw. This folder does no I/O.

export { backendsOf } from './backends.js'
export { type CallerNode, chooseCallerNode } from './caller-node.js'
export { chooseCommandTarget, evaluateCommandResult } from './command.js'
export { percentiles } from './latency.js'
export { OutageTracker, type ProbeReport } from './outage-tracker.js'
export {
  callsMin,
  failedCall,
  inFlightCallsMax,
  type Probe,
  type ProbeCallResult,
  parsePodProbe,
  parseServiceProbe,
  probeIntervalMs,
  probeTimeoutMs,
  timedOutCall,
  withBaseline
} from './probe.js'
export { formatProbeReport } from './report.js'
export { pauseWarnings, policyWarnings, resolveProbePort, type ServiceView } from './service.js'
export { type ClientSockets, callService } from './service-call.js'
export { SimulatedCalls, type SimulatedView } from './simulated-calls.js'
