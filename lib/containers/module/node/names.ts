// ModuleNames: how a user's module looks names up: as a container does, by its pod's resolv.conf. What the cluster does not know, the host may.

import * as dns from 'node:dns'
import { isIP } from 'node:net'
import { namesToTry, type Resolving } from '../../../io/dns/index.js'
import type { Network } from '../../../io/network/index.js'

type Done = (error: NodeJS.ErrnoException | null, address?: string | dns.LookupAddress[], family?: number) => void

/** The cluster's addresses of a name, of that family or of the first that it has. None: the cluster does not know it. */
export type Find = (name: string, family?: 4 | 6) => Promise<readonly string[]>

const timeoutMs = 2_000
const nameserverPort = 53

export function findIn(network: Network, resolving: Resolving, podIp: string): Find {
  const resolver = new dns.promises.Resolver({ timeout: timeoutMs, tries: 2 })
  // It asks from its node's address. So its own node answers, never one beyond a cut, and no network policy stands in its way.
  const nodeAddress = network.localAddress(podIp)?.replace(/\d+$/, '1')
  if (nodeAddress !== undefined) resolver.setLocalAddress(nodeAddress)
  const ask = (name: string, family: 4 | 6): Promise<readonly string[] | 'none'> =>
    (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name)).catch(({ code }) => (code === 'ENODATA' ? [] : 'none'))
  return async (name, family) => {
    if (isIP(name) !== 0 || name === 'localhost') return []
    // Each time: the server may be elsewhere since it started again.
    const servers = resolving.servers.map(address => network.locate('UDP', { address, port: nameserverPort }))
    resolver.setServers(servers.map(({ address, port }) => `${address}:${port}`))
    for (const candidate of namesToTry(name, resolving)) {
      const first = await ask(candidate, family ?? 4)
      const found = first !== 'none' && first.length === 0 && family === undefined ? await ask(candidate, 6) : first
      if (found !== 'none' && found.length > 0) return found
    }
    return []
  }
}

/** For programs that ask `dns.lookup`. */
export function routeLookups(find: Find): void {
  const original = dns.lookup as unknown as (name: string, options: dns.LookupOptions, done: Done) => void
  const lookup = (name: string, given: dns.LookupOptions | number | Done, last?: Done): void => {
    const done = (typeof given === 'function' ? given : last) as Done
    const options = typeof given === 'number' ? { family: given } : typeof given === 'function' ? {} : given
    const family = options.family === 6 || options.family === 'IPv6' ? 6 : options.family === 4 || options.family === 'IPv4' ? 4 : undefined
    void find(name, family).then(addresses => {
      const [first] = addresses
      if (first === undefined) original(name, options, done)
      else if (options.all === true)
        done(
          null,
          addresses.map(address => ({ address, family: isIP(address) }))
        )
      else done(null, first, isIP(first))
    })
  }
  Object.assign(requireDns(), { lookup })
}

/** The one that `node:net` uses: properties of an ES module cannot be replaced. */
const requireDns = (): object => process.getBuiltinModule?.('node:dns') ?? dns
