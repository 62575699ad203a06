// Tracks the nodes whose kubelets run outside this process. A node with a network fault is remembered, so that it stays
// cut off and can be healed even while the API is down or its Node is deleted.

import type { FaultTopology } from '../../../faults/index.js'
import { hasBuiltInKubelet, isKabukiNodeName, memberOf } from '../../../kubernetes/names/index.js'

export interface Node {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> }
  readonly spec?: { readonly podCIDRs?: readonly string[] }
  readonly status?: {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[]
    readonly nodeInfo?: { readonly osImage?: string }
    readonly daemonEndpoints?: { readonly kubeletEndpoint?: { readonly Port: number } }
  }
}

export class ExternalNodes {
  #nodes = new Map<string, Node>()
  #affected: readonly Node[] = []

  update(nodes: readonly Node[]): void {
    this.#nodes = new Map([...this.#affected, ...nodes].map(node => [node.metadata.name, node]))
  }

  has(name: string): boolean {
    return this.#nodes.has(name)
  }

  /**
   * Lists the external nodes, without stale Nodes that belonged to this process. `machine` is the name of any machine
   * in this process.
   */
  all(machine: string): NonNullable<FaultTopology['externalNodes']> {
    const external = [...this.#nodes].filter(
      ([name, node]) => !hasBuiltInKubelet(node) || memberOf(name) !== memberOf(machine)
    )
    return external.map(([name]) => ({ name, isOfKabuki: isKabukiNodeName(name) }))
  }

  /**
   * Remembers and returns the external nodes at either end of the given links, except those that another kabuki process
   * runs. Pass every link that has a fault, in the form `from>to`.
   */
  markAffected(links: readonly string[]): readonly Node[] {
    const ends = new Set(this.#nodes.size === 0 ? [] : links.flatMap(link => link.split('>')))
    this.#affected = [...this.#nodes.values()].filter(
      ({ metadata: { name } }) => ends.has(name) && !isKabukiNodeName(name)
    )
    return this.#affected
  }
}
