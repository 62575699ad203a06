// Explains the failed calls of an experiment: what Kubernetes always costs, and what the manifests could avoid. This
// folder does no I/O.

export { ordinaryCauses } from './cause.js'
export { type DiagnosedCause, type Diagnosis, diagnose } from './diagnose.js'
export { isTakenForCache } from './lost-data.js'
export {
  type FailedServiceCall,
  type FinalState,
  hasOwnEndpoints,
  type Incident,
  isCoveredBy,
  isOfWorkloads,
  isSelectedBy,
  type Overload,
  objectName,
  PodHistories,
  scaleTargetName,
  serviceName,
  workloadName
} from './observations.js'
export { findBlockage } from './obstacles.js'
export { findProbeRestarts } from './pod-causes.js'
export { secondCopyRisk } from './second-copy.js'
