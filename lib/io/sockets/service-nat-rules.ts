// The rules by which the kernel sends connections from real pods to the endpoints of Services.

import type { Listener, SocketAddress } from './protocol.js'

/** How a new connection is handled. `proxy` leaves it to the listener on that address. */
export type NatTarget = readonly SocketAddress[] | 'reject' | 'drop' | 'proxy'

export interface NatRule {
  readonly listener: Listener
  /** Rules with the same value share their session affinity. */
  readonly servicePort: string
  /** The target for connections from this node's pods. */
  readonly inside: NatTarget
  /** The target for connections from the pods of other nodes. It is only set for the node's own address. */
  readonly outside?: NatTarget
  readonly pick: 'round robin' | 'random' | 'source hash'
  /** 0 turns session affinity off. */
  readonly affinityMs: number
  /** If present, only these ranges may connect. */
  readonly sources?: readonly string[]
}

export interface NatUpdate {
  readonly node: string
  /** The node's pods are in the /24 of this address. */
  readonly nodeAddress: string
  /** The rules of each Service, keyed by namespace/name. An empty list removes the Service. */
  readonly services: Readonly<Record<string, readonly NatRule[]>>
  /** If true, Services that are not listed are removed. */
  readonly isComplete: boolean
}
