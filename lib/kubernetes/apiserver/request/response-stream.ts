// A streaming HTTP response. It sends the headers first, and then chunks as fast as the client reads them.

import { httpPort } from '../../../io/http/index.js'
import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { HttpReply } from './resource-request-and-response.js'
import { type FilterHeaders, responseHeadersOf } from './response-headers.js'

const writeTimeoutMs = 60_000 // How long a client may take to read one chunk of a watch or a log.

export class ResponseStream {
  hasStarted = false
  /** True if the HTTP port relays the response from another server, and also ends it. */
  isRelayed = false
  readonly #ctx: ServerContext
  readonly #ids: readonly [number]

  constructor(ctx: ServerContext, id: number) {
    this.#ctx = ctx
    this.#ids = [id]
  }

  begin(
    reply: Pick<HttpReply, 'status' | 'contentType' | 'headers'>,
    warnings: readonly string[],
    filterHeaders: FilterHeaders,
    encoding?: 'gzip'
  ): void {
    this.hasStarted = true
    const headers = responseHeadersOf(reply, warnings, filterHeaders)
    this.#ctx.tell(this.#ctx.port(httpPort), 'begin', {
      id: this.#ids[0],
      status: reply.status,
      headers,
      ...(encoding && { encoding })
    })
  }

  /** Writes without waiting. If the client does not read, the HTTP port reports it as stalled. */
  readonly tell = (bytes: Uint8Array): boolean => {
    this.#ctx.tell(this.#ctx.port(httpPort), 'write', { ids: this.#ids, bytes })
    return true
  }

  /** Writes and waits until the client has accepted the bytes. Returns false if the client is gone. */
  readonly send = (bytes: Uint8Array): Flow<boolean> => writeAndWait(this.#ctx, this.#ids, bytes)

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

function* writeAndWait(ctx: ServerContext, ids: readonly number[], bytes: Uint8Array): Flow<boolean> {
  const result: Outcome<void> = yield* ask(ctx.port(httpPort), writeTimeoutMs, 'write', { ids, bytes })
  return result.ok
}
