// Summarizes a message in one readable line, which shows its scalar fields and abbreviates nested values.
//
// Traces are shared with other people, so a summary never contains a password, private key or token.

import { eventText } from './event-text.js'
import { raftText } from './raft-text.js'

export const digestLengthMax = 160
/** The suffix for a request that only concerns owner references, finalizers and deletions, such as those of the garbage collector. */
export const tiedMark = ' (ties only)'
const textLengthMax = 60
const keyLengthMax = 140
const partsMax = 8
const literalDepthMax = 3
const literalItemsMax = 3
const secret = /password|token|secret|pem$/i

type Fields = Readonly<Record<string, unknown>>

export function digest(body: unknown): string {
  const raft = raftText(body)
  if (raft !== undefined) return raft
  const events = eventText(body)
  if (events !== undefined) return clipped(events, digestLengthMax)
  const asked = isOpening(body) ? body[1] : body
  return isRequest(asked) ? requestText(asked) : clipped(said(asked, 2), digestLengthMax)
}

/** Formats the JSON body of a message between user actors, for example `term 2, entries [{term 1, value "x"}]`. */
export const literalDigest = (body: unknown): string =>
  clipped(isFields(body) ? literalFields(body, literalDepthMax) : literal(body, literalDepthMax), digestLengthMax)

function literal(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(clipped(value, textLengthMax))
  if (isFields(value)) return `{${depth === 0 ? '…' : literalFields(value, depth - 1)}}`
  if (!Array.isArray(value)) return value === undefined ? '' : String(value)
  const items = value.slice(0, depth === 0 ? 0 : literalItemsMax).map(item => literal(item, depth - 1))
  return `[${[...items, ...(value.length > items.length ? [`… ${value.length} in all`] : [])].join(', ')}]`
}

function literalFields(fields: Fields, depth: number): string {
  const names = Object.keys(fields).filter(name => fields[name] !== undefined)
  const parts = names.slice(0, partsMax).map(name => `${name} ${secret.test(name) ? '(not shown)' : literal(fields[name], depth)}`)
  return [...parts, ...(names.length > partsMax ? ['…'] : [])].join(', ')
}

/** Returns the method and path. For a request over HTTP, it adds the user agent and the request ID. */
function requestText({ method, path, id, headers, heads }: Request): string {
  const own = `${method} ${path}`
  if (heads === 'tied') return clipped(own, digestLengthMax - tiedMark.length) + tiedMark
  if (typeof id !== 'number' || !isFields(headers)) return clipped(own, digestLengthMax)
  const [agent = ''] = /^[^/\s]+/.exec(String(headers['user-agent'] ?? '')) ?? []
  const by = ` by ${clipped(agent === '' ? 'somebody' : agent, textLengthMax)} (${id})`
  return clipped(own, digestLengthMax - by.length) + by
}

const clipped = (text: string, lengthMax: number): string => (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text)

interface Request {
  readonly method: string
  readonly path: string
  readonly id?: unknown
  readonly headers?: unknown
  readonly heads?: unknown
}

const isRequest = (body: unknown): body is Request => isFields(body) && typeof body.method === 'string' && typeof body.path === 'string'

/** The message that opens a stream is a pair of the flow-control window and the request. */
const isOpening = (body: unknown): body is readonly [number, unknown] =>
  Array.isArray(body) && body.length === 2 && typeof body[0] === 'number' && isFields(body[1])

/** Whether the value is a store event, which says what happened to a key. */
const isEvent = (value: Fields): value is Fields & { readonly kv: { readonly key: string } } =>
  typeof value.type === 'string' && isFields(value.kv) && typeof value.kv.key === 'string'

const isTransaction = (value: Fields): value is Fields & { readonly success: readonly unknown[] } =>
  Array.isArray(value.compares) && Array.isArray(value.success)

/** Summarizes the success branch of a transaction. If it has a single operation, the summary includes the key. */
function transaction(operations: readonly unknown[]): string {
  const [first] = operations
  if (operations.length === 1 && isFields(first) && typeof first.type === 'string' && typeof first.key === 'string')
    return `${first.type} ${clipped(first.key, keyLengthMax)}`
  return listed(operations, 0)
}

function said(value: unknown, depth: number): string {
  if (value === undefined || typeof value === 'function') return ''
  if (typeof value === 'string') return clipped(value, textLengthMax)
  if (value instanceof Uint8Array) return `${value.length} bytes`
  if (Array.isArray(value)) return listed(value, depth)
  if (!isFields(value)) return String(value)
  if (isEvent(value)) return `${value.type} ${clipped(value.kv.key, keyLengthMax)}`
  return isTransaction(value) ? transaction(value.success) : fieldsOf(value, depth)
}

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)

/** Summarizes values that have a `type` by counting each type. */
function listed(values: readonly unknown[], depth: number): string {
  if (values.length === 0) return 'none'
  if (values.length === 1 && depth > 0) return said(values[0], depth)
  const types = new Map<string, number>()
  for (const value of values) if (isFields(value) && typeof value.type === 'string') types.set(value.type, (types.get(value.type) ?? 0) + 1)
  if (types.size === 0) return values.length === 1 ? '1 item' : `${values.length} items`
  return [...types].map(([type, count]) => (count === 1 ? type : `${count} ${type}`)).join(', ')
}

function fieldsOf(fields: Fields, depth: number): string {
  const parts: string[] = []
  for (const name in fields) {
    const value = fields[name]
    if (value === undefined || value === '' || typeof value === 'function') continue
    if (parts.length === partsMax) return `${parts.join(', ')}, …`
    if (secret.test(name)) parts.push(`${name} (not shown)`)
    else if (isFields(value) && depth <= 1) parts.push(`${name} {…}`)
    else parts.push(`${name} ${said(value, depth - 1)}`)
  }
  return parts.join(', ')
}
