// Finds the address at which a client outside the cluster reaches a Service.

import type { SocketAddress } from '../../../io/sockets/index.js'
import type { Service } from '../../../kubernetes/kinds/index.js'
import { routerPorts } from '../../../kubernetes/network/index.js'
import type { Probe } from './availability-probe.js'

export interface EntryAddresses {
  readonly ingress: string | undefined
  /** The node whose NodePort is called. */
  readonly node: string
}

/** `port` is the Service's own. Returns an error message if the Service has no such entry. */
export function findEntry(
  via: NonNullable<Probe['via']>,
  service: Service | undefined,
  port: number,
  addresses: EntryAddresses
): SocketAddress | string {
  if (via === 'ingress')
    return addresses.ingress === undefined
      ? 'the cluster has no Ingress router'
      : { address: addresses.ingress, port: routerPorts.http }
  if (via === 'loadBalancer') {
    const address = service?.status?.loadBalancer?.ingress?.find(({ ip }) => ip !== undefined)?.ip
    return address === undefined ? 'it has no load balancer' : { address, port }
  }
  const nodePort = service?.spec.ports?.find(each => each.port === port && (each.protocol ?? 'TCP') === 'TCP')?.nodePort
  return nodePort ? { address: addresses.node, port: nodePort } : 'it has no NodePort'
}
