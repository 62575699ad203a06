// Divides a flood's calls among the endpoints, by the rules of its clients' nodes and the links from there. It is pure.

import type { SocketAddress } from '../../../io/sockets/index.js'
import type { CallSpread } from '../../../kubernetes/fabric/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { Links } from './links.js'
import type { Arrivals } from './open-calls.js'

export interface Destination extends Arrivals, SocketAddress {
  readonly pod: Pod
  readonly shares: Map<number, number>
  lostShare: number
}

/** All shares together are 1. */
export interface Division {
  readonly destinations: Map<string, Destination>
  /** No rule, no pod or a link refuses these calls. */
  refusedShare: number
  /** A rule drops these calls. */
  droppedShare: number
}

export const arrivingShareOf = ({ shares }: Arrivals): number => shares.values().reduce((sum, share) => sum + share, 0)

export function divideCalls(
  spreads: readonly CallSpread[],
  links: Links,
  podAt: (address: string) => Pod | undefined
): Division {
  const clients = spreads.reduce((sum, { nodes }) => sum + nodes.length, 0)
  const division: Division = { destinations: new Map(), refusedShare: clients === 0 ? 1 : 0, droppedShare: 0 }
  for (const { nodes, endpoints, isDropped } of spreads.filter(({ nodes }) => nodes.length > 0)) {
    const share = nodes.length / clients / Math.max(1, endpoints.length)
    const key = nodes.join()
    if (isDropped) division.droppedShare += share
    else if (endpoints.length === 0) division.refusedShare += share
    for (const { address, port } of endpoints) {
      const pod = podAt(address)
      if (pod === undefined) {
        division.refusedShare += share
        continue
      }
      const create = (): Destination => ({ address, port, pod, shares: new Map(), lostShare: 0 })
      const destination = division.destinations.getOrInsertComputed(`${pod.metadata.uid} ${port}`, create)
      for (const passage of links.passagesTo(pod, nodes, key)) {
        const part = share * passage.share
        if (passage.fate === 'refused') division.refusedShare += part
        else if (passage.fate === 'lost') destination.lostShare += part
        else destination.shares.set(passage.fate, (destination.shares.get(passage.fate) ?? 0) + part)
      }
    }
  }
  return division
}
