// Streams the cluster's recorded history in one HTTP response, followed by live records until the client disconnects.
//
// The next chunk is sent only after the client has read the last one. A client that falls behind gets every state
// change, but only a count of the messages. The stream contains marks, which are resume points that also say how
// current it is. A client that reconnects resumes after its last mark, if the history still has it.
//
// A client can also start with a snapshot of the present and fetch the past in a second request.

import { httpPort } from '../../../io/http/index.js'
import { ask, type Flow, type Outcome, sleep } from '../../../runtime/actor/index.js'
import { formatTraceLine, traceVersion } from '../../../runtime/trace/index.js'
import { responseHeaders } from '../access/index.js'
import { lagMsMax, type MarkTimes, markLine } from '../stream/index.js'
import type { ClusterRecorder, RecorderContext } from './cluster-recorder.js'

export type TraceStreamRange =
  /**
   * Resumes after the given mark. If that is not possible, the stream starts with a snapshot at `sinceUs` or the
   * present, whichever is earlier. Without `sinceUs`, it starts with the whole history.
   */
  | { readonly after: string; readonly sinceUs: number | undefined }
  /** Sends the history before the given mark, and ends with that mark. */
  | { readonly before: string }
  /** Records for this duration and then ends. The output is meant for a trace file, and has no marks. */
  | { readonly forMs: number }

export type TraceStreamRequest = TraceStreamRange & {
  readonly id: number // The HTTP request's id.
  readonly name: string // Identifies this server instance. Marks from other instances are not valid.
  readonly title: string
}

const chunkLength = 1 << 20
const pollIntervalMs = 100
const heartbeatMs = 500 // Heartbeats let a reader distinguish an idle cluster from a lagging stream.
/**
 * A reader that reconnects with `sinceUs` and has missed more characters than this gets a new snapshot instead of the
 * missed records.
 */
const missedLengthMax = 4 << 20
/**
 * A store without a quorum serves no objects. The wait is short, so that the user can still open the dashboard and heal
 * the store.
 */
const storeWaitMsMax = 3_000
const loadMsMax = 30_000
const writeTimeoutMs = 60_000
/** The initial history is large, so a new reader is not considered to be behind during this period. */
const catchUpGraceMs = 20_000
const batchesBehindMax = 20
/** A recording runs this much longer, because records arrive with some delay. */
const settleMs = 1_000
const encoder = new TextEncoder()

export class TraceStream {
  readonly #ctx: RecorderContext
  readonly #recorder: ClusterRecorder
  readonly #request: TraceStreamRequest

  constructor(ctx: RecorderContext, recorder: ClusterRecorder, request: TraceStreamRequest) {
    this.#ctx = ctx
    this.#recorder = recorder
    this.#request = request
  }

  *run(): Flow<void> {
    const http = this.#ctx.port(httpPort)
    const { id } = this.#request
    this.#ctx.tell(http, 'begin', { id, status: 200, headers: responseHeaders('application/x-ndjson; charset=utf-8') })
    const isComplete = yield* this.#sendRecords()
    this.#ctx.tell(http, isComplete ? 'end' : 'abort', { ids: [id] })
  }

  /** Returns false if the stream is incomplete and must be aborted. */
  *#sendRecords(): Flow<boolean> {
    const { history, clock } = this.#recorder
    const request = this.#request
    const endMs = 'forMs' in request ? this.#ctx.nowMs + request.forMs + settleMs : Number.POSITIVE_INFINITY
    while (!this.#recorder.hasPolled) yield* sleep('monotonic', pollIntervalMs)
    const header = {
      what: 'trace',
      version: traceVersion,
      source: 'cluster',
      title: request.title,
      beganMs: clock.startedMs
    } as const
    if (!(yield* this.#write(formatTraceLine(header)))) return false
    const needsPast = !('after' in request) || request.sinceUs === undefined
    if (!(yield* this.#waitUntilLoaded(needsPast))) return false
    if ('before' in request) {
      const end = this.#batchAt(request.before)
      return end !== undefined && (yield* this.#sendInitialState(history.before(end), end))
    }
    const resumed = 'after' in request ? this.#batchAt(request.after) : undefined
    if ('after' in request && request.sinceUs !== undefined) {
      const next =
        resumed !== undefined && history.lengthFrom(resumed) <= missedLengthMax
          ? resumed
          : yield* this.#sendSnapshot(request.sinceUs)
      return next !== undefined && (yield* this.#follow(next, endMs, next === resumed ? lagMsMax : 0))
    }
    const next = resumed ?? history.next
    if (resumed === undefined && !(yield* this.#sendInitialState(history.before(next), next))) return false
    return yield* this.#follow(next, endMs, 'forMs' in request ? Number.POSITIVE_INFINITY : catchUpGraceMs)
  }

  /** Waits for the objects to load while the server is starting. Returns false if the reader has disconnected. */
  *#waitUntilLoaded(needsPast: boolean): Flow<boolean> {
    const limitsMs = { store: storeWaitMsMax, present: loadMsMax, past: needsPast ? loadMsMax : 0, nothing: 0 }
    for (
      const startedMs = this.#ctx.nowMs;
      this.#ctx.nowMs - startedMs < limitsMs[this.#recorder.waitingFor];
      yield* sleep('monotonic', pollIntervalMs)
    )
      if ('after' in this.#request && !(yield* this.#write(markLine(this.#request.after)))) return false
    return true
  }

  /** Sends a snapshot. Returns the number of the next batch, or undefined if the reader has disconnected. */
  *#sendSnapshot(requestedUs: number): Flow<number | undefined> {
    const { history } = this.#recorder
    const { next } = history
    const sinceUs = Math.min(requestedUs, this.#recorder.clock.nowUs())
    return (yield* this.#sendInitialState(history.snapshot(sinceUs), next, { sinceUs })) ? next : undefined
  }

  /**
   * Sends the batches as they arrive. During the first `graceMs`, the reader gets all messages even if it is behind.
   */
  *#follow(from: number, endMs: number, graceMs: number): Flow<boolean> {
    const { history } = this.#recorder
    const graceEndMs = this.#ctx.nowMs + graceMs
    let next = from
    for (let sentMs = this.#ctx.nowMs; ;) {
      if (next < history.first) return false
      const isPastEnd = this.#ctx.nowMs >= endMs
      if (next < history.next) {
        const isBehind = this.#ctx.nowMs > graceEndMs && history.next - next > batchesBehindMax
        const chunk = history.read(next, chunkLength, isBehind)
        next = chunk.next
        if (!(yield* this.#write(chunk.text + this.#formatMark(next)))) return false
        sentMs = this.#ctx.nowMs
      } else if (isPastEnd) return true
      else if (this.#ctx.nowMs > sentMs + heartbeatMs) {
        if (!(yield* this.#write(this.#formatMark(next)))) return false
        sentMs = this.#ctx.nowMs
      } else yield* sleep('monotonic', pollIntervalMs)
    }
  }

  /**
   * Sends the lines that represent everything before batch `next`. The reader displays them as they arrive, but must
   * start over if it is interrupted.
   */
  *#sendInitialState(lines: readonly string[], next: number, times: MarkTimes = {}): Flow<boolean> {
    const isMarked = !('forMs' in this.#request)
    const sinceUs = 'after' in this.#request ? this.#request.sinceUs : undefined
    const causes = yield* this.#recorder.causesBefore(next, sinceUs ?? 0)
    if (causes === undefined) return false
    if (isMarked && !(yield* this.#write(markLine('', true, { ...times, sentUs: this.#recorder.clock.nowUs() }))))
      return false
    let text = ''
    for (const line of [...causes, ...lines]) {
      text += typeof line === 'string' ? line : formatTraceLine(line)
      if (text.length < chunkLength) continue
      if (!(yield* this.#write(isMarked ? text + markLine('') : text))) return false
      text = ''
    }
    return yield* this.#write(text + this.#formatMark(next))
  }

  #formatMark(next: number): string {
    const { history, clock } = this.#recorder
    if ('forMs' in this.#request) return ''
    return markLine(`${this.#request.name}.${next}`, false, {
      sentUs: clock.nowUs(),
      untilUs: history.knownUsBefore(next)
    })
  }

  /**
   * Returns the batch number in a mark, or undefined if the mark is too old or from another incarnation of the server.
   */
  #batchAt(mark: string): number | undefined {
    const { name } = this.#request
    const { history } = this.#recorder
    const next = mark.startsWith(`${name}.`) ? Number.parseInt(mark.slice(name.length + 1), 10) : Number.NaN
    return next >= history.first && next <= history.next ? next : undefined
  }

  /** Returns whether the write succeeded. */
  *#write(text: string): Flow<boolean> {
    if (text === '') return true
    const body = { ids: [this.#request.id], bytes: encoder.encode(text) }
    const result: Outcome<void> = yield* ask(this.#ctx.port(httpPort), writeTimeoutMs, 'write', body)
    return result.ok
  }
}
