// A dispatcher runs the actors of one real or simulated thread. It schedules their turns, and manages their mailboxes,
// monitors, children and exits.
//
// Both hosts run this code. They differ only in their implementation of `Shell`, which sends envelopes to other
// threads, makes bytes durable, starts threads and provides the time. The host calls `deliver` for each incoming
// envelope, then `drain`, and then `settle` at the end of a batch. It calls `wake` when the time returned by `dueMs` is
// reached.
//
// Guarantees:
// - Envelopes from one sender to one receiver are handled in the order in which they were sent.
// - Only one turn runs at a time.
// - The notification of an actor's exit arrives after all messages that the actor sent.

import { Activities } from './activity.js'
import { Cell } from './cell.js'
import type { Clock } from './contract.js'
import { type AnyActor, downNotice, type Effect, type Envelope, isPort, type SpawnEffect } from './envelope.js'
import { farewell } from './farewell.js'
import { MachineClocks } from './machine-clock.js'
import { Alarms, Line, Member, type Place } from './member.js'
import { Post, type Recipients } from './post.js'
import { type ActorMetrics, type Counters, type Occasion, portAt, type Shell } from './shell.js'

const turnsPerSlice = 64 // An actor yields to the next actor of the thread after this many turns.
const settleRoundsMax = 16 // After this many rounds, `settle` returns so that messages from other threads can be handled.
const firingsPerWakeMax = 1024
const isFree = ({ member }: Place): boolean => !member.held
const settle = (cell: Cell): void => cell.settle()

export class Dispatcher implements Recipients {
  readonly counters: Counters
  readonly clocks: MachineClocks
  readonly activities: Activities
  readonly #post: Post
  readonly #members: Map<string, Member>
  readonly #queue = new Line()
  readonly #unsettled = new Line()
  readonly #alarms = new Alarms()
  readonly #shell: Shell
  readonly #expired = (): void => void this.counters.expired++

  constructor(shell: Shell) {
    this.#shell = shell
    this.#post = new Post(this, shell)
    this.#members = this.#post.members
    this.counters = this.#post.counters
    this.clocks = new MachineClocks(shell, this.#members, this.#alarms)
    this.activities = new Activities(shell, this.#members, (member, body) => this.#turn(member, body, 'timer'))
  }

  get size(): number {
    return this.#members.size
  }

  /** Whether `drain` or `settle` has a turn to run. */
  get runnable(): boolean {
    return !this.#queue.isEmpty || this.#unsettled.some(isFree)
  }

  addresses(): IterableIterator<string> {
    return this.#members.keys()
  }

  lives(address: string): boolean {
    return this.#members.has(address)
  }

  /** Returns when the next timer on the given clock is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return this.#alarms.dueMs(clock)
  }

  /**
   * Starts an actor and runs its first turn. Returns the exit reason if the actor exited in that turn, or undefined if
   * it is running.
   */
  start(address: string, actor: AnyActor, args: unknown, parent: string | undefined): string | undefined {
    if (this.#members.has(address)) throw new Error(`${address} runs already`)
    const shell = this.#shell
    const cell = this.clocks.adopt(new Cell(address, actor, shell.newLife(), shell, shell.random(address)))
    const home = parent === undefined ? undefined : this.#members.get(parent)
    const member = new Member(cell, parent, home?.cell.life ?? 0)
    this.#members.set(address, member)
    home?.children.add(address)
    if (!isPort(address)) shell.started?.(address, actor.name, parent)
    this.#turn(member, () => cell.start(args), 'start', home?.cell.waits.cause)
    return member.over
  }

  /**
   * Puts an envelope in the recipient's mailbox for `drain` to handle. Returns false if it was rejected, after
   * notifying a sender that waits.
   */
  deliver(envelope: Envelope): boolean {
    return this.#post.deliver(envelope)
  }

  /** Called by the host when it cannot deliver an envelope. The sender is notified if it is waiting for a reply. */
  undeliverable(envelope: Envelope, code: 'unreachable' | 'overloaded', detail: string): void {
    this.#post.undeliverable(envelope, code, detail)
  }

  /**
   * Called when actors have died with their thread, or their thread has become unreachable. `unhandled` means that they
   * never started to handle the requests in flight, so those fail definitely.
   */
  lost(addresses: readonly string[], reason: string, unhandled = false): void {
    this.#post.lost(addresses, reason, unhandled)
  }

  /** Called when an envelope cannot be serialized for another thread. This is treated as a failure of the turn that sent it. */
  unsendable(envelope: Envelope, detail: string): void {
    const { kind, from, to, type } = envelope
    if (kind === 'answer' || kind === 'items' || kind === 'end' || kind === 'failure')
      this.#post.route({ ...envelope, kind: 'failure', body: { code: 'internal', definite: false, detail }, count: 0 })
    const member = this.#members.get(from)
    if (member === undefined) return
    const error = new Error(`cannot send ${type || `an ${kind}`} to ${to}: ${detail}`)
    if (member.cell.actor.guarded === undefined) return this.#failed(member, error)
    this.#shell.log(from, 'guarded actor sent what cannot be sent', { to, type, detail })
    member.cell.guardedThrows++
    if (kind === 'ask' || kind === 'open') this.#post.undeliverable(envelope, 'unsendable', error.message)
    else if (kind === 'items') this.#post.deliver({ ...envelope, kind: 'cancel', from: to, to: from, type: '', body: undefined, count: 0 })
  }

  /** Handles messages until the mailboxes are empty or `budget` turns have run. Returns true if no work remains. */
  drain(budget: number = Number.POSITIVE_INFINITY): boolean {
    let left = budget
    while (!this.#queue.isEmpty && left > 0) {
      for (let place = this.#queue.take(); place !== undefined; ) {
        const { member } = place
        place = place.leave()
        left -= this.#slice(member)
      }
    }
    return this.#queue.isEmpty
  }

  /**
   * Ends a batch by calling the `settled` hook once for each actor that has had a turn. Messages that these hooks send
   * within the thread are handled too, up to the budget. Returns true if no runnable work remains.
   */
  settle(budget: number = Number.POSITIVE_INFINITY): boolean {
    for (let round = 0; !this.#unsettled.isEmpty; round++) {
      if (round === settleRoundsMax) return false
      for (let place = this.#unsettled.take(); place !== undefined; ) {
        const { member } = place
        place = place.leave()
        if (member.held && !member.gone) this.#unsettled.enter(member.unsettled)
        else this.#turn(member, settle, 'settled')
      }
      if (!this.drain(budget)) return false
      if (!this.#unsettled.some(isFree)) break
    }
    return this.#queue.isEmpty
  }

  /** Fires the timers that are due by `byMs`, earliest first. */
  wake(clock: Clock, byMs: number): void {
    for (let fired = 0; fired < firingsPerWakeMax; fired++) {
      const member = this.#alarms.due(clock, byMs)
      if (member === undefined) return
      this.#turn(member, () => void member.cell.wake(clock, byMs), 'timer', member.cell.waits.dueCause(clock))
    }
  }

  /** Called by the host when an asynchronous save of the given incarnation has become durable or has failed. */
  saved(address: string, life: number, error?: string): void {
    const member = this.#members.get(address)
    if (member === undefined || member.cell.life !== life || member.blocked === undefined) return
    const rest = member.blocked
    if (error !== undefined) return this.#end(member, `save failed: ${error}`)
    member.blocked = undefined
    this.#perform(member, rest)
    if (!member.gone && member.blocked === undefined) this.#continue(member)
  }

  stop(address: string, reason: string): void {
    const member = this.#members.get(address)
    if (member === undefined) return
    if (member.paused) this.setPaused(address, false)
    this.deliver({ kind: 'stop', from: '', to: address, life: 0, id: 0, type: '', body: reason, count: 0, stamp: 0 })
  }

  /** Terminates an actor immediately, without running any more of its code. Returns false if there is no such actor. */
  kill(address: string, reason: string): boolean {
    const member = this.#members.get(address)
    if (member !== undefined) this.#end(member, reason)
    return member !== undefined
  }

  /** Pauses or resumes the message handling and timers of an actor and its ports. Returns false if there is no such actor. */
  setPaused(address: string, isPaused: boolean): boolean {
    const member = this.#members.get(address)
    if (member === undefined) return false
    member.paused = isPaused
    if (!isPaused) this.#continue(member)
    for (const child of member.children) if (isPort(child)) this.setPaused(child, isPaused)
    return true
  }

  metrics(): ActorMetrics[] {
    return [...this.#members.values()].map(member => member.metrics)
  }

  // Turns -------------------------------------------------------------------------------------------

  enqueue(member: Member): void {
    if (!member.held) this.#queue.enter(member.queued)
  }

  #continue(member: Member): void {
    this.#alarms.update(member)
    if (member.mailbox.size > 0) this.enqueue(member)
  }

  #slice(member: Member): number {
    const shell = this.#shell
    const startMs = shell.nowMs()
    let turns = 0
    while (turns < turnsPerSlice && !member.gone && !member.held) {
      shell.beforeTurn()
      const envelope = member.mailbox.shift(startMs, this.#expired)
      if (envelope === undefined) break
      turns++
      shell.trace?.(envelope)
      shell.tracer?.handled(envelope)
      if (envelope.kind === 'stop') this.#stopped(member, envelope.body as string)
      else this.#receive(member, envelope)
    }
    member.busyMs += shell.nowMs() - startMs
    if (!member.gone && member.mailbox.size > 0) this.enqueue(member)
    return turns
  }

  // This is the hot path, so it runs the turn without allocating the closure that `#turn` needs.
  #receive(member: Member, envelope: Envelope): void {
    member.turns++
    const { cell } = member
    try {
      cell.receive(envelope)
    } catch (error) {
      return this.#failed(member, error)
    }
    this.#after(member, true)
  }

  #turn(member: Member, body: (cell: Cell) => void, occasion: Occasion, cause = 0): void {
    if (member.gone) return
    member.turns++
    this.#shell.tracer?.began(member.cell.address, occasion, cause)
    try {
      body(member.cell)
    } catch (error) {
      return this.#failed(member, error)
    }
    this.#after(member, occasion !== 'settled')
  }

  #after(member: Member, settles: boolean): void {
    const { effects } = member.cell
    if (effects.length > 0) {
      if (effects.length === 1) this.#performOne(member, effects.pop() as Effect, undefined, 0)
      else this.#perform(member, effects.splice(0))
    }
    if (member.gone) return
    if (settles && member.cell.actor.settled !== undefined) this.#unsettled.enter(member.unsettled)
    this.#alarms.update(member)
  }

  // Effects -----------------------------------------------------------------------------------------

  #perform(member: Member, effects: Effect[]): void {
    for (let i = 0; i < effects.length; i++) {
      if (!this.#performOne(member, effects[i] as Effect, effects, i)) return
    }
  }

  /** Returns false if the remaining effects must wait for a save, or if the actor has exited. */
  #performOne(member: Member, effect: Effect, effects: Effect[] | undefined, index: number): boolean {
    switch (effect.kind) {
      case 'save':
        return this.#save(member, effect, effects?.slice(index + 1) ?? [])
      case 'spawn':
        this.#spawn(member, effect)
        return true
      case 'exit':
        // Move the exit behind the turn's other effects. They must all be performed, and may include a reply.
        if (effects?.slice(index + 1).some(later => later.kind !== 'exit')) {
          effects.push(effect)
          return true
        }
        this.#end(member, effect.reason)
        return false
      case 'show':
        member.cell.facts = effect.facts
        this.#shell.shown?.(member.cell.address, effect.facts)
        return true
      case 'log':
        this.#shell.log(member.cell.address, effect.event, effect.fields)
        return true
      case 'monitor':
      case 'demonitor':
        this.#monitor(member, effect)
        return true
      default:
        this.#post.route(effect)
        return true
    }
  }

  openPort(envelope: Envelope, owner: string): void {
    let life = 0
    const post = (type: string, body: unknown): void => {
      if (this.#members.get(envelope.to)?.cell.life !== life) return
      this.deliver({ kind: 'tell', from: envelope.to, to: envelope.to, life: 0, id: 0, type, body, count: 0, stamp: 0 })
      this.#shell.posted()
    }
    const port = portAt(this.#shell, envelope.to, owner, post)
    if (typeof port === 'string') return void this.#post.undeliverable(envelope, 'unreachable', port)
    this.start(envelope.to, port, undefined, owner)
    life = this.#members.get(envelope.to)?.cell.life ?? 0
    this.deliver(envelope)
  }

  #save(member: Member, { bytes, segment }: Effect & { kind: 'save' }, rest: Effect[]): boolean {
    const { address, life } = member.cell
    try {
      if (this.#shell.save(address, life, bytes, segment)) return true
      member.blocked = rest
    } catch (error) {
      member.blocked = rest
      this.#end(member, `save failed: ${error instanceof Error ? error.message : String(error)}`)
    }
    return false
  }

  #spawn(member: Member, spawn: SpawnEffect): void {
    const { address } = member.cell
    const again = member.children.has(spawn.address)
    member.children.add(spawn.address)
    if (again) {
      this.deliver(downNotice(spawn.address, address, 'runs already'))
      member.children.add(spawn.address) // Delivering the notification removed the child, but the running actor is still a child.
      return
    }
    if (spawn.thread !== undefined) return this.#shell.spawn(address, spawn, spawn.thread)
    if (this.#members.has(spawn.address)) return void this.deliver(downNotice(spawn.address, address, 'runs already'))
    this.start(spawn.address, spawn.actor, spawn.args, address)
  }

  #monitor(member: Member, envelope: Envelope): void {
    if (envelope.kind === 'monitor') member.monitors.add(envelope.to)
    else member.monitors.delete(envelope.to)
    this.#post.route(envelope)
  }

  // Actor exits -------------------------------------------------------------------------------------

  #failed(member: Member, error: unknown): void {
    this.counters.failures++
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#shell.log(member.cell.address, 'failed', { detail })
    this.#end(member, `failed: ${error instanceof Error ? error.message : String(error)}`)
  }

  #stopped(member: Member, reason: string): void {
    try {
      member.cell.stop(reason)
    } catch (error) {
      return this.#failed(member, error)
    }
    member.cell.effects.push({ kind: 'exit', reason })
    this.#after(member, false)
  }

  // Stops a port synchronously and runs its `stopping` hook, so that its resources are released before the owner restarts.
  #closePort(address: string, reason: string): void {
    const port = this.#members.get(address)
    if (port === undefined) return
    try {
      port.cell.stop(reason)
      this.#after(port, false)
    } catch (error) {
      this.#shell.log(address, 'failed', { detail: String(error) })
    }
    this.#end(port, reason)
  }

  #end(member: Member, reason: string): void {
    if (member.gone) return
    member.over = reason
    const { cell } = member
    this.#members.delete(cell.address)
    this.#alarms.remove(member)
    for (const child of member.children) if (isPort(child)) this.#closePort(child, reason)
    for (const envelope of farewell(member, reason)) this.#post.route(envelope)
    if (member.parent !== undefined && !member.watchers.has(member.parent)) this.#tellParent(member, member.parent, reason)
    this.#shell.ended(cell.address, cell.life, reason)
  }

  #tellParent({ cell, parentLife: life }: Member, parent: string, reason: string): void {
    // If a port exits along with its owner, send no notification, because the owner's next incarnation must not receive it.
    if (isPort(cell.address) && !this.#members.has(parent)) return
    this.#post.route({ ...downNotice(cell.address, parent, reason), life })
  }
}
