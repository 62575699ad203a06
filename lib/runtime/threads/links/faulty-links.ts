// Applies link faults to the envelopes that one thread sends between machines.
//
// As in the simulator (lib/runtime/sim/link.ts), supervision messages are not lost, duplicated or reordered, and never
// overtake other messages. Up to `heldMax` of them wait for a cut to heal, except that an actor's death is reported
// after `failureDetectionMs` even across a cut.

import {
  downNotice,
  type Envelope,
  failureDetectionMs,
  isSupervision,
  type LinkCondition,
  machineOf,
  randomDeliveries,
  randomLinkDelayMs
} from '../../actor/index.js'
import type { Random } from '../../std/index.js'
import type { Scheduler } from '../clocks/host-timers.js'
import { DelayQueue } from './delay-queue.js'

export interface FaultyLinkTransport {
  /** Sends an envelope without applying faults. Returns false if it was rejected. */
  send(envelope: Envelope): boolean
  onRejected(envelope: Envelope): void
  /** `isRandom` is true for a lossy link, and false for a cut one. */
  onLost(envelope: Envelope, isRandom: boolean): void
  isRunning(address: string): Promise<boolean>
  /** Called when no link has a fault any more and no envelope is delayed or held. */
  onHealed(): void
}

/** The most supervision messages that can wait for cuts to heal. Further ones are lost. */
const heldMax = 1 << 16
const healthyLink: LinkCondition = {}

export class FaultyLinks {
  readonly #transport: FaultyLinkTransport
  readonly #random: Random
  readonly #scheduler: Scheduler
  /** The queues of slow links, by `from>to`. Empty queues are removed. */
  readonly #delayQueues = new Map<string, DelayQueue<Envelope>>()
  /** The supervision messages that wait for a cut to heal, in the order in which they were sent. */
  readonly #held = new Map<Envelope, (() => void) | undefined>()
  readonly #duplicates = new WeakSet<Envelope>()
  #links: ReadonlyMap<string, LinkCondition> = new Map()
  #stalled: ReadonlySet<string> = new Set()

  constructor(transport: FaultyLinkTransport, random: Random, scheduler: Scheduler) {
    this.#scheduler = scheduler
    this.#transport = transport
    this.#random = random
  }

  /** Whether no envelope is delayed or held. */
  get isIdle(): boolean {
    return this.#delayQueues.size === 0 && this.#held.size === 0
  }

  /** The slow links that have envelopes in flight, as `from>to`. */
  get delayedLinks(): readonly string[] {
    return [...this.#delayQueues.keys()]
  }

  set(links: ReadonlyMap<string, LinkCondition>, stalled: readonly string[] = []): void {
    this.#links = links
    this.#stalled = new Set(stalled)
    for (const [linkKey, queue] of this.#delayQueues) {
      const { delayMs = 0, jitterMs = 0 } = links.get(linkKey) ?? healthyLink
      queue.capDelay(delayMs + jitterMs)
    }
    for (const envelope of [...this.#held.keys()])
      if (links.get(linkKeyOf(envelope))?.cut !== true) this.#release(envelope)
    this.#notifyIfHealed()
  }

  /** Returns whether an envelope must go through `send`, even if its receiver is in this thread. */
  readonly affects = (envelope: Envelope): boolean => {
    const linkKey = linkKeyOf(envelope)
    return this.#links.has(linkKey) || this.#stalled.has(linkKey) || this.#delayQueues.has(linkKey)
  }

  /** Sends an envelope, subject to the faults of its link. Returns false if the link is full. */
  send(envelope: Envelope): boolean {
    const linkKey = linkKeyOf(envelope)
    const link = this.#links.get(linkKey) ?? healthyLink
    if (isSupervision(envelope)) return link.cut === true ? this.#hold(envelope) : this.#sendSupervision(envelope)
    const isBlocked = this.#isBlocked(linkKey)
    const [first, second] = isBlocked ? [] : randomDeliveries(link, this.#random)
    if (first === undefined) {
      this.#transport.onLost(envelope, !isBlocked)
      return true
    }
    // A rejection guarantees that the request had no effect. So only an accepted envelope is duplicated, and a
    // duplicate that does not fit is dropped silently.
    const isAccepted = this.#sendAfterDelay(linkKey, envelope, first.delayMs, first.isInOrder)
    if (isAccepted && second !== undefined)
      this.#sendAfterDelay(linkKey, this.#duplicate(envelope), second.delayMs, second.isInOrder)
    return isAccepted
  }

  /**
   * Filters incoming messages too, because a thread that was paused when its link was cut does not know about the cut
   * yet.
   */
  readonly admits = (envelope: Envelope): boolean => {
    const isCutOff = this.#isBlocked(linkKeyOf(envelope)) && !isSupervision(envelope)
    if (isCutOff) this.#transport.onLost(envelope, false)
    return !isCutOff
  }

  close(): void {
    for (const queue of this.#delayQueues.values()) queue.close()
    for (const cancelExpiry of this.#held.values()) cancelExpiry?.()
  }

  #isBlocked(linkKey: string): boolean {
    return this.#links.get(linkKey)?.cut === true || this.#stalled.has(linkKey)
  }

  #duplicate(envelope: Envelope): Envelope {
    const duplicate = { ...envelope }
    this.#duplicates.add(duplicate)
    return duplicate
  }

  #sendAfterDelay(linkKey: string, envelope: Envelope, delayMs: number, isInOrder: boolean): boolean {
    if (delayMs === 0 && !this.#delayQueues.has(linkKey)) return this.#transport.send(envelope)
    return this.#delayQueueOf(linkKey).send(envelope, delayMs, isInOrder)
  }

  #delayQueueOf(linkKey: string): DelayQueue<Envelope> {
    const existing = this.#delayQueues.get(linkKey)
    if (existing !== undefined) return existing
    const queue = new DelayQueue<Envelope>(envelope => {
      if (!this.#transport.send(envelope) && !this.#duplicates.has(envelope)) this.#transport.onRejected(envelope)
      if (queue.empty && this.#delayQueues.get(linkKey) === queue) this.#delayQueues.delete(linkKey)
      this.#notifyIfHealed()
    }, this.#scheduler)
    this.#delayQueues.set(linkKey, queue)
    return queue
  }

  #sendSupervision(envelope: Envelope): boolean {
    const linkKey = linkKeyOf(envelope)
    this.#delayQueues.get(linkKey)?.fence()
    return this.#sendAfterDelay(
      linkKey,
      envelope,
      randomLinkDelayMs(this.#links.get(linkKey) ?? healthyLink, this.#random),
      true
    )
  }

  #hold(envelope: Envelope): boolean {
    const expires = envelope.kind === 'down' || envelope.kind === 'monitor'
    if (this.#held.size >= heldMax) this.#transport.onLost(envelope, false)
    else
      this.#held.set(
        envelope,
        expires ? this.#scheduler.after(failureDetectionMs, () => void this.#expire(envelope)) : undefined
      )
    return true
  }

  #release(envelope: Envelope): void {
    this.#held.get(envelope)?.()
    this.#held.delete(envelope)
    if (!this.#sendSupervision(envelope)) this.#transport.onRejected(envelope)
  }

  /**
   * Handles a held message after the failure detection timeout. A `down` is delivered despite the cut, and a `monitor`
   * for a dead actor gets a `down` in reply.
   */
  async #expire(envelope: Envelope): Promise<void> {
    const { kind, from, to } = envelope
    if (kind === 'down') return this.#release(envelope)
    if (!(await this.#transport.isRunning(to)) && this.#held.delete(envelope))
      this.#transport.send(downNotice(to, from, 'unreachable'))
  }

  #notifyIfHealed(): void {
    if (this.#links.size === 0 && this.isIdle) this.#transport.onHealed()
  }
}

const linkKeyOf = ({ from, to }: Envelope): string => `${machineOf(from)}>${machineOf(to)}`
