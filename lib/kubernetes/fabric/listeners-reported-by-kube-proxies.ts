// Stores the listeners that each kube-proxy last reported. A kube-proxy sends a report after every change. It is also
// polled, because a report can be lost or can have gone to an earlier incarnation of the fabric.

import { ask, type Context, type Flow, type FlowHandle, sleep } from '../../runtime/actor/index.js'
import { type DnsRoutes, type ReportedListener, reportedFingerprint } from '../proxy/index.js'
import type { FabricNode } from './find-node-by-address.js'
import { peerTimeoutMs } from './timeouts-and-failure-limits.js'

type Report = readonly ReportedListener[]

const pollIntervalMs = 5_000

export class ProxyReports {
  readonly #ctx: Context<unknown>
  readonly #dnsRoutes: DnsRoutes
  readonly #onPolledChange: () => Flow<void>
  readonly #reportsByProxy = new Map<string, Report>()
  readonly #pollsByProxy = new Map<string, FlowHandle>()

  constructor(ctx: Context<unknown>, dnsRoutes: DnsRoutes, onPolledChange: () => Flow<void>) {
    this.#ctx = ctx
    this.#dnsRoutes = dnsRoutes
    this.#onPolledChange = onPolledChange
  }

  has(proxy: string): boolean {
    return this.#reportsByProxy.has(proxy)
  }

  /** Returns the listeners of all reports. A listener appears once for each kube-proxy that reported it. */
  listAll(): readonly ReportedListener[] {
    return [...this.#reportsByProxy.values()].flat()
  }

  /**
   * Stores a report that a kube-proxy sent, or returns false if its node is unknown. Such a node has either been
   * removed, or will be polled as soon as it is added.
   */
  accept(proxy: string, report: Report): boolean {
    if (!this.#pollsByProxy.has(proxy)) return false
    this.#store(proxy, report)
    return true
  }

  /** Starts polling new nodes, and drops the reports of removed nodes. */
  setNodes(nodes: readonly FabricNode[]): void {
    const proxies = new Set<string>(nodes.map(({ proxy }) => proxy))
    for (const [proxy, poll] of this.#pollsByProxy) {
      if (proxies.has(proxy)) continue
      poll.cancel()
      this.#pollsByProxy.delete(proxy)
      this.#reportsByProxy.delete(proxy)
      this.#dnsRoutes.report(proxy, [])
    }
    for (const node of nodes) if (!this.#pollsByProxy.has(node.proxy)) this.#pollsByProxy.set(node.proxy, this.#ctx.run(this.#poll(node)))
  }

  #store(proxy: string, report: Report): void {
    this.#reportsByProxy.set(proxy, report)
    this.#dnsRoutes.report(proxy, report)
  }

  *#poll({ proxy }: FabricNode): Flow<void> {
    for (;;) {
      const before = this.#reportsByProxy.get(proxy)
      const reply = yield* ask(proxy, peerTimeoutMs, 'listeners')
      // A report that arrived during the poll takes precedence over the reply.
      if (reply.ok && this.#reportsByProxy.get(proxy) === before) {
        this.#store(proxy, reply.value)
        // With hundreds of nodes some poll is always in progress, so an unchanged report must cause no further work.
        if (!isSameReport(before, reply.value)) yield* this.#onPolledChange()
      }
      yield* sleep('real', pollIntervalMs)
    }
  }
}

const isSameReport = (before: Report | undefined, after: Report): boolean =>
  before?.length === after.length &&
  before.every((listener, index) => reportedFingerprint(listener) === reportedFingerprint(after[index] as ReportedListener))
