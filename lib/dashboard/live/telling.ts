// One streaming response: the cluster's recorded history, followed by live records until the client disconnects.
//
// The next piece is sent only after the client has read the last one. A client that falls behind gets every state change, but only a count
// of the messages. A client that reconnects resumes after its last mark, if the history still has it.
//
// A client can also start with a snapshot of the present and fetch the past in a second request. Each mark says how current the stream is.

import { httpPort } from '../../io/http/index.js'
import { ask, type Flow, type Outcome, sleep } from '../../runtime/actor/index.js'
import { traceLine, traceVersion } from '../../runtime/trace/index.js'
import { lagMsMax, type MarkTimes, markLine } from '../stream/index.js'
import { headsOf } from './access.js'
import type { Witness, WitnessContext } from './witness.js'

export type Extent =
  /** If it cannot resume at that mark, it starts with a snapshot at `sinceUs` or the present, whichever is earlier; by default, with all history. */
  | { readonly after: string; readonly sinceUs: number | undefined }
  /** All history before that mark. It ends with the mark. */
  | { readonly before: string }
  /** To be saved: without marks, and it ends. */
  | { readonly forMs: number }

export type Wish = Extent & {
  readonly id: number // The HTTP request's id.
  readonly name: string // Identifies this server instance. Marks from other instances are not valid.
  readonly title: string
}

const pieceLength = 1 << 20
const waitMs = 100
const heartbeatMs = 500 // So that a reader can tell a quiet cluster from a stream that lags.
/** A reader that has missed more starts again at the present. */
const missedLengthMax = 4 << 20
/** A store without a quorum serves no objects, and that must not keep anybody from healing it. */
const storeMsMax = 3_000
const loadMsMax = 30_000
const writeTimeoutMs = 60_000
/** All that is known is much at the beginning: until then nobody is behind. */
const patienceMs = 20_000
const behindMax = 20
/** What happens in the last moments is known a little later. */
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

  /** False: it must not be taken for all there was. */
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

  /** Waits for the objects while the server is starting. False: the reader is gone. */
  *#untilLoaded(needsPast: boolean): Flow<boolean> {
    const limitsMs = { store: storeMsMax, present: loadMsMax, past: needsPast ? loadMsMax : 0, nothing: 0 }
    for (const beganMs = this.#ctx.nowMs; this.#ctx.nowMs - beganMs < limitsMs[this.#witness.awaits]; yield* sleep('real', waitMs))
      if ('after' in this.#wish && !(yield* this.#write(markLine(this.#wish.after)))) return false
    return true
  }

  /** Returns the batch that follows it, or undefined if the reader is gone. */
  *#snapshot(wantedUs: number): Flow<number | undefined> {
    const { history } = this.#witness
    const { next } = history
    const sinceUs = Math.min(wantedUs, this.#witness.clock.nowUs())
    return (yield* this.#begin(history.snapshot(sinceUs), next, { sinceUs })) ? next : undefined
  }

  /** For `wholeMs`, a reader gets all messages even if it is behind. */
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

  /** Sends what stands for all before that batch. It is shown as it comes; a reader that is interrupted in it starts again. */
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

  /** Undefined: the mark is too old, or from another life of the server. */
  #batchAt(mark: string): number | undefined {
    const { name } = this.#wish
    const { history } = this.#witness
    const next = mark.startsWith(`${name}.`) ? Number.parseInt(mark.slice(name.length + 1), 10) : Number.NaN
    return next >= history.first && next <= history.next ? next : undefined
  }

  /** Whether it was taken. */
  *#write(text: string): Flow<boolean> {
    if (text === '') return true
    const body = { ids: [this.#wish.id], bytes: encoder.encode(text) }
    const taken: Outcome<void> = yield* ask(this.#ctx.port(httpPort), writeTimeoutMs, 'write', body)
    return taken.ok
  }
}
