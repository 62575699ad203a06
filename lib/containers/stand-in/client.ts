// The network client of a stand-in's program. It resolves names with the search list in resolv.conf, and connects from
// the pod's address.

import { namesToTry, type Resolving, readResolvConf, StubResolver } from '../../io/dns/index.js'
import type { FetchResponse, SocketsProtocol, Transport } from '../../io/sockets/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../../runtime/actor/index.js'
import type { ProgramRequest } from '../images/index.js'

const bodyBytesMaxDefault = 8 << 20
const exchangeTimeoutMs = 5_000
const isAddress = (name: string): boolean => /^\d+\.\d+\.\d+\.\d+$/.test(name) || name.includes(':')

export class ContainerClient {
  readonly #sockets: Ref<SocketsProtocol>
  readonly #podIp: string
  readonly #resolving: Resolving
  readonly resolver: StubResolver

  constructor(sockets: Ref<SocketsProtocol>, podIp: string, resolvConf: string) {
    this.#sockets = sockets
    this.#podIp = podIp
    this.#resolving = readResolvConf(resolvConf)
    this.resolver = new StubResolver(sockets, podIp, this.#resolving.servers)
  }

  /** Returns a name's addresses, IPv4 first. The result is empty if the name does not exist or no name server responds. */
  *resolve(asked: string): Flow<readonly string[]> {
    const name = asked.replace(/^\[(.*)\]$/, '$1') // URLs put IPv6 addresses in brackets.
    // The containers of a pod share the pod's address, which serves as their localhost.
    if (['localhost', '127.0.0.1', '::1'].includes(name)) return [this.#podIp]
    if (isAddress(name)) return [name]
    for (const candidate of namesToTry(name, this.#resolving)) {
      const four = yield* this.resolver.lookup({ name: candidate, type: 'A' })
      if (four === undefined) return []
      const six = four.status === 'NOERROR' ? yield* this.resolver.lookup({ name: candidate, type: 'AAAA' }) : undefined
      const addresses = [...four.records, ...(six?.records ?? [])].flatMap(record => ('address' in record ? record.address : []))
      if (addresses.length > 0) return addresses
    }
    return []
  }

  /** Sends an HTTP request. Returns undefined if there is no response. */
  *fetch({ host, timeoutMs, ...request }: ProgramRequest): Flow<FetchResponse | undefined> {
    const [address] = yield* this.resolve(host)
    if (address === undefined) return undefined
    const to = {
      scheme: 'http' as const,
      ...request,
      address,
      from: this.#podIp,
      timeoutMs,
      bodyBytesMax: request.bodyBytesMax ?? bodyBytesMaxDefault
    }
    const answer: Outcome<FetchResponse> = yield* ask(this.#sockets, timeoutMs + 1000, 'fetch', to)
    return answer.ok ? answer.value : undefined
  }

  /** Sends bytes and returns the response, or undefined if there is none. */
  *exchange({ host, ...to }: { transport: Transport; host: string; port: number }, bytes: Uint8Array): Flow<Uint8Array | undefined> {
    const [address] = yield* this.resolve(host)
    if (address === undefined) return undefined
    const request = { ...to, address, from: this.#podIp, bytes, timeoutMs: exchangeTimeoutMs, bodyBytesMax: bodyBytesMaxDefault }
    const answer = yield* ask(this.#sockets, exchangeTimeoutMs + 1000, 'exchange', request)
    return answer.ok ? answer.value : undefined
  }
}
