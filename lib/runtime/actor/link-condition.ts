// LinkCondition: what is wrong with the way from one machine to another. It means the same on both hosts.
//
// Supervision is exempt from all of it but the delay, as if it were sent again until it arrives: it waits for a cut to heal.

import type { Random } from '../std/index.js'
import type { Envelope } from './envelope.js'

export interface LinkCondition {
  readonly cut?: true
  /** With `cut`: a client that connects gets no error, and waits. Messages between actors are lost either way. */
  readonly silent?: true
  /** Those of the link's two machines that are partitioned from all others. `kabuki status` reports them. */
  readonly isolates?: readonly string[]
  readonly delayMs?: number
  /** Each message is delayed by up to this much more. Jitter alone does not reorder messages. */
  readonly jitterMs?: number
  /** `loss`, `duplicate` and `reorder` are shares of all messages, from 0 to 1. */
  readonly loss?: number
  readonly duplicate?: number
  readonly reorder?: number
}

/** Whether new connections over this link and the one back fail immediately. */
export const isRejecting = (...links: readonly [LinkCondition | undefined, LinkCondition | undefined]): boolean =>
  links.every(link => link?.cut === true && link.silent !== true)

/** After this long a death behind a cut is taken for granted, as a missed keepalive would. */
export const detectionMs = 15_000
/** A message that is reordered takes up to so many times its usual delay. */
export const reorderedTimes = 8

/** Kinds that a lossy network sends again until they arrive. */
export const isSupervision = ({ kind }: Envelope): boolean =>
  kind === 'stop' || kind === 'monitor' || kind === 'demonitor' || kind === 'down'

export interface Arrival {
  readonly delayMs: number
  /** False: it may overtake others, and be overtaken. */
  readonly isInOrder: boolean
}

/** A real link has next to no delay of its own; a reordered message must be late enough to be overtaken. */
const usualDelayMs = 1

export const drawDelayMs = ({ delayMs = 0, jitterMs = 0 }: LinkCondition, random: Random): number => delayMs + jitterMs * random()

/** When one message or datagram arrives over a real link: never, once or twice. */
export function drawArrivals(link: LinkCondition, random: Random): readonly Arrival[] {
  const { cut, loss = 0, duplicate = 0, reorder = 0 } = link
  if (cut === true || random() < loss) return []
  const isInOrder = random() >= reorder
  const delayMs = drawDelayMs(link, random)
  const arrival = { delayMs: isInOrder ? delayMs : (delayMs + usualDelayMs) * reorderedTimes * random(), isInOrder }
  return random() < duplicate ? [arrival, arrival] : [arrival]
}
