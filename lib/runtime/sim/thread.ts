// Simulates a worker thread and acts as the host of its dispatcher. The object exists before the thread starts and
// after it ends. Each start is a new generation.
//
// A batch consists of the events that have arrived up to one instant. Its turns take virtual time, and events that
// arrive meanwhile wait for the next batch. Once a generation is killed, its pending saves, port events and timers
// never fire.

import {
  type AnyActor,
  Dispatcher,
  downNotice,
  type Envelope,
  type Facts,
  type Failure,
  failureFor,
  isPort,
  machineOf,
  type PortFactory,
  type Shell,
  type SpawnEffect,
  type Tracer
} from '../actor/index.js'
import { Chain, type ChainMember, forkSeed, type Random, seededRandom, unlink } from '../std/index.js'
import { freeze } from './detach.js'
import type { Link } from './link.js'
import type { Machine } from './machine.js'
import { Event } from './timeline.js'
import type { World } from './world.js'

const turnsPerBatch = 256 // A thread yields to other threads after this many turns.

export class SimThread implements Shell, ChainMember<SimThread> {
  readonly name: string
  readonly machine: Machine
  readonly links = new Map<SimThread, Link>()
  /** Maps the address of each actor that is about to start here to a token that identifies that start. */
  readonly expected = new Map<string, object>()
  dispatcher: Dispatcher | undefined
  generation = 0
  starting = false
  held = false // Whether a fault has paused the thread.
  /** Set by an interceptor that is about to kill the thread. From then on, nothing that the thread does has an effect. */
  isHalted = false
  touched = false
  next: SimThread | undefined // The next thread in the world's queue of scheduled threads.
  /**
   * The time by which all reachable threads have been notified that the last generation ended. The next generation
   * starts later, because otherwise the notification would be taken to refer to it.
   */
  toldUs = 0
  readonly #inbox = new Chain<Event>()
  #spentUs = 0 // The virtual time that the turns of the current batch have used.
  #busyUntilUs = 0
  #armedReal = 0
  #armedCluster = 0
  #nowUs = -1
  #nowMs = 0
  #clusterMs = 0
  readonly #world: World
  readonly #alarm: Event
  readonly tracer: Tracer | undefined

  constructor(world: World, machine: Machine, name: string) {
    this.#world = world
    this.machine = machine
    this.name = name
    this.tracer = world.observation?.tracer(() => this.departUs())
    this.#alarm = new Event(undefined, undefined, () => {
      this.#armedReal = -1
      this.#touch()
    })
  }

  // Incoming events ------------------------------------------------------------------------------------

  /** Accepts an event, which is either an envelope or a callback to run in order with the envelopes. */
  arrived(event: Event): void {
    if (this.dispatcher !== undefined || this.starting) {
      this.#inbox.push(event)
      if (!this.starting) this.#touch()
      return
    }
    if (event.link !== undefined) event.link.inFlight--
    if (event.envelope === undefined) return
    if (this.machine.up && !this.#world.notices.isSilent(event.envelope.to)) this.#refuse(event.envelope)
    else this.#world.observation?.lost(event.envelope)
  }

  /** Runs a callback in the next batch. */
  job(call: () => void): void {
    this.arrived(new Event(undefined, undefined, call))
  }

  /** Starts an actor in this thread, first starting the thread if necessary. */
  host(token: object, address: string, actor: AnyActor, args: unknown, parent: string | undefined): void {
    const start = (): void => {
      if (this.expected.get(address) !== token) return // The thread was killed meanwhile.
      this.expected.delete(address)
      this.dispatcher?.start(address, actor, args, parent)
    }
    if (this.dispatcher === undefined && !this.starting) this.#boot()
    this.job(start)
  }

  #boot(): void {
    this.starting = true
    const generation = ++this.generation
    const { timeline } = this.#world
    timeline.call(Math.max(timeline.nowUs + this.#world.startUs(), this.toldUs + 1), () => {
      if (this.generation !== generation) return
      this.starting = false
      this.dispatcher = new Dispatcher(this)
      this.dispatcher.clocks.set(this.#world.clockSettings)
      this.#busyUntilUs = 0
      this.#touch()
    })
  }

  /** Ends the current generation immediately. Returns the addresses of the actors that were running or about to start. */
  kill(): string[] {
    const addresses = [...this.expected.keys()]
    for (const address of this.dispatcher?.addresses() ?? []) if (!isPort(address)) addresses.push(address)
    this.#over()
    for (const address of addresses) this.#tellEnd(address, 'killed')
    return addresses
  }

  #tellEnd(address: string, reason: string): void {
    this.#world.trace.witness?.ended(address, reason)
    this.#world.interceptor?.ended(address)
  }

  #over(): void {
    this.generation++
    this.dispatcher = undefined
    this.starting = false
    this.held = false
    this.isHalted = false
    this.expected.clear()
    for (let event = this.#inbox.take(); event !== undefined; event = unlink(event)) {
      if (event.link !== undefined) event.link.inFlight--
      if (event.envelope !== undefined) this.#world.observation?.lost(event.envelope)
    }
    this.#world.timeline.remove(this.#alarm)
  }

  pause(): void {
    if (this.dispatcher !== undefined || this.starting) this.held = true
  }

  resume(): void {
    if (!this.held) return
    this.held = false
    this.#touch()
  }

  /** Reschedules the thread's wakeup after one of the machine's clocks has changed. */
  clocksChanged(): void {
    this.#nowUs = -1
    this.#armedReal = -1
    if (this.dispatcher !== undefined) this.#arm(this.dispatcher)
  }

  // Batches --------------------------------------------------------------------------------------------

  #touch(): void {
    if (this.touched) return
    this.touched = true
    this.#world.touched.push(this)
  }

  /** Runs one batch. It is called at the end of each instant in which the thread received an event. */
  step(): void {
    const { dispatcher } = this
    if (dispatcher === undefined || this.held) return
    const { timeline } = this.#world
    if (timeline.nowUs < this.#busyUntilUs) {
      this.#armedReal = -1
      timeline.plan(this.#alarm, this.#busyUntilUs)
      return
    }
    this.#spentUs = 0
    this.#takeInbox(dispatcher)
    if (dispatcher.dueMs('real') <= this.nowMs() && this.#world.interceptor?.wakes(this) !== false) dispatcher.wake('real', this.nowMs())
    if (dispatcher.dueMs('cluster') <= this.clusterMs()) dispatcher.wake('cluster', this.clusterMs())
    dispatcher.drain(turnsPerBatch)
    const settled = dispatcher.settle(turnsPerBatch)
    this.#world.observation?.look(this)
    this.#busyUntilUs = timeline.nowUs + Math.max(1, this.#spentUs)
    if (dispatcher.size === 0 && this.expected.size === 0 && this.#inbox.isEmpty) return this.#over()
    if (settled) this.#arm(dispatcher)
    else {
      this.#armedReal = -1
      timeline.plan(this.#alarm, this.#busyUntilUs)
    }
  }

  #takeInbox(dispatcher: Dispatcher): void {
    for (let event = this.#inbox.take(); event !== undefined; event = unlink(event)) {
      if (event.envelope === undefined) event.call?.()
      else {
        if (event.link !== undefined) event.link.inFlight--
        dispatcher.deliver(event.envelope)
      }
    }
  }

  #arm(dispatcher: Dispatcher): void {
    const real = dispatcher.dueMs('real')
    const cluster = dispatcher.dueMs('cluster')
    if (real === this.#armedReal && cluster === this.#armedCluster) return
    this.#armedReal = real
    this.#armedCluster = cluster
    const { timeline } = this.#world
    const atUs = Math.min(this.machine.real.when(real), this.machine.wall.when(cluster, timeline.nowUs))
    if (atUs === Number.POSITIVE_INFINITY) timeline.remove(this.#alarm)
    else timeline.plan(this.#alarm, Math.max(atUs, this.#busyUntilUs))
  }

  // Undeliverable messages -----------------------------------------------------------------------------

  /** Rejects a message to an actor that is not running here, in the same way as a dispatcher would. */
  #refuse(envelope: Envelope): void {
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
        this.#world.trace.add('dead letters')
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
    if (this.#nowUs !== this.#world.timeline.nowUs) this.#read()
    return this.#nowMs
  }

  clusterMs(): number {
    if (this.#nowUs !== this.#world.timeline.nowUs) this.#read()
    return this.#clusterMs
  }

  #read(): void {
    this.#nowUs = this.#world.timeline.nowUs
    this.#nowMs = this.machine.real.at(this.#nowUs)
    this.#clusterMs = this.machine.wall.at(this.#nowUs)
  }

  newLife(): number {
    return this.#world.newLife()
  }

  random(): Random {
    return seededRandom(forkSeed(this.#world.random))
  }

  started(address: string, actor: string): void {
    this.#world.begun(address, actor, this)
  }

  shown(address: string, facts: Facts): void {
    if (this.isHalted) return
    this.#world.observation?.shown(address, facts)
    this.#world.trace.witness?.shown(address, facts)
    this.#world.interceptor?.shows(address, facts, this)
  }

  send(envelope: Envelope): boolean {
    return this.isHalted || (this.#world.interceptor?.sends(envelope, this) ?? this.transmit(envelope))
  }

  transmit(envelope: Envelope): boolean {
    const world = this.#world
    const to = world.place(envelope.to) ?? world.machineNamed(machineOf(envelope.to))?.kernel
    if (to === undefined) {
      this.#refuse(envelope)
      return true
    }
    const link = world.network.link(this, to)
    return world.network.send(link, world.onWire(envelope), this.departUs())
  }

  /** Returns the departure time for a message sent now, which is after the turns that the batch has run so far. */
  departUs(): number {
    return this.#world.timeline.nowUs + this.#spentUs
  }

  save(address: string, life: number, bytes: Uint8Array, segment: number): boolean {
    if (!this.isHalted) this.#world.interceptor?.saves(address, bytes, this)
    if (this.isHalted) return false
    const { disk } = this.machine
    const volume = disk.volume(address)
    const wanted = bytes.length - volume.reservedBytes
    if (wanted > 0 && !disk.fits(wanted)) throw new Error('no space left on device')
    const durable = volume.append(bytes, segment)
    const { dispatcher } = this
    this.#world.timeline.call(this.departUs() + disk.syncUs(), () => {
      if (this.dispatcher !== dispatcher) return
      if (disk.fails()) {
        volume.crash(false, false)
        this.job(() => dispatcher?.saved(address, life, 'input/output error'))
      } else if (durable())
        this.job(() => {
          if (!this.isHalted) this.#world.interceptor?.saved(address, this)
          dispatcher?.saved(address, life)
        })
    })
    return false
  }

  spawn(parent: string, spawn: SpawnEffect, thread: string): void {
    this.#world.spawned(this, parent, spawn, thread)
  }

  ended(address: string, life: number, reason: string): void {
    if (isPort(address)) return
    this.machine.disk.abandon(address)
    this.#world.ended(address, life, this, reason)
    this.#tellEnd(address, reason)
    this.#touch()
  }

  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    if (!this.isHalted) this.#world.trace.log(this.#world.timeline.nowUs, address, event, fields)
  }

  posted(): void {
    this.#touch()
  }

  beforeTurn(): void {} // Nothing is needed here, because the simulator pauses threads only between batches.

  port(kind: string): PortFactory | undefined {
    const make = this.#world.options.ports?.[kind]
    if (make === undefined) return undefined
    const { dispatcher } = this
    return (owner, post) => {
      const guarded = (type: string, body: unknown): void => {
        if (dispatcher !== undefined && this.dispatcher === dispatcher) post(type, body)
      }
      return make(owner, guarded, this.#world.services(this))
    }
  }

  trace(envelope: Envelope): void {
    const world = this.#world
    world.observation?.look(this)
    this.#spentUs += world.turnUs()
    if (world.freezes) freeze(envelope.body)
    world.trace.handled(world.timeline.nowUs, envelope)
    if (!this.isHalted) world.interceptor?.handles(envelope, this)
  }
}
