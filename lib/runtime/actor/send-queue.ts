// One direction of a connection between two actors, for as long as it has something to retransmit.
//
// As in TCP, a lost envelope is sent again after a timeout that doubles each time, and all later ones wait behind it.
// So they also arrive only at the next retransmission after a link has healed.
//
// A request that is cancelled while it waits never arrives. A caller that gives up a connection cancels all its
// requests, and so discards its queue.

import type { Envelope } from './envelope.js'
import { retransmitMsMax, retransmitMsMin, type Scheduler } from './link-condition.js'

interface QueueOwner {
  /** Decides the fate of one transmission, which begins with this envelope unless all have been discarded. */
  getsThrough(envelope: Envelope | undefined): boolean
  onDiscarded(envelope: Envelope): void
  /** Called when the queue is of no further use. */
  onClosed(): void
}

/** The most messages that can wait. Replies and cancellations always fit, because requests limit their number. */
export const queuedMessagesMax = 4096
/**
 * No caller checks on a `tell`, which is how Raft's messages travel. So the queue does what etcd's rafthttp does: after
 * this long without progress it drops them, and tries to connect every `redialMs`.
 */
export const tellTimeoutMs = 5_000
const redialMs = 1_000

const isTell = ({ kind }: Envelope): boolean => kind === 'tell'
const isMessage = ({ kind }: Envelope): boolean => kind === 'tell' || kind === 'ask' || kind === 'open'
const isFromCaller = ({ kind }: Envelope): boolean => kind === 'ask' || kind === 'open' || kind === 'credit'
const requestKeyOf = ({ incarnation, id }: Envelope): string => `${incarnation} ${id}`

export class SendQueue {
  readonly from: string
  readonly to: string
  /** Whether the last attempt to connect was refused, so that the next request is another attempt. */
  isRefused = false
  readonly #scheduler: Scheduler
  readonly #owner: QueueOwner
  /** The envelopes in the order in which they were sent, each with the function that transmits it. */
  readonly #waiting = new Map<Envelope, () => void>()
  /** The waiting requests and credits. */
  readonly #byRequest = new Map<string, Envelope>()
  #hasTells = false
  #stalledMs = 0
  #cancelTimer: (() => void) | undefined

  constructor(from: string, to: string, scheduler: Scheduler, owner: QueueOwner) {
    this.from = from
    this.to = to
    this.#scheduler = scheduler
    this.#owner = owner
  }

  /** Returns false if the queue is full. */
  push(envelope: Envelope, transmit: () => void): boolean {
    const { kind } = envelope
    if (isMessage(envelope) && this.#waiting.size >= queuedMessagesMax) return false
    // A credit counts all items that were read, so it makes the one before it needless, as a cancellation does.
    const earlier = kind === 'cancel' || kind === 'credit' ? this.#byRequest.get(requestKeyOf(envelope)) : undefined
    if (earlier !== undefined) this.#discard(earlier)
    if (earlier !== undefined && isMessage(earlier)) this.#owner.onDiscarded(envelope)
    else this.#add(envelope, transmit)
    return true
  }

  /** Transmits, unless the queue waits for a retransmission. */
  start(): void {
    if (this.#cancelTimer === undefined) this.restart()
  }

  /** Transmits at once, and forgets the back-off. */
  restart(): void {
    this.#cancelTimer?.()
    this.#stalledMs = 0
    this.#transmit(retransmitMsMin)
  }

  /** Removes and returns the matching envelopes. */
  take(matches: (envelope: Envelope) => boolean): Envelope[] {
    const taken = [...this.#waiting.keys()].filter(matches)
    for (const envelope of taken) this.#remove(envelope)
    return taken
  }

  /** Discards everything. */
  close(): void {
    this.#cancelTimer?.()
    this.#owner.onClosed()
    for (const envelope of this.#waiting.keys()) this.#owner.onDiscarded(envelope)
  }

  #add(envelope: Envelope, transmit: () => void): void {
    this.#waiting.set(envelope, transmit)
    if (isFromCaller(envelope)) this.#byRequest.set(requestKeyOf(envelope), envelope)
    if (!isTell(envelope) || this.#hasTells) return
    // The first `tell` must not wait for the long back-off of earlier requests.
    this.#hasTells = true
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
  }

  #remove(envelope: Envelope): void {
    this.#waiting.delete(envelope)
    if (isFromCaller(envelope)) this.#byRequest.delete(requestKeyOf(envelope))
  }

  #discard(envelope: Envelope): void {
    this.#remove(envelope)
    this.#owner.onDiscarded(envelope)
  }

  #transmit(timeoutMs: number): void {
    const [first] = this.#waiting.keys()
    if (this.#owner.getsThrough(first)) {
      this.#owner.onClosed()
      for (const transmit of this.#waiting.values()) transmit()
      return
    }
    const isRedialling = this.#hasTells && this.#stalledMs >= tellTimeoutMs
    if (isRedialling) for (const tell of this.take(isTell)) this.#owner.onDiscarded(tell)
    const waitMs = isRedialling ? redialMs : timeoutMs
    this.#stalledMs += waitMs
    this.#cancelTimer = this.#scheduler.after(waitMs, () => this.#transmit(Math.min(2 * timeoutMs, retransmitMsMax)))
  }
}
