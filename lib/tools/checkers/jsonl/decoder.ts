// Decodes a history from JSON lines, one line at a time. It stops at the first invalid line and reports its number.

import type { ApiHistory } from '../api/history.js'
import type { AuthHistory } from '../auth/history.js'
import type { LeaseHistory } from '../lease/check-leases.js'
import type { RegisterHistory, RegisterOperation, RegisterValue } from '../register/history.js'
import type { StoreHistory, StoreOperation, WatchedBatch, WatchRecord } from '../store/history.js'
import { ApiHistoryDecoder } from './api-decoder.js'
import { AuthHistoryDecoder } from './auth-codec.js'
import { type HistoryHeader, historyFormat, historyVersion } from './encoder.js'
import { FieldReader, InvalidFieldError } from './field-reader.js'
import { LeaseHistoryDecoder } from './lease-codec.js'
import { decodeFailure, decodeOutcome, decodeTimes } from './outcome-decoder.js'
import {
  decodeBatch,
  decodeRange,
  decodeRangeResponse,
  decodeRevisionResponse,
  decodeTxn,
  decodeTxnResponse,
  decodeWatch
} from './store-decoder.js'

export const historyLinesMax = 20_000_000
export const historyLineCharactersMax = 16 << 20

export type DecodedHistory = { readonly header: HistoryHeader } & (
  | { readonly kind: 'store'; readonly history: StoreHistory }
  | { readonly kind: 'register'; readonly history: RegisterHistory }
  | { readonly kind: 'api'; readonly history: ApiHistory }
  | { readonly kind: 'lease'; readonly history: LeaseHistory }
  | { readonly kind: 'auth'; readonly history: AuthHistory }
)

interface OpenWatch extends WatchRecord {
  readonly batches: WatchedBatch[]
}

export class HistoryDecoder {
  readonly #operations: StoreOperation[] = []
  readonly #registers: RegisterOperation[] = []
  readonly #watches = new Map<number, OpenWatch>()
  /** Holds one copy of each client name, server name and register key, however many lines repeat it. */
  readonly #internedStrings = new Map<string, string>()
  #kind: DecodedHistory['kind'] | undefined
  #api: ApiHistoryDecoder | undefined
  #leases: LeaseHistoryDecoder | undefined
  #auth: AuthHistoryDecoder | undefined
  #header: HistoryHeader = {}
  #partial = false
  #initial: RegisterValue = null
  #lineCount = 0

  /** Decodes the next line. Returns an error message, or undefined if the line is valid. */
  decodeLine(text: string): string | undefined {
    this.#lineCount++
    if (text.trim() === '') return undefined
    try {
      if (text.length > historyLineCharactersMax)
        throw new InvalidFieldError(`a line can have at most ${historyLineCharactersMax} characters`)
      if (this.#lineCount > historyLinesMax)
        throw new InvalidFieldError(`a history can have at most ${historyLinesMax} lines`)
      const line = new FieldReader(parseJson(text))
      if (this.#kind === undefined) this.#readHeader(line)
      else if (this.#api !== undefined) this.#api.decodeLine(line)
      else if (this.#leases !== undefined) this.#leases.decodeLine(line)
      else if (this.#auth !== undefined) this.#auth.decodeLine(line)
      else if (this.#kind === 'register') this.#registers.push(this.#decodeRegisterOperation(line))
      else this.#decodeStoreLine(line)
      return undefined
    } catch (error) {
      if (error instanceof InvalidFieldError) return `line ${this.#lineCount}: ${error.message}`
      throw error
    }
  }

  /** Returns the history once the last line has been decoded, or an error message if the header is missing. */
  finish(): DecodedHistory | string {
    const header = this.#header
    if (this.#kind === undefined)
      return `there is no header: line 1 must be {"format":"${historyFormat}","version":${historyVersion},...}`
    if (this.#api !== undefined) return { kind: 'api', header, history: this.#api.finish() }
    if (this.#leases !== undefined) return { kind: 'lease', header, history: this.#leases.finish() }
    if (this.#auth !== undefined) return { kind: 'auth', header, history: this.#auth.finish() }
    if (this.#kind === 'register')
      return {
        kind: 'register',
        header,
        history: { kind: 'register', initial: this.#initial, operations: this.#registers }
      }
    const history = {
      operations: this.#operations,
      watches: [...this.#watches.values()],
      ...(this.#partial ? { partial: true } : {})
    }
    return { kind: 'store', header, history }
  }

  #readHeader(line: FieldReader): void {
    if (line.raw('format') !== historyFormat) line.reject('format', `"${historyFormat}": the first line is the header`)
    if (line.number('version') !== historyVersion) line.reject('version', `${historyVersion}`)
    const kind = line.oneOf('kind', ['store', 'register', 'api', 'lease', 'auth'])
    const about = line.optionalString('about')
    const quiet = line.optionalBoolean('quiet')
    const compactsByItself = line.optionalBoolean('compactsByItself')
    this.#header = {
      ...(about === undefined ? {} : { about }),
      ...(quiet === undefined ? {} : { quiet }),
      ...(compactsByItself === undefined ? {} : { compactsByItself }),
      ...(line.has('expect') ? { expect: decodeExpectation(line.fields('expect')) } : {})
    }
    this.#partial = line.optionalBoolean('partial') ?? false
    if (kind === 'register') this.#initial = decodeRegisterValue(line, 'initial', null)
    if (kind === 'api') this.#api = new ApiHistoryDecoder(line)
    if (kind === 'lease') this.#leases = new LeaseHistoryDecoder(line)
    if (kind === 'auth') this.#auth = new AuthHistoryDecoder(line)
    this.#kind = kind
  }

  #intern(text: string): string {
    return this.#internedStrings.getOrInsert(text, text)
  }

  #decodeStoreLine(line: FieldReader): void {
    const op = line.oneOf('op', ['txn', 'range', 'revision', 'compact', 'watch', 'batch', 'ended'])
    switch (op) {
      case 'watch':
        return this.#decodeWatchStart(line)
      case 'batch':
        this.#findOpenWatch(line).batches.push(decodeBatch(line))
        return
      case 'ended': {
        const watch = this.#findOpenWatch(line)
        watch.ended = line.has('failure') ? decodeFailure(line.fields('failure')) : 'closed'
        return
      }
      default:
        this.#operations.push(this.#decodeOperation(line, op))
    }
  }

  #decodeWatchStart(line: FieldReader): void {
    const id = line.number('id')
    if (this.#watches.has(id)) line.reject('id', 'a unique number for each watch')
    const to = this.#intern(line.optionalString('to') ?? '')
    const client = this.#intern(line.string('client'))
    const request = decodeWatch(line.fields('watch'))
    this.#watches.set(id, { client, to, openedUs: line.number('from'), request, batches: [], ended: undefined })
  }

  #findOpenWatch(line: FieldReader): OpenWatch {
    const watch = this.#watches.get(line.number('id'))
    if (watch === undefined) return line.reject('id', 'the id of a watch opened on an earlier line')
    if (watch.ended !== undefined) line.reject('id', 'the id of a watch that has not ended')
    return watch
  }

  #decodeInvocation(line: FieldReader): { client: string; to: string; invokedUs: number; returnedUs: number } {
    const to = this.#intern(line.optionalString('to') ?? '')
    return { client: this.#intern(line.string('client')), to, ...decodeTimes(line) }
  }

  #decodeOperation(line: FieldReader, kind: StoreOperation['kind']): StoreOperation {
    const invocation = this.#decodeInvocation(line)
    switch (kind) {
      case 'txn': {
        const txn = decodeTxn(line.fields('txn'))
        return { ...invocation, kind, txn, outcome: decodeOutcome(line, response => decodeTxnResponse(response, txn)) }
      }
      case 'range':
        return {
          ...invocation,
          kind,
          query: decodeRange(line.fields('range')),
          outcome: decodeOutcome(line, decodeRangeResponse)
        }
      case 'compact':
        return {
          ...invocation,
          kind,
          revision: line.number('revision'),
          outcome: decodeOutcome(line, decodeRevisionResponse)
        }
      default:
        return { ...invocation, kind, outcome: decodeOutcome(line, decodeRevisionResponse) }
    }
  }

  #decodeRegisterOperation(line: FieldReader): RegisterOperation {
    const kind = line.oneOf('op', ['read', 'write', 'cas'])
    const client = this.#intern(line.string('client'))
    const key = this.#intern(line.optionalString('key') ?? '')
    const times = decodeTimes(line)
    const neverReturned = times.returnedUs === Number.POSITIVE_INFINITY
    const outcome = line.has('outcome')
      ? line.oneOf('outcome', ['ok', 'differed', 'failed', 'unknown'])
      : neverReturned
        ? 'unknown'
        : 'ok'
    if (outcome === 'differed' && kind !== 'cas')
      line.reject('outcome', 'ok, failed or unknown: only a cas can have the outcome differed')
    if (neverReturned && outcome === 'ok') line.reject('until', 'a time, because the operation succeeded')
    const value = decodeRegisterValue(line, 'value', kind === 'read' && outcome !== 'ok' ? null : undefined)
    const expected = kind === 'cas' ? decodeRegisterValue(line, 'expected', undefined) : null
    // An indeterminate operation may take effect at any later time, regardless of when its client gave up.
    const returnedUs = outcome === 'unknown' ? Number.POSITIVE_INFINITY : times.returnedUs
    return { client, key, invokedUs: times.invokedUs, returnedUs, kind, value, expected, outcome }
  }
}

export function decodeHistory(lines: Iterable<string>): DecodedHistory | string {
  const decoder = new HistoryDecoder()
  for (const line of lines) {
    const error = decoder.decodeLine(line)
    if (error !== undefined) return error
  }
  return decoder.finish()
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new InvalidFieldError('invalid JSON')
  }
}

function decodeExpectation(line: FieldReader): NonNullable<HistoryHeader['expect']> {
  const verdict = line.oneOf('verdict', ['passed', 'violated', 'unknown'])
  const guarantee = line.optionalString('guarantee')
  return { verdict, ...(guarantee === undefined ? {} : { guarantee }) }
}

/** Numbers and booleans are also accepted as register values, and are converted to strings. */
function decodeRegisterValue(line: FieldReader, name: string, defaultValue: RegisterValue | undefined): RegisterValue {
  const value = line.raw(name)
  if (value === undefined) return defaultValue === undefined ? line.reject(name, 'a value, or null') : defaultValue
  if (value === null || typeof value === 'string') return value
  return typeof value === 'number' || typeof value === 'boolean'
    ? String(value)
    : line.reject(name, 'a string, a number or null')
}
