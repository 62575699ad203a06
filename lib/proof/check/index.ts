// check: whether what clients and members saw is what the store promises. Pure: histories in, violations out.

export { checkApi } from './api/api.js'
export { describeApiOperation } from './api/excerpt.js'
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
export {
  type AuthCaller,
  type AuthDone,
  type AuthHistory,
  type AuthNeed,
  type AuthOperation,
  type AuthTold,
  refusalOf
} from './auth/history.js'
export { shrinkAuth } from './auth/shrink.js'
export { type ClusterFacts, checkCluster, type LeaderFact, type LogEntryFact, type LogFact, type MemberState } from './cluster.js'
export { describeOperation } from './excerpt.js'
export { type Guarantee, guarantees, type Violation, violation } from './guarantee.js'
export { encodeApiHistory } from './jsonl/api.js'
export { encodeAuthHistory } from './jsonl/auth.js'
export { type Decoded, decodeHistory, HistoryDecoder } from './jsonl/decoder.js'
export { encodeHistory, encodeRegisterHistory, type HistoryHeader, type Verdict } from './jsonl/jsonl.js'
export { encodeLeaseHistory } from './jsonl/lease.js'
export { type Broken, brokenNow, type Law, type Laws, Past } from './laws/laws.js'
export { Moment, type Named, type StoredChange } from './laws/moment.js'
export { standing } from './laws/standing.js'
export { type Shown, StoredHistory } from './laws/stored-history.js'
export { checkLeases, type LeaseClocks, type LeaseHistory, type LeaseOperation, leaseEndsWithinUs } from './lease/lease.js'
export { type ViolationPage, violationPage } from './page/page.js'
export type { AnyHistory } from './page/timeline.js'
export { historyRecords } from './page/trace.js'
export type { RegisterHistory, RegisterOperation, RegisterValue } from './register/register.js'
export { checkRegisters, type RegistersVerdict } from './register/registers.js'
export { searchRegister } from './register/search.js'
export { shrinkHistory, shrinkLeases, shrinkRegisters } from './shrink.js'
export { checkFacts } from './store/facts.js'
export {
  comparesOf,
  type History,
  hasWritten,
  type Operation,
  opsOf,
  performed,
  type RangeOperation,
  revisionOf,
  type TxnOperation,
  type WatchedBatch,
  type WatchRecord
} from './store/history.js'
export { checkOperations, type OperationsVerdict, searchStepsMax } from './store/linearizability.js'
export { Model } from './store/model.js'
export { type SampleShape, sampleHistory } from './store/sample.js'
export { checkStore, type StoreQuestion, type StoreVerdict } from './store/store.js'
export { checkWatches, type Observed, observe } from './store/watch.js'
export { checkHistory, type HistoryVerdict, storeQuestion } from './verdict.js'
