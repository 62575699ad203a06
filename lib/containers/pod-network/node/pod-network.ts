// PodNetwork: connects the network namespaces of one node's pods with the cluster's.
//
// Guarantee: once a pod is detached, or its node has ended, its address leads to whoever binds it next, even if its namespace lingers.

import { randomBytes, randomInt } from 'node:crypto'
import { AddressTable } from '../../../io/network/index.js'
import { nodeAddressOf } from '../../../kubernetes/network/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { type PodLink, podLink, podRoutes, podUnlink } from '../index.js'

/** Runs lines of sh in the cluster's network namespace. */
export interface NodeShell {
  script(lines: string, input?: string): Promise<unknown>
  /** They run when the node has ended, however it did. */
  atEnd(lines: string): void
}

export class PodNetwork {
  readonly #node: NodeShell
  readonly #loopback: readonly string[]
  readonly #group = randomInt(1, 2 ** 31)
  readonly #links = new Map<string, PodLink>()
  readonly #markSockets: (() => Promise<void>) | undefined
  #marked: Promise<void> | undefined

  /** One for each life of a node. */
  constructor({ portMemory }: Pick<PortServices, 'portMemory'>, node: NodeShell, markSockets?: () => Promise<void>) {
    this.#markSockets = markSockets
    this.#node = node
    this.#loopback = new AddressTable(portMemory).loopbackRanges()
    node.atEnd(`ip link del group ${this.#group} 2>/dev/null`)
  }

  /** Gives the namespace of that process of the node `lo`, `eth0` and its routes. Rejects with what `ip` said. */
  async attach(uid: string, address: string, pid: number): Promise<void> {
    const link = { address, nodeAddress: nodeAddressOf(address), id: randomBytes(6).toString('hex') }
    const inPod = 'echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet && exec ip -batch -'
    this.#links.set(uid, link)
    await this.#node.script(
      `ip -batch - <<END\n${podLink(link, pid, this.#group)}END\nexec nsenter -t ${pid} -n sh -c '${inPod}'`,
      podRoutes(link, this.#loopback)
    )
  }

  /** Prepares the node for a `hostNetwork` pod (../host-network.ts). */
  async shareHostNetwork(): Promise<void> {
    this.#marked ??= this.#markSockets?.()
    await this.#marked
  }

  /** It may be called twice, and for a pod that was never attached. */
  async detach(uid: string): Promise<void> {
    const link = this.#links.get(uid)
    this.#links.delete(uid)
    // It fails if the route has gone with the namespace.
    if (link !== undefined) await this.#node.script('exec ip -batch -', podUnlink(link)).catch(() => undefined)
  }
}
