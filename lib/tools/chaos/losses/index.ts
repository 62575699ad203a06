// Follows pods and nodes through a run, and says which replicas each workload lost, for how long, and why some never
// returned. This folder does no I/O.

export { type DrainBlocker, describeBlocker, findDrainBlockers, mergeBlockers } from './drain-blockers.js'
export { type Losses, lossFindings } from './findings.js'
export { describeLoss, findLosses, type WorkloadLoss } from './losses.js'
export { NodeTracker } from './node-tracker.js'
export { beforeRunMs, isMovable, isOfJob, isPresent, type PodRecord, PodTracker, wasPreempted } from './pod-tracker.js'
export { readyPodsOverTime } from './ready-pods.js'
export { needsLostZone } from './scheduler-reasons.js'
export { findAwaitedChange } from './settling.js'
