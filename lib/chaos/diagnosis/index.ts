// Explains the failed calls of an experiment: what Kubernetes always costs, and what the manifests could avoid. This
// folder does no I/O.

export { type DiagnosedCause, type Diagnosis, diagnose } from './diagnose.js'
export { type FailedServiceCall, type Incident, isSelectedBy, PodHistories, serviceName } from './observations.js'
export { findProbeRestarts } from './pod-causes.js'
