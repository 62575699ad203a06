// Sends one request of a flood once. It neither retries nor waits for a rate limit, as other clients do.

import { ask, type Context, type Failure, type Flow, open, type Source } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { type ApiRef, type ApiRequest, isStatus } from '../client/index.js'

export interface Attempt {
  readonly apiserver: string
  readonly request: ApiRequest
  readonly timeoutMs: number
}

export interface AttemptResult {
  /** The HTTP status code, or 0 if there was no response. */
  readonly code: number
  readonly isTimeout?: boolean
  readonly message?: string | undefined
  readonly retryAfterMs?: number
  readonly body?: Uint8Array
}

const decoder = new TextDecoder()
const gatewayTimeout = 504
const failureTexts = { timeout: 'no response in time', unreachable: 'connection refused', down: 'connection reset' }

export const isSuccess = ({ code }: AttemptResult): boolean => code >= 200 && code < 300

export const isRetryable = ({ code }: AttemptResult): boolean => code === 0 || code === 429 || code >= 500

export function* attempt({ apiserver, request, timeoutMs }: Attempt): Flow<AttemptResult> {
  const outcome = yield* ask(apiserver as ApiRef, timeoutMs, 'request', request)
  if (!outcome.ok) return resultOfFailure(outcome.error)
  const { status, body } = outcome.value
  return status < 300 ? { code: status, body } : resultOfStatus(decoder.decode(body), status)
}

/** Returns the stream, which the caller must pass to `drain`, or else why the watch did not start. */
export function* openWatch({ apiserver, request, timeoutMs }: Attempt): Flow<Source<Uint8Array> | AttemptResult> {
  const outcome = yield* open(apiserver as ApiRef, timeoutMs, 'watch', request)
  return outcome.ok ? outcome.value : resultOfFailure(outcome.error)
}

/** Reads and discards the items of a stream until it ends, or until `forMs` has passed. */
export function* drain(ctx: Pick<Context<unknown>, 'nowMs'>, source: Source<unknown>, forMs: number): Flow<void> {
  const untilMs = ctx.nowMs + forMs
  try {
    while (ctx.nowMs < untilMs) {
      const { kind } = yield* source.next(Number.isFinite(forMs) ? untilMs - ctx.nowMs : undefined)
      if (kind !== 'items') return
    }
  } finally {
    source.close()
  }
}

/** An API server that rejects a watch puts its Status into the failure's detail. */
export function resultOfFailure({ code, detail }: Failure): AttemptResult {
  if (detail.startsWith('{')) return resultOfStatus(detail, 0)
  return { code: 0, isTimeout: code === 'timeout', message: getOwn(failureTexts, code) ?? (detail || code) }
}

function resultOfStatus(text: string, httpCode: number): AttemptResult {
  const status = parseJson(text)
  if (!isStatus(status)) return { code: httpCode, message: text }
  const { code = httpCode, message, details } = status
  return { code, isTimeout: code === gatewayTimeout, message, retryAfterMs: (details?.retryAfterSeconds ?? 0) * 1000 }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
