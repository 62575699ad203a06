// sockets: a port that dials, listens and pipes on real TCP and UDP sockets (loopback).
//
// Bytes do not pass through turns: the owner decides where a connection goes, and the port pipes. Every dial from
// inside the cluster is bound to the dialler's own address and goes through the cluster's table of moved ports.
//
// Guarantee: what the port holds is closed before its owner's next life starts; a connection between machines that
// are cut off from each other is refused, and an open one broken. In a partition, both wait.

import type { PortKind } from '../../runtime/actor/index.js'
import type { Firewall } from './firewall.js'
import type { HeaderFields, SentHeaders } from './header-fields.js'
import type { NatUpdate } from './nat.js'
import type { AddressAssignment } from './pod-traffic.js'

export const socketsPort: PortKind<SocketsProtocol> = { name: 'sockets' }

export type Transport = 'TCP' | 'UDP'

export interface SocketAddress {
  readonly address: string
  readonly port: number
}

/**
 * Where a connection goes. It comes to no program of the host, and a name is not looked up, unless `allowsHost` says so: who may create a pod
 * names addresses in many places, and none of them has to think of it.
 */
export interface Destination extends SocketAddress {
  /** An administrator named this place: in a flag, a webhook, an APIService, a Node, or Endpoints that stand for no pod. */
  readonly allowsHost?: true
  /** It is a server of the cluster itself: where that has a network namespace, it is in there. */
  readonly isOwn?: true
  /** Set by a proxy: who connected to it, and where. The links to and from a NodePort's node are part of the route. */
  readonly via?: { readonly client: string; readonly listener: SocketAddress }
}

export interface Listener extends SocketAddress {
  readonly transport: Transport
}

/** A listener that is not at the address it requested, such as one for an external IP. */
export interface MovedListener {
  readonly listener: Listener
  readonly at: SocketAddress
}

export interface RangePlace {
  /** One address, or a range such as `127.9.2.0/24`. */
  readonly range: string
  /** Absent if the range is on no machine, like the Service range. */
  readonly machine?: string
  /** An IPv4 range of the same size on which the addresses of `range` are served, one for one. */
  readonly twin?: string
  /** The cluster identifies the owner by its address in `range`, not by the one in `twin`. */
  readonly isFirst?: boolean
  /** A loopback /16 whose addresses are lent to clients on other machines. Setting it makes other machines part of the cluster. */
  readonly isForGuests?: boolean
}

/** Has every pod that can be reached in a cluster on several machines: kubeadm's `podSubnet`, and kube-proxy's `clusterCIDR`. */
export const clusterPodRange = '10.192.0.0/10'

export interface SocketsProtocol {
  /**
   * Listens, and for each connection (or UDP session) asks the owner (`SocketsOwner.connection`) where it goes.
   * host-port.ts says where it really listens, so that the cluster takes no port of the host's programs; the cluster's
   * table remembers it, and the answer tells it. A port that is taken by this cluster is refused.
   * Refused with `EADDRINUSE`, `EADDRNOTAVAIL`, `EACCES`, `invalid`, or `overloaded` if the table is full.
   */
  listen(options: ListenOptions): SocketAddress & { readonly moved: boolean }
  /**
   * Finds a place as `listen` does, notes it, and leaves it to somebody else to listen there at once. The note stays until
   * `moved` takes it back.
   */
  reserve(listener: Listener & { readonly promised?: boolean }): SocketAddress & { readonly moved: boolean }
  /** Replaces the list of awaited backends. The owner, a `BackendWaiter`, is told once for each entry when one of them listens. */
  awaitBackends(list: { readonly awaited: readonly AwaitedBackends[] }): void
  /** Open connections go on. */
  closeListener(listener: Listener): void
  /** Whether that very port could be bound now. */
  probe(options: Listener): boolean
  /** Where that port is really served, if it was moved; otherwise itself. */
  locate(listener: Listener): SocketAddress
  /**
   * Notes that `from` is really served at that port, so that dials from inside find it; `refused`: whoever dials it from inside is refused, even
   * if it is an address of others. Null: no longer.
   */
  moved(entry: { readonly from: Listener; readonly to: number | 'refused' | null }): void
  /** Notes that these addresses are the cluster's, and on which machine: cuts between machines act on them, and what nobody serves is refused. */
  place(place: RangePlace): void
  /** Records which pod has an address. It responds once the link faults that match the pod apply to the address. */
  assign(assignment: AddressAssignment): void
  /** From now on, all who dial in this cluster keep to this firewall. */
  fence(firewall: Firewall): void
  /** Writes a node's rules to the kernel, where they outlive the owner. Only clusters with real pods have such rules. */
  translate(update: NatUpdate): void
  /**
   * From now on, while this machine has that range, other machines reach whoever listens in it. To be asked again and again: each time it looks for
   * the range, and tries the ports that it could not get.
   */
  expose(addresses: { readonly range: string }): Exposure
  /** Opens and closes a TCP connection. Refused with `ECONNREFUSED`, `ETIMEDOUT`, ... */
  dial(options: Destination & { readonly from?: string; readonly timeoutMs: number }): void
  /**
   * One HTTP request, redirects not followed. Refused as `dial` is, and with `untrusted` if the certificate is not that of `trust`; the body is cut
   * at `bodyBytesMax`.
   */
  fetch(request: FetchRequest): FetchResponse
  /**
   * Sends bytes, half-closes, and collects what comes back until the peer closes, `bodyBytesMax` or `timeoutMs` passed.
   * Over UDP: one datagram, and the first that comes back; `ETIMEDOUT` without one.
   */
  exchange(request: ExchangeRequest): Uint8Array
  /** Breaks open connections between these two addresses (null: any), in either direction: what a cut cable does. */
  sever(between: { readonly from: string | null; readonly to: string | null }): number
  metrics(): SocketsMetrics
}

/** The TCP ports of the pods behind the listener with this name and address. */
export interface AwaitedBackends {
  readonly name: string
  readonly address: string
  readonly backends: readonly SocketAddress[]
}

export interface BackendWaiter {
  backendsListened(found: { readonly names: readonly string[] }): void
}

/** The last two bytes of the address, in the /16 of real pods, from which their ports are scanned. */
export const scanAddressEnd = '0.252'

export interface Exposure {
  readonly isRouted: boolean
  /** The first few, each with the system's code: `UDP 10.208.1.1:53 EACCES`. */
  readonly failing: readonly string[]
}

export interface ListenOptions extends Listener {
  readonly mayMove?: boolean // Default: true. Otherwise it is that very port, or refused.
  /** Programs of the host count on that port: it moves only if it cannot be bound. Always so on 127.0.0.1. */
  readonly promised?: boolean
  /**
   * The port answers, and the owner is not asked where it goes: sends back what comes, or says this and hangs up. `owner`: what comes is
   * told to the owner, a `SocketsHearer`, and what he answers is sent.
   */
  readonly serves?: 'echo' | 'owner' | Uint8Array
}

/** A datagram, or a chunk that the client of a connection sent. A connection's first piece is empty and signals that it is open. */
export interface HeardPiece {
  readonly connection: number // 0 for a datagram.
  readonly transport: Transport
  readonly listener: SocketAddress // As asked for.
  readonly client: SocketAddress
  readonly bytes: Uint8Array
  readonly isOver: boolean // Its client has nothing more to say.
}

export interface SocketsHearer {
  /** `goesOnAfterMs`: it has more to say to a connection, and is asked again then, with no bytes. Until then nobody listens to the client. */
  heard(piece: HeardPiece): { readonly bytes: Uint8Array; readonly hangsUp?: boolean | 'reset'; readonly goesOnAfterMs?: number }
}

export interface FetchRequest extends Destination {
  readonly scheme: 'http' | 'https'
  /** Who must answer over TLS. Absent: anybody. */
  readonly trust?: Trust
  /** Instead of the `caPem` of `trust`: who signs the certificates of pods (network/signature-chain.ts). */
  readonly podCaPem?: string
  readonly method: string
  readonly path: string
  readonly headers: SentHeaders
  readonly body?: Uint8Array
  readonly from?: string
  readonly timeoutMs: number
  /** A limit for connecting alone. */
  readonly connectTimeoutMs?: number
  readonly bodyBytesMax: number
}

export interface Trust {
  /** The name or address that the server's certificate must be valid for. */
  readonly serverName: string
  /** The CA, or the certificate itself. If empty, the system's CAs are used. If absent, neither signer nor name is verified. */
  readonly caPem?: string
  /** With `caPem`: the certificate's common name must also be one of these. */
  readonly commonNames?: readonly string[]
  /** The client certificate to present if the server asks for one. */
  readonly client?: { readonly certPem: string; readonly keyPem: string }
}

export interface FetchResponse extends HeaderFields {
  readonly status: number
  readonly body: Uint8Array
}

export interface ExchangeRequest extends Destination {
  readonly transport: Transport
  readonly from?: string
  readonly bytes: Uint8Array
  readonly timeoutMs: number
  readonly bodyBytesMax: number
}

/** What an owner that listens must accept. */
export interface SocketsOwner {
  /**
   * Where a new connection goes: endpoints to try in turn, or an empty list to refuse it. `from`: dial from there, not from the client's
   * address. `isFewest`: only the one that has the fewest connections of this port is tried.
   */
  connection(request: {
    readonly transport: Transport
    readonly listener: SocketAddress // As asked for, before any move.
    readonly client: SocketAddress
    /** The machines that clients outside the cluster cannot reach. */
    readonly isolated?: readonly string[]
  }): { readonly endpoints: readonly Destination[]; readonly from?: string; readonly isFewest?: true }
}

export interface SocketsMetrics {
  readonly connections: number // Open now: TCP connections and UDP sessions.
  readonly accepted: number
  readonly refused: number
  readonly broken: number // By faults, or severed.
}

/** How long a connection waits for its owner to say where it goes. */
export const decisionTimeoutMs = 10_000
/** Limit per port on waiting or piped connections, for TCP and UDP separately. Further connections are rejected. */
export const connectionsMax = 8192
