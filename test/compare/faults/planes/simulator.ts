// Runs probes against kabuki in the simulator. Virtual time passes only while every probe waits, so a seed repeats its
// run.

import { setImmediate as drainPromises } from 'node:timers/promises'
import { decodeWatchEvents } from '../../../../lib/kubernetes/client/index.js'
import { ask, open } from '../../../../lib/runtime/actor/index.js'
import { Cluster } from '../../../simulation/simulated-cluster.js'
import { configOf, faultOf, healingOf, placeLeaders, startPausedServer } from './kabuki.js'
import type {
  LiveRestore,
  Plane,
  PlaneFault,
  PlaneOptions,
  PlaneRequest,
  PlaneResponse,
  Status,
  WatchListener
} from './plane.js'
import { contentTypeOf, revisionBump } from './plane.js'

/**
 * An API server sees the timeout of a message, but not that of an HTTP client. So messages get more than any probe
 * waits.
 */
const messageTimeoutMs = 900_000

const addressOf = (server: number): string => `control-${server}/apiserver`

function statusOf(failure): Status {
  if (failure.code === 'timeout') return 'no response'
  return failure.detail.startsWith('{') ? JSON.parse(failure.detail).code : 'refused'
}

export class SimulatedPlane implements Plane {
  readonly webImage = 'nginx'
  readonly shellImage = 'busybox'
  readonly #cluster: Cluster
  #isProbeAwake = false

  static canRun({ hasProxies, hasBackups }: PlaneOptions): boolean {
    return hasProxies === undefined && hasBackups === undefined
  }

  constructor(options: PlaneOptions, seed: number) {
    this.#cluster = new Cluster(configOf(options), seed)
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    const { world } = this.#cluster
    const result = placeLeaders(this).then(work)
    let isDone = false
    const finish = (): void => {
      isDone = true
    }
    result.then(finish, finish)
    for (await drainPromises(); !isDone; await drainPromises()) {
      this.#isProbeAwake = false
      if (!world.runUntil(() => this.#isProbeAwake, world.nowMs + messageTimeoutMs))
        throw new Error('the probes wait for nothing')
    }
    return result
  }

  nowS(): number {
    return this.#cluster.world.nowMs / 1000
  }

  sleep(seconds: number): Promise<void> {
    const { world } = this.#cluster
    return new Promise(resolve => world.at(world.nowMs + seconds * 1000, this.#waking(resolve)))
  }

  send({ method, path, body, server, timeoutS }: PlaneRequest): Promise<PlaneResponse> {
    const content =
      body === undefined ? {} : { contentType: contentTypeOf(method), body: Buffer.from(JSON.stringify(body)) }
    return new Promise(resolve => {
      const respond = this.#waking(resolve)
      this.sleep(timeoutS).then(() => resolve({ status: 'no response', text: '' }))
      const { world } = this.#cluster
      const endMs = world.nowMs + timeoutS * 1000
      world.client.run(function* () {
        // This stands for the TLS handshake. A client that gives up during it has sent no request.
        if (method !== 'GET')
          yield* ask(addressOf(server), messageTimeoutMs, 'request', { method: 'GET', path: '/livez?exclude=etcd' })
        if (world.nowMs >= endMs) return
        const outcome = yield* ask(addressOf(server), messageTimeoutMs, 'request', { method, path, ...content })
        if (outcome.ok) respond({ status: outcome.value.status, text: Buffer.from(outcome.value.body).toString() })
        else respond({ status: statusOf(outcome.error), text: outcome.error.detail })
      })
    })
  }

  watch(server: number, path: string, listener: WatchListener): void {
    const onOpen = this.#waking(listener.onOpen)
    const onEnd = this.#waking(listener.onEnd)
    this.#cluster.world.client.run(function* () {
      const opened = yield* open(addressOf(server), messageTimeoutMs, 'watch', { method: 'GET', path })
      if (!opened.ok) return onEnd(statusOf(opened.error))
      onOpen()
      for (;;) {
        const batch = yield* opened.value.next(messageTimeoutMs)
        if (batch.kind !== 'items') return onEnd(batch.kind === 'end' ? 'closed' : 'broken')
        for (const event of batch.items.flatMap(chunk => [...decodeWatchEvents(chunk)])) listener.onEvent(event)
      }
    })
  }

  inject(fault: PlaneFault): Promise<void> {
    return this.#inject(faultOf(fault))
  }

  heal(component?: string): Promise<void> {
    return this.#inject(healingOf(component))
  }

  async storeLeader(): Promise<string | undefined> {
    const leader = this.#cluster.host.cluster.parts().find(({ role, leads }) => role === 'store' && leads)
    return leader?.address.split('/')[0]
  }

  async runningContainers(): Promise<string[]> {
    const { world } = this.#cluster
    const shims = [...world.addresses()].filter(address => address.endsWith('/shim'))
    const reports = shims.flatMap(shim => world.threadOf(shim).dispatcher?.stateOf(shim)?.list() ?? [])
    return reports.filter(({ phase }) => phase === 'running').map(({ config }) => config.pod.namespace)
  }

  startHangingServer(): Promise<object> {
    return startPausedServer(this)
  }

  async backUp(): Promise<(live?: LiveRestore) => Promise<void>> {
    const backup = 'probe'
    await this.#operateStore({ action: 'save', backup })
    return live => this.#operateStore({ action: 'restore', backup, bumpRevision: live.isBumped ? revisionBump : 0 })
  }

  async #operateStore(operation): Promise<void> {
    const pending = this.#cluster.host.operateStore(operation)
    while (!pending.done) await this.sleep(0.01)
    if (pending.value.ok === false) throw new Error(pending.value.error)
  }

  async #inject(fault): Promise<void> {
    const pending = this.#cluster.host.inject(fault)
    while (!pending.done) await this.sleep(0.01)
    if (pending.error !== undefined) throw new Error(pending.error)
  }

  /** Wraps a callback so that virtual time stops until the probes have reacted to it. */
  #waking<T>(callback: (value?: T) => void): (value?: T) => void {
    return value => {
      this.#isProbeAwake = true
      callback(value)
    }
  }
}
