// Streams the cluster's recorded history in one HTTP response, followed by live records until the client disconnects.
//
// The next chunk is sent only after the client has read the last one. A client that falls behind gets every state
// change, but only a count of the messages. The stream contains marks, which are resume points that also say how
// current it is. A client that reconnects resumes after its last mark, if the history still has it.
//
// A client can also start with a snapshot of the present and fetch the past in a second request.

import { httpPort } from '../../io/http/index.js'
import { ask, type Flow, type Outcome, sleep } from '../../runtime/actor/index.js'
import { traceLine, traceVersion } from '../../runtime/trace/index.js'
import { lagMsMax, type MarkTimes, markLine } from '../stream/index.js'
import { headsOf } from './access.js'
import type { Witness, WitnessContext } from './witness.js'

export type Extent =
  /**
   * Resumes after the given mark. If that is not possible, the stream starts with a snapshot at `sinceUs` or the
   * present, whichever is earlier. Without `sinceUs`, it starts with the whole history.
   */
  | { readonly after: string; readonly sinceUs: number | undefined }
  /** Sends the history before the given mark, and ends with that mark. */
  | { readonly before: string }
  /** Records for this duration and then ends. The output is meant for a trace file, and has no marks. */
  | { readonly forMs: number }

export type Wish = Extent & {
  readonly id: number // The HTTP request's id.
  readonly name: string // Identifies this server instance. Marks from other instances are not valid.
  readonly title: string
}

const pieceLength = 1 << 20
const waitMs = 100
const heartbeatMs = 500 // Heartbeats let a reader distinguish an idle cluster from a lagging stream.
/** A reader that has missed more characters than this gets a new snapshot instead. */
const missedLengthMax = 4 << 20
/** A store without a quorum serves no objects. The wait is short, so that the user can still open the dashboard and heal the store. */
const storeMsMax = 3_000
const loadMsMax = 30_000
const writeTimeoutMs = 60_000
/** The initial history is large, so a new reader is not considered to be behind during this period. */
const patienceMs = 20_000
const behindMax = 20
/** A recording runs this much longer, because records arrive with some delay. */
const settleMs = 1_000
const encoder = new TextEncoder()

export class Telling {
  readonly #ctx: WitnessContext
  readonly #witness: Witness
  readonly #wish: Wish

  constructor(ctx: WitnessContext, witness: Witness, wish: Wish) {
    this.#ctx = ctx
    this.#witness = witness
    this.#wish = wish
  }

  *run(): Flow<void> {
    const http = this.#ctx.port(httpPort)
    const { id } = this.#wish
    this.#ctx.tell(http, 'begin', { id, status: 200, headers: headsOf('application/x-ndjson; charset=utf-8') })
    const isWhole = yield* this.#tell()
    this.#ctx.tell(http, isWhole ? 'end' : 'abort', { ids: [id] })
  }

  /** Returns false if the stream is incomplete and must be aborted. */
  *#tell(): Flow<boolean> {
    const { history, clock } = this.#witness
    const wish = this.#wish
    const endMs = 'forMs' in wish ? this.#ctx.nowMs + wish.forMs + settleMs : Number.POSITIVE_INFINITY
    while (!this.#witness.hasLooked) yield* sleep('real', waitMs)
    const head = { what: 'trace', version: traceVersion, source: 'cluster', title: wish.title, beganMs: clock.beganMs } as const
    if (!(yield* this.#write(traceLine(head)))) return false
    const needsPast = !('after' in wish) || wish.sinceUs === undefined
    if (!(yield* this.#untilLoaded(needsPast))) return false
    if ('before' in wish) {
      const end = this.#batchAt(wish.before)
      return end !== undefined && (yield* this.#begin(history.before(end), end))
    }
    const resumed = 'after' in wish ? this.#batchAt(wish.after) : undefined
    if ('after' in wish && wish.sinceUs !== undefined) {
      const next = resumed !== undefined && history.lengthFrom(resumed) <= missedLengthMax ? resumed : yield* this.#snapshot(wish.sinceUs)
      return next !== undefined && (yield* this.#follow(next, endMs, next === resumed ? lagMsMax : 0))
    }
    const next = resumed ?? history.first
    if (resumed === undefined && !(yield* this.#begin(history.base(), next))) return false
    return yield* this.#follow(next, endMs, 'forMs' in wish ? Number.POSITIVE_INFINITY : patienceMs)
  }

  /** Waits for the objects to load while the server is starting. Returns false if the reader has disconnected. */
  *#untilLoaded(needsPast: boolean): Flow<boolean> {
    const limitsMs = { store: storeMsMax, present: loadMsMax, past: needsPast ? loadMsMax : 0, nothing: 0 }
    for (const beganMs = this.#ctx.nowMs; this.#ctx.nowMs - beganMs < limitsMs[this.#witness.awaits]; yield* sleep('real', waitMs))
      if ('after' in this.#wish && !(yield* this.#write(markLine(this.#wish.after)))) return false
    return true
  }

  /** Sends a snapshot. Returns the number of the next batch, or undefined if the reader has disconnected. */
  *#snapshot(wantedUs: number): Flow<number | undefined> {
    const { history } = this.#witness
    const { next } = history
    const sinceUs = Math.min(wantedUs, this.#witness.clock.nowUs())
    return (yield* this.#begin(history.snapshot(sinceUs), next, { sinceUs })) ? next : undefined
  }

  /** Sends the batches as they arrive. During the first `wholeMs`, the reader gets all messages even if it is behind. */
  *#follow(from: number, endMs: number, wholeMs: number): Flow<boolean> {
    const { history } = this.#witness
    const patientUntilMs = this.#ctx.nowMs + wholeMs
    let next = from
    for (let sentMs = this.#ctx.nowMs; ; ) {
      if (next < history.first) return false
      const isOver = this.#ctx.nowMs >= endMs
      if (next < history.next) {
        const isBehind = this.#ctx.nowMs > patientUntilMs && history.next - next > behindMax
        const piece = history.read(next, pieceLength, isBehind)
        next = piece.next
        if (!(yield* this.#write(piece.text + this.#mark(next)))) return false
        sentMs = this.#ctx.nowMs
      } else if (isOver) return true
      else if (this.#ctx.nowMs > sentMs + heartbeatMs) {
        if (!(yield* this.#write(this.#mark(next)))) return false
        sentMs = this.#ctx.nowMs
      } else yield* sleep('real', waitMs)
    }
  }

  /**
   * Sends the lines that represent everything before batch `next`. The reader displays them as they arrive, but must
   * start over if it is interrupted.
   */
  *#begin(lines: readonly string[], next: number, times: MarkTimes = {}): Flow<boolean> {
    const isMarked = !('forMs' in this.#wish)
    if (isMarked && !(yield* this.#write(markLine('', true, { ...times, sentUs: this.#witness.clock.nowUs() })))) return false
    let text = ''
    for (const line of lines) {
      text += line
      if (text.length < pieceLength) continue
      if (!(yield* this.#write(isMarked ? text + markLine('') : text))) return false
      text = ''
    }
    return yield* this.#write(text + this.#mark(next))
  }

  #mark(next: number): string {
    const { history, clock } = this.#witness
    if ('forMs' in this.#wish) return ''
    return markLine(`${this.#wish.name}.${next}`, false, { sentUs: clock.nowUs(), untilUs: history.knownUsBefore(next) })
  }

  /** Returns the batch number in a mark, or undefined if the mark is too old or from another incarnation of the server. */
  #batchAt(mark: string): number | undefined {
    const { name } = this.#wish
    const { history } = this.#witness
    const next = mark.startsWith(`${name}.`) ? Number.parseInt(mark.slice(name.length + 1), 10) : Number.NaN
    return next >= history.first && next <= history.next ? next : undefined
  }

  /** Returns whether the write succeeded. */
  *#write(text: string): Flow<boolean> {
    if (text === '') return true
    const body = { ids: [this.#wish.id], bytes: encoder.encode(text) }
    const taken: Outcome<void> = yield* ask(this.#ctx.port(httpPort), writeTimeoutMs, 'write', body)
    return taken.ok
  }
}
