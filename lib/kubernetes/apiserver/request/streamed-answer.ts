// A streaming HTTP response. It sends the headers first, and then chunks as fast as the client reads them.

import { httpPort } from '../../../io/http/index.js'
import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import type { Reply } from './call.js'
import { headersOf, type Marks } from './heads.js'

const writeTimeoutMs = 60_000 // How long a client may take to read one chunk of a watch or a log.

export class StreamedAnswer {
  hasBegun = false
  /** True if the HTTP port relays the response from another server, and also ends it. */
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

  /** Writes without waiting. If the client does not read, the HTTP port reports it as stalled. */
  readonly tell = (bytes: Uint8Array): boolean => {
    this.#ctx.tell(this.#ctx.port(httpPort), 'write', { ids: this.#ids, bytes })
    return true
  }

  /** Writes and waits until the client has accepted the bytes. Returns false if the client is gone. */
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
