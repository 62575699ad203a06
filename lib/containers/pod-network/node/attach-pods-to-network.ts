// Connects the network namespaces of one node's pods to the cluster's namespace.
//
// Once a pod is detached or its node has stopped, its address can be reused, even if its namespace still exists.

import { randomBytes, randomInt } from 'node:crypto'
import { AddressTable } from '../../../io/network/index.js'
import { nodeAddressOf } from '../../../kubernetes/network/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { type PodLink, podLink, podRoutes, podUnlink } from '../index.js'

/** Runs shell commands in the cluster's network namespace. */
export interface NodeShell {
  script(lines: string, input?: string): Promise<unknown>
  /** Registers commands to run when the node stops for any reason. */
  addExitScript(lines: string): void
}

export class PodNetwork {
  readonly #node: NodeShell
  readonly #loopback: readonly string[]
  readonly #group = randomInt(1, 2 ** 31)
  readonly #links = new Map<string, PodLink>()
  readonly #markSockets: (() => Promise<void>) | undefined
  #marked: Promise<void> | undefined

  /** Each incarnation of a node creates its own instance. */
  constructor({ portMemory }: Pick<PortServices, 'portMemory'>, node: NodeShell, markSockets?: () => Promise<void>) {
    this.#markSockets = markSockets
    this.#node = node
    this.#loopback = new AddressTable(portMemory).loopbackRanges()
    node.addExitScript(`ip link del group ${this.#group} 2>/dev/null`)
  }

  /**
   * Sets up `lo`, `eth0` and the routes in the network namespace of the process `pid`. Rejects with the error output of
   * `ip`.
   */
  async attach(uid: string, address: string, pid: number): Promise<void> {
    const link = { address, nodeAddress: nodeAddressOf(address), id: randomBytes(6).toString('hex') }
    const inPod = 'echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet && exec ip -batch -'
    this.#links.set(uid, link)
    await this.#node.script(
      `ip -batch - <<END\n${podLink(link, pid, this.#group)}END\nexec nsenter -t ${pid} -n sh -c '${inPod}'`,
      podRoutes(link, this.#loopback)
    )
  }

  /** Prepares the node for a `hostNetwork` pod (../mark-host-network-connections.ts). */
  async shareHostNetwork(): Promise<void> {
    this.#marked ??= this.#markSockets?.()
    await this.#marked
  }

  /** Disconnects a pod. It is safe to call this twice, or for a pod that was never attached. */
  async detach(uid: string): Promise<void> {
    const link = this.#links.get(uid)
    this.#links.delete(uid)
    // The command fails if the route was already removed along with the namespace.
    if (link !== undefined) await this.#node.script('exec ip -batch -', podUnlink(link)).catch(() => undefined)
  }
}
