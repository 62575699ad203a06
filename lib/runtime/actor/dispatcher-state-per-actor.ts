// Defines the dispatcher's entry for one actor, which holds its cell, mailbox, children, monitors and next timer
// deadlines. It also defines the queues in which the dispatcher schedules these entries.

import { Heap, type HeapMember, LinkedQueue, type LinkedQueueNode, unlink } from '../std/index.js'
import type { Cell } from './actor-cell.js'
import { type Clock, selectByClock } from './actor-definition.js'
import type { ActorMetrics } from './dispatcher-host.js'
import type { Effect } from './envelope.js'
import { Mailbox } from './mailbox.js'

export interface Wakeup extends HeapMember {
  atMs: number
  readonly entry: ActorEntry
}

/** The linked-list node that represents an actor in a queue. */
export class ActorQueueNode implements LinkedQueueNode<ActorQueueNode> {
  next: ActorQueueNode | undefined
  isQueued = false
  readonly entry: ActorEntry

  constructor(entry: ActorEntry) {
    this.entry = entry
  }

  /** Unlinks this node and returns the next one. */
  dequeue(): ActorQueueNode | undefined {
    this.isQueued = false
    return unlink<ActorQueueNode>(this)
  }
}

/** A queue of actors that have work to do. Each actor is in it at most once. */
export class ActorQueue extends LinkedQueue<ActorQueueNode> {
  enqueue(node: ActorQueueNode): void {
    if (node.isQueued) return
    node.isQueued = true
    this.push(node)
  }
}

export class ActorEntry {
  readonly cell: Cell
  readonly mailbox: Mailbox
  readonly parent: string | undefined
  readonly parentIncarnation: number // The parent's incarnation number, or 0 if there is no parent in this thread.
  readonly children = new Set<string>()
  readonly monitoredBy = new Set<string>() // The actors to notify when this incarnation exits.
  /** The actors that this incarnation monitors and whose exit has not been reported yet. */
  readonly monitoring = new Set<string>()
  readonly wakeups: { readonly monotonic: Wakeup; readonly cluster: Wakeup }
  /**
   * The actor's nodes in two queues: the actors with messages to handle, and the actors whose `settled` hook is due.
   */
  readonly runQueueNode = new ActorQueueNode(this)
  readonly settleQueueNode = new ActorQueueNode(this)
  paused = false
  exitReason: string | undefined // This is undefined while the actor is running.
  blockedEffects: Effect[] | undefined // The remaining effects of a turn that is waiting for a save to become durable.
  turns = 0
  busyMs = 0

  constructor(cell: Cell, parent: string | undefined, parentIncarnation: number) {
    this.cell = cell
    this.parent = parent
    this.parentIncarnation = parentIncarnation
    this.mailbox = new Mailbox(cell.actor.mailboxMax)
    const atMs = Number.POSITIVE_INFINITY
    this.wakeups = { monotonic: { atMs, heapIndex: -1, entry: this }, cluster: { atMs, heapIndex: -1, entry: this } }
  }

  get metrics(): ActorMetrics {
    const { cell, mailbox, turns, busyMs, paused } = this
    const { address, actor, incarnation, facts } = cell
    return { address, actor: actor.name, incarnation, mailbox: mailbox.size, turns, busyMs, paused, facts }
  }

  get hasExited(): boolean {
    return this.exitReason !== undefined
  }

  /** Whether the actor cannot run a turn, because it is paused or waiting for a save. */
  get isSuspended(): boolean {
    return this.paused || this.blockedEffects !== undefined
  }
}

const byTime = (a: Wakeup, b: Wakeup): boolean => a.atMs < b.atMs

/**
 * Orders actors by their next timer on each clock. A suspended actor may be dropped from the queue, and is added again
 * when it resumes.
 */
export class WakeupQueue {
  readonly #heaps = { monotonic: new Heap<Wakeup>(byTime), cluster: new Heap<Wakeup>(byTime) }

  dueMs(clock: Clock): number {
    return selectByClock(this.#heaps, clock).peek()?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** Returns the actor with the earliest timer that is due by `byMs`, skipping suspended actors. */
  firstDue(clock: Clock, byMs: number): ActorEntry | undefined {
    const heap = selectByClock(this.#heaps, clock)
    for (let wakeup = heap.peek(); wakeup !== undefined && wakeup.atMs <= byMs; wakeup = heap.peek()) {
      if (!wakeup.entry.isSuspended) return wakeup.entry
      heap.remove(wakeup)
    }
    return undefined
  }

  /** Call this whenever the actor's timers may have changed. */
  update(entry: ActorEntry): void {
    this.#updateForClock(entry, 'monotonic')
    this.#updateForClock(entry, 'cluster')
  }

  remove(entry: ActorEntry): void {
    this.#heaps.monotonic.remove(entry.wakeups.monotonic)
    this.#heaps.cluster.remove(entry.wakeups.cluster)
  }

  #updateForClock(entry: ActorEntry, clock: Clock): void {
    const wakeup = selectByClock(entry.wakeups, clock)
    const atMs = entry.cell.dueMs(clock)
    const inHeap = wakeup.heapIndex >= 0
    if (wakeup.atMs === atMs && (inHeap || atMs === Number.POSITIVE_INFINITY)) return
    wakeup.atMs = atMs
    const heap = selectByClock(this.#heaps, clock)
    if (atMs === Number.POSITIVE_INFINITY) heap.remove(wakeup)
    else if (inHeap) heap.update(wakeup)
    else if (!entry.isSuspended) heap.push(wakeup)
  }
}
