// Routes each envelope to a mailbox in this thread, to a port that must first be opened, or through the host to another
// thread.
//
// An undeliverable request gets a failure reply, so that the caller does not keep waiting. Envelopes that expect no
// reply are counted as dead letters.

import type { Failure } from './actor-definition.js'
import type { DispatcherCounters, DispatcherHost } from './dispatcher-host.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'
import { downNotice, type Envelope, failureFor, isPort, ownerOf } from './envelope.js'

/** The methods of the dispatcher that the router calls. */
export interface RouterOwner {
  /** Schedules an actor that has a message to handle. */
  enqueue(entry: ActorEntry): void
  openPort(envelope: Envelope, owner: string): void
}

export class EnvelopeRouter {
  readonly actorEntries = new Map<string, ActorEntry>()
  readonly counters: DispatcherCounters = { deadLetters: 0, refused: 0, expired: 0, failures: 0 }
  readonly #dispatcher: RouterOwner
  readonly #host: DispatcherHost

  constructor(dispatcher: RouterOwner, host: DispatcherHost) {
    this.#dispatcher = dispatcher
    this.#host = host
  }

  /** Sends an envelope from an actor of this thread. */
  route(envelope: Envelope): void {
    const { tracer, shouldDivert } = this.#host
    if (tracer !== undefined) envelope.stamp = tracer.sent(envelope)
    const entry = this.actorEntries.get(envelope.to)
    if (entry !== undefined && shouldDivert?.(envelope) !== true) this.#deliverTo(entry, envelope)
    else if (entry === undefined && isPort(envelope.to) && this.actorEntries.has(ownerOf(envelope.to)))
      this.#dispatcher.openPort(envelope, ownerOf(envelope.to))
    else if (!this.#host.send(envelope))
      this.handleUndeliverable(envelope, 'overloaded', `the link to ${envelope.to} is full`)
  }

  /**
   * Puts an incoming envelope in the recipient's mailbox. Returns false if it was rejected, after notifying a sender
   * that waits.
   */
  deliver(envelope: Envelope): boolean {
    const entry = this.actorEntries.get(envelope.to)
    if (entry !== undefined) return this.#deliverTo(entry, envelope)
    return this.handleUndeliverable(envelope, 'unreachable', `no actor ${envelope.to}`)
  }

  handleUndeliverable(envelope: Envelope, code: string, detail: string): false {
    this.#host.tracer?.lost(envelope)
    const error: Failure = { code, definite: true, detail }
    switch (envelope.kind) {
      case 'ask':
      case 'open':
        this.counters.refused++
        this.route(failureFor(envelope, error))
        break
      case 'credit':
        this.route(failureFor(envelope, { code: 'down', definite: false, detail }))
        break
      case 'monitor':
        this.route(downNotice(envelope.to, envelope.from, code === 'unreachable' ? 'not running' : code))
        break
      default:
        this.counters.deadLetters++
    }
    return false
  }

  /**
   * Notifies local actors that the given actors have died with their thread, or that their thread has become
   * unreachable.
   */
  handleActorsLost(addresses: readonly string[], reason: string): void {
    // The notifications go through the mailbox, so they are handled after the dead actors' last messages, and not while
    // the recipient is paused or waiting for a save.
    for (const { cell, mailbox, children, monitoring } of this.actorEntries.values()) {
      const mayBeAffected = cell.hasOpenRequests || mailbox.hasRequestFrom(addresses)
      const notice = {
        kind: 'lost',
        to: cell.address,
        incarnation: 0,
        id: 0,
        type: '',
        body: reason,
        count: cell.lastRequestId,
        stamp: 0
      } as const
      for (const from of addresses) {
        if (mayBeAffected) this.deliver({ ...notice, from })
        if (children.has(from) || monitoring.has(from)) this.deliver(downNotice(from, cell.address, reason))
      }
    }
  }

  #deliverTo(entry: ActorEntry, envelope: Envelope): boolean {
    switch (envelope.kind) {
      case 'tell':
      case 'ask':
      case 'open':
        if (entry.mailbox.full)
          return this.handleUndeliverable(envelope, 'overloaded', `the mailbox of ${envelope.to} is full`)
        // Reading the clock is the most expensive step here, so do it only for requests with a timeout.
        entry.mailbox.push(envelope, envelope.count > 0 ? this.#host.nowMs() : 0)
        break
      case 'monitor':
        entry.monitoredBy.add(envelope.from)
        return true
      case 'demonitor':
        entry.monitoredBy.delete(envelope.from)
        return true
      case 'stop':
        entry.mailbox.pushUrgent(envelope)
        break
      case 'down': {
        // Deliver an exit notification only once, even to a parent that also monitors the child. Drop it if it was
        // meant for an earlier incarnation.
        if (envelope.incarnation !== 0 && envelope.incarnation !== entry.cell.incarnation) return true
        const wasMonitoring = entry.monitoring.delete(envelope.from)
        if (!entry.children.delete(envelope.from) && !wasMonitoring) return true
        entry.mailbox.push(envelope, 0)
        break
      }
      default:
        entry.mailbox.push(envelope, 0)
    }
    entry.cell.meter?.arrived?.(envelope)
    this.#dispatcher.enqueue(entry)
    return true
  }
}
