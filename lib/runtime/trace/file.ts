// Defines the trace file format, which is JSON lines. The first line is the header. Every other line holds one record
// or a batch of messages.
//
// The reader validates every record against its type, so viewers can safely open a file from any source. A file that is
// damaged, truncated or written by a newer version is rejected as a whole, with the line number and the reason.

import { isNumber, isTime, messagesIn } from './messages-line.js'
import type { TraceHead, TraceRecord } from './record.js'

/** Version 1 differs in that it has no lines with batches of messages. */
export const traceVersion = 2

export const traceLine = (record: TraceHead | TraceRecord): string => `${JSON.stringify(record)}\n`

/** An error whose message explains what is wrong with a trace file and what the user can do about it. */
export class TraceError extends Error {}

type Form = 'number' | 'time' | 'string' | 'boolean' | 'state' | 'object' | 'texts' | 'scalars' | 'numbers' | 'object or null'

const forms: Readonly<Record<Exclude<TraceRecord['what'], 'detail'>, Readonly<Record<string, Form>>>> = {
  message: {
    sentUs: 'time',
    id: 'number',
    cause: 'number',
    from: 'string',
    to: 'string',
    kind: 'string',
    type: 'string',
    text: 'string'
  },
  actor: { address: 'string', actor: 'string', thread: 'string', state: 'state', reason: 'string', facts: 'scalars' },
  note: { address: 'string', event: 'string', fields: 'object' },
  object: { revision: 'number', key: 'string', object: 'object or null' },
  network: { cuts: 'texts', slowMs: 'numbers' },
  clock: { clusterMs: 'number', scale: 'number' },
  load: { thread: 'string', turns: 'number', busyMs: 'number', waiting: 'number', heapBytes: 'number' },
  deed: { deed: 'string', text: 'string', targets: 'texts', isHarm: 'boolean' },
  verdict: { guarantee: 'string', excerpt: 'string' },
  watch: { from: 'string', to: 'string', text: 'string', revision: 'number' },
  gap: { sinceUs: 'time', messages: 'number' }
}

const options: Readonly<Record<string, Form>> = { isLost: 'boolean', stream: 'number' }

const lineLengthMax = 16 << 20 // This is ample, because an API object is at most 1.5 MiB.
const depthMax = 100

type Fields = Readonly<Record<string, unknown>>

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null && !Array.isArray(value)
const isScalar = (value: unknown): boolean => typeof value === 'string' || typeof value === 'boolean' || isNumber(value)

function has(value: unknown, form: Form): boolean {
  switch (form) {
    case 'number':
      return isNumber(value)
    case 'time':
      return isTime(value)
    case 'state':
      return value === 'running' || value === 'paused' || value === 'down'
    case 'object':
      return isFields(value) && isShallow(value, depthMax)
    case 'object or null':
      return value === null || isTraced(value)
    case 'texts':
      return Array.isArray(value) && value.every(text => typeof text === 'string')
    case 'scalars':
      return isFields(value) && Object.values(value).every(isScalar)
    case 'numbers':
      return isFields(value) && Object.values(value).every(isNumber)
    default:
      return typeof value === form
  }
}

const isText = (value: unknown): boolean => typeof value === 'string'
const isAbsentOr = (is: (value: unknown) => boolean, value: unknown): boolean => value === undefined || value === null || is(value)
const isTexts = (value: unknown): boolean => isFields(value) && Object.values(value).every(isText)
const isSpan = (value: unknown): boolean =>
  isFields(value) && isTime(value.fromUs) && isTime(value.toUs) && Number(value.fromUs) < Number(value.toUs)
const isOwners = (value: unknown): boolean => Array.isArray(value) && value.every(isFields)

/** Checks the metadata that every view reads. The other fields depend on the kind. */
function isTraced(value: unknown): boolean {
  if (!isFields(value) || !isText(value.kind) || !isText(value.apiVersion) || !isFields(value.metadata)) return false
  const { name, namespace, labels, annotations, ownerReferences } = value.metadata
  if (!isText(name) || !isAbsentOr(isText, namespace) || !isAbsentOr(isOwners, ownerReferences)) return false
  return isAbsentOr(isTexts, labels) && isAbsentOr(isTexts, annotations) && isShallow(value, depthMax)
}

/** Limits the nesting depth, so that code can safely recurse through the value. */
function isShallow(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true
  return depth > 0 && Object.values(value).every(part => isShallow(part, depth - 1))
}

/** Parses a trace incrementally, from chunks of any length. */
export class TraceReader {
  head: TraceHead | undefined
  #rest = ''
  #lines = 0

  /** Consumes a chunk and returns the records that it completes. Throws a `TraceError` if one is invalid. */
  take(text: string): TraceRecord[] {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop() ?? ''
    if (this.#rest.length > lineLengthMax) throw this.head === undefined ? noTrace() : this.#damaged('has no end')
    return lines.flatMap(line => this.#line(line))
  }

  /** Call this at the end of the input. It returns the records of a final line that has no newline. */
  end(): TraceRecord[] {
    const last = this.#rest.trim() === '' ? [] : this.#line(this.#rest)
    if (this.head === undefined) throw new TraceError('this is not a trace: it is empty')
    return last
  }

  #line(line: string): TraceRecord[] {
    this.#lines++
    const text = this.#lines === 1 ? line.replace(/^\uFEFF/, '') : line
    if (text.trim() === '') return []
    const value = this.#parsed(text)
    if (this.head === undefined) {
      this.head = headOf(value)
      return []
    }
    const messages = isFields(value) ? messagesIn(value) : undefined
    if (messages !== undefined) return messages
    const form =
      isFields(value) && typeof value.what === 'string' && Object.hasOwn(forms, value.what) && forms[value.what as keyof typeof forms]
    if (!form || !isFields(value) || !isTime(value.atUs)) throw this.#damaged('is not a trace record')
    for (const [name, kind] of Object.entries(form)) if (!has(value[name], kind)) throw this.#damaged(`has no valid ${name}`)
    for (const [name, kind] of Object.entries(options))
      if (value[name] !== undefined && !has(value[name], kind)) throw this.#damaged(`has an invalid ${name}`)
    return [value as unknown as TraceRecord]
  }

  #parsed(text: string): unknown {
    try {
      return JSON.parse(text)
    } catch {
      if (this.head === undefined) throw noTrace()
      throw this.#damaged('is incomplete')
    }
  }

  #damaged(detail: string): TraceError {
    return new TraceError(`line ${this.#lines} ${detail}: the file was cut off or changed; save the trace again`)
  }
}

const noTrace = (): TraceError => new TraceError('this is not a trace: `kabuki trace save` and `kabuki sim --trace` write one')

function headOf(value: unknown): TraceHead {
  if (!isFields(value) || value.what !== 'trace' || !isNumber(value.version)) throw noTrace()
  if (value.version > traceVersion)
    throw new TraceError(`this trace was written by a newer kabuki (format ${value.version}, not ${traceVersion}): upgrade to open it`)
  const isKnown = value.version >= 1 && (value.source === 'simulator' || value.source === 'cluster')
  const isWhole = isText(value.title) && isNumber(value.beganMs) && isAbsentOr(isSpan, value.shown)
  if (!isKnown || !isWhole) throw new TraceError('the first line is damaged; save the trace again')
  return value as unknown as TraceHead
}
