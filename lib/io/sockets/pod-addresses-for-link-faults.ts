// The data that lets link faults find pods by their addresses.

import type { TrafficRule } from '../../runtime/actor/index.js'

export interface AddressAssignment {
  readonly address: string
  /** Absent if the address was released. */
  readonly pod?: {
    readonly namespace: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }
}

/** Reports traffic of the pod at this address that link faults cannot reach. */
export interface FaultBypass {
  /** If this is set, the traffic only bypasses the currently active faults of these kinds. */
  readonly actions?: readonly string[]
  readonly address: string
  /** A noun phrase, such as `UDP datagrams`. */
  readonly traffic: string
}

/** The active traffic rules, as threads and the kernel receive them. */
export interface PodTraffic {
  readonly rules: readonly TrafficRule[]
  /** Maps each pod's address to the selections that the pod matches. Pods that match none are omitted. */
  readonly pods: Readonly<Record<string, readonly string[]>>
  /** The address of the built-in DNS server, which link faults treat as outside the cluster. */
  readonly dnsAddress?: string
  /**
   * The addresses of workload clients that still reach it from an isolated node, because they stand for connected
   * clients.
   */
  readonly dnsClients?: readonly string[]
}

export const noPodTraffic: PodTraffic = { rules: [], pods: {} }
