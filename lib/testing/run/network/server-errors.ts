// Finds the HTTP/1 requests that have got nothing but server errors. One success in any pod clears a request, because
// a standby or a server that is still starting fails by design.

import type { Socket } from 'node:net'
import type { FailedCall } from './failed-calls.js'

const requestsMax = 1_000
const headBytes = 256

export class ServerErrors {
  /** A request that has succeeded maps to null. */
  readonly #byRequest = new Map<string, FailedCall | null>()

  /** Reads only the start of each chunk, where the first line is unless the client pipelines its requests. */
  observe(client: Socket, server: Socket, target: string): void {
    let request: string | undefined
    client.on('data', (chunk: Buffer) => {
      request ??= /^[A-Z]+ \/[^\s?]*/.exec(chunk.toString('latin1', 0, headBytes))?.[0]
    })
    server.on('data', (chunk: Buffer) => {
      const status = /^HTTP\/1\.[01] ([2-5]\d\d)/.exec(chunk.toString('latin1', 0, headBytes))?.[1]
      if (request === undefined || status === undefined) return
      this.#record(`${target.replace(/^pod .*:/, '')} ${request}`, target, Number(status))
      request = undefined
    })
  }

  list(): FailedCall[] {
    return [...this.#byRequest.values()].filter(call => call !== null)
  }

  clear(): void {
    this.#byRequest.clear()
  }

  #record(request: string, target: string, status: number): void {
    const earlier = this.#byRequest.get(request)
    if (earlier === null || (earlier === undefined && this.#byRequest.size >= requestsMax)) return
    this.#byRequest.set(
      request,
      status < 500 ? null : { target, status, reason: 'simulated', count: (earlier?.count ?? 0) + 1 }
    )
  }
}
