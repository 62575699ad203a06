// Computes the verdict on a recorded history of any kind, using only its lines and its header.

import { checkApi } from './api/check-api.js'
import type { ApiViolation } from './api/guarantee.js'
import { checkAuth } from './auth/check-auth.js'
import type { DecodedHistory } from './jsonl/decoder.js'
import type { HistoryHeader, Verdict } from './jsonl/encoder.js'
import { checkLeases } from './lease/check-leases.js'
import { checkRegisters } from './register/check-registers.js'
import { checkStore, type StoreCheckInput } from './store/check-store.js'
import { possibleOpsOf, type StoreHistory, type WatchRecord } from './store/history.js'
import { rangeContains } from './store/model.js'
import type { Violation } from './store-guarantees.js'

export interface HistoryVerdict {
  readonly verdict: Verdict
  readonly violations: readonly (Violation | ApiViolation)[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
}

export function checkHistory(decoded: DecodedHistory): HistoryVerdict {
  const result = checkByKind(decoded)
  if (result.verdict !== 'passed' || hasEvidence(decoded)) return result
  const reason = decoded.history.operations.length === 0 ? 'the history has no operations' : 'no operation succeeded'
  return { ...result, verdict: 'unknown', unknown: `nothing was checked, because ${reason}` }
}

/**
 * Whether any response revealed something about the system's state. A history of only failures and timeouts is
 * consistent with every system.
 */
function hasEvidence({ kind, history }: DecodedHistory): boolean {
  if (kind === 'register') return history.operations.some(({ outcome }) => outcome === 'ok' || outcome === 'differed')
  if (kind === 'api')
    return (
      history.operations.some(({ outcome }) => outcome !== undefined && outcome.kind !== 'failed') ||
      history.sessions.some(({ watches }) => watches.some(({ events }) => events.length > 0))
    )
  const isWatched =
    kind === 'store' && history.watches.some(({ batches }) => batches.some(({ events }) => events.length > 0))
  return isWatched || history.operations.some(({ outcome }) => outcome?.ok === true)
}

function checkByKind(decoded: DecodedHistory): HistoryVerdict {
  if (decoded.kind === 'api') {
    const violations = checkApi(decoded.history, decoded.header.quiet === true)
    return { verdict: violations.length > 0 ? 'violated' : 'passed', violations, unknown: undefined }
  }
  if (decoded.kind === 'lease') {
    const violations = checkLeases(decoded.history)
    return { verdict: violations.length > 0 ? 'violated' : 'passed', violations, unknown: undefined }
  }
  const { violations, unknown } = checkBySearch(decoded)
  return {
    verdict: violations.length > 0 ? 'violated' : unknown === undefined ? 'passed' : 'unknown',
    violations,
    unknown
  }
}

function checkBySearch(
  decoded: DecodedHistory & { readonly kind: 'store' | 'register' | 'auth' }
): Omit<HistoryVerdict, 'verdict'> {
  if (decoded.kind === 'auth') return checkAuth(decoded.history)
  return decoded.kind === 'store'
    ? checkStore(buildStoreCheckInput(decoded.history, decoded.header))
    : checkRegisters(decoded.history)
}

/** Builds the store checker's input from only a history and its header. */
export function buildStoreCheckInput(
  history: StoreHistory,
  { quiet = false, compactsByItself = false }: HistoryHeader = {}
): StoreCheckInput {
  const requestedCompactionMax = history.operations.reduce(
    (max, operation) => (operation.kind === 'compact' ? Math.max(max, operation.revision) : max),
    0
  )
  return {
    history,
    coversAllKeys: fullRangeWatchPredicate(history),
    compactedMax: compactsByItself ? Number.POSITIVE_INFINITY : requestedCompactionMax,
    isSettled: quiet
  }
}

/** Returns a predicate for the watches that cover every key that any client wrote or saw. */
function fullRangeWatchPredicate({ operations, watches }: StoreHistory): (watch: WatchRecord) => boolean {
  let first: string | undefined
  let last = ''
  const includeKey = (key: string): void => {
    if (first === undefined || key < first) first = key
    if (key > last) last = key
  }
  for (const operation of operations) {
    if (operation.kind === 'range' && operation.outcome?.ok === true)
      for (const { key } of operation.outcome.value.kvs) includeKey(key)
    if (operation.kind !== 'txn') continue
    for (const op of possibleOpsOf(operation.txn)) if (op.type === 'put') includeKey(op.key)
  }
  for (const { batches } of watches) for (const { events } of batches) for (const { kv } of events) includeKey(kv.key)
  return ({ request }) =>
    request.noPut !== true &&
    request.noDelete !== true &&
    first !== undefined &&
    rangeContains(request, first) &&
    rangeContains(request, last)
}
