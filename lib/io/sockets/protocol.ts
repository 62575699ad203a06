// Defines the port that dials, listens and proxies on real TCP and UDP sockets on loopback.
//
// Proxied data does not pass through actor turns. The owner decides where a connection goes, and the port pipes it.
// Every dial from inside the cluster uses the client's own source address and the cluster's table of remapped ports.
//
// The port's sockets are closed before its owner's next incarnation starts. If the link between two machines is cut,
// new connections are refused and open ones are reset. During a partition, they wait instead.

import type { PortKind } from '../../runtime/actor/index.js'
import type { Firewall } from './firewall.js'
import type { HeaderFields, OutgoingHeaders } from './header-fields.js'
import type { AddressAssignment } from './pod-addresses-for-link-faults.js'
import type { NatUpdate } from './service-nat-rules.js'

export const socketsPort: PortKind<SocketsProtocol> = { name: 'sockets' }

export type Transport = 'TCP' | 'UDP'

export interface SocketAddress {
  readonly address: string
  readonly port: number
}

/**
 * The destination of a connection. Unless `allowsHost` is set, it cannot reach a host program and host names are not
 * resolved. Anyone who can create a pod can specify addresses in many fields, and this default protects all of them.
 */
export interface Destination extends SocketAddress {
  /**
   * Set if an administrator specified the destination, in a flag, a webhook, an APIService, a Node, or Endpoints that
   * refer to no pod.
   */
  readonly allowsHost?: true
  /** Set for the cluster's own servers, which are inside the cluster's network namespace if it has one. */
  readonly isOwn?: true
  /**
   * A proxy sets this to its client and the listener that the client connected to. The links to and from a NodePort's
   * node are part of the route.
   */
  readonly via?: { readonly client: string; readonly listener: SocketAddress }
  /** A simulated network passes this number to its peers, which can then tell where the connection went. */
  readonly tag?: number | undefined
}

export interface Listener extends SocketAddress {
  readonly transport: Transport
}

/** A listener that is not at the address it requested, such as one for an external IP. */
export interface MovedListener {
  readonly listener: Listener
  readonly at: SocketAddress
}

export interface AddressRangeSpec {
  /** One address, or a range such as `127.9.2.0/24`. */
  readonly range: string
  /** Absent if the range is on no machine, like the Service range. */
  readonly machine?: string
  /** An IPv4 range of the same size on which the addresses of `range` are served, one for one. */
  readonly twin?: string
  /** If true, the cluster identifies a pod or node by its address in `range`, not by the alias in `twin`. */
  readonly isFirst?: boolean
  /**
   * Marks a loopback /16 that provides aliases for clients on other machines. Setting it makes other machines part of
   * the cluster.
   */
  readonly isForGuests?: boolean
}

/**
 * The range of all reachable pods in a multi-machine cluster. It is kubeadm's `podSubnet` and kube-proxy's
 * `clusterCIDR`.
 */
export const clusterPodRange = '10.192.0.0/10'

export interface SocketsProtocol {
  /**
   * Listens, and asks the owner (`SocketsOwner.connection`) where to send each connection or UDP session. The port may
   * be remapped to avoid conflicts with host programs (see `host-port-mapping.ts`). The real port is recorded in the
   * address table and returned.
   *
   * Rejects with `EADDRINUSE` (also if this cluster already uses the port), `EADDRNOTAVAIL`, `EACCES`, `invalid`, or
   * `overloaded` if the table is full.
   */
  listen(options: ListenOptions): SocketAddress & { readonly moved: boolean }
  /**
   * Chooses and records a port as `listen` does, but leaves it for the caller to bind immediately. The record stays
   * until a `moved` message removes it.
   */
  reserve(listener: Listener & { readonly promised?: boolean }): SocketAddress & { readonly moved: boolean }
  /**
   * Replaces the list of awaited backends. The owner, a `BackendWaiter`, is notified once per entry, when one of the
   * entry's backends listens.
   */
  awaitBackends(list: { readonly awaited: readonly AwaitedBackends[] }): void
  /** Stops listening. Established connections stay open. */
  closeListener(listener: Listener): void
  /** Returns whether this exact port can currently be bound. */
  probe(options: Listener): boolean
  /** Returns whether something in the cluster listens there, without a connection that it would notice. */
  isListening(listener: Listener): boolean
  /** Returns the real address and port of a listener, which may have been remapped. */
  locate(listener: Listener): SocketAddress
  /**
   * Records that `from` is really served on port `to`, so that clients inside the cluster find it. With 'refused',
   * their connections are refused, even if the address is not the cluster's. Null removes the record.
   */
  moved(entry: { readonly from: Listener; readonly to: number | 'refused' | null }): void
  /**
   * Records that an address range belongs to the cluster, and which machine has it. Link faults then apply to the
   * range, and connections to its unused ports are refused.
   */
  place(spec: AddressRangeSpec): void
  /** Records which pod has an address. It responds once the link faults that match the pod apply to the address. */
  assign(assignment: AddressAssignment): void
  /** Sets the firewall for all new connections in this cluster. */
  fence(firewall: Firewall): void
  /**
   * Writes a node's rules to the kernel, where they outlive the owner. Only clusters with real pods have such rules.
   */
  translate(update: NatUpdate): void
  /**
   * Makes the listeners in the range reachable from other machines, while the range is configured on this machine. Send
   * this periodically. Each call checks for the range and retries the ports that could not be bound.
   */
  expose(addresses: { readonly range: string }): ExposureStatus
  /** Opens and closes a TCP connection. Rejects with a system error code such as `ECONNREFUSED` or `ETIMEDOUT`. */
  dial(options: Destination & { readonly from?: string; readonly timeoutMs: number }): void
  /**
   * Sends one HTTP request, without following redirects. The response body is truncated to `bodyBytesMax`. Rejects as
   * `dial` does, or with `untrusted` if the certificate does not satisfy `trust`.
   */
  fetch(request: FetchRequest): FetchResponse
  /**
   * Sends bytes, half-closes, and collects the response until the peer closes or `bodyBytesMax` or `timeoutMs` is
   * reached. Over UDP, it sends one datagram and returns the first response, or rejects with `ETIMEDOUT`.
   */
  exchange(request: ExchangeRequest): Uint8Array
  /**
   * Resets the open connections between two addresses, in either direction, and returns their number. Null matches any
   * address.
   */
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

/** The last two bytes of the source address for port scans of real pods. The address is in the pods' /16. */
export const scanAddressSuffix = '0.252'

export interface ExposureStatus {
  readonly isRouted: boolean
  /** The first few listeners that could not be exposed, with their error codes, such as `UDP 10.208.1.1:53 EACCES`. */
  readonly failing: readonly string[]
}

export interface ListenOptions extends Listener {
  readonly mayMove?: boolean // Defaults to true. If false, the request is rejected unless the exact port is available.
  /**
   * Set if host programs rely on this port, so it is only remapped if it cannot be bound. This always applies on
   * 127.0.0.1.
   */
  readonly promised?: boolean
  /**
   * Serves connections directly instead of proxying them. 'echo' sends the input back. A byte array is sent as a fixed
   * response, and the connection is closed. 'owner' passes the input to the owner, a `SocketDataHandler`, and sends its
   * reply.
   */
  readonly serves?: 'echo' | 'owner' | Uint8Array
}

/**
 * A datagram, or a chunk that the client of a connection sent. A connection's first chunk is empty and signals that it
 * is open.
 */
export interface ReceivedChunk {
  readonly connection: number // The connection's id, or 0 for a datagram.
  readonly transport: Transport
  readonly listener: SocketAddress // The requested address and port, before any remapping.
  readonly client: SocketAddress
  readonly bytes: Uint8Array
  readonly isOver: boolean // True if the client has finished sending.
}

export interface SocketDataHandler {
  /**
   * Returns the bytes to send to the client. To send more later, the owner sets `goesOnAfterMs`, and is called again
   * after that delay with an empty chunk. The client's input is not read in the meantime.
   */
  heard(chunk: ReceivedChunk): {
    readonly bytes: Uint8Array
    readonly hangsUp?: boolean | 'reset'
    readonly goesOnAfterMs?: number
  }
}

export interface FetchRequest extends Destination {
  readonly scheme: 'http' | 'https'
  /** How to verify the server over TLS. By default any server is accepted. */
  readonly trust?: TlsTrust
  /** The CAs for pod certificates, used instead of `trust.caPem` (see `verify-certificate-chain.ts`). */
  readonly podCaPem?: string
  readonly method: string
  readonly path: string
  readonly headers: OutgoingHeaders
  readonly body?: Uint8Array
  readonly from?: string
  readonly timeoutMs: number
  /** Whether a fault has paused the server. An advance of the clock then does not wait for its response. */
  readonly isServerPaused?: boolean
  /** A separate timeout for establishing the connection. */
  readonly connectTimeoutMs?: number
  readonly bodyBytesMax: number
}

export interface TlsTrust {
  /** The name or address that the server's certificate must be valid for. */
  readonly serverName: string
  /**
   * The CA, or the certificate itself. If empty, the system's CAs are used. If absent, neither signer nor name is
   * verified.
   */
  readonly caPem?: string
  /** If `caPem` is set, the certificate's common name must also be one of these. */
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

/** The messages that an owner must handle after it calls `listen`. */
export interface SocketsOwner {
  /**
   * Chooses the endpoints to try, in order, for a new connection. An empty list refuses it. `from` replaces the
   * client's source address. With `isFewest`, only the endpoint with the fewest connections through this owner's
   * listeners is tried. With `isDropped`, the client gets no response at all.
   */
  connection(request: {
    readonly transport: Transport
    readonly listener: SocketAddress // The requested address and port, before any remapping.
    readonly client: SocketAddress
    /** The machines that clients outside the cluster cannot reach. */
    readonly isolated?: readonly string[]
    /** The nodes that are down or paused as a whole. */
    readonly stopped?: readonly string[]
  }): {
    readonly endpoints: readonly Destination[]
    readonly from?: string
    readonly isFewest?: true
    readonly isDropped?: true
  }
}

export interface SocketsMetrics {
  readonly connections: number // The number of open TCP connections and UDP sessions.
  readonly accepted: number
  readonly refused: number
  readonly broken: number // The number of connections broken by faults or by `sever`.
}

/** How long a new connection waits for the port's owner to choose its endpoints. */
export const decisionTimeoutMs = 10_000
/**
 * The limit on one owner's waiting or proxied connections, for TCP and UDP separately. Further connections are
 * rejected.
 */
export const connectionsMax = 8192
