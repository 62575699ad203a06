// Checks histories against the guarantees of the store and the API. These are pure functions from histories to violations.

export { checkApi } from './api/api.js'
export { type ApiGuarantee, type ApiViolation, apiGuarantees } from './api/guarantee.js'
export {
  type ApiAsked,
  type ApiChange,
  type ApiEvent,
  type ApiHistory,
  type ApiOperation,
  type ApiOutcome,
  type ApiSelector,
  type ApiState,
  type ApiWatch,
  type ApiWatchSession,
  isInDoubt
} from './api/history.js'
export { ApiRecorder, markAnnotation, tallyField } from './api/recorder.js'
export { type AuthVerdict, checkAuth } from './auth/auth.js'
export { type AuthCaller, type AuthHistory, type AuthNeed, type AuthOperation, refusalOf } from './auth/history.js'
export { shrinkAuth } from './auth/shrink.js'
export { checkCluster, type LeaderFact, type LogFact, type MemberState } from './cluster.js'
export { countViolations, firstViolations, type Guarantee, guarantees, type Violation, violation } from './guarantee.js'
export { violationPage } from './html-report/page.js'
export type { AnyHistory } from './html-report/timeline.js'
export { historyRecords } from './html-report/trace.js'
export { brokenNow, type Laws, Past } from './invariants/laws.js'
export type { StoredChange } from './invariants/moment.js'
export { standing } from './invariants/standing.js'
export { type Shown, StoredHistory } from './invariants/stored-history.js'
export { encodeApiHistory } from './jsonl/api.js'
export { encodeAuthHistory } from './jsonl/auth.js'
export { type Decoded, decodeHistory, HistoryDecoder } from './jsonl/decoder.js'
export { encodeHistory, encodeRegisterHistory } from './jsonl/jsonl.js'
export { encodeLeaseHistory } from './jsonl/lease.js'
export { checkLeases, type LeaseHistory, type LeaseOperation, leaseEndsWithinUs } from './lease/lease.js'
export type { RegisterOperation } from './register/register.js'
export { checkRegisters } from './register/registers.js'
export { searchRegister } from './register/search.js'
export { shrinkHistory, shrinkLeases, shrinkRegisters } from './shrink.js'
export {
  comparesOf,
  type History,
  hasWritten,
  type Operation,
  opsOf,
  performed,
  type RangeOperation,
  type TxnOperation,
  type WatchRecord
} from './store/history.js'
export { checkOperations } from './store/linearizability.js'
export { Model } from './store/model.js'
export { sampleHistory } from './store/sample.js'
export { checkStore, type StoreQuestion, type StoreVerdict } from './store/store.js'
export { type Observed, observe } from './store/watch.js'
export { checkHistory, type HistoryVerdict, storeQuestion } from './verdict.js'
