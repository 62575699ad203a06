// Keeps the kernel's table of Services as the kube-proxies last wrote it. A node's rules stay while its kube-proxy is
// paused or dead.

import type { MovedListener, NatRule, NatTarget, NatUpdate } from '../../../io/sockets/index.js'
import {
  batchesOf,
  emptyServiceTable,
  losesUdpEndpoint,
  type NftObjects,
  type RecentConnection,
  recentConnections,
  serviceCommands,
  serviceObjects,
  serviceTable
} from '../index.js'
import { batched } from './batched-rule-loading.js'
import { loadRules, runWithInput } from './set-up-namespace-and-rules.js'

const zonesMax = 65_535

interface WrittenService {
  readonly nodeAddress: string
  readonly rules: readonly NatRule[]
  readonly zone: number
  objects?: NftObjects | undefined
}

export class KernelServices {
  readonly #ranges: readonly string[]
  readonly #nodes = new Map<string, Map<string, WrittenService>>()
  readonly #load = batched(() => this.#write())
  #moved = new Set<string>()
  /** Undefined if the table's content is unknown: at first, and after a failure. */
  #loaded: NftObjects | undefined
  #zone = 1

  constructor(serviceRanges: readonly string[]) {
    this.#ranges = serviceRanges
  }

  /** Creates the table, which also shows whether the kernel has all the features that Services need. */
  open(): Promise<void> {
    return this.#load()
  }

  /** Resolves when the kernel has the change. Rejects with the error output of `nft`. */
  update({ node, nodeAddress, services, isComplete }: NatUpdate): Promise<void> {
    const before = this.#nodes.get(node) ?? new Map<string, WrittenService>()
    const after = isComplete ? new Map<string, WrittenService>() : before
    for (const [name, rules] of Object.entries(services)) {
      const old = before.get(name)
      const zone = old === undefined || losesUdpEndpoint(old.rules, rules) ? (this.#zone++ % zonesMax) + 1 : old.zone
      if (rules.length === 0) after.delete(name)
      else after.set(name, { nodeAddress, rules, zone })
    }
    this.#nodes.set(node, after)
    return this.#load()
  }

  async removeNode(node: string): Promise<void> {
    if (this.#nodes.delete(node)) await this.#load()
  }

  /**
   * Records the listeners that are bound to a different address or port than requested. The kernel can translate a
   * connection only once, so a Service with such an endpoint is left to the userspace proxy.
   */
  setMoved(moved: readonly MovedListener[]): Promise<void> {
    this.#moved = new Set(moved.map(({ listener: { address, port } }) => `${address}:${port}`))
    for (const services of this.#nodes.values()) for (const service of services.values()) service.objects = undefined
    return this.#load()
  }

  async recent(): Promise<RecentConnection[]> {
    const lists = (['TCP', 'UDP'] as const).map(async transport =>
      recentConnections(
        await runWithInput(`nft --json list set ${serviceTable} recent-${transport.toLowerCase()}`, ''),
        transport
      )
    )
    return (await Promise.all(lists)).flat()
  }

  async #write(): Promise<void> {
    const desired = new Map(this.#objects())
    const loaded = this.#loaded
    const commands = [
      ...(loaded === undefined ? [emptyServiceTable(this.#ranges)] : []),
      ...serviceCommands(loaded ?? new Map(), desired)
    ]
    this.#loaded = undefined
    for (const batch of batchesOf(commands)) if (batch !== '') await loadRules(batch)
    this.#loaded = desired
  }

  /** If two Services claim one address, the first keeps it. */
  *#objects() {
    const seen = new Set<string>()
    const direct = (target: NatTarget): NatTarget =>
      typeof target !== 'string' && target.some(({ address, port }) => this.#moved.has(`${address}:${port}`))
        ? 'proxy'
        : target
    const directRule = (rule: NatRule): NatRule => ({
      ...rule,
      inside: direct(rule.inside),
      ...(rule.outside && { outside: direct(rule.outside) })
    })
    for (const services of this.#nodes.values())
      for (const service of services.values()) {
        service.objects ??= serviceObjects(service.nodeAddress, service.rules.map(directRule), service.zone)
        for (const entry of service.objects) if (!seen.has(entry[0]) && seen.add(entry[0])) yield entry
      }
  }
}
