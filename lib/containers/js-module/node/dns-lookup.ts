// Resolves host names for a user's module with its pod's resolv.conf. Names that the cluster does not know are looked
// up on the host.

import dns from 'node:dns'
import { syncBuiltinESMExports } from 'node:module'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { nameServerPort, namesToTry, type ResolverConfig, readResponse, writeQuery } from '../../../io/dns/index.js'
import type { Network } from '../../../io/network/index.js'
import type { Transport } from '../../../io/sockets/index.js'
import { exchange } from '../../../io/sockets/node/index.js'

type LookupArgument = dns.LookupOptions | number | undefined
type LookupResult = dns.LookupAddress | dns.LookupAddress[]
type LookupCallback = (
  error: NodeJS.ErrnoException | null,
  address?: string | dns.LookupAddress[],
  family?: number
) => void

/**
 * Resolves a name with the cluster's DNS, for the given IP family or else the first that has records. The result is
 * empty for an unknown name. Rejects on timeout.
 */
export type ClusterResolver = (name: string, family?: 4 | 6) => Promise<readonly string[]>

const timeoutMs = 2_000
const bodyBytesMax = 2 + 65_535
const families: Readonly<Record<string, 4 | 6>> = { 4: 4, 6: 6, IPv4: 4, IPv6: 6 }

export function createClusterResolver(
  network: Network,
  resolverConfig: ResolverConfig,
  podIp: string
): ClusterResolver {
  return async (name, family) => {
    if (isIP(name) !== 0 || name === 'localhost') return []
    const query = (network.addresses.isConfined ? createRoutedQuery : createNativeQuery)(
      network,
      resolverConfig,
      podIp,
      name
    )
    for (const candidate of namesToTry(name, resolverConfig)) {
      const first = await query(candidate, family ?? 4)
      const found = first !== 'none' && first.length === 0 && family === undefined ? await query(candidate, 6) : first
      if (found !== 'none' && found.length > 0) return found
    }
    return []
  }
}

/** Resolves to 'none' if the name does not exist or the servers refuse. */
type Query = (candidate: string, version: 4 | 6) => Promise<readonly string[] | 'none'>

const timeoutError = (hostname: string): Error =>
  Object.assign(new Error(`getaddrinfo EAI_AGAIN ${hostname}`), { code: 'EAI_AGAIN', syscall: 'getaddrinfo', hostname })

function createNativeQuery(network: Network, resolverConfig: ResolverConfig, podIp: string, name: string): Query {
  // Each lookup has its own resolver, because a resolver's servers cannot be changed while a query is pending.
  const resolver = new dns.promises.Resolver({ timeout: timeoutMs, tries: 2 })
  const localAddress = network.localAddress(podIp)
  if (localAddress !== undefined) resolver.setLocalAddress(localAddress)
  const query = (candidate: string, version: 4 | 6): Promise<readonly string[] | 'none'> =>
    (version === 4 ? resolver.resolve4(candidate) : resolver.resolve6(candidate)).catch(({ code }) => {
      if (code !== 'ETIMEOUT') return code === 'ENODATA' ? [] : 'none'
      throw timeoutError(name)
    })
  // Locate the DNS server on every lookup, because it may have moved after a restart.
  const servers = resolverConfig.servers.map(address => network.locate('UDP', { address, port: nameServerPort }))
  resolver.setServers(servers.map(({ address, port }) => `${address}:${port}`))
  return query
}

/** Node's resolver hides its source port, which is all that identifies a pod on a system with one loopback address. */
function createRoutedQuery(network: Network, { servers }: ResolverConfig, podIp: string, name: string): Query {
  const id = 1 // Each query has its own socket.
  const send = (transport: Transport, address: string, query: Uint8Array) =>
    new Promise<ReturnType<typeof readResponse> | 'timeout'>(resolve => {
      const length = transport === 'TCP' ? [query.length >> 8, query.length & 255] : []
      const request = {
        transport,
        address,
        port: nameServerPort,
        from: podIp,
        bytes: Uint8Array.of(...length, ...query),
        timeoutMs,
        bodyBytesMax
      }
      const start = exchange(network, network.machineOf(podIp) ?? '', request)
      start((error: NodeJS.ErrnoException | undefined, bytes) =>
        resolve(error?.code === 'ETIMEDOUT' ? 'timeout' : bytes && readResponse(id, bytes.subarray(length.length)))
      )
    })
  return async (candidate, version) => {
    const query = writeQuery(id, { name: candidate, type: version === 4 ? 'A' : 'AAAA' })
    if (query === undefined) return 'none'
    let hasTimedOut = false
    for (const server of [...servers, ...servers]) {
      const first = await send('UDP', server, query)
      const response = first === 'truncated' ? await send('TCP', server, query) : first
      hasTimedOut ||= response === 'timeout'
      if (typeof response !== 'object') continue
      if (response.status === 'NXDOMAIN') return 'none'
      if (response.status === 'NOERROR')
        return response.records.flatMap(record => ('address' in record ? record.address : []))
    }
    if (hasTimedOut) throw timeoutError(name)
    return 'none'
  }
}

/** Patches `lookup` in `node:dns` and `node:dns/promises` to try the cluster first. */
export function routeLookups(resolveName: ClusterResolver): void {
  const hostLookup = dns.lookup as unknown as (name: string, options: dns.LookupOptions, done: LookupCallback) => void
  const hostLookupAsync = dns.promises.lookup
  const clusterLookup = async (name: string, { family, all }: dns.LookupOptions): Promise<LookupResult | undefined> => {
    const addresses = await resolveName(name, families[family ?? 0])
    const found = addresses.map(address => ({ address, family: isIP(address) }))
    return all === true && found.length > 0 ? found : found[0]
  }
  const lookup = (name: string, argument: LookupArgument | LookupCallback, last?: LookupCallback): void => {
    const [options, done] =
      typeof argument === 'function' ? [{}, argument] : [optionsOf(argument), last as LookupCallback]
    void clusterLookup(name, options).then(found => {
      if (found === undefined) hostLookup(name, options, done)
      else if (Array.isArray(found)) done(null, found)
      else done(null, found.address, found.family)
    }, done)
  }
  const lookupAsync = async (name: string, argument: LookupArgument): Promise<LookupResult> =>
    (await clusterLookup(name, optionsOf(argument))) ?? hostLookupAsync(name, optionsOf(argument))
  Object.assign(dns, { lookup: Object.assign(lookup, { [promisify.custom]: lookupAsync }) })
  Object.assign(dns.promises, { lookup: lookupAsync })
  syncBuiltinESMExports() // This applies the patch to named imports too.
}

const optionsOf = (argument: LookupArgument): dns.LookupOptions =>
  typeof argument === 'number' ? { family: argument } : (argument ?? {})
