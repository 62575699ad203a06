// A world simulates a whole cluster in one thread, in virtual time, from one seed.
//
// The same seed, options and calls produce the same run, and therefore the same `trace.hash`, on every computer. A
// world uses the same dispatcher as the real host. It does not simulate turns that run in parallel, hang or run out of
// memory.

import {
  type AnyActor,
  type ClockCondition,
  type ClockSettings,
  clockSettingsOf,
  DropHistory,
  downNotice,
  type Envelope,
  type HistoryEntry,
  isPort,
  machineOf,
  ownerOf,
  type SpawnEffect
} from '../actor/index.js'
import { forkSeed, integerBelow, LinkedQueue, type Random, seededRandom, unlink } from '../std/index.js'
import type { HistoryRecord } from '../trace/index.js'
import { SimClient } from './client.js'
import { SimClock } from './clock.js'
import { type DiskOptions, diskDefaults } from './disk.js'
import type { Interceptor } from './fault-injection-hooks.js'
import { SimMachine } from './machine.js'
import { deepFreeze, freezeOrCopy } from './message-isolation.js'
import { type NetworkOptions, networkDefaults, SimNetwork } from './network.js'
import { ObserverFeed, type WorldObserver } from './observer.js'
import type { SimThread } from './thread.js'
import { powerLostReason, ThreadExitNotifier } from './thread-exit-notifier.js'
import { Timeline } from './timeline.js'
import { type LogListener, SimTrace } from './trace-hash.js'

/** The services available to a simulated I/O port. They are valid until the port's thread exits. */
export interface SimPortServices {
  readonly random: Random
  readonly world: World
  readonly machine: SimMachine
  nowUs(): number
  /** Returns false once the thread has ended. A port's `stopping` hook does not run if its thread is killed. */
  readonly isAlive: () => boolean
  after(delayUs: number, call: () => void): void
}

/** Creates a simulated port for an actor. `post` sends a message to the port from outside a turn. */
export type SimPortFactory = (
  owner: string,
  post: (type: string, body: unknown) => void,
  services: SimPortServices
) => AnyActor

/**
 * Controls how message bodies are passed between actors. Each run picks one mode at random. The mode makes no
 * difference unless an actor modifies a message after it was sent.
 */
export interface MessagePassingOptions {
  /**
   * Encodes and decodes a body as the real transport does. If absent, bodies are frozen, and values that cannot be
   * frozen are copied.
   */
  readonly wireCopy?: (body: unknown) => unknown
  /**
   * The fraction of seeds in which all bodies between threads are copied with `wireCopy` and frozen. The default is
   * 0.1.
   */
  readonly wireCopyShare?: number
  /**
   * The share of seeds in which bodies are frozen without `wireCopy`. The default is 0.2. Seeds in neither share pass
   * bodies unchanged, which is fastest.
   */
  readonly freezeShare?: number
}

export interface WorldOptions {
  readonly seed: number
  readonly messagePassing?: MessagePassingOptions
  /** The implementations of the actors' I/O ports, by kind. A world has no built-in ones. */
  readonly ports?: Readonly<Record<string, SimPortFactory>>
  readonly network?: Partial<NetworkOptions>
  readonly disk?: Partial<DiskOptions>
  /** The range of time that a thread takes to start. */
  readonly startUsMin?: number
  readonly startUsMax?: number
  readonly clusterStartMs?: number
  /** Receives a record of everything that happens in the world. */
  readonly observer?: WorldObserver | undefined
  /** Receives the entries that actors record. An observer gets them too, but also costs time for each message. */
  readonly onHistory?: ((record: HistoryRecord) => void) | undefined
  /** Receives each message before its turn, at much less cost than an observer. The envelope must not be modified. */
  readonly onMessage?: ((time: { readonly atUs: number }, envelope: Envelope) => void) | undefined
}

/** The machine that runs supervisors and clients. It is exempt from faults, and messages to it are never lost. */
export const rootMachine = 'root'

const clusterStartMsDefault = 1_767_225_600_000 // 2026-01-01T00:00:00Z

interface RootActor {
  readonly address: string
  readonly actor: AnyActor
  readonly args: unknown
  readonly thread: string
}

export class World {
  readonly options: WorldOptions
  readonly timeline = new Timeline()
  readonly trace = new SimTrace()
  readonly network: SimNetwork
  readonly cluster: SimClock
  readonly machines = new Map<string, SimMachine>()
  readonly random: Random
  /** Each thread derives from this the generator for the times of its turns. */
  readonly turnSeed: number
  /** Whether message bodies are frozen in this run, so that modifying a sent message throws. */
  readonly freezesMessages: boolean
  readonly observerFeed: ObserverFeed | undefined
  readonly scheduledThreads = new LinkedQueue<SimThread>()
  readonly exitNotifier = new ThreadExitNotifier(this)
  readonly #threadsByAddress = new Map<string, SimThread>()
  readonly #roots = new Map<string, RootActor>()
  readonly #wireCopy: ((body: unknown) => unknown) | undefined
  interceptor: Interceptor | undefined
  clockSettings: ClockSettings = {}
  #heldRoots: ReadonlySet<string> = new Set()
  #lastIncarnation = 0
  #client: SimClient | undefined

  constructor(options: WorldOptions) {
    this.options = options
    this.random = seededRandom(options.seed)
    this.cluster = new SimClock(options.clusterStartMs ?? clusterStartMsDefault)
    this.observerFeed = options.observer === undefined ? undefined : new ObserverFeed(options.observer, this)
    const network = { ...networkDefaults, ...options.network }
    const drops = new DropHistory((address, entry) => this.record(address, entry))
    const hooks = {
      threadOf: this.threadOf.bind(this),
      onFaultsChanged: () => this.observerFeed?.reportFaultState(),
      lost: this.observerFeed?.lost,
      dropped: (envelope: Envelope) => drops.add(envelope, this.nowMs),
      onSend: options.observer?.onSend
    }
    this.network = new SimNetwork(network, forkSeed(this.random), this.timeline, this.trace, rootMachine, hooks)
    this.turnSeed = forkSeed(this.random)
    const { wireCopy, wireCopyShare = 0.1, freezeShare = 0.2 } = options.messagePassing ?? {}
    const roll = this.random()
    this.#wireCopy = roll < wireCopyShare ? wireCopy : undefined
    this.freezesMessages = wireCopy === undefined || roll < wireCopyShare + freezeShare
  }

  get keepsHistory(): boolean {
    const { observer, onHistory } = this.options
    return onHistory !== undefined || observer !== undefined
  }

  /** Adds an entry to the history. This does not change the run. */
  record(address: string, entry: HistoryEntry, atUs = this.timeline.nowUs): void {
    if (!this.keepsHistory) return
    const clusterMs = Math.floor(this.cluster.readAt(this.timeline.nowUs))
    const record: HistoryRecord = { what: 'history', atUs, clusterMs, address, entry }
    this.options.onHistory?.(record)
    this.options.observer?.record(record)
  }

  // Time -----------------------------------------------------------------------------------------------

  /** Milliseconds of virtual time so far. */
  get nowMs(): number {
    return this.timeline.nowUs / 1000
  }

  get clusterMs(): number {
    return this.cluster.readAt(this.timeline.nowUs)
  }

  /** Runs the simulation until virtual time reaches `untilMs`. */
  run(untilMs: number): void {
    const untilUs = Math.round(untilMs * 1000)
    this.#runScheduledThreads()
    while (this.timeline.nextUs <= untilUs) this.#runInstant()
    if (this.timeline.nowUs < untilUs) this.timeline.nowUs = untilUs
  }

  /**
   * Runs until the predicate is true, checking it after every instant. Returns false if virtual time reaches `limitMs`
   * first.
   */
  runUntil(predicate: () => boolean, limitMs: number): boolean {
    const limitUs = Math.round(limitMs * 1000)
    this.#runScheduledThreads()
    while (!predicate()) {
      if (this.timeline.nextUs > limitUs) {
        this.timeline.nowUs = Math.max(this.timeline.nowUs, limitUs)
        return predicate()
      }
      this.#runInstant()
    }
    return true
  }

  /** Schedules a callback at a virtual time, or at the current time if that has passed. */
  at(ms: number, call: () => void): void {
    this.timeline.scheduleCall(Math.round(ms * 1000), call)
  }

  #runInstant(): void {
    const { timeline } = this
    const nowUs = timeline.nextUs
    do {
      const event = timeline.next()
      if (event.link !== undefined) event.link.to.receive(event)
      else event.call?.()
    } while (timeline.nextUs === nowUs)
    this.#runScheduledThreads()
  }

  #runScheduledThreads(): void {
    for (let thread = this.scheduledThreads.takeAll(); thread !== undefined;) {
      const following = unlink(thread)
      thread.isScheduled = false
      thread.runBatch()
      thread = following
    }
  }

  scaleCluster(factor: number): void {
    this.cluster.setRate(factor, this.timeline.nowUs)
    this.clocksChanged()
    this.observerFeed?.reportClock()
  }

  /** Moves the cluster clock, and leaves virtual time and the monotonic clocks alone. */
  jumpTimeOfDay(byMs: number): void {
    this.cluster.jump(byMs)
    this.clocksChanged()
    this.observerFeed?.reportClock()
  }

  /** Sets the clock faults of the given machines and clears all others. */
  setClocks(conditions: Readonly<Record<string, ClockCondition>>): void {
    this.clockSettings = clockSettingsOf(conditions, this.clockSettings, this.cluster.readAt(this.timeline.nowUs))
    for (const { threads } of this.machines.values())
      for (const { dispatcher } of threads.values()) dispatcher?.clocks.set(this.clockSettings)
    this.clocksChanged()
  }

  clocksChanged(): void {
    for (const machine of this.machines.values()) for (const thread of machine.threads.values()) thread.clocksChanged()
  }

  // Machines and actors --------------------------------------------------------------------------------

  machine(name: string): SimMachine {
    return this.machines.getOrInsertComputed(name, () => {
      const disk = { ...diskDefaults, ...this.options.disk }
      return new SimMachine(this, name, seededRandom(forkSeed(this.random)), disk, name === rootMachine)
    })
  }

  findMachine(name: string): SimMachine | undefined {
    return this.machines.get(name)
  }

  /** Starts an actor without a parent. It is started again when its thread or machine is restarted. */
  start(address: string, actor: AnyActor, args?: unknown, thread: string = address): void {
    if (this.#threadsByAddress.has(address)) throw new Error(`${address} runs already`)
    const root = { address, actor, args, thread }
    this.#roots.set(address, root)
    this.#startRoot(root)
  }

  /** Restarts the matching top-level actors (those started with `start`) that are neither running nor held. */
  restart(matches: (root: { readonly address: string; readonly thread: string }) => boolean): void {
    for (const root of this.#roots.values()) {
      if (this.#threadsByAddress.has(root.address) || this.#heldRoots.has(root.address)) continue
      if (matches(root) && this.machine(machineOf(root.thread)).up) this.#startRoot(root)
    }
  }

  /** Keeps these top-level actors from restarting, as a supervisor would, and restarts those that were held before. */
  holdTopLevelActors(addresses: readonly string[]): void {
    const before = this.#heldRoots
    this.#heldRoots = new Set(addresses)
    this.restart(({ address }) => before.has(address))
  }

  #startRoot({ address, actor, args, thread: name }: RootActor): void {
    const thread = this.machine(machineOf(name)).thread(name)
    const token = {}
    this.#threadsByAddress.set(address, thread)
    thread.pendingStarts.set(address, token)
    thread.startActor(token, address, actor, args, undefined)
  }

  isRunning(address: string): boolean {
    return this.#threadsByAddress.has(address)
  }

  /** Returns the thread in which an actor is running or about to start. For a port, this is the owner's thread. */
  threadOf(address: string): SimThread | undefined {
    const thread = this.#threadsByAddress.get(address)
    return thread === undefined && isPort(address) ? this.#threadsByAddress.get(ownerOf(address)) : thread
  }

  addresses(): IterableIterator<string> {
    return this.#threadsByAddress.keys()
  }

  stop(address: string, reason: string): void {
    const thread = this.#threadsByAddress.get(address)
    thread?.enqueueJob(() => thread.dispatcher?.stop(address, reason))
  }

  /** The default client for sending messages from outside the cluster. Faults do not affect it. */
  get client(): SimClient {
    this.#client ??= this.newClient(`${rootMachine}/client`)
    return this.#client
  }

  newClient(address: string, thread?: string): SimClient {
    return new SimClient(this, address, thread)
  }

  count(event: string): number {
    return this.trace.count(event)
  }

  onLog(listener: LogListener): void {
    this.trace.listen(listener)
  }

  // Pauses, crashes and restarts -----------------------------------------------------------------------

  setActorPaused(address: string, isPaused: boolean): void {
    const thread = this.threadOf(address)
    const hasChanged = thread?.dispatcher?.setPaused(address, isPaused) === true
    if (hasChanged) thread?.enqueueJob(() => {})
    this.observerFeed?.reportFaultState()
  }

  setThreadPaused(name: string, isPaused: boolean): void {
    const thread = this.machine(machineOf(name)).threads.get(name)
    if (isPaused) thread?.pause()
    else thread?.resume()
    this.observerFeed?.reportFaultState()
  }

  killActor(address: string, reason = 'killed'): void {
    const thread = this.#threadsByAddress.get(address)
    if (thread === undefined) return
    if (thread.dispatcher?.kill(address, reason) === true) thread.enqueueJob(() => {})
  }

  killThread(name: string, reason = 'killed'): void {
    const thread = this.machine(machineOf(name)).threads.get(name)
    if (thread === undefined) return
    const addresses = thread.kill()
    const { disk } = thread.machine
    for (const address of addresses)
      if (reason === powerLostReason) disk.volume(address).crash(true, false)
      else disk.handleActorExit(address)
    this.#handleThreadExit(thread, addresses, reason)
  }

  killMachine(name: string, isPowerLoss: boolean, reason = isPowerLoss ? powerLostReason : 'machine crashed'): void {
    const machine = this.machine(name)
    machine.up = false
    machine.disk.crash(isPowerLoss)
    const killed = [...machine.threads.values()].map(thread => [thread, thread.kill()] as const)
    for (const [thread, addresses] of killed) this.#handleThreadExit(thread, addresses, reason)
  }

  restartMachine(name: string): void {
    const machine = this.machine(name)
    if (machine.up) return
    machine.up = true
    this.exitNotifier.handlePowerRestored(name)
    this.restart(root => machineOf(root.thread) === name)
  }

  #handleThreadExit(thread: SimThread, addresses: readonly string[], reason: string): void {
    for (const address of addresses)
      if (this.#threadsByAddress.get(address) === thread) this.#threadsByAddress.delete(address)
    for (const address of addresses) this.observerFeed?.ended(address, reason)
    this.exitNotifier.reportExit(thread, addresses, reason)
  }

  // Methods called by threads --------------------------------------------------------------------------

  nextIncarnation(): number {
    return ++this.#lastIncarnation
  }

  startUs(): number {
    const { startUsMin = 1000, startUsMax = 20_000 } = this.options
    return startUsMin + integerBelow(this.random, startUsMax - startUsMin + 1)
  }

  transferEnvelope(envelope: Envelope): Envelope {
    const { body } = envelope
    if (typeof body !== 'object' || body === null) return envelope
    const transferred = this.#transferValue(body)
    return transferred === body ? envelope : { ...envelope, body: transferred }
  }

  /** Returns a value as another thread receives it: copied, frozen or unchanged, depending on the run's mode. */
  #transferValue(value: unknown): unknown {
    if (this.#wireCopy !== undefined) return freezeOrCopy(this.#wireCopy(value))
    if (this.options.messagePassing?.wireCopy === undefined) return freezeOrCopy(value)
    if (this.freezesMessages) deepFreeze(value)
    return value
  }

  onActorStarted(address: string, actor: string, thread: SimThread): void {
    const other = this.#threadsByAddress.get(address)
    if (other !== undefined && other !== thread)
      throw new Error(`${address} was started in ${thread.name} and runs in ${other.name}`)
    this.#threadsByAddress.set(address, thread)
    this.observerFeed?.started(address, actor, thread.name)
  }

  onActorExited(address: string, incarnation: number, thread: SimThread, reason: string): void {
    if (this.#threadsByAddress.get(address) === thread) this.#threadsByAddress.delete(address)
    this.trace.log(this.timeline.nowUs, address, 'ended', { incarnation, reason })
    this.observerFeed?.ended(address, reason)
  }

  spawnInThread(from: SimThread, parent: string, spawn: SpawnEffect, name: string): void {
    const { address, actor, args } = spawn
    const machine = this.machine(machineOf(name))
    const rejectSpawn = (reason: string): void => void machine.kernel.send(downNotice(address, parent, reason))
    if (machineOf(address) !== machine.name) return rejectSpawn(`${name} is not a thread of its machine`)
    if (this.#threadsByAddress.has(address)) return rejectSpawn('runs already')
    const thread = machine.thread(name)
    const token = {}
    this.observerFeed?.spawned(parent, address)
    const transferred = this.#transferValue(args)
    this.#threadsByAddress.set(address, thread)
    thread.pendingStarts.set(address, token)
    const arrive = (): void => {
      if (thread.pendingStarts.get(address) !== token) return
      if (machine.up) return thread.startActor(token, address, actor, transferred, parent)
      thread.pendingStarts.delete(address)
      this.#threadsByAddress.delete(address)
      rejectSpawn('machine down')
    }
    this.network.sendReliably(this.network.link(from, thread), 'stop', arrive, from.departUs())
  }

  portServices(thread: SimThread): SimPortServices {
    const { generation } = thread
    const { timeline } = this
    return {
      random: seededRandom(forkSeed(this.random)),
      world: this,
      machine: thread.machine,
      nowUs: () => timeline.nowUs,
      isAlive: () => thread.generation === generation,
      after: (delayUs, call) => {
        timeline.scheduleCall(timeline.nowUs + Math.max(0, Math.round(delayUs)), () => {
          if (thread.generation === generation) call()
        })
      }
    }
  }
}
