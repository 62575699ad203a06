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
  downNotice,
  type Envelope,
  isPort,
  machineOf,
  ownerOf,
  type SpawnEffect
} from '../actor/index.js'
import { Chain, forkSeed, integerBelow, type Random, seededRandom, unlink } from '../std/index.js'
import { Client } from './client.js'
import { Clock } from './clock.js'
import { detach, freeze } from './detach.js'
import { type DiskOptions, diskDefaults } from './disk.js'
import type { Interceptor } from './interceptor.js'
import { Machine } from './machine.js'
import { Network, type NetworkOptions, networkDefaults } from './network.js'
import { Notices, powerLost } from './notices.js'
import { Observation, type Onlooker } from './onlooker.js'
import type { SimThread } from './thread.js'
import { Timeline } from './timeline.js'
import { type LogListener, Trace } from './trace.js'

/** The services available to a simulated port. They are valid until the port's thread exits. */
export interface PortServices {
  readonly random: Random
  readonly world: World
  readonly machine: Machine
  nowUs(): number
  after(delayUs: number, call: () => void): void
}

/** Creates a simulated port for an actor. `post` sends a message to the port from outside a turn. */
export type PortMaker = (owner: string, post: (type: string, body: unknown) => void, services: PortServices) => AnyActor

/**
 * Controls how message bodies are passed between actors. Each run picks one mode at random. The mode makes no
 * difference unless an actor modifies a message after it was sent.
 */
export interface Handover {
  /**
   * Encodes and decodes a body as the real transport does. If absent, bodies are frozen, and values that cannot be
   * frozen are copied.
   */
  readonly wireCopy?: (body: unknown) => unknown
  /** The fraction of seeds in which all bodies between threads are copied with `wireCopy` and frozen. The default is 0.1. */
  readonly wireCopyShare?: number
  /** The share of seeds in which bodies are frozen. The other seeds pass them unchanged, which is fastest. Default: 0.2. */
  readonly freezeShare?: number
}

export interface WorldOptions {
  readonly seed: number
  readonly handover?: Handover
  /** The port implementations, by kind. A world has no built-in ports. */
  readonly ports?: Readonly<Record<string, PortMaker>>
  readonly network?: Partial<NetworkOptions>
  readonly disk?: Partial<DiskOptions>
  /** The range of time that a thread takes to start. */
  readonly startUsMin?: number
  readonly startUsMax?: number
  readonly clusterStartMs?: number
  /** Receives a record of everything that happens in the world. */
  readonly onlooker?: Onlooker | undefined
}

/** The machine that runs supervisors and clients. It is exempt from faults, and messages to it are never lost. */
export const rootMachine = 'root'

const clusterStartMsDefault = 1_767_225_600_000 // 2026-01-01T00:00:00Z
const advanceStepMs = 1000
// Each turn takes a random amount of virtual time in this range.
const turnUsMin = 2
const turnUsMax = 20

interface Root {
  readonly address: string
  readonly actor: AnyActor
  readonly args: unknown
  readonly thread: string
}

export class World {
  readonly options: WorldOptions
  readonly timeline = new Timeline()
  readonly trace = new Trace()
  readonly network: Network
  readonly cluster: Clock
  readonly machines = new Map<string, Machine>()
  readonly random: Random
  /** Whether message bodies are frozen in this run, so that modifying a sent message throws. */
  readonly freezes: boolean
  readonly observation: Observation | undefined
  readonly touched = new Chain<SimThread>()
  readonly notices = new Notices(this)
  readonly #places = new Map<string, SimThread>()
  readonly #roots = new Map<string, Root>()
  readonly #wireCopy: ((body: unknown) => unknown) | undefined
  readonly #turnRandom: Random
  interceptor: Interceptor | undefined
  clockSettings: ClockSettings = {}
  #lives = 0
  #client: Client | undefined

  constructor(options: WorldOptions) {
    this.options = options
    this.random = seededRandom(options.seed)
    this.cluster = new Clock(options.clusterStartMs ?? clusterStartMsDefault)
    this.observation = options.onlooker === undefined ? undefined : new Observation(options.onlooker, this)
    const network = { ...networkDefaults, ...options.network }
    const around = { lives: this.lives.bind(this), lost: this.observation?.lost, leaves: options.onlooker?.leaves }
    this.network = new Network(network, seededRandom(forkSeed(this.random)), this.timeline, this.trace, rootMachine, around)
    this.#turnRandom = seededRandom(forkSeed(this.random))
    const { wireCopy, wireCopyShare = 0.1, freezeShare = 0.2 } = options.handover ?? {}
    const chance = this.random()
    this.#wireCopy = chance < wireCopyShare ? wireCopy : undefined
    this.freezes = wireCopy === undefined || chance < wireCopyShare + freezeShare
  }

  // Time -----------------------------------------------------------------------------------------------

  /** Milliseconds of virtual time so far. */
  get nowMs(): number {
    return this.timeline.nowUs / 1000
  }

  /** Runs the simulation until virtual time reaches `untilMs`. */
  run(untilMs: number): void {
    const untilUs = Math.round(untilMs * 1000)
    this.#step()
    while (this.timeline.nextUs <= untilUs) this.#instant()
    if (this.timeline.nowUs < untilUs) this.timeline.nowUs = untilUs
  }

  /** Runs until the predicate is true, checking it after every instant. Returns false if virtual time reaches `limitMs` first. */
  runUntil(predicate: () => boolean, limitMs: number): boolean {
    const limitUs = Math.round(limitMs * 1000)
    this.#step()
    while (!predicate()) {
      if (this.timeline.nextUs > limitUs) {
        this.timeline.nowUs = Math.max(this.timeline.nowUs, limitUs)
        return predicate()
      }
      this.#instant()
    }
    return true
  }

  /** Schedules a callback at a virtual time, or at the current time if that has passed. */
  at(ms: number, call: () => void): void {
    this.timeline.call(Math.round(ms * 1000), call)
  }

  #instant(): void {
    const { timeline } = this
    const nowUs = timeline.nextUs
    do {
      const event = timeline.next()
      if (event.link !== undefined) event.link.to.arrived(event)
      else event.call?.()
    } while (timeline.nextUs === nowUs)
    this.#step()
  }

  #step(): void {
    for (let thread = this.touched.take(); thread !== undefined; ) {
      const following = unlink(thread)
      thread.touched = false
      thread.step()
      thread = following
    }
  }

  scaleCluster(factor: number): void {
    this.cluster.run(factor, this.timeline.nowUs)
    this.clocksChanged()
    this.observation?.clock()
  }

  /** Advances the cluster clock in steps, so that the timers that become due fire in the right order. */
  advanceCluster(byMs: number): void {
    if (byMs <= 0) return
    this.cluster.jump(Math.min(byMs, advanceStepMs))
    this.clocksChanged()
    this.observation?.clock()
    if (byMs > advanceStepMs) this.timeline.call(this.timeline.nowUs + 1000, () => this.advanceCluster(byMs - advanceStepMs))
  }

  /**
   * Sets the clock faults of the given machines and clears all others. They add to the changes that a nemesis makes to
   * `Machine.real` and `Machine.wall`.
   */
  setClocks(conditions: Readonly<Record<string, ClockCondition>>): void {
    this.clockSettings = clockSettingsOf(conditions, this.clockSettings, this.cluster.at(this.timeline.nowUs))
    for (const { threads } of this.machines.values())
      for (const { dispatcher } of threads.values()) dispatcher?.clocks.set(this.clockSettings)
    this.clocksChanged()
  }

  clocksChanged(): void {
    for (const machine of this.machines.values()) for (const thread of machine.threads.values()) thread.clocksChanged()
  }

  // Machines and actors --------------------------------------------------------------------------------

  machine(name: string): Machine {
    let machine = this.machines.get(name)
    if (machine === undefined) {
      const disk = { ...diskDefaults, ...this.options.disk }
      machine = new Machine(this, name, seededRandom(forkSeed(this.random)), this.cluster, disk, name === rootMachine)
      this.machines.set(name, machine)
    }
    return machine
  }

  machineNamed(name: string): Machine | undefined {
    return this.machines.get(name)
  }

  /** Starts an actor without a parent. It is started again when its thread or machine is restarted. */
  start(address: string, actor: AnyActor, args?: unknown, thread: string = address): void {
    if (this.#places.has(address)) throw new Error(`${address} runs already`)
    const root = { address, actor, args, thread }
    this.#roots.set(address, root)
    this.#startRoot(root)
  }

  /** Restarts the matching top-level actors (those started with `start`) that are not running. */
  restart(where: (root: { readonly address: string; readonly thread: string }) => boolean): void {
    for (const root of this.#roots.values()) {
      if (where(root) && !this.#places.has(root.address) && this.machine(machineOf(root.thread)).up) this.#startRoot(root)
    }
  }

  #startRoot({ address, actor, args, thread: name }: Root): void {
    const thread = this.machine(machineOf(name)).thread(name)
    const token = {}
    this.#places.set(address, thread)
    thread.expected.set(address, token)
    thread.host(token, address, actor, args, undefined)
  }

  lives(address: string): boolean {
    return this.#places.has(address)
  }

  /** Returns the thread in which an actor is running or about to start. For a port, this is the owner's thread. */
  place(address: string): SimThread | undefined {
    const thread = this.#places.get(address)
    return thread === undefined && isPort(address) ? this.#places.get(ownerOf(address)) : thread
  }

  addresses(): IterableIterator<string> {
    return this.#places.keys()
  }

  stop(address: string, reason: string): void {
    const thread = this.#places.get(address)
    thread?.job(() => thread.dispatcher?.stop(address, reason))
  }

  /** The default client for sending messages from outside the cluster. Faults do not affect it. */
  get client(): Client {
    this.#client ??= this.newClient(`${rootMachine}/client`)
    return this.#client
  }

  newClient(address: string, thread?: string): Client {
    return new Client(this, address, thread)
  }

  count(event: string): number {
    return this.trace.count(event)
  }

  onLog(listener: LogListener): void {
    this.trace.listen(listener)
  }

  // Crashes and restarts -------------------------------------------------------------------------------

  killActor(address: string, reason = 'killed'): void {
    const thread = this.#places.get(address)
    if (thread === undefined) return
    if (thread.dispatcher?.kill(address, reason) === true) thread.job(() => {})
  }

  killThread(name: string, reason = 'killed'): void {
    const thread = this.machine(machineOf(name)).threads.get(name)
    if (thread === undefined) return
    const addresses = thread.kill()
    const { disk } = thread.machine
    for (const address of addresses)
      if (reason === powerLost) disk.volume(address).crash(true, false)
      else disk.abandon(address)
    this.#lost(thread, addresses, reason)
  }

  killMachine(name: string, power: boolean, reason = power ? powerLost : 'machine crashed'): void {
    const machine = this.machine(name)
    machine.up = false
    machine.disk.crash(power)
    const died = [...machine.threads.values()].map(thread => [thread, thread.kill()] as const)
    for (const [thread, addresses] of died) this.#lost(thread, addresses, reason)
  }

  restartMachine(name: string): void {
    const machine = this.machine(name)
    if (machine.up) return
    machine.up = true
    this.notices.powered(name)
    this.restart(root => machineOf(root.thread) === name)
  }

  #lost(thread: SimThread, addresses: readonly string[], reason: string): void {
    for (const address of addresses) if (this.#places.get(address) === thread) this.#places.delete(address)
    for (const address of addresses) this.observation?.ended(address, reason)
    this.notices.ended(thread, addresses, reason)
  }

  // Methods called by threads --------------------------------------------------------------------------

  newLife(): number {
    return ++this.#lives
  }

  startUs(): number {
    const { startUsMin = 1000, startUsMax = 20_000 } = this.options
    return startUsMin + integerBelow(this.random, startUsMax - startUsMin + 1)
  }

  turnUs(): number {
    return turnUsMin + integerBelow(this.#turnRandom, turnUsMax - turnUsMin + 1)
  }

  onWire(envelope: Envelope): Envelope {
    const { body } = envelope
    if (typeof body !== 'object' || body === null) return envelope
    const own = this.#leaving(body)
    return own === body ? envelope : { ...envelope, body: own }
  }

  /** Returns a value as another thread receives it: copied, frozen or unchanged, depending on the run's mode. */
  #leaving(value: unknown): unknown {
    if (this.#wireCopy !== undefined) return detach(this.#wireCopy(value))
    if (this.options.handover?.wireCopy === undefined) return detach(value)
    if (this.freezes) freeze(value)
    return value
  }

  begun(address: string, actor: string, thread: SimThread): void {
    const other = this.#places.get(address)
    if (other !== undefined && other !== thread) throw new Error(`${address} was started in ${thread.name} and runs in ${other.name}`)
    this.#places.set(address, thread)
    this.observation?.started(address, actor, thread.name)
  }

  ended(address: string, life: number, thread: SimThread, reason: string): void {
    if (this.#places.get(address) === thread) this.#places.delete(address)
    this.trace.log(this.timeline.nowUs, address, 'ended', { life, reason })
    this.observation?.ended(address, reason)
  }

  spawned(from: SimThread, parent: string, spawn: SpawnEffect, name: string): void {
    const { address, actor, args } = spawn
    const machine = this.machine(machineOf(name))
    const refuse = (reason: string): void => void machine.kernel.send(downNotice(address, parent, reason))
    if (machineOf(address) !== machine.name) return refuse(`${name} is not a thread of its machine`)
    if (this.#places.has(address)) return refuse('runs already')
    const thread = machine.thread(name)
    const token = {}
    this.observation?.spawned(parent, address)
    const own = this.#leaving(args)
    this.#places.set(address, thread)
    thread.expected.set(address, token)
    const arrive = (): void => {
      if (thread.expected.get(address) !== token) return
      if (machine.up) return thread.host(token, address, actor, own, parent)
      thread.expected.delete(address)
      this.#places.delete(address)
      refuse('machine down')
    }
    this.network.convey(this.network.link(from, thread), arrive, from.departUs())
  }

  services(thread: SimThread): PortServices {
    const { generation } = thread
    const { timeline } = this
    return {
      random: seededRandom(forkSeed(this.random)),
      world: this,
      machine: thread.machine,
      nowUs: () => timeline.nowUs,
      after: (delayUs, call) => {
        timeline.call(timeline.nowUs + Math.max(0, Math.round(delayUs)), () => {
          if (thread.generation === generation) call()
        })
      }
    }
  }
}
