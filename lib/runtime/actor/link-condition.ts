// Describes the faults on the network link from one machine to another, and what they do to one datagram or segment.

import type { Random } from '../std/index.js'
import type { Envelope } from './envelope.js'

export interface LinkCondition {
  readonly cut?: true
  /** If set together with `cut`, a client that connects hangs instead of getting an error. */
  readonly silent?: true
  /** The machines of this link that are partitioned from all other machines. `kabuki status` reports them. */
  readonly isolates?: readonly string[]
  readonly delayMs?: number
  /** Each message is delayed by up to this much more. Jitter alone does not reorder messages. */
  readonly jitterMs?: number
  /** `loss`, `duplicate` and `reorder` are fractions of all messages, from 0 to 1. */
  readonly loss?: number
  readonly duplicate?: number
  readonly reorder?: number
}

/** Returns whether new connections fail immediately, given the conditions of both directions of a link. */
export const isRejecting = (...links: readonly [LinkCondition | undefined, LinkCondition | undefined]): boolean =>
  links.every(link => link?.cut === true && link.silent !== true)

/** How messages between actors cross a link: as TCP's bytes do, or as datagrams. */
export type LinkTransport = 'connections' | 'datagrams'

export interface Scheduler {
  /** Calls back after the delay. The function that it returns cancels that. */
  after(delayMs: number, callback: () => void): () => void
}

export const dropsAllTraffic = ({ cut, loss }: LinkCondition): boolean => cut === true || loss === 1

/** As in Linux, TCP's retransmission timeout starts at 200 ms and doubles up to two minutes. */
export const retransmitMsMin = 200
export const retransmitMsMax = 120_000
/** The time after which an actor's death is reported even across a cut link, as a keepalive timeout would report it. */
export const failureDetectionMs = 15_000
/** A reordered message takes up to this multiple of its usual delay. */
const reorderDelayFactor = 8

/** Returns whether an envelope is a supervision message. Such messages are never lost, even on a lossy network. */
export const isSupervision = ({ kind }: Envelope): boolean =>
  kind === 'stop' || kind === 'monitor' || kind === 'demonitor' || kind === 'down'

export interface LinkDelivery {
  readonly delayMs: number
  /** If false, the message may overtake other messages or be overtaken by them. */
  readonly isInOrder: boolean
}

/**
 * The base delay for reordering. A real link has almost no delay, but a reordered message must be late enough to be
 * overtaken.
 */
const usualDelayMs = 1

export const randomLinkDelayMs = ({ delayMs = 0, jitterMs = 0 }: LinkCondition, random: Random): number =>
  delayMs + jitterMs * random()

/** Returns a random delay for one TCP segment, including retransmissions. */
export function randomSegmentDelayMs(link: LinkCondition, random: Random): number {
  let delayMs = randomLinkDelayMs(link, random)
  for (let waitMs = retransmitMsMin; waitMs < retransmitMsMax && random() < (link.loss ?? 0); waitMs *= 2)
    delayMs += waitMs
  return delayMs
}

/** Randomly decides whether a datagram is delivered never, once or twice, and with what delay. */
export function randomDeliveries(link: LinkCondition, random: Random): readonly LinkDelivery[] {
  const { cut, loss = 0, duplicate = 0, reorder = 0 } = link
  if (cut === true || random() < loss) return []
  const isInOrder = random() >= reorder
  const delayMs = randomLinkDelayMs(link, random)
  const delivery = {
    delayMs: isInOrder ? delayMs : (delayMs + usualDelayMs) * reorderDelayFactor * random(),
    isInOrder
  }
  return random() < duplicate ? [delivery, delivery] : [delivery]
}
