// Hosts the actors of one real thread, which is either the main thread or a worker.
//
// It provides a `Dispatcher` with links to other threads, a timer for the earliest deadline, the two clocks, journals
// and ports. It learns about other threads only from the directory in the main thread.

import { dirname } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import {
  type Activity,
  type ActorFacts,
  type ActorInspection,
  type ActorScrape,
  busyActivity,
  type ClockSettings,
  Dispatcher,
  type DispatcherHost,
  DropHistory,
  downNotice,
  type Envelope,
  type HistoryEntry,
  isRoutineResource,
  type PortFactory,
  type SpawnEffect,
  shiftStepLimits
} from '../actor/index.js'
import { type Random, seededRandom } from '../std/index.js'
import { TurnGuard } from './check-pause-exit-and-memory.js'
import type { ClusterClock } from './clocks/cluster-clock.js'
import { HostTimers } from './clocks/host-timers.js'
import { StepStatus } from './clocks/step-status.js'
import { WakeupTimer } from './clocks/wakeup-timer.js'
import {
  busySlot,
  type SpawnRequest,
  stepStatusOffset,
  type ThreadControl,
  type ThreadDirectory,
  type ThreadReport,
  turnCountSlot
} from './control-protocol.js'
import type { Journal } from './disk/journal.js'
import { Journals } from './disk/journals.js'
import { HistoryWriter } from './history/shared-history.js'
import type { LinkSide } from './links/link.js'
import { UnsendableQueue } from './links/messages-that-failed-encoding.js'
import { type NetworkEvents, ThreadNetwork } from './links/network.js'
import type { NetworkFaults } from './links/network-faults.js'
import type { PortServices } from './services-for-io-actors.js'
import { SpinWait } from './spin-wait.js'
import { StartupBuffer } from './startup-buffer.js'
import type { ThreadOptions } from './thread-options.js'
import { createTraceWriter, type TraceWriter, threadLoadOf } from './trace/trace-writer.js'

const incarnationsPerThread = 2 ** 24
// After this many turns, the thread yields to the event loop so that sockets and timers are served.
const turnsPerDrain = 20_000

export class Thread implements DispatcherHost, ThreadControl, PortServices, NetworkEvents {
  readonly dispatcher = new Dispatcher(this)
  readonly tracer: TraceWriter | undefined
  readonly record: DispatcherHost['record']
  readonly #drops = new DropHistory((address, entry) => this.record?.(address, entry, 'routine'))
  readonly clock: ClusterClock
  readonly portMemory: SharedArrayBuffer
  readonly historyMemory: SharedArrayBuffer | undefined
  readonly published = new Map<string, unknown>()
  readonly onPause: PortServices['onPause'] = listener => this.#guard.onPause(listener)
  readonly #faultListeners = new Set<() => void>()
  readonly #options: ThreadOptions
  readonly #control: Int32Array
  readonly #network: ThreadNetwork
  readonly #startupBuffer = new StartupBuffer()
  readonly #journals: Journals
  readonly #portFactories = new Map<string, PortFactory>()
  readonly #unsendable = new UnsendableQueue()
  readonly #spinWait = new SpinWait()
  readonly #wakeupTimer: WakeupTimer
  readonly #hostTimers = new HostTimers()
  readonly #guard: TurnGuard
  readonly #stepStatus: StepStatus
  readonly #lastClockReading: Float64Array
  readonly #hasIncoming = (): boolean => this.#network.hasIncoming
  #maySpin: boolean
  #skippedMs: number
  #lastIncarnation = 0
  #componentWrites = 0
  #clientWrites = 0
  #started = false
  #isInBatch = false
  #isTickScheduled = false

  constructor(options: ThreadOptions) {
    this.#options = options
    this.clock = options.clock
    this.#skippedMs = options.clock.skippedMs
    this.portMemory = options.portMemory
    this.historyMemory = options.history
    this.#control = new Int32Array(options.control)
    this.#journals = new Journals(
      options.journalRoot,
      this.published,
      this,
      (...opened) => void options.directory.journalOpened(...opened).catch(() => undefined)
    )
    this.#maySpin = options.maySpin
    this.#guard = new TurnGuard(options)
    this.#guard.onPause(change => {
      if (change === 'resumed') this.#followSkips()
      if (change === 'paused') void options.directory.parking(options.ordinal, this.#report()).catch(() => undefined)
    })
    this.#stepStatus = new StepStatus(options.control, stepStatusOffset)
    this.#network = new ThreadNetwork(options, this)
    this.#wakeupTimer = new WakeupTimer(options.clock, () => this.#schedule())
    this.tracer =
      options.trace &&
      createTraceWriter(options.trace, options.clock, () =>
        threadLoadOf(this.dispatcher, this.#control[turnCountSlot] as number)
      )
    const history = options.history && new HistoryWriter(options.history)
    this.record =
      history &&
      ((address, entry, tier) => {
        history.append(tier, this.#nowUs, this.clusterMs(), address, entry)
        this.#countWrite(entry)
      })
    this.#lastClockReading = this.tracer?.clockReadings ?? new Float64Array(1)
  }

  // Methods called by the dispatcher ----------------------------------------------------------------

  nowMs(): number {
    const nowMs = performance.now()
    this.#lastClockReading[0] = nowMs
    return nowMs + this.#skippedMs
  }

  skippedMs(): number {
    return this.#skippedMs
  }

  after(delayMs: number, callback: () => void): () => void {
    if (!this.#isInBatch) {
      this.#schedule()
      this.#followSkips()
    }
    return this.#hostTimers.add(this.nowMs() + delayMs, callback)
  }

  clusterMs(): number {
    return this.clock.nowMs()
  }

  get shouldDivert(): DispatcherHost['shouldDivert'] {
    return this.#network.shouldDivert
  }

  isAcknowledged(from: string, to: string): boolean {
    return this.#network.isAcknowledged(from, to)
  }

  nextIncarnation(): number {
    return this.#options.ordinal * incarnationsPerThread + ++this.#lastIncarnation
  }

  random(_address: string): Random {
    return seededRandom((this.#options.seed + this.nextIncarnation()) >>> 0)
  }

  send(envelope: Envelope): boolean {
    if (!this.#startupBuffer.isEmpty && this.#startupBuffer.tryBuffer(envelope)) return true
    return this.#network.send(envelope)
  }

  save(address: string, incarnation: number, bytes: Uint8Array, segment: number): boolean {
    this.#flush() // Send the messages that precede the save before blocking on the disk.
    const isSaved = this.#journals.save(address, bytes, segment, () =>
      this.dispatcher.completeSave(address, incarnation)
    )
    this.tracer?.nowUs() // Refresh the trace clock, so that messages sent after the save get the right time.
    return isSaved
  }

  spawn(parent: string, { address, actor, args }: SpawnEffect, thread: string): void {
    this.tracer?.spawned(parent, address)
    const request: SpawnRequest = { address, actor: actor.name, args, thread, parent }
    this.#options.directory.spawn(request).catch(error => {
      this.dispatcher.deliver(
        downNotice(address, parent, `not started: ${error instanceof Error ? error.message : String(error)}`)
      )
      this.#schedule()
    })
  }

  onActorStarted(address: string, actor: string, parent: string | undefined): void {
    void this.#options.directory
      .started(this.#options.ordinal, address, actor, parent ?? '', this.#nowUs)
      .catch(() => undefined)
  }

  onFactsPublished(address: string, facts: ActorFacts): void {
    void this.#options.directory.shown(address, facts, this.#nowUs).catch(() => undefined)
  }

  onActorExited(address: string, _incarnation: number, reason: string): void {
    this.#journals.closeJournal(address)
    void this.#options.directory.ended(this.#options.ordinal, address, reason, this.#nowUs).catch(() => undefined)
  }

  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    const line = JSON.stringify({ time: new Date(this.clusterMs()).toISOString(), actor: address, event, fields })
    this.#options.log.write(`${line}\n`)
    this.tracer?.logged(address, event, line)
  }

  scheduleDrain(): void {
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

  get directory(): ThreadDirectory {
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
    this.#startupBuffer.expect(address)
    this.#stepStatus.publishRunning()
    let exitReason: string | undefined
    try {
      const actor = await this.#options.load(name)
      for (const { name: kind } of actor.ports ?? []) await this.loadPort(kind)
      this.#runBatch(() => {
        exitReason = this.dispatcher.start(address, actor, args, parent)
        this.#started = true
        for (const envelope of this.#startupBuffer.take(address)) this.dispatcher.deliver(envelope)
      })
    } catch (error) {
      this.#started = true
      for (const envelope of this.#startupBuffer.take(address)) this.dispatcher.deliver(envelope)
      this.#schedule()
      throw error
    }
    return exitReason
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
    this.#runBatch(() => {
      killed = this.dispatcher.kill(address, reason)
    })
    return killed
  }

  async pause(address: string): Promise<boolean> {
    const paused = this.dispatcher.setPaused(address, true)
    this.#schedule()
    return paused
  }

  async resume(address: string): Promise<boolean> {
    const resumed = this.dispatcher.setPaused(address, false)
    this.#schedule()
    return resumed
  }

  async down(address: string, reason: string): Promise<void> {
    this.handleActorsLost([address], reason)
  }

  async inspect(): Promise<ThreadReport> {
    return this.#report()
  }

  #report(): ThreadReport {
    const { used_heap_size: heapUsedBytes, external_memory: externalBytes } = getHeapStatistics()
    return { actors: this.dispatcher.metrics(), counters: this.dispatcher.counters, heapUsedBytes, externalBytes }
  }

  async scrape(names: readonly string[]): Promise<ActorScrape[]> {
    return this.dispatcher.scrape(names)
  }

  async inspectActor(address: string, object?: string): Promise<ActorInspection | undefined> {
    return this.dispatcher.inspect(address, object)
  }

  async setFaults(faults: NetworkFaults): Promise<void> {
    this.#network.setFaults(faults)
    for (const listener of this.#faultListeners) listener()
  }

  async setClocks(clocks: ClockSettings): Promise<void> {
    this.dispatcher.clocks.set(clocks)
    this.#schedule()
  }

  async setPublished(name: string, value: unknown): Promise<void> {
    this.published.set(name, value)
  }

  onFaults(listener: () => void): () => void {
    this.#faultListeners.add(listener)
    return () => this.#faultListeners.delete(listener)
  }

  async hold(): Promise<void> {
    this.#guard.checkPauseFlag()
  }

  async activity(): Promise<Activity> {
    const { isMoving, waits, isBackingOff } = this.#network.activity
    if (isMoving || this.#isTickScheduled || !this.#startupBuffer.isEmpty) return busyActivity
    const activity = this.dispatcher.activities.snapshot(waits)
    return isBackingOff ? { ...activity, isBackingOff } : activity
  }

  skipDelays(withinMs: number): Promise<void> {
    this.#runBatch(() => this.dispatcher.activities.skipDelays(withinMs))
    return this.clockMoved()
  }

  skipBackOffs(): Promise<void> {
    this.#runBatch(() => {
      this.#network.skipBackOffs()
      this.dispatcher.activities.skipBackOffs()
    })
    return this.clockMoved()
  }

  async clockMoved(): Promise<void> {
    const backMs = this.clock.catchUp()
    if (backMs > 0) this.dispatcher.clocks.setBack(backMs)
    this.#wakeupTimer.fire()
    while (this.#isTickScheduled) await new Promise<void>(resolve => setImmediate(resolve))
  }

  async wake(): Promise<void> {
    this.#wakeupTimer.fire()
  }

  /** Puts an envelope into the mailbox of an actor of this thread. */
  accept(envelope: Envelope): void {
    this.dispatcher.deliver(envelope)
    this.#schedule()
  }

  close(): void {
    this.#wakeupTimer.stop()
    this.#network.close()
    this.#journals.close()
  }

  // Network events ----------------------------------------------------------------------------------

  received(envelopes: Envelope[]): void {
    this.#beginBatch()
    if (this.#maySpin) this.#spinWait.recordArrival()
    const { dispatcher } = this
    if (this.#startupBuffer.isEmpty) for (const envelope of envelopes) dispatcher.deliver(envelope)
    else for (const envelope of envelopes) if (!this.#startupBuffer.tryBuffer(envelope)) dispatcher.deliver(envelope)
    dispatcher.drain(turnsPerDrain)
    this.#finishBatch(this.#network.flushPolicy.canDeferFlush)
  }

  pending(): void {
    if (!this.#isInBatch) this.#schedule()
  }

  handleNotRemote(envelope: Envelope, isLocal: boolean): void {
    if (isLocal) this.dispatcher.deliver(envelope)
    else this.dispatcher.handleUndeliverable(envelope, 'unreachable', `no actor ${envelope.to}`)
  }

  handleRejected(envelope: Envelope): void {
    this.dispatcher.handleUndeliverable(envelope, 'overloaded', `the link to ${envelope.to} is full`)
    this.#schedule()
  }

  handleLost(envelope: Envelope): void {
    this.tracer?.lost(envelope)
  }

  handleDropped(envelope: Envelope): void {
    this.#drops.add(envelope, this.nowMs())
  }

  unsendable(envelope: Envelope, error: unknown): void {
    this.#unsendable.add(envelope, error)
    this.#schedule()
  }

  handleActorsLost(addresses: readonly string[], reason: string): void {
    this.dispatcher.handleActorsLost(addresses, reason)
    this.#schedule()
  }

  // Event loop scheduling ---------------------------------------------------------------------------

  #schedule(): void {
    if (this.#isTickScheduled) return
    this.#isTickScheduled = true
    this.#stepStatus.publishRunning()
    setImmediate(this.#tick)
  }

  // Runs at the end of an event loop iteration. All messages that arrived during the iteration form one batch.
  readonly #tick = (): void => {
    this.#isTickScheduled = false
    this.#runBatch(() => {
      const firedMs = this.#wakeupTimer.takeFiredMs()
      if (firedMs !== undefined) this.#fireTimers(firedMs + this.#skippedMs)
      if (this.dispatcher.drain(turnsPerDrain)) this.dispatcher.settle(turnsPerDrain)
    })
    if (this.#maySpin && !this.#isTickScheduled) this.#spinWait.spin(this.#hasIncoming)
  }

  // Handle queued messages before firing timers. Otherwise, in a thread that has fallen behind, a request could time
  // out although its reply has arrived.
  #fireTimers(monotonicMs: number): void {
    this.#hostTimers.fireDue(monotonicMs)
    this.dispatcher.drain(turnsPerDrain)
    this.dispatcher.fireDueTimers('monotonic', monotonicMs)
    this.dispatcher.fireDueTimers('cluster', this.clock.nowMs())
  }

  #runBatch(turns: () => void): void {
    this.#beginBatch()
    turns()
    this.#finishBatch()
  }

  #beginBatch(): void {
    this.#isInBatch = true
    this.#control[busySlot] = 1
    this.#stepStatus.publishRunning()
    this.#followSkips()
  }

  /** The monotonic clock changes only here, so that it never skips in the middle of a turn. */
  #followSkips(): void {
    this.clock.waitWhileHeld()
    const { skippedMs } = this.clock
    if (skippedMs === this.#skippedMs) return
    this.dispatcher.clocks.handleSkip(skippedMs - this.#skippedMs)
    this.#skippedMs = skippedMs
  }

  #finishBatch(deferFlush = false): void {
    const { dispatcher } = this
    this.#isInBatch = false
    if (!deferFlush) this.#flush()
    if (this.#unsendable.reportTo(dispatcher)) this.#flush()
    this.#control[busySlot] = 0
    if (dispatcher.runnable || deferFlush) this.#schedule()
    const dueMs = Math.min(dispatcher.dueMs('monotonic'), this.#hostTimers.dueMs)
    this.#wakeupTimer.set(dueMs - this.#skippedMs, dispatcher.dueMs('cluster'))
    if (this.#stepStatus.isObserved) this.#publishIfIdle(dueMs)
    // Defer the exit so that a pending call from the main thread gets its response first.
    if (this.#isEmpty) setImmediate(() => this.#isEmpty && this.#options.exit('empty'))
  }

  #publishIfIdle(dueMs: number): void {
    const { dispatcher } = this
    if (this.#isTickScheduled || !this.#startupBuffer.isEmpty || this.#network.isAwaitingRoute) return
    // A timer that is due already continues some work, as when a long list is sent in parts.
    if (dueMs <= this.nowMs()) return
    const limits = dispatcher.activities.stepLimits
    const monotonicDueMs = Math.min(limits.monotonicDueMs, this.#hostTimers.dueMs)
    this.#stepStatus.publishIdle({
      ...shiftStepLimits({ ...limits, monotonicDueMs }, this.clock.toMachineMs(0)),
      componentWrites: this.#componentWrites,
      clientWrites: this.#clientWrites
    })
    this.clock.reportIdle()
  }

  #countWrite(entry: HistoryEntry): void {
    if (entry.type !== 'write' || isRoutineResource(entry.resource)) return
    if (entry.from === undefined) this.#clientWrites++
    else this.#componentWrites++
  }

  /** The current time on the trace clock. */
  get #nowUs(): number {
    return this.tracer?.nowUs() ?? 0
  }

  get #isEmpty(): boolean {
    return this.dispatcher.size === 0 && this.#started && this.#startupBuffer.isEmpty && this.#network.isIdle
  }

  // Flush the log first, so that the receiver of a message can find everything that was logged before it was sent.
  #flush(): void {
    this.#options.log.flush()
    this.#network.flush()
  }
}
