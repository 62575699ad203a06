// A client for several API servers. It sends each request and each watch to a random server, and never retries.

import { type ApiRequest, Connection, type Protocol } from '../../../lib/chaos/runner/connection.js'
import type { Credentials } from '../../../lib/chaos/runner/credentials.js'
import type { ApiError, Result } from '../../../lib/kubernetes/client/index.js'

/** How long the client avoids a server that did not respond. Without this, timeouts would take up most of a test run. */
const avoidedMs = 5_000

export class Balancer {
  readonly #servers: { readonly connection: Connection; avoidedUntilMs: number }[]

  constructor(servers: readonly Credentials[], protocol: Protocol) {
    this.#servers = servers.map(one => ({ connection: new Connection(one, protocol), avoidedUntilMs: 0 }))
  }

  async request(request: ApiRequest, timeoutMs: number): Promise<Result<unknown>> {
    const server = this.#pick()
    const result = await server.connection.request(request, timeoutMs)
    if (!result.ok && result.error.code === 0) server.avoidedUntilMs = performance.now() + avoidedMs
    return result
  }

  watch(path: string, limitMs: number, told: (line: string) => boolean): Promise<ApiError | undefined> {
    return this.#pick().connection.watch(path, limitMs, told)
  }

  close(): void {
    for (const { connection } of this.#servers) connection.close()
  }

  #pick() {
    const well = this.#servers.filter(({ avoidedUntilMs }) => avoidedUntilMs < performance.now())
    const some = well.length > 0 ? well : this.#servers
    return some[Math.floor(Math.random() * some.length)] as (typeof some)[number]
  }
}
