// Summarizes a message in one readable line, which shows its scalar fields and abbreviates nested values.
//
// Traces are shared with other people, so a summary hides the fields whose names suggest a password, token, secret or
// PEM data, and those in which objects and containers carry private text.

import { summarizeRaftBatch } from './raft-summary.js'
import { hiddenText } from './redaction/private-text.js'
import { summarizeWatchEvents } from './watch-event-summary.js'

export const summaryLengthMax = 160
const textLengthMax = 60
const keyLengthMax = 140
const fieldsMax = 8
const literalDepthMax = 3
const literalItemsMax = 3
const secretFieldPattern = /password|token|secret|pem$/i
const privateFieldPattern =
  /^(data|stringData|message|note|body|headers|output|stdout|stderr|text|env|argv|command|script)$/

type Fields = Readonly<Record<string, unknown>>

export function summarizeMessage(body: unknown): string {
  const raft = summarizeRaftBatch(body)
  if (raft !== undefined) return raft
  const events = summarizeWatchEvents(body)
  if (events !== undefined) return truncate(events, summaryLengthMax)
  const payload = isStreamOpenBody(body) ? body[1] : body
  return isRequest(payload) ? summarizeRequest(payload) : truncate(summarizeValue(payload, 2), summaryLengthMax)
}

/** Formats the JSON body of a message between user actors, for example `term 2, entries [{term 1, value "x"}]`. */
export const summarizeJsonMessage = (body: unknown): string =>
  truncate(
    isRecord(body) ? formatLiteralFields(body, literalDepthMax) : formatLiteral(body, literalDepthMax),
    summaryLengthMax
  )

function formatLiteral(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(truncate(value, textLengthMax))
  if (isRecord(value)) return `{${depth === 0 ? '…' : formatLiteralFields(value, depth - 1)}}`
  if (!Array.isArray(value)) return value === undefined ? '' : String(value)
  const items = value.slice(0, depth === 0 ? 0 : literalItemsMax).map(item => formatLiteral(item, depth - 1))
  return `[${[...items, ...(value.length > items.length ? [`… ${value.length} in all`] : [])].join(', ')}]`
}

function formatLiteralFields(fields: Fields, depth: number): string {
  const names = Object.keys(fields).filter(name => fields[name] !== undefined)
  const parts = names
    .slice(0, fieldsMax)
    .map(name => `${name} ${secretFieldPattern.test(name) ? hiddenText : formatLiteral(fields[name], depth)}`)
  return [...parts, ...(names.length > fieldsMax ? ['…'] : [])].join(', ')
}

/** Returns the method and path. For a request over HTTP, it adds the user agent and the request ID. */
function summarizeRequest({ method, path, id, headers }: Request): string {
  const requestLine = `${method} ${path}`
  if (typeof id !== 'number' || !isRecord(headers)) return truncate(requestLine, summaryLengthMax)
  const [agent = ''] = /^[^/\s]+/.exec(String(headers['user-agent'] ?? '')) ?? []
  const callerSuffix = ` by ${truncate(agent === '' ? 'somebody' : agent, textLengthMax)} (${id})`
  return truncate(requestLine, summaryLengthMax - callerSuffix.length) + callerSuffix
}

const truncate = (text: string, lengthMax: number): string =>
  text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text

interface Request {
  readonly method: string
  readonly path: string
  readonly id?: unknown
  readonly headers?: unknown
}

const isRequest = (body: unknown): body is Request =>
  isRecord(body) && typeof body.method === 'string' && typeof body.path === 'string'

/** The message that opens a stream is a pair of the flow-control window and the request. */
const isStreamOpenBody = (body: unknown): body is readonly [number, unknown] =>
  Array.isArray(body) && body.length === 2 && typeof body[0] === 'number' && isRecord(body[1])

/** Whether the value is a store event, which says what happened to a key. */
const isEvent = (value: Fields): value is Fields & { readonly kv: { readonly key: string } } =>
  typeof value.type === 'string' && isRecord(value.kv) && typeof value.kv.key === 'string'

interface StoreEvent {
  readonly kv: { readonly modRevision: number }
}

const isStoreBatch = (value: Fields): value is Fields & { readonly events: readonly StoreEvent[] } =>
  typeof value.revision === 'number' && Array.isArray(value.events) && isRecord(value.events[0]?.kv)

/** A batch's own revision can be that of a write to a key that its watch does not select. */
function withRevisionsOfEvents(events: readonly StoreEvent[]): Fields {
  const revision = events.at(-1)?.kv.modRevision
  const first = events[0]?.kv.modRevision
  return { revision, from: events.length > 1 ? first : undefined, events }
}

const isTransaction = (value: Fields): value is Fields & { readonly success: readonly unknown[] } =>
  Array.isArray(value.compares) && Array.isArray(value.success)

/** Summarizes the success branch of a transaction. If it has a single operation, the summary includes the key. */
function summarizeTransaction(operations: readonly unknown[]): string {
  const [first] = operations
  if (operations.length === 1 && isRecord(first) && typeof first.type === 'string' && typeof first.key === 'string')
    return `${first.type} ${truncate(first.key, keyLengthMax)}`
  return summarizeList(operations, 0)
}

function summarizeValue(value: unknown, depth: number): string {
  if (value === undefined || typeof value === 'function') return ''
  if (typeof value === 'string') return truncate(value, textLengthMax)
  if (value instanceof Uint8Array) return `${value.length} bytes`
  if (Array.isArray(value)) return summarizeList(value, depth)
  if (!isRecord(value)) return String(value)
  if (isEvent(value)) return `${value.type} ${truncate(value.kv.key, keyLengthMax)}`
  if (isStoreBatch(value)) return summarizeFields(withRevisionsOfEvents(value.events), depth)
  return isTransaction(value) ? summarizeTransaction(value.success) : summarizeFields(value, depth)
}

const isRecord = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)

/** Summarizes values that have a `type` by counting each type. */
function summarizeList(values: readonly unknown[], depth: number): string {
  if (values.length === 0) return 'none'
  if (values.length === 1 && depth > 0) return summarizeValue(values[0], depth)
  const types = new Map<string, number>()
  for (const value of values)
    if (isRecord(value) && typeof value.type === 'string') types.set(value.type, (types.get(value.type) ?? 0) + 1)
  if (types.size === 0) return values.length === 1 ? '1 item' : `${values.length} items`
  return [...types].map(([type, count]) => (count === 1 ? type : `${count} ${type}`)).join(', ')
}

/** The summary of bytes is only their number. */
const isPrivateField = (name: string, value: unknown): boolean =>
  secretFieldPattern.test(name) || (privateFieldPattern.test(name) && !(value instanceof Uint8Array))

function summarizeFields(fields: Fields, depth: number): string {
  const parts: string[] = []
  for (const name in fields) {
    const value = fields[name]
    if (value === undefined || value === '' || typeof value === 'function') continue
    if (parts.length === fieldsMax) return `${parts.join(', ')}, …`
    if (isPrivateField(name, value)) parts.push(`${name} ${hiddenText}`)
    else if (isRecord(value) && depth <= 1) parts.push(`${name} {…}`)
    else parts.push(`${name} ${summarizeValue(value, depth - 1)}`)
  }
  return parts.join(', ')
}
