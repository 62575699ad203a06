// Delays commit notifications: the heartbeats that only announce a new commit index and need no response.
//
// The next append carries the commit index too. Under load it comes before the delay ends, so each write wakes the
// followers once instead of twice. A lost notification does no harm, because the next regular heartbeat replaces it.

import type { Message } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

/** If no other write follows, a follower's watches and serializable reads see a write this much later. */
export const notificationDelayMs = 1
/**
 * The delay after an entry with several writes. More are likely to follow, and a busy machine takes longer to send
 * them.
 */
export const busyNotificationDelayMs = 30
/** A notification that is due within this time is sent early, to save another timer. */
const slackMs = 0.5

type TimerContext = Pick<MemberContext, 'nowMs' | 'timer'>

const isCommitNotification = (message: Message): boolean => message.type === 'heartbeat' && message.round === 0

export class CommitNotifications {
  /** The newest unsent notification for each follower, and its deadline. */
  readonly #held = new Map<string, { readonly message: Message; readonly dueMs: number }>()
  /** The time at which the `commitNotifications` timer fires, or Infinity if it is not set. */
  #timerMs = Number.POSITIVE_INFINITY
  #delayMs = notificationDelayMs

  /** Chooses the delay by the number of commands in the entry that was just proposed. */
  adaptDelay(commandCount: number): void {
    this.#delayMs = commandCount > 1 ? busyNotificationDelayMs : notificationDelayMs
  }

  /** Inspects an outgoing message. Returns true if it is held back, in which case the caller must not send it. */
  hold(ctx: TimerContext, message: Message): boolean {
    const held = this.#held
    if (!isCommitNotification(message)) {
      // Appends and heartbeats carry the commit index. The timer keeps running, because resetting it is costly under
      // load.
      if (held.size > 0 && (message.type === 'append' || message.type === 'heartbeat')) held.delete(message.to)
      return false
    }
    const dueMs = Math.min(ctx.nowMs + this.#delayMs, held.get(message.to)?.dueMs ?? Number.POSITIVE_INFINITY)
    held.set(message.to, { message, dueMs })
    if (dueMs >= this.#timerMs) return true
    ctx.timer('commitNotifications', 'monotonic', this.#delayMs)
    this.#timerMs = dueMs
    return true
  }

  /**
   * Adds a follower's held notification to a batch that contains a read index, because the follower cannot serve the
   * read until it knows that this index is committed.
   */
  attachToReadResponse(batch: Message[]): void {
    const to = batch.find(message => message.type === 'readIndexResponse')?.to
    const held = to === undefined ? undefined : this.#held.get(to)
    if (held === undefined) return
    this.#held.delete(held.message.to)
    batch.push(held.message)
  }

  /** Removes and returns the notifications that are due, and sets the timer for the others. */
  takeDue(ctx: TimerContext): readonly Message[] {
    const due: Message[] = []
    let nextDelayMs = Number.POSITIVE_INFINITY
    for (const [to, { message, dueMs }] of this.#held) {
      const remainingMs = dueMs - ctx.nowMs
      if (remainingMs > slackMs) nextDelayMs = Math.min(nextDelayMs, remainingMs)
      else {
        this.#held.delete(to)
        due.push(message)
      }
    }
    this.#timerMs = ctx.nowMs + nextDelayMs
    if (this.#held.size > 0) ctx.timer('commitNotifications', 'monotonic', nextDelayMs)
    return due
  }

  listHeld(): readonly Message[] {
    return Array.from(this.#held.values(), ({ message }) => message)
  }
}
