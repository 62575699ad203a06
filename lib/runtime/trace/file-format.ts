// Defines the trace file format, which is JSON lines. The first line is the header. Every other line holds one record
// or a batch of messages.
//
// The reader validates every record against its type, so viewers can safely open a file from any source. A file that is
// damaged, truncated or written by a newer version is rejected as a whole, with the line number and the reason.

import { isHistoryEntry } from './history-schema.js'
import { decodeMessageBatch, isNumber, isTime } from './message-batch.js'
import type { TraceHeader, TraceRecord } from './record.js'
import { redactRecord } from './redaction/records.js'

/**
 * Version 4 names a write only by its revision. Version 3 has no snapshot records, and its history has no actions or
 * components. Version 2 has no history or calls records, and version 1 also has no lines with batches of messages.
 */
export const traceVersion = 5

/** People share traces, so the line omits what is private. */
export const formatTraceLine = (record: TraceHeader | TraceRecord): string =>
  `${JSON.stringify(record.what === 'trace' ? record : redactRecord(record))}\n`

/** An error whose message explains what is wrong with a trace file and what the user can do about it. */
export class TraceError extends Error {}

type FieldType =
  | 'number'
  | 'time'
  | 'string'
  | 'boolean'
  | 'state'
  | 'object'
  | 'texts'
  | 'scalars'
  | 'numbers'
  | 'object or null'
  | 'entry'

const recordSchemas: Readonly<Record<Exclude<TraceRecord['what'], 'detail'>, Readonly<Record<string, FieldType>>>> = {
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
  snapshot: {},
  gap: { sinceUs: 'time', messages: 'number' },
  calls: {
    probe: 'string',
    sinceUs: 'time',
    untilUs: 'time',
    count: 'number',
    failure: 'string',
    succeeded: 'number',
    clientNodes: 'texts',
    endpoint: 'string',
    pod: 'string',
    podNode: 'string'
  },
  history: { clusterMs: 'number', address: 'string', entry: 'entry' }
}

const optionalFields: Readonly<Record<string, FieldType>> = {
  isLost: 'boolean',
  isAdvancing: 'boolean',
  stream: 'number'
}

const headerLengthMax = 1 << 20 // This includes any blank lines before the header.
const lineLengthMax = 16 << 20 // This is ample, because an API object is at most 1.5 MiB.
const depthMax = 100

type Fields = Readonly<Record<string, unknown>>

const isRecord = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
const isScalar = (value: unknown): boolean => typeof value === 'string' || typeof value === 'boolean' || isNumber(value)

function hasType(value: unknown, type: FieldType): boolean {
  switch (type) {
    case 'number':
      return isNumber(value)
    case 'time':
      return isTime(value)
    case 'state':
      return value === 'running' || value === 'paused' || value === 'down'
    case 'object':
      return isRecord(value) && isWithinDepth(value, depthMax)
    case 'object or null':
      return value === null || isTracedObject(value)
    case 'entry':
      return isHistoryEntry(value)
    case 'texts':
      return Array.isArray(value) && value.every(text => typeof text === 'string')
    case 'scalars':
      return isRecord(value) && Object.values(value).every(isScalar)
    case 'numbers':
      return isRecord(value) && Object.values(value).every(isNumber)
    default:
      return typeof value === type
  }
}

const isString = (value: unknown): boolean => typeof value === 'string'
const isAbsentOr = (predicate: (value: unknown) => boolean, value: unknown): boolean =>
  value === undefined || value === null || predicate(value)
const isStringMap = (value: unknown): boolean => isRecord(value) && Object.values(value).every(isString)
const isSpan = (value: unknown): boolean =>
  isRecord(value) && isTime(value.fromUs) && isTime(value.toUs) && Number(value.fromUs) < Number(value.toUs)
const isOwnerReferenceList = (value: unknown): boolean => Array.isArray(value) && value.every(isRecord)

/** Checks the metadata that every view reads. The other fields depend on the kind. */
function isTracedObject(value: unknown): boolean {
  if (!isRecord(value) || !isString(value.kind) || !isString(value.apiVersion) || !isRecord(value.metadata))
    return false
  const { name, namespace, labels, annotations, ownerReferences } = value.metadata
  if (!isString(name) || !isAbsentOr(isString, namespace) || !isAbsentOr(isOwnerReferenceList, ownerReferences))
    return false
  return isAbsentOr(isStringMap, labels) && isAbsentOr(isStringMap, annotations) && isWithinDepth(value, depthMax)
}

/** Limits the nesting depth, so that code can safely recurse through the value. */
function isWithinDepth(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true
  return depth > 0 && Object.values(value).every(child => isWithinDepth(child, depth - 1))
}

/** Parses a trace incrementally, from chunks of any length. */
export class TraceReader {
  head: TraceHeader | undefined
  #partialLine = ''
  #lineCount = 0
  #length = 0

  /** Consumes a chunk and returns the records that it completes. Throws a `TraceError` if one is invalid. */
  parseChunk(text: string): TraceRecord[] {
    const lines = text.split('\n')
    lines[0] = this.#partialLine + lines[0]
    this.#partialLine = lines.pop() ?? ''
    this.#length += text.length
    const records = lines.flatMap(line => this.#parseLine(line))
    if (this.head === undefined && this.#length > headerLengthMax) throw notATraceError()
    if (this.#partialLine.length > lineLengthMax) throw this.#lineError('has no end')
    return records
  }

  /** Call this at the end of the input. It returns the records of a final line that has no newline. */
  end(): TraceRecord[] {
    const last = this.#partialLine.trim() === '' ? [] : this.#parseLine(this.#partialLine)
    if (this.head === undefined) throw new TraceError('this is not a trace: it is empty')
    return last
  }

  #parseLine(line: string): TraceRecord[] {
    this.#lineCount++
    const text = this.#lineCount === 1 ? line.replace(/^\uFEFF/, '') : line
    if (text.trim() === '') return []
    const value = this.#parseJson(text)
    if (this.head === undefined) {
      this.head = parseHeader(value)
      return []
    }
    const messages = isRecord(value) ? decodeMessageBatch(value) : undefined
    if (messages !== undefined) return messages
    const schema =
      isRecord(value) &&
      typeof value.what === 'string' &&
      Object.hasOwn(recordSchemas, value.what) &&
      recordSchemas[value.what as keyof typeof recordSchemas]
    if (!schema || !isRecord(value) || !isTime(value.atUs)) throw this.#lineError('is not a trace record')
    for (const [name, kind] of Object.entries(schema))
      if (!hasType(value[name], kind)) throw this.#lineError(`has no valid ${name}`)
    for (const [name, kind] of Object.entries(optionalFields))
      if (value[name] !== undefined && !hasType(value[name], kind)) throw this.#lineError(`has an invalid ${name}`)
    return [value as unknown as TraceRecord]
  }

  #parseJson(text: string): unknown {
    try {
      return JSON.parse(text)
    } catch {
      if (this.head === undefined) throw notATraceError()
      throw this.#lineError('is incomplete')
    }
  }

  #lineError(detail: string): TraceError {
    return new TraceError(`line ${this.#lineCount} ${detail}: the file was cut off or changed; save the trace again`)
  }
}

const notATraceError = (): TraceError =>
  new TraceError('this is not a trace: `kabuki trace save` and `kabuki sim --trace` write one')

function parseHeader(value: unknown): TraceHeader {
  if (!isRecord(value) || value.what !== 'trace' || !isNumber(value.version)) throw notATraceError()
  if (value.version > traceVersion)
    throw new TraceError(
      `this trace was written by a newer kabuki (format ${value.version}, not ${traceVersion}): upgrade to open it`
    )
  const isKnown = value.version >= 1 && (value.source === 'simulator' || value.source === 'cluster')
  const isComplete = isString(value.title) && isNumber(value.beganMs) && isAbsentOr(isSpan, value.shown)
  if (!isKnown || !isComplete) throw new TraceError('the first line is damaged; save the trace again')
  return value as unknown as TraceHeader
}
