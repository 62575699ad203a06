// Keeps the kernel's table of faults and policies in sync with the desired state.
//
// When `set` resolves, the change is active in the kernel. Changes that arrive during a load are batched into the next
// one.

import { cidrContains, noFirewall } from '../../../io/sockets/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import {
  delayOf,
  type FaultedLink,
  type FaultedNetwork,
  faultRules,
  hostNetworkRules,
  keepaliveFrame,
  LinkMap,
  type SocketCgroup,
  transactionsOf
} from '../index.js'
import { batched } from './batched-rule-loading.js'
import { KernelServices } from './kernel-service-sync.js'
import { podConnections } from './list-pod-tcp-connections.js'
import { loadRules } from './set-up-namespace-and-rules.js'
import { Tunnel } from './tunnel.js'

export interface HostNetworkNode {
  readonly machine: string
  /** Undefined if the system delegates no cgroup of version 2. */
  readonly cgroup: SocketCgroup | undefined
}

export class KernelRules {
  /** The nodes that have run `hostNetwork` pods whose connections the kernel cannot identify. */
  readonly unmarkedNodes = new Set<string>()
  readonly services: KernelServices
  readonly #load = batched(() => this.#write())
  #desired: FaultedNetwork = {
    machines: {},
    links: new Map(),
    silent: [],
    stopped: {},
    firewall: noFirewall,
    moved: []
  }
  #loaded = ''
  #tableNames: readonly [next: string, loaded: string] = ['kabuki-faults-a', 'kabuki-faults-b']
  #cutLinks: ReadonlySet<string> = new Set()
  #tunnel: Promise<Tunnel> | undefined

  constructor(serviceRanges: readonly string[]) {
    this.services = new KernelServices(serviceRanges)
  }

  /** Rejects with the error output of `nft`, and then leaves the table unchanged. */
  async set(change: Partial<FaultedNetwork>): Promise<void> {
    this.#desired = { ...this.#desired, ...change }
    await Promise.all([this.#load(), change.moved && this.services.setMoved(change.moved)])
  }

  /** Makes link faults apply to new connections from the node's `hostNetwork` pods, if the system supports that. */
  async addHostNetwork({ machine, cgroup }: HostNetworkNode): Promise<void> {
    const range = getOwn(this.#desired.machines, machine)
    const loaded = cgroup && range && (await loadRules(hostNetworkRules(range, cgroup)).catch(() => undefined))
    if (loaded === undefined) return void this.unmarkedNodes.add(machine)
    this.unmarkedNodes.delete(machine)
    await this.set({ hasHostNetwork: true })
  }

  /** Opens the tunnel at its first use. Rejects if this kernel cannot delay packets. */
  openTunnel(): Promise<Tunnel> {
    this.#tunnel ??= Tunnel.open().catch(error => {
      this.#tunnel = undefined
      throw error
    })
    return this.#tunnel
  }

  async #write(): Promise<void> {
    const desired = this.#desired
    const tags = new Map<string, number>()
    const { links } = new LinkMap(desired)
    for (const { condition } of links) {
      const delay = delayOf(condition)
      if (delay !== undefined) tags.set(JSON.stringify(delay), (await this.openTunnel()).tagFor(delay))
    }
    const table = faultRules(desired, tags)
    const text = [...table.definitions, ...table.hooks].join('\n')
    if (text === this.#loaded) return
    const [name, before] = this.#tableNames
    for (const transaction of transactionsOf(table, name, before)) await loadRules(transaction)
    this.#tableNames = [before, name]
    this.#loaded = text
    const tunnel = await this.#tunnel?.catch(() => undefined)
    tunnel?.retain(new Set(tags.values()))
    await this.#wakeCutConnections(links)
  }

  /**
   * A cut resets a connection through a Service at its next packet. So idle connections are prompted to send one, if
   * there is a tunnel.
   */
  async #wakeCutConnections(links: readonly FaultedLink[]): Promise<void> {
    const before = this.#cutLinks
    const cuts = new Map(
      links.filter(link => link.isRejecting).map(({ from, to }) => [`${from.end}>${to.end}`, from.ranges])
    )
    this.#cutLinks = new Set(cuts.keys())
    const ranges = [...new Set([...cuts].flatMap(([link, senders]) => (before.has(link) ? [] : senders)))]
    if (ranges.length === 0) return
    const connections = (await podConnections()).filter(({ local }) =>
      ranges.some(range => cidrContains(range, local.address))
    )
    const tunnel = connections.length === 0 ? undefined : await this.openTunnel().catch(() => undefined)
    for (const { local, remote } of connections) tunnel?.send(keepaliveFrame(remote, local))
  }
}
