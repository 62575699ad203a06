// Opens and closes the fabric's listeners until they match the nodes' rules and the fixed addresses of the API
// and the dashboard. A listener that cannot be opened is retried on the timer `retry`.
//
// The socket I/O layer may move a listener to another port number on the host (lib/io/sockets/host-port-mapping.ts). A
// kube-proxy is then notified, because it knows the Service and can record an Event for it.

import { type Listener, type SocketAddress, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import { ListenerGate, ruleName, type ServiceListener } from '../proxy/index.js'
import type { FabricNodes } from './nodes-and-their-rules.js'
import { peerFailuresMax, peerTimeoutMs, portTimeoutMs } from './timeouts-and-failure-limits.js'

/** The addresses of the API and of the dashboard, which do not depend on any Service. */
interface FixedAddresses {
  readonly api?: { readonly listen: SocketAddress; readonly advertised?: SocketAddress }
  readonly page?: { readonly listen: SocketAddress }
}

interface ListenerReconcilerDependencies {
  readonly ctx: Context<unknown, 'retry'>
  readonly nodes: FabricNodes
  readonly fixedAddresses: () => FixedAddresses
  readonly onReconciled: () => void
}

export interface ListenerStatus {
  readonly openCount: number
  readonly failingCount: number
  /** The actual `host:port` of each moved listener, by the listener's name. */
  readonly moved: ReadonlyMap<string, string>
  /** The names of the moved listeners that are meant for the host, such as those of load balancers. */
  readonly hostFacing: readonly string[]
}

const retryMs = 1_000

/** All collections of this class are keyed by the `ruleName` of a listener. */
export class ListenerReconciler {
  readonly #dependencies: ListenerReconcilerDependencies
  readonly #gate: ListenerGate
  readonly #open = new Map<string, ServiceListener>()
  /** The addresses at which the socket I/O layer (`socketsPort`) is set to refuse connections. */
  readonly #refused = new Map<string, Listener>()
  readonly #moved = new Map<string, string>()
  /** The listeners that could not be opened at the last attempt. */
  readonly #failing = new Set<string>()
  #isReconciling = false

  constructor(dependencies: ListenerReconcilerDependencies) {
    this.#dependencies = dependencies
    this.#gate = new ListenerGate(dependencies.ctx)
  }

  get status(): ListenerStatus {
    const hostFacing = [...this.#moved.keys()].filter(name => {
      const listener = this.#open.get(name)
      return listener?.promised === true && this.#dependencies.nodes.findByAddress(listener.address) === undefined
    })
    return { openCount: this.#open.size, failingCount: this.#failing.size, moved: this.#moved, hostFacing }
  }

  /** Opens the named listeners, which were held back until one of their pods listened. */
  handleBackendsListening(names: readonly string[]): void {
    this.#gate.admit(names)
    this.startReconcile()
  }

  /** Does nothing if a reconciliation is in progress, because that one rereads the desired state before it ends. */
  startReconcile(): void {
    if (!this.#isReconciling) this.#dependencies.ctx.run(this.#reconcile())
  }

  *#reconcile(): Flow<void> {
    if (this.#isReconciling) return
    this.#isReconciling = true
    const attempted = new Set<string>()
    try {
      for (;;) {
        const desired = this.#computeDesired()
        this.#applyRefused(desired)
        const missing = [...desired].filter(
          ([name]) => !this.#open.has(name) && !(attempted.has(name) && this.#failing.has(name))
        )
        const surplus = [...this.#open.values()].filter(listener => !desired.has(ruleName(listener)))
        for (const [name, listener] of desired) if (this.#open.has(name)) this.#open.set(name, listener)
        for (const name of this.#failing) if (!desired.has(name)) this.#failing.delete(name)
        if (missing.length === 0 && surplus.length === 0) break
        for (const listener of surplus) yield* this.#close(listener)
        for (const [name, listener] of missing) {
          attempted.add(name)
          yield* this.#listen(listener)
        }
      }
    } finally {
      this.#isReconciling = false
    }
    this.#dependencies.onReconciled()
    if (this.#failing.size > 0) this.#dependencies.ctx.timer('retry', 'monotonic', retryMs)
  }

  #computeDesired(): Map<string, ServiceListener> {
    const { nodes, fixedAddresses } = this.#dependencies
    const { api, page } = fixedAddresses()
    const desired = this.#gate.merge(nodes.listeners.list())
    for (const address of [api?.listen, api?.advertised, page?.listen]) {
      if (address === undefined) continue
      const portOptions = address === api?.advertised ? { promised: false, mayMove: false } : { promised: true }
      const listener = { ...address, transport: 'TCP', ...portOptions } as const
      desired.set(ruleName(listener), listener)
    }
    return desired
  }

  /** Removes the listeners without an endpoint on any node from `desired`, and has their connections refused. */
  #applyRefused(desired: Map<string, ServiceListener>): void {
    const { ctx } = this.#dependencies
    for (const [name, listener] of this.#refused) {
      if (desired.get(name)?.isRefused === true) continue
      this.#refused.delete(name)
      ctx.tell(ctx.port(socketsPort), 'moved', { from: listener, to: null })
    }
    for (const [name, listener] of desired) {
      if (listener.isRefused !== true) continue
      desired.delete(name)
      // An open listener is closed first. The next pass then marks its address as refused.
      if (this.#open.has(name) || this.#refused.has(name)) continue
      this.#refused.set(name, listener)
      ctx.tell(ctx.port(socketsPort), 'moved', { from: listener, to: 'refused' })
    }
  }

  *#listen(listener: ServiceListener): Flow<void> {
    const { ctx, nodes } = this.#dependencies
    const name = ruleName(listener)
    const reply = yield* ask(ctx.port(socketsPort), portTimeoutMs, 'listen', listener)
    if (reply.ok) {
      this.#failing.delete(name)
      this.#open.set(name, listener)
      const { address, port, moved } = reply.value
      // A port of a node is reachable at any of the node's addresses, so only a new port number counts as a move.
      if (!moved || (port === listener.port && nodes.findByAddress(listener.address) !== undefined)) return
      this.#moved.set(name, joinHostPort(address, port))
      ctx.run(this.#reportMove(listener, { address, port }))
    } else if (!this.#failing.has(name)) {
      this.#failing.add(name)
      ctx.log('cannot listen', { ...listener, code: reply.error.code, detail: reply.error.detail })
    }
  }

  /** Notifies the first kube-proxy that replies. */
  *#reportMove(listener: ServiceListener, at: SocketAddress): Flow<void> {
    const { nodes } = this.#dependencies
    // A NodePort also has a listener on every node. Those are skipped, so that the move is reported only once.
    if (listener.promised && nodes.findByAddress(listener.address) !== undefined) return
    const informed = nodes.all.flatMap(({ proxy, rules }) => {
      const service = rules.find(ruleName(listener)).rule?.service
      return service === undefined ? [] : { proxy, service }
    })
    for (const { proxy, service } of informed.slice(0, peerFailuresMax)) {
      if ((yield* ask(proxy, peerTimeoutMs, 'servedAt', { service, listener, at })).ok) return
    }
  }

  *#close(listener: Listener): Flow<void> {
    this.#open.delete(ruleName(listener))
    this.#moved.delete(ruleName(listener))
    yield* ask(this.#dependencies.ctx.port(socketsPort), portTimeoutMs, 'closeListener', listener)
  }
}
