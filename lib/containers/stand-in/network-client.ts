// The network client of a stand-in's program. It resolves names with the search list in resolv.conf, and connects from
// the pod's address.

import { namesToTry, type ResolverConfig, readResolvConf, StubResolver } from '../../io/dns/index.js'
import type { FetchResponse, SocketsProtocol, Transport } from '../../io/sockets/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../../runtime/actor/index.js'
import type { ProgramRequest } from '../images/index.js'

const bodyBytesMaxDefault = 8 << 20
const exchangeTimeoutMs = 5_000
const isAddress = (name: string): boolean => /^\d+\.\d+\.\d+\.\d+$/.test(name) || name.includes(':')

export class ContainerClient {
  readonly #sockets: Ref<SocketsProtocol>
  readonly #podIp: string
  readonly #resolvConf: ResolverConfig
  readonly resolver: StubResolver

  constructor(sockets: Ref<SocketsProtocol>, podIp: string, resolvConf: string) {
    this.#sockets = sockets
    this.#podIp = podIp
    this.#resolvConf = readResolvConf(resolvConf)
    this.resolver = new StubResolver(sockets, podIp, this.#resolvConf.servers)
  }

  /**
   * Returns a name's addresses, IPv4 first. The result is empty if the name does not exist or no name server responds.
   */
  *resolve(host: string): Flow<readonly string[]> {
    const name = host.replace(/^\[(.*)\]$/, '$1') // URLs put IPv6 addresses in brackets.
    // The containers of a pod share the pod's address, which serves as their localhost.
    if (['localhost', '127.0.0.1', '::1'].includes(name)) return [this.#podIp]
    if (isAddress(name)) return [name]
    for (const candidate of namesToTry(name, this.#resolvConf)) {
      const ipv4 = yield* this.resolver.lookup({ name: candidate, type: 'A' })
      if (ipv4 === undefined) return []
      const ipv6 =
        ipv4.status === 'NOERROR' ? yield* this.resolver.lookup({ name: candidate, type: 'AAAA' }) : undefined
      const addresses = [...ipv4.records, ...(ipv6?.records ?? [])].flatMap(record =>
        'address' in record ? record.address : []
      )
      if (addresses.length > 0) return addresses
    }
    return []
  }

  /** Sends an HTTP request. Returns undefined if there is no response. */
  *fetch({ host, timeoutMs, ...request }: ProgramRequest): Flow<FetchResponse | undefined> {
    const [address] = yield* this.resolve(host)
    if (address === undefined) return undefined
    const fetchRequest = {
      scheme: 'http' as const,
      ...request,
      address,
      from: this.#podIp,
      timeoutMs,
      bodyBytesMax: request.bodyBytesMax ?? bodyBytesMaxDefault
    }
    const response: Outcome<FetchResponse> = yield* ask(this.#sockets, timeoutMs + 1000, 'fetch', fetchRequest)
    return response.ok ? response.value : undefined
  }

  /** Sends bytes and returns the response, or undefined if there is none. */
  *exchange(
    { host, ...destination }: { transport: Transport; host: string; port: number },
    bytes: Uint8Array
  ): Flow<Uint8Array | undefined> {
    const [address] = yield* this.resolve(host)
    if (address === undefined) return undefined
    const request = {
      ...destination,
      address,
      from: this.#podIp,
      bytes,
      timeoutMs: exchangeTimeoutMs,
      bodyBytesMax: bodyBytesMaxDefault
    }
    const response = yield* ask(this.#sockets, exchangeTimeoutMs + 1000, 'exchange', request)
    return response.ok ? response.value : undefined
  }
}
