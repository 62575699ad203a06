// Defines the dispatcher's entry for one actor, which holds its cell, mailbox, children, monitors and next timer
// deadlines. It also defines the queues in which the dispatcher schedules these entries.

import { Chain, type ChainMember, Heap, type HeapMember, unlink } from '../std/index.js'
import type { Cell } from './cell.js'
import { type Clock, ofClock } from './contract.js'
import type { Effect } from './envelope.js'
import { Mailbox } from './mailbox.js'
import type { ActorMetrics } from './shell.js'

export interface Alarm extends HeapMember {
  atMs: number
  readonly member: Member
}

/** The linked-list node that represents an actor in a queue. */
export class Place implements ChainMember<Place> {
  next: Place | undefined
  isTaken = false
  readonly member: Member

  constructor(member: Member) {
    this.member = member
  }

  /** Unlinks this node and returns the next one. */
  leave(): Place | undefined {
    this.isTaken = false
    return unlink<Place>(this)
  }
}

/** A queue of actors that have work to do. Each actor is in it at most once. */
export class Line extends Chain<Place> {
  enter(place: Place): void {
    if (place.isTaken) return
    place.isTaken = true
    this.push(place)
  }
}

export class Member {
  readonly cell: Cell
  readonly mailbox: Mailbox
  readonly parent: string | undefined
  readonly parentLife: number // The parent's incarnation number, or 0 if there is no parent in this thread.
  readonly children = new Set<string>()
  readonly watchers = new Set<string>() // The actors to notify when this incarnation exits.
  readonly monitors = new Set<string>() // The actors that this incarnation monitors and whose exit has not been reported yet.
  readonly alarms: { readonly real: Alarm; readonly cluster: Alarm }
  /** The actor's nodes in two queues: the actors with messages to handle, and the actors whose `settled` hook is due. */
  readonly queued = new Place(this)
  readonly unsettled = new Place(this)
  paused = false
  over: string | undefined // This is undefined while the actor is running.
  blocked: Effect[] | undefined // The remaining effects of a turn that is waiting for a save to become durable.
  turns = 0
  busyMs = 0

  constructor(cell: Cell, parent: string | undefined, parentLife: number) {
    this.cell = cell
    this.parent = parent
    this.parentLife = parentLife
    this.mailbox = new Mailbox(cell.actor.mailboxMax)
    const atMs = Number.POSITIVE_INFINITY
    this.alarms = { real: { atMs, heapIndex: -1, member: this }, cluster: { atMs, heapIndex: -1, member: this } }
  }

  get metrics(): ActorMetrics {
    const { cell, mailbox, turns, busyMs, paused } = this
    const { address, actor, life, facts } = cell
    return { address, actor: actor.name, life, mailbox: mailbox.size, turns, busyMs, paused, facts }
  }

  get gone(): boolean {
    return this.over !== undefined
  }

  /** Whether the actor cannot run a turn, because it is paused or waiting for a save. */
  get held(): boolean {
    return this.paused || this.blocked !== undefined
  }
}

const byTime = (a: Alarm, b: Alarm): boolean => a.atMs < b.atMs

/**
 * Orders actors by their next timer on each clock. A suspended actor may be dropped from the queue, and is added again
 * when it resumes.
 */
export class Alarms {
  readonly #heaps = { real: new Heap<Alarm>(byTime), cluster: new Heap<Alarm>(byTime) }

  dueMs(clock: Clock): number {
    return ofClock(this.#heaps, clock).peek()?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** Returns the actor with the earliest timer that is due by `byMs`, skipping suspended actors. */
  due(clock: Clock, byMs: number): Member | undefined {
    const heap = ofClock(this.#heaps, clock)
    for (let alarm = heap.peek(); alarm !== undefined && alarm.atMs <= byMs; alarm = heap.peek()) {
      if (!alarm.member.held) return alarm.member
      heap.remove(alarm)
    }
    return undefined
  }

  /** Call this whenever the actor's timers may have changed. */
  update(member: Member): void {
    this.#updateOf(member, 'real')
    this.#updateOf(member, 'cluster')
  }

  remove(member: Member): void {
    this.#heaps.real.remove(member.alarms.real)
    this.#heaps.cluster.remove(member.alarms.cluster)
  }

  #updateOf(member: Member, clock: Clock): void {
    const alarm = ofClock(member.alarms, clock)
    const atMs = member.cell.dueMs(clock)
    const inHeap = alarm.heapIndex >= 0
    if (alarm.atMs === atMs && (inHeap || atMs === Number.POSITIVE_INFINITY)) return
    alarm.atMs = atMs
    const heap = ofClock(this.#heaps, clock)
    if (atMs === Number.POSITIVE_INFINITY) heap.remove(alarm)
    else if (inHeap) heap.moved(alarm)
    else if (!member.held) heap.push(alarm)
  }
}
