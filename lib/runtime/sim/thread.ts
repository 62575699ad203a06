// Simulates a worker thread and acts as the host of its dispatcher. The object exists before the thread starts and
// after it ends. Each start is a new generation.
//
// A batch consists of the events that have arrived up to one instant. Its turns take virtual time, and events that
// arrive meanwhile wait for the next batch. Once a generation is killed, its pending saves, port events and timers
// never fire.

import {
  type ActorFacts,
  type ActorInspection,
  type ActorScrape,
  type AnyActor,
  Dispatcher,
  type DispatcherHost,
  downNotice,
  type Envelope,
  type Failure,
  failureFor,
  isPort,
  machineOf,
  type PortFactory,
  type SpawnEffect,
  type Tracer
} from '../actor/index.js'
import {
  forkSeed,
  integerBelow,
  LinkedQueue,
  type LinkedQueueNode,
  type Random,
  seededRandom,
  seedFor,
  unlink
} from '../std/index.js'
import type { ThreadLink } from './link.js'
import type { SimMachine } from './machine.js'
import { deepFreeze } from './message-isolation.js'
import { SimEvent } from './timeline.js'
import type { World } from './world.js'

const turnsPerBatch = 256 // A thread yields to other threads after this many turns.
// Each turn takes a random amount of virtual time in this range.
const turnUsMin = 2
const turnUsMax = 20

export class SimThread implements DispatcherHost, LinkedQueueNode<SimThread> {
  readonly name: string
  readonly machine: SimMachine
  readonly links = new Map<SimThread, ThreadLink>()
  /** Maps the address of each actor that is about to start here to a token that identifies that start. */
  readonly pendingStarts = new Map<string, object>()
  dispatcher: Dispatcher | undefined
  generation = 0
  starting = false
  isPaused = false // Whether a fault has paused the thread.
  /**
   * Set by an interceptor that is about to kill the thread. From then on, nothing that the thread does has an effect.
   */
  isHalted = false
  isScheduled = false
  next: SimThread | undefined // The next thread in the world's queue of scheduled threads.
  /**
   * The time by which all reachable threads have been notified that the last generation ended. The next generation
   * starts later, because otherwise the notification would be taken to refer to it.
   */
  exitNotifiedUs = 0
  readonly #inbox = new LinkedQueue<SimEvent>()
  #spentUs = 0 // The virtual time that the turns of the current batch have used.
  #busyUntilUs = 0
  #armedReal = 0
  #armedCluster = 0
  #nowUs = -1
  #nowMs = 0
  #clusterMs = 0
  readonly #world: World
  readonly #wakeup: SimEvent
  readonly #turnRandom: Random
  readonly tracer: Tracer | undefined
  readonly record: DispatcherHost['record']

  constructor(world: World, machine: SimMachine, name: string) {
    this.#world = world
    this.machine = machine
    this.name = name
    this.#turnRandom = seededRandom(seedFor(world.turnSeed, name))
    this.tracer = world.observerFeed?.tracer(() => this.departUs())
    this.record = world.keepsHistory
      ? (address, entry) => void (this.isHalted || world.record(address, entry, this.departUs()))
      : undefined
    this.#wakeup = new SimEvent(undefined, undefined, () => {
      this.#armedReal = -1
      this.#schedule()
    })
  }

  // Incoming events ------------------------------------------------------------------------------------

  /** Accepts an event, which is either an envelope or a callback to run in order with the envelopes. */
  receive(event: SimEvent): void {
    if (this.dispatcher !== undefined || this.starting) {
      this.#inbox.push(event)
      if (!this.starting) this.#schedule()
      return
    }
    if (event.link !== undefined) event.link.inFlight--
    if (event.envelope === undefined) return
    if (this.machine.up && !this.#world.exitNotifier.isPoweredOff(event.envelope.to))
      this.#rejectUndeliverable(event.envelope)
    else this.#world.observerFeed?.lost(event.envelope)
  }

  /** Runs a callback in the next batch. */
  enqueueJob(call: () => void): void {
    this.receive(new SimEvent(undefined, undefined, call))
  }

  /** Starts an actor in this thread, first starting the thread if necessary. */
  startActor(token: object, address: string, actor: AnyActor, args: unknown, parent: string | undefined): void {
    const start = (): void => {
      if (this.pendingStarts.get(address) !== token) return // The thread was killed meanwhile.
      this.pendingStarts.delete(address)
      this.dispatcher?.start(address, actor, args, parent)
    }
    if (this.dispatcher === undefined && !this.starting) this.#boot()
    this.enqueueJob(start)
  }

  #boot(): void {
    this.starting = true
    const generation = ++this.generation
    const { timeline } = this.#world
    timeline.scheduleCall(Math.max(timeline.nowUs + this.#world.startUs(), this.exitNotifiedUs + 1), () => {
      if (this.generation !== generation) return
      this.starting = false
      this.dispatcher = new Dispatcher(this)
      this.dispatcher.clocks.set(this.#world.clockSettings)
      this.#busyUntilUs = 0
      this.#schedule()
    })
  }

  /**
   * Ends the current generation immediately. Returns the addresses of the actors that were running or about to start.
   */
  kill(): string[] {
    const addresses = [...this.pendingStarts.keys()]
    for (const address of this.dispatcher?.addresses() ?? []) if (!isPort(address)) addresses.push(address)
    this.#endGeneration()
    for (const address of addresses) this.#reportExit(address, 'killed')
    return addresses
  }

  #reportExit(address: string, reason: string): void {
    this.#world.trace.actorListener?.onActorExited(address, reason)
    this.#world.interceptor?.onActorExited(address)
  }

  #endGeneration(): void {
    this.generation++
    this.dispatcher = undefined
    this.starting = false
    this.isPaused = false
    this.isHalted = false
    this.pendingStarts.clear()
    for (let event = this.#inbox.takeAll(); event !== undefined; event = unlink(event)) {
      if (event.link !== undefined) event.link.inFlight--
      if (event.envelope !== undefined) this.#world.observerFeed?.lost(event.envelope)
    }
    this.#world.timeline.remove(this.#wakeup)
  }

  pause(): void {
    if (this.dispatcher !== undefined || this.starting) this.isPaused = true
  }

  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false
    this.#schedule()
  }

  /**
   * Returns what an actor is doing. Its mailbox includes the messages that a paused or busy thread has not read yet.
   */
  inspect(address: string): ActorInspection | undefined {
    const inspection = this.dispatcher?.inspect(address)
    const unread = this.#inbox.count(({ envelope }) => envelope?.to === address)
    return inspection && { ...inspection, mailbox: inspection.mailbox + unread }
  }

  /** A paused thread's actors have no reading, as on worker threads. */
  scrape(names: readonly string[]): ActorScrape[] {
    const scrapes = this.dispatcher?.scrape(names) ?? []
    return this.isPaused ? scrapes.map(({ address, actor }) => ({ address, actor })) : scrapes
  }

  /** Reschedules the thread's wakeup after one of the machine's clocks has changed. */
  clocksChanged(): void {
    this.#nowUs = -1
    this.#armedReal = -1
    if (this.dispatcher !== undefined) this.#armWakeup(this.dispatcher)
  }

  // Batches --------------------------------------------------------------------------------------------

  #schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    this.#world.scheduledThreads.push(this)
  }

  /** Runs one batch. It is called at the end of each instant in which the thread received an event. */
  runBatch(): void {
    const { dispatcher } = this
    if (dispatcher === undefined || this.isPaused) return
    const { timeline } = this.#world
    if (timeline.nowUs < this.#busyUntilUs) {
      this.#armedReal = -1
      timeline.schedule(this.#wakeup, this.#busyUntilUs)
      return
    }
    this.#spentUs = 0
    this.#takeInbox(dispatcher)
    if (dispatcher.dueMs('monotonic') <= this.nowMs() && this.#world.interceptor?.shouldFireTimers(this) !== false)
      dispatcher.fireDueTimers('monotonic', this.nowMs())
    if (dispatcher.dueMs('cluster') <= this.clusterMs()) dispatcher.fireDueTimers('cluster', this.clusterMs())
    dispatcher.drain(turnsPerBatch)
    const settled = dispatcher.settle(turnsPerBatch)
    this.#world.observerFeed?.reportDetails(this)
    this.#busyUntilUs = timeline.nowUs + Math.max(1, this.#spentUs)
    if (dispatcher.size === 0 && this.pendingStarts.size === 0 && this.#inbox.isEmpty) return this.#endGeneration()
    if (settled) this.#armWakeup(dispatcher)
    else {
      this.#armedReal = -1
      timeline.schedule(this.#wakeup, this.#busyUntilUs)
    }
  }

  #takeInbox(dispatcher: Dispatcher): void {
    for (let event = this.#inbox.takeAll(); event !== undefined; event = unlink(event)) {
      if (event.envelope === undefined) event.call?.()
      else {
        if (event.link !== undefined) event.link.inFlight--
        dispatcher.deliver(event.envelope)
      }
    }
  }

  #armWakeup(dispatcher: Dispatcher): void {
    const real = dispatcher.dueMs('monotonic')
    const cluster = dispatcher.dueMs('cluster')
    if (real === this.#armedReal && cluster === this.#armedCluster) return
    this.#armedReal = real
    this.#armedCluster = cluster
    const { timeline } = this.#world
    const atUs = Math.min(this.machine.real.virtualUsOf(real), this.#world.cluster.virtualUsOf(cluster))
    if (atUs === Number.POSITIVE_INFINITY) timeline.remove(this.#wakeup)
    else timeline.schedule(this.#wakeup, Math.max(atUs, this.#busyUntilUs))
  }

  // Undeliverable messages -----------------------------------------------------------------------------

  /** Rejects a message to an actor that is not running here, in the same way as a dispatcher would. */
  #rejectUndeliverable(envelope: Envelope): void {
    const detail = `no actor ${envelope.to}`
    switch (envelope.kind) {
      case 'ask':
      case 'open':
        return this.#fail(envelope, { code: 'unreachable', definite: true, detail })
      case 'credit':
        return this.#fail(envelope, { code: 'down', definite: false, detail })
      case 'monitor':
        return void this.send(downNotice(envelope.to, envelope.from, 'not running'))
      default:
        this.#world.trace.increment('dead letters')
    }
  }

  #fail(envelope: Envelope, error: Failure): void {
    const failure = failureFor(envelope, error)
    this.tracer?.lost(envelope)
    if (this.tracer !== undefined) failure.stamp = this.tracer.sent(failure)
    this.send(failure)
  }

  // Host interface for the dispatcher ------------------------------------------------------------------

  nowMs(): number {
    if (this.#nowUs !== this.#world.timeline.nowUs) this.#readClocks()
    return this.#nowMs
  }

  clusterMs(): number {
    if (this.#nowUs !== this.#world.timeline.nowUs) this.#readClocks()
    return this.#clusterMs
  }

  #readClocks(): void {
    this.#nowUs = this.#world.timeline.nowUs
    this.#nowMs = this.machine.real.readAt(this.#nowUs)
    this.#clusterMs = this.#world.cluster.readAt(this.#nowUs)
  }

  nextIncarnation(): number {
    return this.#world.nextIncarnation()
  }

  random(): Random {
    return seededRandom(forkSeed(this.#world.random))
  }

  onActorStarted(address: string, actor: string): void {
    this.#world.onActorStarted(address, actor, this)
  }

  onFactsPublished(address: string, facts: ActorFacts): void {
    if (this.isHalted) return
    this.#world.observerFeed?.factsPublished(address, facts)
    this.#world.trace.actorListener?.onFactsPublished(address, facts)
    this.#world.interceptor?.onFactsPublished(address, facts, this)
  }

  send(envelope: Envelope): boolean {
    return this.isHalted || (this.#world.interceptor?.interceptSend(envelope, this) ?? this.transmit(envelope))
  }

  isAcknowledged(from: string, to: string): boolean {
    return !this.#world.network.isBlocked(from, to) && !this.#world.exitNotifier.isPoweredOff(to)
  }

  transmit(envelope: Envelope): boolean {
    const world = this.#world
    const to = world.threadOf(envelope.to) ?? world.findMachine(machineOf(envelope.to))?.kernel
    if (to === undefined) {
      this.#rejectUndeliverable(envelope)
      return true
    }
    const link = world.network.link(this, to)
    return world.network.send(link, world.transferEnvelope(envelope), this.departUs())
  }

  /** Returns the departure time for a message sent now, which is after the turns that the batch has run so far. */
  departUs(): number {
    return this.#world.timeline.nowUs + this.#spentUs
  }

  save(address: string, incarnation: number, bytes: Uint8Array, segment: number): boolean {
    if (!this.isHalted) this.#world.interceptor?.beforeSave(address, bytes, this)
    if (this.isHalted) return false
    const { disk } = this.machine
    const volume = disk.volume(address)
    const extraBytes = bytes.length - volume.reservedBytes
    if (extraBytes > 0 && !disk.fits(extraBytes)) throw new Error('no space left on device')
    const markDurable = volume.append(bytes, segment)
    const { dispatcher } = this
    this.#world.timeline.scheduleCall(this.departUs() + disk.syncUs(), () => {
      if (this.dispatcher !== dispatcher) return
      if (disk.shouldFailSync()) {
        volume.crash(false, false)
        this.enqueueJob(() => dispatcher?.completeSave(address, incarnation, 'input/output error'))
      } else if (markDurable())
        this.enqueueJob(() => {
          if (!this.isHalted) this.#world.interceptor?.afterSave(address, this)
          dispatcher?.completeSave(address, incarnation)
        })
    })
    return false
  }

  spawn(parent: string, spawn: SpawnEffect, thread: string): void {
    this.#world.spawnInThread(this, parent, spawn, thread)
  }

  onActorExited(address: string, incarnation: number, reason: string): void {
    if (isPort(address)) return
    this.machine.disk.handleActorExit(address)
    this.#world.onActorExited(address, incarnation, this, reason)
    this.#reportExit(address, reason)
    this.#schedule()
  }

  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    if (!this.isHalted) this.#world.trace.log(this.#world.timeline.nowUs, address, event, fields)
  }

  scheduleDrain(): void {
    this.#schedule()
  }

  beforeTurn(): void {} // Nothing is needed here, because the simulator pauses threads only between batches.

  port(kind: string): PortFactory | undefined {
    const createSimPort = this.#world.options.ports?.[kind]
    if (createSimPort === undefined) return undefined
    const { dispatcher } = this
    return (owner, post) => {
      const postIfAlive = (type: string, body: unknown): void => {
        if (dispatcher !== undefined && this.dispatcher === dispatcher) post(type, body)
      }
      return createSimPort(owner, postIfAlive, this.#world.portServices(this))
    }
  }

  trace(envelope: Envelope): void {
    const world = this.#world
    world.observerFeed?.reportDetails(this)
    this.#spentUs += turnUsMin + integerBelow(this.#turnRandom, turnUsMax - turnUsMin + 1)
    if (world.freezesMessages) deepFreeze(envelope.body)
    world.trace.recordHandled(world.timeline.nowUs, envelope)
    if (!this.isHalted) world.interceptor?.beforeHandle(envelope, this)
    world.options.onMessage?.({ atUs: this.departUs() }, envelope)
  }
}
