// The ports of the host's 127.0.0.1 that pods may reach at `hostAlias`. The list is set once, when the cluster starts.

import type { PortServices } from '../../runtime/threads/index.js'
import { hostAlias, type SocketAddress, type Transport } from '../sockets/index.js'
import { loopback } from './address-table.js'
import { forwardToHost, hasOwnNetwork } from './host-relay.js'
import type { DialTarget } from './network.js'

const publishedName = 'allowed host ports'

export async function allowHostPorts(directory: PortServices['directory'], ports: readonly number[]): Promise<void> {
  await directory.publish(publishedName, ports)
  if (hasOwnNetwork()) await forwardToHost(hostAlias.address, ports)
}

/** Resolves a connection to `hostAlias`. Returns undefined for any other address, or if no host ports are allowed. */
export function resolveHostAlias(
  { published }: PortServices,
  transport: Transport,
  { address, port }: SocketAddress
): DialTarget | undefined {
  const ports =
    address === hostAlias.address ? (published.get(publishedName) as readonly number[] | undefined) : undefined
  if (ports === undefined) return undefined
  if (transport !== 'TCP' || !ports.includes(port)) return 'refused'
  return { host: loopback, port, ...(hasOwnNetwork() && { isRelayed: true }) }
}
