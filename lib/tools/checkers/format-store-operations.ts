// Formats store operations and events as short lines for violation reports.

import type { Outcome } from '../../runtime/actor/index.js'
import type { StoreEvent, StoreKeyValue, StoreOp, StoreTxn } from '../../store/storage/index.js'
import type { RegisterOperation } from './register/history.js'
import type { StoreOperation, WatchRecord } from './store/history.js'

const valueCharactersMax = 24
const textLengthMax = 400
const decoder = new TextDecoder()

export const formatTimeUs = (us: number): string =>
  us === Number.POSITIVE_INFINITY ? 'never' : `${(us / 1000).toFixed(3)} ms`

/** Describes the outcome of an operation. `formatValue` formats the value of a successful response. */
export function describeOutcome<V>(
  outcome: Outcome<V> | undefined,
  formatValue: (value: V) => string = value => JSON.stringify(value)
): string {
  if (outcome === undefined) return 'no response'
  return outcome.ok
    ? formatValue(outcome.value)
    : `${outcome.error.definite ? 'rejected' : 'in doubt'}: ${outcome.error.code}`
}

export function describeOperation(operation: StoreOperation): string {
  const { client, to, invokedUs, returnedUs, outcome } = operation
  return `${client} > ${to} [${formatTimeUs(invokedUs)}, ${formatTimeUs(returnedUs)}] ${describeRequest(operation)} = ${describeOutcome<unknown>(outcome, formatBriefly)}`
}

export function describeRegister({
  client,
  key,
  kind,
  value,
  expected,
  outcome,
  invokedUs,
  returnedUs
}: RegisterOperation): string {
  const formatValue = (registerValue: string | null): string =>
    registerValue === null ? 'nothing' : registerValue.slice(0, valueCharactersMax)
  const request =
    kind === 'read'
      ? `read ${key}`
      : kind === 'write'
        ? `write ${key} ${formatValue(value)}`
        : `cas ${key} ${formatValue(expected)} ${formatValue(value)}`
  const result = outcome === 'ok' ? (kind === 'read' ? formatValue(value) : 'done') : outcome
  return `${client} [${formatTimeUs(invokedUs)}, ${formatTimeUs(returnedUs)}] ${request} = ${result}`
}

/** Describes an operation's request, without its client and times. */
export function describeRequest(operation: StoreOperation): string {
  switch (operation.kind) {
    case 'txn':
      return describeTxn(operation.txn)
    case 'range':
      return `range ${formatBriefly(operation.query)}`
    case 'compact':
      return `compact ${operation.revision}`
    default:
      return operation.kind
  }
}

export function describeTxn({ compares, success, failure }: StoreTxn): string {
  const describeBranch = (ops: readonly StoreOp[]): string => ops.map(describeOp).join(', ')
  if (compares.length === 0) return describeBranch(success)
  const condition = compares
    .map(({ key, target, result, operand }) => `${target}(${key}) ${result} ${formatBriefly(operand)}`)
    .join(' and ')
  return `if ${condition} then ${describeBranch(success)}${failure.length > 0 ? ` else ${describeBranch(failure)}` : ''}`
}

function describeOp(op: StoreOp): string {
  if (op.type === 'txn') return `(${describeTxn(op)})`
  if (op.type === 'put') return `put ${op.key} ${decodePrefix(op.value)}`
  return `${op.type} ${op.key}${op.end === undefined ? '' : `..${op.end}`}`
}

const describeKeyValue = (kv: StoreKeyValue): string =>
  `${kv.key}=${decodePrefix(kv.value)} (mod ${kv.modRevision}, create ${kv.createRevision}, version ${kv.version})`

export const describeEvents = (events: readonly StoreEvent[]): string =>
  events.length === 0
    ? 'nothing'
    : events
        .map(({ type, kv }) => (type === 'put' ? describeKeyValue(kv) : `delete ${kv.key} (mod ${kv.modRevision})`))
        .join(', ')

export const describeWatch = ({ client, to, request, openedUs }: WatchRecord): string =>
  `${client} > ${to} at ${formatTimeUs(openedUs)} watch ${request.key}..${request.end ?? ''} from ${request.startRevision}`

export function formatBriefly(value: unknown): string {
  const json = JSON.stringify(value, (_key, field: unknown) =>
    field instanceof Uint8Array ? decodePrefix(field) : field
  )
  return (json ?? String(value)).slice(0, textLengthMax)
}

const decodePrefix = (bytes: Uint8Array): string => decoder.decode(bytes.subarray(0, valueCharactersMax))
