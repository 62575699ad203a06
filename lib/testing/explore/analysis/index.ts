// The pure logic of `kabuki explore`: plans, the reference, oracles, findings and reports.

export { acceptingIdsOf, plansOf } from './accepted-findings.js'
export { findAnomalies, findExcusedDifferences, lastStepMatchesReference } from './anomalies.js'
export { describeBrokenMocks } from './broken-mocks.js'
export { cacheableRuns, controlRunsNeeded, isReferenceCurrent } from './cached-reference-validity.js'
export { cannotSeeSteps } from './changes-visible-to-operator.js'
export { type Coverage, isGeneratedGoFile, pathInModule, summarizeCoverage } from './coverage/coverage-summary.js'
export {
  addGoCounters,
  encodeGoCounters,
  type GoCounters,
  type GoFunction,
  type GoMetadata,
  parseGoMetadata
} from './coverage/go-coverage-files.js'
export { describeFacts } from './facts.js'
export { accountForFailedCalls, describeFailedCalls } from './failed-calls.js'
export { learnReference, normalizeRun, type Reference, stateFingerprint } from './fault-free-reference.js'
export type { DriftTarget, Plan, PlanKind, RequestSelector } from './fault-plan.js'
export { combineFieldEdits } from './fields/combine-field-edits.js'
export { applyFieldEdit, editsMax, type FieldEdit, generateFieldEdits } from './fields/generate-field-edits.js'
export { emptyObjectName, secondStorageClass } from './fields/known-values.js'
export { findRemovablePaths, removePaths, splitByField, type VersionPair } from './fields/minimize-object-pair.js'
export { expandVolumes, scaleBy } from './fields/resize-sample.js'
export { type FieldPath, type FieldSchema, formatFieldPath, mergePatchOf } from './fields/schema.js'
export { buildFindingTrace } from './finding-trace-export.js'
export { type ConfirmationRuns, type Finding, mergeIntoFindings } from './findings.js'
export { generatePlans } from './generate-plans.js'
export { idGeneralizerFor } from './group-similar-objects.js'
export { formatJunitReport } from './junit.js'
export { findLoggedErrors, inClusterAdvice } from './logged-errors.js'
export { describeMissedFault } from './missed-faults.js'
export { redactedLogOf } from './normalized-run.js'
export type { StateDifference } from './oracle.js'
export { endsWithProgrammingError, programmingErrorPattern } from './oracles/crash.js'
export { type PermissionReport, PermissionTracker } from './rbac-usage.js'
export type { OperatorExit, RecordedRun, RecordedStep, RunPhase, StoreChange, TimelineMark } from './recorded-run.js'
export {
  clockTimeoutNotices,
  findWaitEndMs,
  realTimeNotices,
  recoveryTimeoutFor,
  usualTimerMsMax
} from './recovery-timeout.js'
export { findReferenceDefects } from './reference-defects.js'
export { outlineOf } from './reference-run-outline.js'
export type { ExplorationResult, PlanResult } from './report.js'
export { buildErrorReport, buildExploreReport, isLoggedError, type Report, type ReportedError } from './report.js'
export { formatReportText } from './report-text.js'
export { isBackgroundRequest, qualifiedResourceOf, stepsUser } from './request-classification.js'
export { continuationCost, endsLike, findReusableEnd, mergeSteps } from './reusable-runs.js'
export {
  findSchedule,
  hasScheduledObjects,
  mayHaveTicked,
  msUntilLead,
  restTicks,
  type Schedule,
  tickLeadMs
} from './schedule.js'
export { estimateTimeLeftMs } from './time-estimate.js'
export { FieldNotes, type FieldPlanInfo } from './updates/field-notes.js'
export { bugSymptomsOf, mergeUpdateFindings, referenceErrorsOf, type UpdateObservation } from './updates/findings.js'
export { describeUnreadySample } from './updates/unready-sample.js'
export { findCauses } from './updates/update-causes.js'
export {
  canLeaveStep,
  evaluateUpdate,
  isBugSymptom,
  previewUpdate,
  storedObjectsOf,
  type UpdateSteps,
  type UpdateVerdict
} from './updates/update-versus-fresh-verdict.js'
