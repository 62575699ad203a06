// What DNS tells a workload's clients while their node is isolated.
//
// A real client keeps its connection to a server on its own side, whereas a command looks the name up each time. So
// these clients keep the endpoints that their node had when it was cut off, even after Kubernetes has removed them.

import type { EndpointSlice } from '../kinds/index.js'
import { type ClusterDnsSource, serviceOf } from './cluster-dns.js'

export class IsolatedClients {
  #localSlices = new Map<string, readonly EndpointSlice[]>()

  /** `nodes` has the node of each isolated client, by its address. */
  update(nodes: Readonly<Record<string, string>>, slices: readonly EndpointSlice[]): void {
    const localTo = (node: string): EndpointSlice[] =>
      slices
        .map(slice => ({ ...slice, endpoints: slice.endpoints?.filter(({ nodeName }) => nodeName === node) ?? [] }))
        .filter(({ endpoints }) => endpoints.length > 0)
    this.#localSlices = new Map(
      Object.entries(nodes).map(([address, node]) => [address, this.#localSlices.get(address) ?? localTo(node)])
    )
  }

  /** Returns the records to try first, if the client is isolated. */
  sourceFor(client: string | undefined, source: ClusterDnsSource): ClusterDnsSource | undefined {
    const local = this.#localSlices.get(client ?? '')
    return local && { ...source, slices: key => local.filter(slice => serviceOf(slice).includes(key)) }
  }
}
