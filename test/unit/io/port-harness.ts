// A minimal host for testing ports. It runs one real port and its owner on this thread, in real time.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { AddressTable, addressTableBytes } from '../../../lib/io/network/address-table.js'
import {
  type AnyActor,
  ask,
  Dispatcher,
  type DispatcherHost,
  type Effect,
  type Envelope,
  type Outcome,
  type PortFactory,
  type Ref
} from '../../../lib/runtime/actor/index.js'
import { seededRandom } from '../../../lib/runtime/std/index.js'
import { ClusterClock, clockBytes } from '../../../lib/runtime/threads/clocks/cluster-clock.js'
import { Journal, syncedBytes } from '../../../lib/runtime/threads/disk/journal.js'
import { type NetworkFaults, noFaults } from '../../../lib/runtime/threads/links/network-faults.js'
import type { PortLoader, PortServices } from '../../../lib/runtime/threads/services-for-io-actors.js'

type Untyped = Record<string, (body: unknown) => unknown>

/** Each harness has its own data directory in this one, so that no test finds the files of an earlier test. */
const root = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-test-'))
let harnessCount = 0
process.once('exit', () => fs.rmSync(root, { recursive: true, force: true }))

export class PortHarness implements DispatcherHost, PortServices {
  readonly dispatcher = new Dispatcher(this)
  readonly addresses: AddressTable
  readonly clock: ClusterClock
  faults: NetworkFaults = noFaults
  readonly published = new Map<string, unknown>()
  readonly portMemory: SharedArrayBuffer
  readonly dataDir = path.join(root, String(++harnessCount))
  readonly #kind: string
  readonly #owner: string
  readonly #shared = new SharedArrayBuffer(clockBytes)
  readonly #faultListeners = new Set<() => void>()
  #factory!: PortFactory
  #lastIncarnation = 0
  #timer: NodeJS.Timeout | undefined
  #pumping = false

  private constructor(kind: string, owner: string, portMemory: SharedArrayBuffer) {
    this.#kind = kind
    this.#owner = owner
    this.portMemory = portMemory
    this.addresses = new AddressTable(portMemory)
    this.clock = new ClusterClock(this.#shared)
    this.clock.set(Date.now(), 1)
  }

  /** `on` holds the message handlers of the port's owner. */
  static async start(
    kind: string,
    loader: PortLoader,
    on: AnyActor['on'],
    owner = 'worker-1/owner',
    portMemory = new SharedArrayBuffer(addressTableBytes)
  ): Promise<PortHarness> {
    const harness = new PortHarness(kind, owner, portMemory)
    harness.#factory = (await loader())(harness)
    harness.startOwner(on)
    return harness
  }

  startOwner(on: AnyActor['on']): void {
    const kind = this.#kind
    const owner: AnyActor = {
      name: 'owner',
      init: () => undefined,
      on: {
        ...on,
        *'test ask'(ctx, _, { type, body, timeoutMs, resolve }) {
          resolve(yield* ask(ctx.port({ name: kind }) as Ref<Untyped>, timeoutMs, type, body))
        }
      }
    }
    this.dispatcher.start(this.#owner, owner, undefined, undefined)
  }

  ask<T = unknown>(type: string, body?: unknown, timeoutMs = 60_000): Promise<Outcome<T>> {
    return new Promise(resolve => {
      const message = { type, body, timeoutMs, resolve }
      this.#deliver({
        kind: 'tell',
        from: '',
        to: this.#owner,
        incarnation: 0,
        id: 0,
        type: 'test ask',
        body: message,
        count: 0
      })
    })
  }

  /** Starts another actor. If it uses the port, it gets its own instance. */
  startActor(address: string, actor: AnyActor, args?: unknown): void {
    this.dispatcher.start(address, actor, args, undefined)
    this.scheduleDrain()
  }

  /** Sends a message to any actor, from outside the actor system. */
  tell(to: string, type: string, body: unknown, from = ''): void {
    this.#deliver({ kind: 'tell', from, to, incarnation: 0, id: 0, type, body, count: 0 })
  }

  /** Works like `ask`, but throws if the request fails. */
  async askOrThrow<T = unknown>(type: string, body?: unknown): Promise<T> {
    const outcome = await this.ask<T>(type, body)
    if (!outcome.ok) throw new Error(`${type}: ${outcome.error.code} ${outcome.error.detail}`)
    return outcome.value
  }

  readonly directory = {
    publish: async (name: string, value: unknown) => void this.published.set(name, value),
    setChildPaused: () => Promise.reject(new Error('no threads')),
    recollect: () => Promise.reject(new Error('no trace'))
  }

  setFaults(faults: NetworkFaults): void {
    this.faults = faults
    for (const changed of this.#faultListeners) changed()
  }

  setClock(clusterMs: number, scale: number): void {
    this.clock.set(clusterMs, scale)
    this.scheduleDrain()
  }

  kill(): void {
    this.dispatcher.kill(this.#owner, 'test')
    clearTimeout(this.#timer)
  }

  // The members below implement `PortServices` and `DispatcherHost`.
  journal(owner: string): Journal {
    return new Journal(path.join(this.dataDir, 'disks', owner), new SharedArrayBuffer(syncedBytes))
  }
  onPause(): () => void {
    return () => undefined
  }

  after(ms: number, callback: () => void): () => void {
    const timer = setTimeout(callback, ms)
    return () => clearTimeout(timer)
  }

  onFaults(changed: () => void): () => void {
    this.#faultListeners.add(changed)
    return () => this.#faultListeners.delete(changed)
  }
  nowMs = (): number => performance.now()
  clusterMs = (): number => this.clock.nowMs()
  clusterMsOf = (): number => this.clock.nowMs()
  nextIncarnation = (): number => ++this.#lastIncarnation
  random = () => seededRandom(1)
  send = (_: Envelope): boolean => false
  save = (): boolean => true
  spawn = (_: string, __: Effect): void => undefined
  onActorExited = (): void => undefined
  log = (address: string, event: string, fields: unknown): void => {
    if (event === 'failed') throw new Error(`${address} ${JSON.stringify(fields)}`)
  }
  beforeTurn = (): void => undefined
  port = (kind: string): PortFactory | undefined => (kind === this.#kind ? this.#factory : undefined)
  scheduleDrain(): void {
    if (this.#pumping) return
    this.#pumping = true
    setImmediate(() => {
      this.#pumping = false
      this.#pump()
    })
  }

  #deliver(envelope: Envelope): void {
    this.dispatcher.deliver(envelope)
    this.scheduleDrain()
  }

  #pump(): void {
    this.dispatcher.fireDueTimers('monotonic', performance.now())
    this.dispatcher.fireDueTimers('cluster', this.clock.nowMs())
    this.dispatcher.drain()
    this.dispatcher.settle()
    clearTimeout(this.#timer)
    const cluster = this.dispatcher.dueMs('cluster')
    const clusterDelay = cluster === Number.POSITIVE_INFINITY ? cluster : this.clock.realDelayMs(cluster)
    const delay = Math.min(this.dispatcher.dueMs('monotonic') - performance.now(), clusterDelay)
    if (delay < Number.POSITIVE_INFINITY)
      this.#timer = setTimeout(() => this.#pump(), Math.max(0, Math.min(delay, 1e9)))
  }
}
