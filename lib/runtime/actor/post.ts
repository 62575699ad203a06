// Routes each envelope to a mailbox in this thread, to a port that must first be opened, or through the host to another
// thread.
//
// An undeliverable request gets a failure reply, so that the caller does not keep waiting. Envelopes that expect no
// reply are counted as dead letters.

import type { Failure } from './contract.js'
import { downNotice, type Envelope, failureFor, isPort, ownerOf } from './envelope.js'
import type { Member } from './member.js'
import type { Counters, Shell } from './shell.js'

/** The methods of the dispatcher that the router calls. */
export interface Recipients {
  /** Schedules an actor that has a message to handle. */
  enqueue(member: Member): void
  openPort(envelope: Envelope, owner: string): void
}

export class Post {
  readonly members = new Map<string, Member>()
  readonly counters: Counters = { deadLetters: 0, refused: 0, expired: 0, failures: 0 }
  readonly #recipients: Recipients
  readonly #shell: Shell

  constructor(recipients: Recipients, shell: Shell) {
    this.#recipients = recipients
    this.#shell = shell
  }

  /** Sends an envelope from an actor of this thread. */
  route(envelope: Envelope): void {
    const { tracer, diverts } = this.#shell
    if (tracer !== undefined) envelope.stamp = tracer.sent(envelope)
    const member = this.members.get(envelope.to)
    if (member !== undefined && diverts?.(envelope) !== true) this.#put(member, envelope)
    else if (member === undefined && isPort(envelope.to) && this.members.has(ownerOf(envelope.to)))
      this.#recipients.openPort(envelope, ownerOf(envelope.to))
    else if (!this.#shell.send(envelope)) this.undeliverable(envelope, 'overloaded', `the link to ${envelope.to} is full`)
  }

  /** Puts an incoming envelope in the recipient's mailbox. Returns false if it was rejected, after notifying a sender that waits. */
  deliver(envelope: Envelope): boolean {
    const member = this.members.get(envelope.to)
    if (member !== undefined) return this.#put(member, envelope)
    return this.undeliverable(envelope, 'unreachable', `no actor ${envelope.to}`)
  }

  undeliverable(envelope: Envelope, code: string, detail: string): false {
    this.#shell.tracer?.lost(envelope)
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

  /** Notifies local actors that the given actors have died with their thread, or that their thread has become unreachable. */
  lost(addresses: readonly string[], reason: string, unhandled: boolean): void {
    // The notifications go through the mailbox, so they are handled after the dead actors' last messages, and not while
    // the recipient is paused or waiting for a save.
    for (const { cell, mailbox, children, monitors } of this.members.values()) {
      const engaged = cell.engaged || mailbox.size > 0
      const type = unhandled ? 'unhandled' : ''
      const notice = { kind: 'lost', to: cell.address, life: 0, id: 0, type, body: reason, count: cell.idLast, stamp: 0 } as const
      for (const from of addresses) {
        if (engaged) this.deliver({ ...notice, from })
        if (children.has(from) || monitors.has(from)) this.deliver(downNotice(from, cell.address, reason))
      }
    }
  }

  #put(member: Member, envelope: Envelope): boolean {
    switch (envelope.kind) {
      case 'tell':
      case 'ask':
      case 'open':
        if (member.mailbox.full) return this.undeliverable(envelope, 'overloaded', `the mailbox of ${envelope.to} is full`)
        // Reading the clock is the most expensive step here, so do it only for requests with a timeout.
        member.mailbox.push(envelope, envelope.count > 0 ? this.#shell.nowMs() : 0)
        break
      case 'monitor':
        member.watchers.add(envelope.from)
        return true
      case 'demonitor':
        member.watchers.delete(envelope.from)
        return true
      case 'stop':
        member.mailbox.pushUrgent(envelope)
        break
      case 'down': {
        // Deliver an exit notification only once, even to a parent that also monitors the child. Drop it if it was
        // meant for an earlier incarnation.
        if (envelope.life !== 0 && envelope.life !== member.cell.life) return true
        const monitors = member.monitors.delete(envelope.from)
        if (!member.children.delete(envelope.from) && !monitors) return true
        member.mailbox.push(envelope, 0)
        break
      }
      default:
        member.mailbox.push(envelope, 0)
    }
    this.#recipients.enqueue(member)
    return true
  }
}
