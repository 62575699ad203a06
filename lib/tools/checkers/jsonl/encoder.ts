// Encodes a history as JSON lines, so that it can be written as it happens and read as a stream
// (docs/reference/checking.md).
//
// Line 1 is the header. Each operation, watch opening, watch batch and watch end then has one line. Times are
// microseconds on a single clock. A UTF-8 value is a string, and any other value is `{"base64": "..."}`.

import type { Outcome } from '../../../runtime/actor/index.js'
import type {
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreOpResult,
  StoreTxn,
  StoreTxnResponse
} from '../../../store/storage/index.js'
import type { RegisterHistory, RegisterOperation } from '../register/history.js'
import type { StoreHistory, StoreOperation, WatchRecord } from '../store/history.js'

export const historyFormat = 'kabuki history'
export const historyVersion = 1

export type Verdict = 'passed' | 'violated' | 'unknown'

/** The optional fields of the header, besides `format`, `version` and `kind`. */
export interface HistoryHeader {
  readonly about?: string
  /** The expected result, for a history that is a test fixture of the checker. The guarantee is given by its name. */
  readonly expect?: { readonly verdict: Verdict; readonly guarantee?: string }
  /**
   * Whether the history ends with a period without failures, so that every watch that is still open must have caught
   * up.
   */
  readonly quiet?: boolean
  /** Whether the store compacts automatically, and not only on request. */
  readonly compactsByItself?: boolean
}

const encoder = new TextEncoder()
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Yields the lines of a store history, without line terminators. */
export function* encodeHistory(history: StoreHistory, header: HistoryHeader = {}): Generator<string> {
  const partial = history.partial === true ? { partial: true } : {}
  yield JSON.stringify({ format: historyFormat, version: historyVersion, kind: 'store', ...header, ...partial })
  for (const operation of history.operations) yield JSON.stringify(operationLine(operation))
  for (const [id, watch] of history.watches.entries()) yield* watchLines(watch, id)
}

export function* encodeRegisterHistory(
  { initial, operations }: RegisterHistory,
  header: HistoryHeader = {}
): Generator<string> {
  yield JSON.stringify({ format: historyFormat, version: historyVersion, kind: 'register', initial, ...header })
  for (const operation of operations) yield JSON.stringify(registerLine(operation))
}

function operationLine(operation: StoreOperation): object {
  const { kind, client, to, invokedUs, returnedUs } = operation
  const line = { op: kind, client, to, from: invokedUs, until: encodeReturnTime(returnedUs) }
  switch (operation.kind) {
    case 'txn':
      return { ...line, txn: encodeTxn(operation.txn), ...encodeOutcome(operation.outcome, encodeTxnResponse) }
    case 'range':
      return {
        ...line,
        range: operation.query,
        ...encodeOutcome(operation.outcome, ({ kvs, count, more, revision }) => ({
          kvs: kvs.map(encodeKeyValue),
          count,
          more,
          revision
        }))
      }
    case 'compact':
      return { ...line, revision: operation.revision, ...encodeOutcome(operation.outcome, response => response) }
    default:
      return { ...line, ...encodeOutcome(operation.outcome, response => response) }
  }
}

export const encodeReturnTime = (us: number): number | null => (us === Number.POSITIVE_INFINITY ? null : us)

export function encodeOutcome<V>(outcome: Outcome<V> | undefined, encodeResponse: (value: V) => unknown): object {
  if (outcome === undefined) return {}
  return outcome.ok ? { answer: encodeResponse(outcome.value) } : { failure: outcome.error }
}

const encodeTxn = ({ compares, success, failure }: StoreTxn): object => ({
  compares: compares.map(compare =>
    compare.target === 'value' ? { ...compare, operand: encodeBytes(compare.operand) } : compare
  ),
  success: success.map(encodeOp),
  failure: failure.map(encodeOp)
})
function encodeOp(op: StoreOp): object {
  if (op.type === 'txn') return { type: op.type, ...encodeTxn(op) }
  return op.type === 'put' ? { ...op, value: encodeBytes(op.value) } : op
}

const encodeTxnResponse = ({ succeeded, revision, results }: StoreTxnResponse): object => ({
  succeeded,
  revision,
  results: results.map(encodeResult)
})

function encodeResult(result: StoreOpResult): object {
  switch (result.type) {
    case 'put':
      return result.prev === undefined ? result : { ...result, prev: encodeKeyValue(result.prev) }
    case 'delete':
      return { ...result, prevs: result.prevs.map(encodeKeyValue) }
    case 'range':
      return { ...result, kvs: result.kvs.map(encodeKeyValue) }
    default:
      return { ...result, results: result.results.map(encodeResult) }
  }
}

const encodeKeyValue = ({ key, value, createRevision, modRevision, version, lease }: StoreKeyValue): object => ({
  key,
  value: encodeBytes(value),
  createRevision,
  modRevision,
  version,
  ...(lease === 0 ? {} : { lease })
})

/** A delete event is encoded with just its key and revision instead of a full key-value. */
const encodeEvent = ({ type, kv, prev }: StoreEvent): object => ({
  type,
  ...(type === 'put' ? { kv: encodeKeyValue(kv) } : { key: kv.key, modRevision: kv.modRevision }),
  ...(prev === undefined ? {} : { prev: encodeKeyValue(prev) })
})

function encodeBytes(bytes: Uint8Array): string | { base64: string } {
  try {
    const text = strictDecoder.decode(bytes)
    if (encoder.encode(text).length === bytes.length) return text
  } catch {
    // The bytes are not valid UTF-8, so fall back to base64.
  }
  return { base64: bytes.toBase64() }
}

function* watchLines({ client, to, request, openedUs, batches, ended }: WatchRecord, id: number): Generator<string> {
  yield JSON.stringify({ op: 'watch', id, client, to, from: openedUs, watch: request })
  for (const { atUs, revision, events } of batches)
    yield JSON.stringify({ op: 'batch', id, at: atUs, revision, events: events.map(encodeEvent) })
  if (ended !== undefined) yield JSON.stringify({ op: 'ended', id, ...(ended === 'closed' ? {} : { failure: ended }) })
}

function registerLine({
  client,
  key,
  invokedUs,
  returnedUs,
  kind,
  value,
  expected,
  outcome
}: RegisterOperation): object {
  const values = kind === 'cas' ? { expected, value } : { value }
  return { op: kind, client, key, from: invokedUs, until: encodeReturnTime(returnedUs), ...values, outcome }
}
