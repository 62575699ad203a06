// Hosts the actors of one real thread, which is either the main thread or a worker.
//
// It provides a `Dispatcher` with links to other threads, a timer for the earliest deadline, the two clocks, journals
// and ports. It learns about other threads only from the directory in the main thread.

import { dirname } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import {
  type Activity,
  type ClockSettings,
  Dispatcher,
  downNotice,
  type Envelope,
  type Facts,
  moving,
  type PortFactory,
  type Shell,
  type SpawnEffect
} from '../actor/index.js'
import { type Random, seededRandom } from '../std/index.js'
import { Alarm } from './clocks/alarm.js'
import type { ClusterClock } from './clocks/clock.js'
import { busyAt, type Directory, type SpawnRequest, type ThreadControl, type ThreadReport, turnsAt } from './directory.js'
import type { Journal } from './disk/journal.js'
import { Journals } from './disk/journals.js'
import { Early } from './early.js'
import type { LinkSide } from './links/link.js'
import { Network, type NetworkEvents } from './links/network.js'
import type { NetworkFaults } from './links/network-faults.js'
import { Unsent } from './links/unsent.js'
import type { PortServices } from './port-services.js'
import { SpinWait } from './spin-wait.js'
import type { ThreadOptions } from './thread-options.js'
import { loadOf, type Scribe, scribeOf } from './trace/scribe.js'
import { TurnGuard } from './turn-guard.js'

const livesPerThread = 2 ** 24
const turnsPerDrain = 20_000 // After this many turns, the thread yields to the event loop so that sockets and timers are served.

export class Thread implements Shell, ThreadControl, PortServices, NetworkEvents {
  readonly dispatcher = new Dispatcher(this)
  readonly tracer: Scribe | undefined
  readonly clock: ClusterClock
  readonly portMemory: SharedArrayBuffer
  readonly published = new Map<string, unknown>()
  readonly onPause: PortServices['onPause'] = changed => this.#guard.onPause(changed)
  readonly #faultListeners = new Set<() => void>()
  readonly #options: ThreadOptions
  readonly #control: Int32Array
  readonly #network: Network
  readonly #early = new Early()
  readonly #journals: Journals
  readonly #portFactories = new Map<string, PortFactory>()
  readonly #unsent = new Unsent()
  readonly #spinWait = new SpinWait()
  readonly #alarm: Alarm
  readonly #guard: TurnGuard
  readonly #looks: Float64Array
  readonly #isWaiting = (): boolean => this.#network.waiting
  #maySpin: boolean
  #lifeLast = 0
  #started = false
  #inside = false
  #ticking = false

  constructor(options: ThreadOptions) {
    this.#options = options
    this.clock = options.clock
    this.portMemory = options.portMemory
    this.#control = new Int32Array(options.control)
    this.#journals = new Journals(
      options.journalRoot,
      this.published,
      (...opened) => void options.directory.journalOpened(...opened).catch(() => undefined)
    )
    this.#maySpin = options.maySpin
    this.#guard = new TurnGuard(options)
    this.#network = new Network(options, this)
    this.#alarm = new Alarm(options.clock, () => this.#schedule())
    this.tracer = options.trace && scribeOf(options.trace, options.clock, () => loadOf(this.dispatcher, this.#control[turnsAt] as number))
    this.#looks = this.tracer?.looks ?? new Float64Array(1)
  }

  // Methods called by the dispatcher ----------------------------------------------------------------

  nowMs(): number {
    const nowMs = performance.now()
    this.#looks[0] = nowMs
    return nowMs
  }

  clusterMs(): number {
    return this.clock.nowMs()
  }

  get diverts(): Shell['diverts'] {
    return this.#network.diverts
  }

  newLife(): number {
    return this.#options.ordinal * livesPerThread + ++this.#lifeLast
  }

  random(_address: string): Random {
    return seededRandom((this.#options.seed + this.newLife()) >>> 0)
  }

  send(envelope: Envelope): boolean {
    if (!this.#early.isEmpty && this.#early.keep(envelope)) return true
    return this.#network.send(envelope)
  }

  save(address: string, life: number, bytes: Uint8Array, segment: number): boolean {
    this.#leave() // Send the messages that precede the save before blocking on the disk.
    const isSaved = this.#journals.save(address, bytes, segment, () => this.#batch(() => this.dispatcher.saved(address, life)))
    this.tracer?.nowUs() // Refresh the trace clock, so that messages sent after the save get the right time.
    return isSaved
  }

  spawn(parent: string, { address, actor, args }: SpawnEffect, thread: string): void {
    this.tracer?.spawned(parent, address)
    const request: SpawnRequest = { address, actor: actor.name, args, thread, parent }
    this.#options.directory.spawn(request).catch(error => {
      this.dispatcher.deliver(downNotice(address, parent, `not started: ${error instanceof Error ? error.message : String(error)}`))
      this.#schedule()
    })
  }

  started(address: string, actor: string, parent: string | undefined): void {
    void this.#options.directory.started(this.#options.ordinal, address, actor, parent ?? '', this.#nowUs).catch(() => undefined)
  }

  shown(address: string, facts: Facts): void {
    void this.#options.directory.shown(address, facts, this.#nowUs).catch(() => undefined)
  }

  ended(address: string, _life: number, reason: string): void {
    this.#journals.end(address)
    void this.#options.directory.ended(this.#options.ordinal, address, reason, this.#nowUs).catch(() => undefined)
  }

  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    const line = JSON.stringify({ time: new Date(this.clusterMs()).toISOString(), actor: address, event, fields })
    this.#options.log.write(`${line}\n`)
    this.tracer?.logged(address, event, line)
  }

  posted(): void {
    this.#schedule()
  }

  beforeTurn(): void {
    this.#guard.beforeTurn()
  }

  port(kind: string): PortFactory | undefined {
    return this.#portFactories.get(kind)
  }

  // Methods called by ports (PortServices) ----------------------------------------------------------

  get dataDir(): string {
    return dirname(this.#options.journalRoot)
  }

  get faults(): NetworkFaults {
    return this.#network.faults
  }

  get directory(): Directory {
    return this.#options.directory
  }

  clusterMsOf(machine: string): number {
    return this.dispatcher.clocks.of(machine).clusterMs()
  }

  journal(owner: string): Journal {
    return this.#journals.of(owner)
  }

  // Methods called by the main thread (ThreadControl) -----------------------------------------------

  async start({ address, actor: name, args, parent }: SpawnRequest): Promise<string | undefined> {
    this.#early.expect(address)
    let over: string | undefined
    try {
      const actor = await this.#options.load(name)
      for (const { name: kind } of actor.ports ?? []) await this.loadPort(kind)
      this.#batch(() => {
        over = this.dispatcher.start(address, actor, args, parent)
        this.#started = true
        for (const envelope of this.#early.take(address)) this.dispatcher.deliver(envelope)
      })
    } catch (error) {
      this.#started = true
      for (const envelope of this.#early.take(address)) this.dispatcher.deliver(envelope)
      this.#schedule()
      throw error
    }
    return over
  }

  async loadPort(kind: string): Promise<void> {
    if (this.#portFactories.has(kind)) return
    const loader = (await this.#options.ports())[kind]
    if (loader === undefined) throw new Error(`this host has no port of kind ${kind}`)
    this.#portFactories.set(kind, (await loader())(this))
    if (loader.isImmediate !== true) this.#maySpin = false // A spinning thread would not notice this port's I/O events.
  }

  async link(peer: number, side: LinkSide): Promise<void> {
    this.#network.link(peer, side)
  }

  async stop(address: string, reason: string): Promise<void> {
    this.dispatcher.stop(address, reason)
    this.#schedule()
  }

  async kill(address: string, reason: string): Promise<boolean> {
    let killed = false
    this.#batch(() => {
      killed = this.dispatcher.kill(address, reason)
    })
    return killed
  }

  async pause(address: string): Promise<boolean> {
    return this.dispatcher.setPaused(address, true)
  }

  async resume(address: string): Promise<boolean> {
    const resumed = this.dispatcher.setPaused(address, false)
    this.#schedule()
    return resumed
  }

  async down(address: string, reason: string): Promise<void> {
    this.lost([address], reason)
  }

  async inspect(): Promise<ThreadReport> {
    const { used_heap_size: heapUsedBytes, external_memory: externalBytes } = getHeapStatistics()
    return { actors: this.dispatcher.metrics(), counters: this.dispatcher.counters, heapUsedBytes, externalBytes }
  }

  async setFaults(faults: NetworkFaults): Promise<void> {
    this.#network.setFaults(faults)
    for (const changed of this.#faultListeners) changed()
  }

  async setClocks(clocks: ClockSettings): Promise<void> {
    this.dispatcher.clocks.set(clocks)
    this.#schedule()
  }

  async setPublished(name: string, value: unknown): Promise<void> {
    this.published.set(name, value)
  }

  onFaults(changed: () => void): () => void {
    this.#faultListeners.add(changed)
    return () => this.#faultListeners.delete(changed)
  }

  async hold(): Promise<void> {
    this.#guard.obey()
  }

  async activity(): Promise<Activity> {
    const { isMoving, waits } = this.#network.activity
    return isMoving || this.#ticking || !this.#early.isEmpty ? moving : this.dispatcher.activities.look(waits)
  }

  skipDelays(withinMs: number): Promise<void> {
    this.#batch(() => this.dispatcher.activities.skip(withinMs))
    return this.clockMoved()
  }

  async clockMoved(): Promise<void> {
    const backMs = this.clock.catchUp()
    if (backMs > 0) this.dispatcher.clocks.setBack(backMs)
    this.#alarm.ring()
    while (this.#ticking) await new Promise<void>(resolve => setImmediate(resolve))
  }

  /** Puts an envelope into the mailbox of an actor of this thread. */
  accept(envelope: Envelope): void {
    this.dispatcher.deliver(envelope)
    this.#schedule()
  }

  close(): void {
    this.#alarm.stop()
    this.#network.close()
    this.#journals.close()
  }

  // Network events ----------------------------------------------------------------------------------

  received(envelopes: Envelope[]): void {
    this.#inside = true
    this.#control[busyAt] = 1
    if (this.#maySpin) this.#spinWait.came()
    const { dispatcher } = this
    if (this.#early.isEmpty) for (const envelope of envelopes) dispatcher.deliver(envelope)
    else for (const envelope of envelopes) if (!this.#early.keep(envelope)) dispatcher.deliver(envelope)
    dispatcher.drain(turnsPerDrain)
    this.#ran(this.#network.backlog.mayGather)
  }

  pending(): void {
    if (!this.#inside) this.#schedule()
  }

  routed(envelope: Envelope, here: boolean): void {
    if (here) this.dispatcher.deliver(envelope)
    else this.dispatcher.undeliverable(envelope, 'unreachable', `no actor ${envelope.to}`)
  }

  refused(envelope: Envelope): void {
    this.dispatcher.undeliverable(envelope, 'overloaded', `the link to ${envelope.to} is full`)
    this.#schedule()
  }

  cutOff(envelope: Envelope): void {
    this.tracer?.lost(envelope)
  }

  unsendable(envelope: Envelope, error: unknown): void {
    this.#unsent.keep(envelope, error)
    this.#schedule()
  }

  lost(addresses: readonly string[], reason: string): void {
    // A thread exits as `empty` only after its last actor has exited and sent its notifications. Requests still in
    // flight to it were therefore never handled.
    this.dispatcher.lost(addresses, reason, reason === 'empty')
    this.#schedule()
  }

  // Event loop scheduling ---------------------------------------------------------------------------

  #schedule(): void {
    if (this.#ticking) return
    this.#ticking = true
    setImmediate(this.#tick)
  }

  // Runs at the end of an event loop iteration. All messages that arrived during the iteration form one batch.
  readonly #tick = (): void => {
    this.#ticking = false
    this.#batch(() => {
      const rangMs = this.#alarm.take()
      if (rangMs !== undefined) this.#wake(rangMs)
      if (this.dispatcher.drain(turnsPerDrain)) this.dispatcher.settle(turnsPerDrain)
    })
    if (this.#maySpin && !this.#ticking) this.#spinWait.rest(this.#isWaiting)
  }

  // Handle queued messages before firing timers. Otherwise, in a thread that has fallen behind, a request could time
  // out although its reply has arrived.
  #wake(realMs: number): void {
    this.dispatcher.drain(turnsPerDrain)
    this.dispatcher.wake('real', realMs)
    this.dispatcher.wake('cluster', this.clock.nowMs())
  }

  #batch(turns: () => void): void {
    this.#inside = true
    this.#control[busyAt] = 1
    turns()
    this.#ran()
  }

  #ran(isGathering = false): void {
    const { dispatcher } = this
    this.#inside = false
    if (!isGathering) this.#leave()
    if (this.#unsent.tell(dispatcher)) this.#leave()
    this.#control[busyAt] = 0
    if (dispatcher.runnable || isGathering) this.#schedule()
    this.#alarm.set(dispatcher.dueMs('real'), dispatcher.dueMs('cluster'))
    // Defer the exit so that a pending call from the main thread gets its response first.
    if (this.#empty) setImmediate(() => this.#empty && this.#options.exit('empty'))
  }

  /** The current time on the trace clock. */
  get #nowUs(): number {
    return this.tracer?.nowUs() ?? 0
  }

  get #empty(): boolean {
    return this.dispatcher.size === 0 && this.#started && this.#early.isEmpty && this.#network.quiet
  }

  // Flush the log first, so that the receiver of a message can find everything that was logged before it was sent.
  #leave(): void {
    this.#options.log.flush()
    this.#network.flush()
  }
}
