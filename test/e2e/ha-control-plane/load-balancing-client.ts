// A client for several API servers. It sends each request and each watch to the next server in turn, and never retries.

import type { ApiRequest } from '../../../lib/io/api-transport/node/index.js'
import type { ApiError, ApiResult } from '../../../lib/kubernetes/client/index.js'
import { ApiConnection, type HttpProtocol } from '../../../lib/tools/chaos/runner/api-connection.js'
import type { AdminCredentials } from '../../../lib/tools/chaos/runner/credentials.js'

/**
 * How long the client avoids a server that did not respond. Without this, timeouts would take up most of a test run.
 */
const backoffMs = 5_000

export class LoadBalancingClient {
  readonly #servers: { readonly connection: ApiConnection; backoffUntilMs: number }[]
  #pickCount = 0

  constructor(servers: readonly AdminCredentials[], protocol: HttpProtocol) {
    this.#servers = servers.map(credentials => ({
      connection: new ApiConnection(credentials, protocol),
      backoffUntilMs: 0
    }))
  }

  async request(request: ApiRequest, timeoutMs: number): Promise<ApiResult<unknown>> {
    const server = this.#pick()
    const result = await server.connection.request(request, timeoutMs)
    if (!result.ok && result.error.code === 0) server.backoffUntilMs = performance.now() + backoffMs
    return result
  }

  watch(path: string, limitMs: number, onLine: (line: string) => boolean): Promise<ApiError | undefined> {
    return this.#pick().connection.watch(path, limitMs, onLine)
  }

  close(): void {
    for (const { connection } of this.#servers) connection.close()
  }

  #pick() {
    const healthy = this.#servers.filter(({ backoffUntilMs }) => backoffUntilMs < performance.now())
    const candidates = healthy.length > 0 ? healthy : this.#servers
    return candidates[this.#pickCount++ % candidates.length] as (typeof candidates)[number]
  }
}
