// StreamedAnswer: an HTTP answer that goes on: its head, and then piece by piece, at the client's pace.

import { httpPort } from '../../../io/http/index.js'
import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import type { Reply } from './call.js'
import { headersOf, type Marks } from './heads.js'

const writeTimeoutMs = 60_000 // For a client to take a piece of a watch or a log.

export class StreamedAnswer {
  hasBegun = false
  /** The port sends it from another server, and ends it. */
  isRelayed = false
  readonly #ctx: ServerContext
  readonly #ids: readonly [number]

  constructor(ctx: ServerContext, id: number) {
    this.#ctx = ctx
    this.#ids = [id]
  }

  begin(reply: Pick<Reply, 'status' | 'contentType' | 'headers'>, warnings: readonly string[], marks: Marks, encoding?: 'gzip'): void {
    this.hasBegun = true
    const headers = headersOf(reply, warnings, marks)
    this.#ctx.tell(this.#ctx.port(httpPort), 'begin', { id: this.#ids[0], status: reply.status, headers, ...(encoding && { encoding }) })
  }

  /** Whoever does not read is told of as stalled. */
  readonly tell = (bytes: Uint8Array): boolean => {
    this.#ctx.tell(this.#ctx.port(httpPort), 'write', { ids: this.#ids, bytes })
    return true
  }

  /** Waits until it was taken. False: the client is gone. */
  readonly send = (bytes: Uint8Array): Flow<boolean> => sent(this.#ctx, this.#ids, bytes)

  end(): void {
    if (!this.isRelayed) this.#ctx.tell(this.#ctx.port(httpPort), 'end', { ids: this.#ids })
  }

  abort(): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'abort', { ids: this.#ids })
  }

  drop(): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'dropConnection', { id: this.#ids[0] })
  }

  reset(): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'resetConnection', { id: this.#ids[0] })
  }
}

function* sent(ctx: ServerContext, ids: readonly number[], bytes: Uint8Array): Flow<boolean> {
  const taken: Outcome<void> = yield* ask(ctx.port(httpPort), writeTimeoutMs, 'write', { ids, bytes })
  return taken.ok
}
