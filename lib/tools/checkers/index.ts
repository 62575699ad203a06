// Records histories, checks them against the guarantees of the store and the API, and reports violations.

export { checkApi } from './api/check-api.js'
export { type ApiGuarantee, type ApiViolation, apiGuarantees } from './api/guarantee.js'
export {
  type ApiChange,
  type ApiEvent,
  type ApiHistory,
  type ApiInvocation,
  type ApiOperation,
  type ApiOutcome,
  type ApiSelector,
  type ApiState,
  type ApiWatch,
  type ApiWatchSession,
  isIndeterminate
} from './api/history.js'
export { ApiRecorder, counterField, markAnnotation } from './api/recorder.js'
export { type AuthVerdict, checkAuth } from './auth/check-auth.js'
export {
  type AuthCaller,
  type AuthHistory,
  type AuthOperation,
  type RequiredPermission,
  rejectionCodeOf
} from './auth/history.js'
export { shrinkAuth } from './auth/minimize-failing-history.js'
export { buildStoreCheckInput, checkHistory, type HistoryVerdict } from './check-recorded-history.js'
export { historyRecords } from './html-report/playground-trace-export.js'
export { renderViolationReport } from './html-report/render.js'
export type { AnyHistory } from './html-report/timeline.js'
export { builtInInvariants } from './invariants/built-in.js'
export { type ObservedResponse, StoredHistory } from './invariants/check-responses-against-store.js'
export type { StoredChange } from './invariants/cluster-snapshot.js'
export { checkInvariants, InvariantChecker, type Invariants } from './invariants/invariant-checker.js'
export { encodeApiHistory } from './jsonl/api-encoder.js'
export { encodeAuthHistory } from './jsonl/auth-codec.js'
export { type DecodedHistory, decodeHistory, HistoryDecoder } from './jsonl/decoder.js'
export { encodeHistory, encodeRegisterHistory } from './jsonl/encoder.js'
export { encodeLeaseHistory } from './jsonl/lease-codec.js'
export { checkLeases, type LeaseHistory, type LeaseOperation, leaseEndsWithinUs } from './lease/check-leases.js'
export { shrinkHistory, shrinkLeases, shrinkRegisters } from './minimize-failing-history.js'
export { checkRaftInvariants, type LeaderObservation, type LogSample, type MemberState } from './raft-invariants.js'
export { checkRegisters } from './register/check-registers.js'
export type { RegisterOperation } from './register/history.js'
export { searchRegister } from './register/linearization-search.js'
export { checkStore, type StoreCheckInput, type StoreVerdict } from './store/check-store.js'
export { collectWatchObservations, type WatchObservations } from './store/compare-watches-with-history.js'
export {
  comparesOf,
  executedOps,
  hasWritten,
  possibleOpsOf,
  type RangeOperation,
  type StoreHistory,
  type StoreOperation,
  type TxnOperation,
  type WatchRecord
} from './store/history.js'
export { checkOperations } from './store/linearizability.js'
export { StoreModel } from './store/model.js'
export { sampleHistory } from './store/sample-history.js'
export {
  countViolations,
  firstViolations,
  type Guarantee,
  guarantees,
  type Violation,
  violation
} from './store-guarantees.js'
