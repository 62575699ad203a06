// Balancer: a client of several API servers. Each request and each watch goes to one by chance, and none is sent twice.

import { type ApiRequest, Connection, type Protocol } from '../../../lib/chaos/runner/connection.js'
import type { Credentials } from '../../../lib/chaos/runner/credentials.js'
import type { ApiError, Result } from '../../../lib/kubernetes/client/index.js'

/** A server that did not answer is left alone for so long: else its timeouts would be most of a run. */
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
