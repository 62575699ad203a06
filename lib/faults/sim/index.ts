// A whole cluster in the simulator, which supports every fault in the catalogue, and the nemesis of `kabuki sim`.

export type { PlannedMachine, SimulatedClusterSpec } from './cluster-spec.js'
export { driftRateMax, Nemesis, type Strike, strandFault } from './nemesis.js'
export { type FaultOutcome, type InitialState, SimulatedCluster } from './simulated-cluster.js'
export { runSteps } from './virtual-time-generator-runner.js'
