// News: what is held back, for how long, and what makes it needless.

import t from 'tap'
import {
  busyNotificationDelayMs,
  CommitNotifications,
  notificationDelayMs
} from '../../../lib/store/member/consensus/commit-notifications.js'
import type { Message } from '../../../lib/store/raft/index.js'

const news = (to: string, commit: number): Message => ({ type: 'heartbeat', from: 'a', to, term: 1, commit, round: 0 }) as Message
const heartbeat = (to: string): Message => ({ ...news(to, 9), round: 7 }) as Message
const append = (to: string): Message => ({ type: 'append', from: 'a', to, term: 1 }) as Message

/** A leader's news, and the timer it set: when it fires, if it is set. */
function leader() {
  const notifications = new CommitNotifications()
  const timers: number[] = []
  const ctx = { nowMs: 100, timer: (_name: string, _clock: string, delayMs: number) => timers.push(ctx.nowMs + delayMs) }
  return {
    notifications,
    timers,
    tell: (message: Message, atMs = ctx.nowMs) => {
      ctx.nowMs = atMs
      return notifications.hold(ctx, message)
    },
    /** What leaves when the timer fires that was set last. */
    fire: () => {
      ctx.nowMs = timers.at(-1) as number
      return notifications.takeDue(ctx).map(({ to, commit }: any) => `${to} ${commit}`)
    }
  }
}

t.test('what nothing follows leaves when the timer fires, and the timer rests', async t => {
  const { timers, tell, fire } = leader()
  t.ok(tell(news('b', 1)))
  t.ok(tell(news('c', 1)))
  t.strictSame(timers, [100 + notificationDelayMs])
  t.strictSame(fire(), ['b 1', 'c 1'])
  t.equal(timers.length, 1)
  t.ok(tell(news('b', 2)))
  t.strictSame(timers.slice(1), [100 + 2 * notificationDelayMs], 'it is set again')
})

t.test('each waits for its time', async t => {
  const { timers, tell, fire } = leader()
  tell(news('b', 1), 100)
  tell(news('c', 1), 102)
  t.strictSame(fire(), ['b 1'])
  t.strictSame(timers, [100 + notificationDelayMs, 102 + notificationDelayMs])
  t.strictSame(fire(), ['c 1'])
})

t.test('a later one takes the place of the one before, and does not wait anew', async t => {
  const { tell, fire } = leader()
  tell(news('b', 1), 100)
  tell(news('b', 2), 102)
  t.strictSame(fire(), ['b 2'])
})

t.test('an append or a heartbeat says it, to whom it goes, and is not held', async t => {
  for (const said of [append('b'), heartbeat('b')]) {
    const { timers, tell, fire } = leader()
    tell(news('b', 1), 100)
    tell(news('c', 1), 100)
    t.notOk(tell(said, 101))
    tell(news('b', 2), 102)
    t.equal(timers.length, 1, 'the timer goes on')
    t.strictSame(fire(), ['c 1'])
    t.notOk(tell(said, 104))
    t.strictSame(fire(), [], 'nor what waited')
    t.equal(timers.length, 2, 'and then the timer rests')
  }
})

t.test('after an entry of several writes it waits longer, but not for a lone write that follows', async t => {
  const { notifications, timers, tell, fire } = leader()
  notifications.adaptDelay(2)
  tell(news('b', 1), 100)
  notifications.adaptDelay(1)
  tell(news('b', 2), 101)
  t.strictSame(timers, [100 + busyNotificationDelayMs, 101 + notificationDelayMs])
  t.strictSame(fire(), ['b 2'])
})

t.test('it goes along with the answer to a read, to who reads', async t => {
  const { notifications, tell, fire } = leader()
  tell(news('b', 1))
  tell(news('c', 1))
  const answer: Message = { type: 'readIndexResponse', from: 'a', to: 'b', term: 1, batch: 1, index: 1 }
  const sent: Message[] = [answer]
  notifications.attachToReadResponse(sent)
  t.strictSame(sent, [answer, news('b', 1)])
  t.strictSame(fire(), ['c 1'])
})
