// Telling: one answer that goes on for as long as somebody listens: what is known of the cluster, then what comes.
//
// At the pace of whoever reads it: the next piece is sent when the last one was taken. Who has fallen behind is told every state and, instead of the
// messages, how many there were. Who was interrupted goes on after the last mark that arrived, if that is still known.

import { httpPort } from '../../io/http/index.js'
import { ask, type Flow, type Outcome, sleep } from '../../runtime/actor/index.js'
import { traceLine, traceVersion } from '../../runtime/trace/index.js'
import { markLine } from '../stream/index.js'
import { headsOf } from './access.js'
import type { Witness, WitnessContext } from './witness.js'

export type Wish = {
  readonly id: number // Of the request.
  readonly name: string // Of whoever tells: marks of others are not understood.
  readonly title: string
} & (
  | { readonly after: string; readonly forMs?: never }
  /** To be saved: without marks, and it ends. */
  | { readonly forMs: number; readonly after?: never }
)

const pieceLength = 1 << 20
const waitMs = 100
const heartbeatMs = 2_000 // So that both sides notice when the other is gone.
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
    const { title, forMs } = this.#wish
    const patientUntilMs = this.#ctx.nowMs + patienceMs
    const endMs = forMs === undefined ? Number.POSITIVE_INFINITY : this.#ctx.nowMs + forMs + settleMs
    while (!this.#witness.hasLooked) yield* sleep('real', waitMs)
    const head = { what: 'trace', version: traceVersion, source: 'cluster', title, beganMs: clock.beganMs } as const
    let next = this.#resumed()
    if (!(yield* this.#write(traceLine(head)))) return false
    if (next === undefined) {
      next = history.first
      if (!(yield* this.#begin(next))) return false
    }
    for (let sentMs = this.#ctx.nowMs; ; ) {
      if (next < history.first) return false
      const isOver = this.#ctx.nowMs >= endMs
      if (next < history.next) {
        const isBehind = forMs === undefined && this.#ctx.nowMs > patientUntilMs && history.next - next > behindMax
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

  /** How everything was before the oldest batch. It is shown as it comes; who is interrupted in it begins anew. */
  *#begin(next: number): Flow<boolean> {
    const isMarked = this.#wish.after !== undefined
    const lines = this.#witness.history.base()
    let text = isMarked ? markLine('', true) : ''
    for (const line of lines) {
      text += line
      if (text.length < pieceLength) continue
      if (!(yield* this.#write(isMarked ? text + markLine('') : text))) return false
      text = ''
    }
    return yield* this.#write(text + this.#mark(next))
  }

  #mark(next: number): string {
    return this.#wish.after === undefined ? '' : markLine(`${this.#wish.name}.${next}`)
  }

  /** Undefined: from the beginning. */
  #resumed(): number | undefined {
    const { after = '', name } = this.#wish
    const { history } = this.#witness
    const next = after.startsWith(`${name}.`) ? Number(after.slice(name.length + 1)) : Number.NaN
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
