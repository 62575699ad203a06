// A dispatcher runs the actors of one real or simulated thread. It schedules their turns, and manages their mailboxes,
// monitors, children and exits.
//
// Both hosts run this code. They differ only in their implementation of `DispatcherHost`, which sends envelopes to
// other threads, makes bytes durable, starts threads and provides the time. The host calls `deliver` for each incoming
// envelope, then `drain`, and then `settle` at the end of a batch. It calls `fireDueTimers` when the time returned by
// `dueMs` is reached.
//
// Guarantees:
// - Envelopes from one sender to one receiver are handled in the order in which they were sent.
// - Only one turn runs at a time.
// - The notification of an actor's exit arrives after all messages that the actor sent.

import { Cell } from './actor-cell.js'
import type { Clock } from './actor-definition.js'
import {
  type ActorMetrics,
  createPort,
  type DispatcherCounters,
  type DispatcherHost,
  type TurnTrigger
} from './dispatcher-host.js'
import { ActorEntry, ActorQueue, type ActorQueueNode, WakeupQueue } from './dispatcher-state-per-actor.js'
import { type AnyActor, downNotice, type Effect, type Envelope, isPort, type SpawnEffect } from './envelope.js'
import { EnvelopeRouter, type RouterOwner } from './envelope-router.js'
import { exitNotifications } from './exit-notifications.js'
import { ActivityInspector } from './idle-detection.js'
import { type ActorInspection, inspectActor } from './inspection.js'
import { MachineClocks } from './machine-clock.js'
import { type ActorScrape, scrapeActors } from './scrape.js'

const turnsPerSlice = 64 // An actor yields to the next actor of the thread after this many turns.
// After this many rounds, `settle` returns so that messages from other threads can be handled.
const settleRoundsMax = 16
const firingsPerWakeMax = 1024
const isRunnable = ({ entry }: ActorQueueNode): boolean => !entry.isSuspended
const settle = (cell: Cell): void => cell.settle()

export class Dispatcher implements RouterOwner {
  readonly counters: DispatcherCounters
  readonly clocks: MachineClocks
  readonly activities: ActivityInspector
  readonly #router: EnvelopeRouter
  readonly #actors: Map<string, ActorEntry>
  readonly #runQueue = new ActorQueue()
  readonly #settleQueue = new ActorQueue()
  readonly #wakeups = new WakeupQueue()
  readonly #host: DispatcherHost
  readonly #countExpired = (): void => void this.counters.expired++

  constructor(host: DispatcherHost) {
    this.#host = host
    this.#router = new EnvelopeRouter(this, host)
    this.#actors = this.#router.actorEntries
    this.counters = this.#router.counters
    this.clocks = new MachineClocks(host, this.#actors, this.#wakeups)
    this.activities = new ActivityInspector(host, this.#actors, (entry, body) => this.#runTurn(entry, body, 'timer'))
  }

  get size(): number {
    return this.#actors.size
  }

  /** Whether `drain` or `settle` has a turn to run. */
  get runnable(): boolean {
    return !this.#runQueue.isEmpty || this.#settleQueue.some(isRunnable)
  }

  addresses(): IterableIterator<string> {
    return this.#actors.keys()
  }

  isRunning(address: string): boolean {
    return this.#actors.has(address)
  }

  /** Returns when the next timer on the given clock is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return this.#wakeups.dueMs(clock)
  }

  /**
   * Starts an actor and runs its first turn. Returns the exit reason if the actor exited in that turn, or undefined if
   * it is running.
   */
  start(address: string, actor: AnyActor, args: unknown, parent: string | undefined): string | undefined {
    if (this.#actors.has(address)) throw new Error(`${address} runs already`)
    const host = this.#host
    const cell = new Cell(address, actor, host.nextIncarnation(), host, host.random(address))
    const parentEntry = parent === undefined ? undefined : this.#actors.get(parent)
    cell.network = host
    cell.keepsHistory = host.record !== undefined
    cell.keepsRealTime = (isPort(address) ? parentEntry?.cell.actor : actor)?.keepsRealTime === true
    this.clocks.attach(cell)
    const entry = new ActorEntry(cell, parent, parentEntry?.cell.incarnation ?? 0)
    this.#actors.set(address, entry)
    parentEntry?.children.add(address)
    if (!isPort(address)) host.onActorStarted?.(address, actor.name, parent)
    this.#runTurn(entry, () => cell.start(args), 'start', parentEntry?.cell.waits.cause)
    return entry.exitReason
  }

  /**
   * Puts an envelope in the recipient's mailbox for `drain` to handle. Returns false if it was rejected, after
   * notifying a sender that waits.
   */
  deliver(envelope: Envelope): boolean {
    return this.#router.deliver(envelope)
  }

  /** Called by the host when it cannot deliver an envelope. The sender is notified if it is waiting for a reply. */
  handleUndeliverable(envelope: Envelope, code: 'unreachable' | 'overloaded', detail: string): void {
    this.#router.handleUndeliverable(envelope, code, detail)
  }

  /**
   * Called when actors have died with their thread, or their thread has become unreachable. Requests in flight fail
   * indefinitely, even after an orderly exit, because the network may have lost their replies.
   */
  handleActorsLost(addresses: readonly string[], reason: string): void {
    this.#router.handleActorsLost(addresses, reason)
  }

  /**
   * Called when an envelope cannot be serialized for another thread. This is treated as a failure of the turn that sent
   * it.
   */
  handleUnsendable(envelope: Envelope, detail: string): void {
    const { kind, from, to, type } = envelope
    if (kind === 'answer' || kind === 'items' || kind === 'end' || kind === 'failure')
      this.#router.route({
        ...envelope,
        kind: 'failure',
        body: { code: 'internal', definite: false, detail },
        count: 0
      })
    const entry = this.#actors.get(from)
    if (entry === undefined) return
    const error = new Error(`cannot send ${type || `an ${kind}`} to ${to}: ${detail}`)
    if (entry.cell.actor.guarded === undefined) return this.#handleCrash(entry, error)
    this.#host.log(from, 'guarded actor sent what cannot be sent', { to, type, detail })
    entry.cell.guardedThrows++
    if (kind === 'ask' || kind === 'open') this.#router.handleUndeliverable(envelope, 'unsendable', error.message)
    else if (kind === 'items')
      this.#router.deliver({ ...envelope, kind: 'cancel', from: to, to: from, type: '', body: undefined, count: 0 })
  }

  /** Handles messages until the mailboxes are empty or `budget` turns have run. Returns true if no work remains. */
  drain(budget: number = Number.POSITIVE_INFINITY): boolean {
    let turnsLeft = budget
    while (!this.#runQueue.isEmpty && turnsLeft > 0) {
      for (let node = this.#runQueue.takeAll(); node !== undefined;) {
        const { entry } = node
        node = node.dequeue()
        turnsLeft -= this.#runSlice(entry)
      }
    }
    return this.#runQueue.isEmpty
  }

  /**
   * Ends a batch by calling the `settled` hook once for each actor that has had a turn. Messages that these hooks send
   * within the thread are handled too, up to the budget. Returns true if no runnable work remains.
   */
  settle(budget: number = Number.POSITIVE_INFINITY): boolean {
    for (let round = 0; !this.#settleQueue.isEmpty; round++) {
      if (round === settleRoundsMax) return false
      for (let node = this.#settleQueue.takeAll(); node !== undefined;) {
        const { entry } = node
        node = node.dequeue()
        if (entry.isSuspended && !entry.hasExited) this.#settleQueue.enqueue(entry.settleQueueNode)
        else this.#runTurn(entry, settle, 'settled')
      }
      if (!this.drain(budget)) return false
      if (!this.#settleQueue.some(isRunnable)) break
    }
    return this.#runQueue.isEmpty
  }

  /** Fires the timers that are due by `byMs`, earliest first, up to `firingsPerWakeMax` of them. */
  fireDueTimers(clock: Clock, byMs: number): void {
    for (let fired = 0; fired < firingsPerWakeMax; fired++) {
      const entry = this.#wakeups.firstDue(clock, byMs)
      if (entry === undefined) return
      this.#runTurn(entry, () => void entry.cell.fireDueTimer(clock, byMs), 'timer', entry.cell.waits.dueCause(clock))
    }
  }

  /** Called by the host when an asynchronous save of the given incarnation has become durable or has failed. */
  completeSave(address: string, incarnation: number, error?: string): void {
    const entry = this.#actors.get(address)
    if (entry === undefined || entry.cell.incarnation !== incarnation || entry.blockedEffects === undefined) return
    const remainingEffects = entry.blockedEffects
    if (error !== undefined) return this.#terminate(entry, `save failed: ${error}`)
    entry.cell.meter?.saveEnded?.()
    entry.cell.lastSaveWaitMs = entry.cell.clocks.nowMs() - entry.cell.saveStartedMs
    entry.blockedEffects = undefined
    this.#performEffects(entry, remainingEffects)
    if (!entry.hasExited && entry.blockedEffects === undefined) this.#resume(entry)
  }

  stop(address: string, reason: string): void {
    const entry = this.#actors.get(address)
    if (entry === undefined) return
    if (entry.paused) this.setPaused(address, false)
    this.deliver({
      kind: 'stop',
      from: '',
      to: address,
      incarnation: 0,
      id: 0,
      type: '',
      body: reason,
      count: 0,
      stamp: 0
    })
  }

  /** Terminates an actor immediately, without running any more of its code. Returns false if there is no such actor. */
  kill(address: string, reason: string): boolean {
    const entry = this.#actors.get(address)
    if (entry !== undefined) this.#terminate(entry, reason)
    return entry !== undefined
  }

  /**
   * Pauses or resumes the message handling and timers of an actor and its ports. Returns false if there is no such
   * actor.
   */
  setPaused(address: string, isPaused: boolean): boolean {
    const entry = this.#actors.get(address)
    if (entry === undefined) return false
    if (isPaused && !entry.paused && entry.cell.actor.pausing !== undefined)
      this.#runTurn(entry, cell => cell.announcePause(), 'timer')
    entry.paused = isPaused
    if (!isPaused) this.#resume(entry)
    for (const child of entry.children) if (isPort(child)) this.setPaused(child, isPaused)
    return true
  }

  stateOf(address: string): unknown {
    return this.#actors.get(address)?.cell.state
  }

  metrics(): ActorMetrics[] {
    return [...this.#actors.values()].map(entry => entry.metrics)
  }

  scrape(names: readonly string[]): ActorScrape[] {
    return scrapeActors(this.#actors.values(), names)
  }

  /** Returns what an actor is doing, or undefined if there is no such actor. Call this only between turns. */
  inspect(address: string, object?: string): ActorInspection | undefined {
    const entry = this.#actors.get(address)
    return entry && inspectActor(entry, { monotonic: this.#host.nowMs(), cluster: this.#host.clusterMs() }, object)
  }

  // Turns -------------------------------------------------------------------------------------------

  enqueue(entry: ActorEntry): void {
    if (!entry.isSuspended) this.#runQueue.enqueue(entry.runQueueNode)
  }

  #resume(entry: ActorEntry): void {
    this.#wakeups.update(entry)
    if (entry.mailbox.size > 0) this.enqueue(entry)
  }

  #runSlice(entry: ActorEntry): number {
    const host = this.#host
    const startMs = host.nowMs()
    let turns = 0
    while (turns < turnsPerSlice && !entry.hasExited && !entry.isSuspended) {
      host.beforeTurn()
      const envelope = entry.mailbox.shift(startMs, this.#countExpired)
      if (envelope === undefined) break
      turns++
      host.trace?.(envelope)
      host.tracer?.handled(envelope)
      if (envelope.kind === 'stop') this.#handleStop(entry, envelope.body as string)
      else this.#receive(entry, envelope)
    }
    entry.busyMs += host.nowMs() - startMs
    if (!entry.hasExited && entry.mailbox.size > 0) this.enqueue(entry)
    return turns
  }

  // This is the hot path, so it runs the turn without allocating the closure that `#runTurn` needs.
  #receive(entry: ActorEntry, envelope: Envelope): void {
    entry.turns++
    const { cell } = entry
    try {
      cell.receive(envelope)
    } catch (error) {
      return this.#handleCrash(entry, error)
    }
    this.#finishTurn(entry, true)
  }

  #runTurn(entry: ActorEntry, body: (cell: Cell) => void, trigger: TurnTrigger, cause = 0): void {
    if (entry.hasExited) return
    entry.turns++
    this.#host.tracer?.turnStarted(entry.cell.address, trigger, cause)
    try {
      body(entry.cell)
    } catch (error) {
      return this.#handleCrash(entry, error)
    }
    this.#finishTurn(entry, trigger !== 'settled')
  }

  #finishTurn(entry: ActorEntry, needsSettle: boolean): void {
    const { effects } = entry.cell
    if (effects.length > 0) {
      if (effects.length === 1) this.#performEffect(entry, effects.pop() as Effect, undefined, 0)
      else this.#performEffects(entry, effects.splice(0))
    }
    if (entry.hasExited) return
    if (needsSettle && entry.cell.actor.settled !== undefined) this.#settleQueue.enqueue(entry.settleQueueNode)
    this.#wakeups.update(entry)
  }

  // Effects -----------------------------------------------------------------------------------------

  #performEffects(entry: ActorEntry, effects: Effect[]): void {
    for (let i = 0; i < effects.length; i++) {
      if (!this.#performEffect(entry, effects[i] as Effect, effects, i)) return
    }
  }

  /** Returns false if the remaining effects must wait for a save, or if the actor has exited. */
  #performEffect(entry: ActorEntry, effect: Effect, effects: Effect[] | undefined, index: number): boolean {
    switch (effect.kind) {
      case 'save':
        return this.#save(entry, effect, effects?.slice(index + 1) ?? [])
      case 'spawn':
        this.#spawn(entry, effect)
        return true
      case 'exit':
        // Move the exit behind the turn's other effects. They must all be performed, and may include a reply.
        if (effects?.slice(index + 1).some(later => later.kind !== 'exit')) {
          effects.push(effect)
          return true
        }
        this.#terminate(entry, effect.reason)
        return false
      case 'show':
        entry.cell.facts = effect.facts
        this.#host.onFactsPublished?.(entry.cell.address, effect.facts)
        return true
      case 'record':
        this.#host.record?.(entry.cell.address, effect.entry, effect.tier)
        return true
      case 'log':
        this.#host.log(entry.cell.address, effect.event, effect.fields)
        return true
      case 'monitor':
      case 'demonitor':
        this.#monitor(entry, effect)
        return true
      default:
        entry.cell.meter?.sent?.(effect)
        this.#router.route(effect)
        return true
    }
  }

  openPort(envelope: Envelope, owner: string): void {
    let incarnation = 0
    const post = (type: string, body: unknown): void => {
      if (this.#actors.get(envelope.to)?.cell.incarnation !== incarnation) return
      this.deliver({
        kind: 'tell',
        from: envelope.to,
        to: envelope.to,
        incarnation: 0,
        id: 0,
        type,
        body,
        count: 0,
        stamp: 0
      })
      this.#host.scheduleDrain()
    }
    const port = createPort(this.#host, envelope.to, owner, post)
    if (typeof port === 'string') return void this.#router.handleUndeliverable(envelope, 'unreachable', port)
    this.start(envelope.to, port, undefined, owner)
    incarnation = this.#actors.get(envelope.to)?.cell.incarnation ?? 0
    this.deliver(envelope)
  }

  #save(entry: ActorEntry, { bytes, segment }: Effect & { kind: 'save' }, remainingEffects: Effect[]): boolean {
    const { address, incarnation, meter, clocks } = entry.cell
    entry.cell.saveStartedMs = clocks.nowMs()
    entry.cell.lastSaveWaitMs = 0
    try {
      meter?.saveStarted?.()
      if (this.#host.save(address, incarnation, bytes, segment)) {
        meter?.saveEnded?.()
        return true
      }
      entry.blockedEffects = remainingEffects
    } catch (error) {
      entry.blockedEffects = remainingEffects
      this.#terminate(entry, `save failed: ${error instanceof Error ? error.message : String(error)}`)
    }
    return false
  }

  #spawn(entry: ActorEntry, spawn: SpawnEffect): void {
    const { address } = entry.cell
    const isAlreadyChild = entry.children.has(spawn.address)
    entry.children.add(spawn.address)
    if (isAlreadyChild) {
      this.deliver(downNotice(spawn.address, address, 'runs already'))
      // Delivering the notification removed the child, but the running actor is still a child.
      entry.children.add(spawn.address)
      return
    }
    if (spawn.thread !== undefined) return this.#host.spawn(address, spawn, spawn.thread)
    if (this.#actors.has(spawn.address)) return void this.deliver(downNotice(spawn.address, address, 'runs already'))
    this.start(spawn.address, spawn.actor, spawn.args, address)
  }

  #monitor(entry: ActorEntry, envelope: Envelope): void {
    if (envelope.kind === 'monitor') entry.monitoring.add(envelope.to)
    else entry.monitoring.delete(envelope.to)
    this.#router.route(envelope)
  }

  // Actor exits -------------------------------------------------------------------------------------

  #handleCrash(entry: ActorEntry, error: unknown): void {
    this.counters.failures++
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#host.log(entry.cell.address, 'failed', { detail })
    this.#terminate(entry, `failed: ${error instanceof Error ? error.message : String(error)}`)
  }

  #handleStop(entry: ActorEntry, reason: string): void {
    try {
      entry.cell.stop(reason)
    } catch (error) {
      return this.#handleCrash(entry, error)
    }
    entry.cell.effects.push({ kind: 'exit', reason })
    this.#finishTurn(entry, false)
  }

  // Stops a port synchronously and runs its `stopping` hook, so that its resources are released before the owner
  // restarts.
  #closePort(address: string, reason: string): void {
    const port = this.#actors.get(address)
    if (port === undefined) return
    try {
      port.cell.stop(reason)
      this.#finishTurn(port, false)
    } catch (error) {
      this.#host.log(address, 'failed', { detail: String(error) })
    }
    this.#terminate(port, reason)
  }

  #terminate(entry: ActorEntry, reason: string): void {
    if (entry.hasExited) return
    entry.exitReason = reason
    const { cell } = entry
    this.#actors.delete(cell.address)
    this.#wakeups.remove(entry)
    for (const child of entry.children) if (isPort(child)) this.#closePort(child, reason)
    for (const envelope of exitNotifications(entry, reason)) this.#router.route(envelope)
    if (entry.parent !== undefined && !entry.monitoredBy.has(entry.parent))
      this.#notifyParent(entry, entry.parent, reason)
    this.#host.onActorExited(cell.address, cell.incarnation, reason)
  }

  #notifyParent({ cell, parentIncarnation: incarnation }: ActorEntry, parent: string, reason: string): void {
    // If a port exits along with its owner, send no notification, because the owner's next incarnation must not receive
    // it.
    if (isPort(cell.address) && !this.#actors.has(parent)) return
    this.#router.route({ ...downNotice(cell.address, parent, reason), incarnation })
  }
}
