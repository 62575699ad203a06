// News: what a leader tells followers only so that they learn what is committed (a heartbeat that asks for no answer).
//
// It waits a moment for the next append, which says the same: under load that is always there first, and each write wakes
// the followers once instead of twice. Nothing rests on it: a follower that never hears it hears the next heartbeat that is due.

import type { Context } from '../../../runtime/actor/index.js'
import type { Message } from '../../raft/index.js'
import type { Replica } from '../member.js'

/** A follower's watchers and serializable reads see a write this much later, when nothing follows it. */
export const newsDelayMs = 3
/** After an entry of several writes more are likely to come, and a busy machine takes longer to bring them. */
export const busyNewsDelayMs = 30
const slackMs = 0.5 // Not worth another wake.

export interface News {
  /** By peer: what it was to be told last, and when it is to be told at the latest. */
  readonly held: Map<string, { readonly message: Message; readonly dueMs: number }>
  /** When the timer fires; Infinity: it is not set. */
  timerMs: number
  /** Whether the last entry had several writes. */
  isBusy: boolean
}

export const noNews = (): News => ({ held: new Map(), timerMs: Number.POSITIVE_INFINITY, isBusy: false })

const isNews = (message: Message): boolean => message.type === 'heartbeat' && message.round === 0

/** True: the message is kept back, and the timer `news` will bring it. */
export function holdNews(ctx: Context<any, any>, { news }: Replica, message: Message): boolean {
  const { held } = news
  if (!isNews(message)) {
    // Any of these says it too. The timer goes on: under load, taking it back and setting it again costs a turn's time.
    if (held.size > 0 && (message.type === 'append' || message.type === 'heartbeat')) held.delete(message.to)
    return false
  }
  const delayMs = news.isBusy ? busyNewsDelayMs : newsDelayMs
  const dueMs = Math.min(ctx.nowMs + delayMs, held.get(message.to)?.dueMs ?? Number.POSITIVE_INFINITY)
  held.set(message.to, { message, dueMs })
  if (dueMs >= news.timerMs) return true
  ctx.timer('news', 'real', delayMs)
  news.timerMs = dueMs
  return true
}

/** A follower that reads waits for what it is told of the commit index: that goes along with the answer. */
export function addNewsForReader({ news: { held } }: Replica, sent: Message[]): void {
  const to = sent.find(message => message.type === 'readIndexResponse')?.to
  const waiting = to === undefined ? undefined : held.get(to)
  if (waiting === undefined) return
  held.delete(waiting.message.to)
  sent.push(waiting.message)
}

/** When the timer fired: what has waited for long enough. For the rest it is set again. */
export function takeNews(ctx: Context<any, any>, { news }: Replica): readonly Message[] {
  const due: Message[] = []
  let firstMs = Number.POSITIVE_INFINITY
  for (const [to, { message, dueMs }] of news.held) {
    const leftMs = dueMs - ctx.nowMs
    if (leftMs > slackMs) firstMs = Math.min(firstMs, leftMs)
    else {
      news.held.delete(to)
      due.push(message)
    }
  }
  news.timerMs = ctx.nowMs + firstMs
  if (news.held.size > 0) ctx.timer('news', 'real', firstMs)
  return due
}
