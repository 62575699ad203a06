// Implements a stub resolver for actors. It queries each name server in turn over UDP, and retries over TCP if the
// response is truncated.

import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import type { SocketsProtocol, Transport } from '../sockets/index.js'
import { readResponse, writeQuery } from './client-message.js'
import { type DnsQuestion, type DnsResponse, nameServerPort } from './protocol.js'

/** The total timeout for all attempts of one lookup. */
const lookupTimeoutMs = 4_500
/** The delay after "connection refused". A pod may start just before the Service `kube-dns` listens. */
const retryDelayMs = 500
const graceMs = 1_000
const bodyBytesMax = 2 + 65_535

export class StubResolver {
  readonly #sockets: Ref<Pick<SocketsProtocol, 'exchange'>>
  readonly #from: string
  readonly #attempts: readonly string[]
  #lastId = 0

  constructor(sockets: Ref<Pick<SocketsProtocol, 'exchange'>>, from: string, servers: readonly string[]) {
    this.#sockets = sockets
    this.#from = from
    this.#attempts = servers.length === 1 ? [...servers, ...servers] : servers
  }

  /** Returns undefined if no server responded. */
  *lookup(question: DnsQuestion): Flow<DnsResponse | undefined> {
    const id = ++this.#lastId & 0xffff
    const query = writeQuery(id, question)
    if (query === undefined) return { status: 'NXDOMAIN', records: [], additional: [] }
    let lastResponse: DnsResponse | undefined
    for (const server of this.#attempts) {
      const first = yield* this.#exchange('UDP', server, id, query)
      const response = first === 'truncated' ? yield* this.#exchange('TCP', server, id, query) : first
      if (typeof response === 'object') lastResponse = response
      if (lastResponse?.status === 'NOERROR' || lastResponse?.status === 'NXDOMAIN') break
    }
    return lastResponse
  }

  *#exchange(
    transport: Transport,
    address: string,
    id: number,
    query: Uint8Array
  ): Flow<ReturnType<typeof readResponse>> {
    const length = transport === 'TCP' ? [query.length >> 8, query.length & 255] : []
    const timeoutMs = lookupTimeoutMs / this.#attempts.length
    const bytes = Uint8Array.of(...length, ...query)
    const request = { transport, address, port: nameServerPort, from: this.#from, bytes, timeoutMs, bodyBytesMax }
    const response = yield* ask(this.#sockets, timeoutMs + graceMs, 'exchange', request)
    if (!response.ok && response.error.code === 'ECONNREFUSED') yield* sleep('monotonic', retryDelayMs)
    return response.ok ? readResponse(id, response.value.subarray(length.length)) : undefined
  }
}
