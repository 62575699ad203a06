// Probes call a Service or run a command continuously during faults, and report what a client saw. This folder does no
// I/O.

export {
  callsMin,
  failedCall,
  inFlightCallsMax,
  isClientError,
  type Probe,
  type ProbeCallResult,
  parsePodProbe,
  parseServiceProbe,
  probeIntervalMs,
  probeTimeoutMs,
  serviceEntries,
  timedOutCall,
  withBaseline
} from './availability-probe.js'
export { backendsOf, checksPort, skippedStartupDoubt } from './backend-pod-tracker.js'
export { type CallerNode, type ChosenCaller, chooseCallerNode, withCaller } from './caller-node.js'
export { chooseClientPod } from './client-pod.js'
export { couldBeWorse, type ProbeDoubt } from './doubts.js'
export { percentiles } from './latency-histogram.js'
export { listeningPortsOf } from './listening-ports.js'
export { hasSkippedCalls, OutageTracker, type ProbeReport } from './outage-tracker.js'
export { chooseCommandTarget, evaluateCommandResult } from './pod-command-probe.js'
export {
  bypassedPolicyNotes,
  containersNeededFor,
  noEndpointMessage,
  pauseWarnings,
  resolveProbePort,
  type ServiceView,
  servingContainerOf
} from './probed-service-lookup.js'
export { describeFailurePeriod, formatOutage, formatProbeReport } from './report.js'
export {
  type ClockAdvance,
  plainClock,
  type RunClock,
  skipsOf,
  toClusterMs,
  toExactClusterMs,
  toHostMs,
  totalAdvanceMs
} from './run-clock.js'
export { type ClientSockets, callService } from './service-call.js'
export { findEntry } from './service-entry.js'
