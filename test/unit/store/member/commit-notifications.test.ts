// Tests which commit notifications a leader delays, for how long, and which messages make them unnecessary.

import t from 'tap'
import {
  busyNotificationDelayMs,
  CommitNotifications,
  notificationDelayMs
} from '../../../../lib/store/member/consensus/commit-notifications.js'
import type { Message } from '../../../../lib/store/raft/index.js'

const commitNotification = (to: string, commit: number): Message =>
  ({ type: 'heartbeat', from: 'a', to, term: 1, commit, round: 0 }) as Message
const heartbeat = (to: string): Message => ({ ...commitNotification(to, 9), round: 7 }) as Message
const append = (to: string): Message => ({ type: 'append', from: 'a', to, term: 1 }) as Message

/** Creates a leader's `CommitNotifications`, and records the due time of each timer that it sets. */
function createLeader() {
  const notifications = new CommitNotifications()
  const timers: number[] = []
  const ctx = {
    nowMs: 100,
    timer: (_name: string, _clock: string, delayMs: number) => timers.push(ctx.nowMs + delayMs)
  }
  return {
    notifications,
    timers,
    hold: (message: Message, atMs = ctx.nowMs) => {
      ctx.nowMs = atMs
      return notifications.hold(ctx, message)
    },
    /** Fires the latest timer, and returns the notifications that are sent. */
    fireTimer: () => {
      ctx.nowMs = timers.at(-1) as number
      return notifications.takeDue(ctx).map(({ to, commit }: any) => `${to} ${commit}`)
    }
  }
}

t.test('held commit notifications are sent when the timer fires, and the timer then stops', async t => {
  const { timers, hold, fireTimer } = createLeader()
  t.ok(hold(commitNotification('b', 1)))
  t.ok(hold(commitNotification('c', 1)))
  t.strictSame(timers, [100 + notificationDelayMs])
  t.strictSame(fireTimer(), ['b 1', 'c 1'])
  t.equal(timers.length, 1)
  t.ok(hold(commitNotification('b', 2)))
  t.strictSame(timers.slice(1), [100 + 2 * notificationDelayMs], 'a new notification sets the timer again')
})

t.test("each follower's commit notification has its own deadline", async t => {
  const { timers, hold, fireTimer } = createLeader()
  hold(commitNotification('b', 1), 100)
  hold(commitNotification('c', 1), 102)
  t.strictSame(fireTimer(), ['b 1'])
  t.strictSame(timers, [100 + notificationDelayMs, 102 + notificationDelayMs])
  t.strictSame(fireTimer(), ['c 1'])
})

t.test('a newer commit notification replaces the held one and keeps its deadline', async t => {
  const { hold, fireTimer } = createLeader()
  hold(commitNotification('b', 1), 100)
  hold(commitNotification('b', 2), 102)
  t.strictSame(fireTimer(), ['b 2'])
})

t.test('an append or a heartbeat is not held, and cancels the commit notification for its recipient', async t => {
  for (const superseding of [append('b'), heartbeat('b')]) {
    const { timers, hold, fireTimer } = createLeader()
    hold(commitNotification('b', 1), 100)
    hold(commitNotification('c', 1), 100)
    t.notOk(hold(superseding, 101))
    hold(commitNotification('b', 2), 102)
    t.equal(timers.length, 1, 'the running timer is not reset')
    t.strictSame(fireTimer(), ['c 1'])
    t.notOk(hold(superseding, 104))
    t.strictSame(fireTimer(), [], 'a cancelled notification is not sent')
    t.equal(timers.length, 2, 'the timer stops when no notification is held')
  }
})

t.test('a commit notification is held longer after a batch of writes than after a single write', async t => {
  const { notifications, timers, hold, fireTimer } = createLeader()
  notifications.adaptDelay(2)
  hold(commitNotification('b', 1), 100)
  notifications.adaptDelay(1)
  hold(commitNotification('b', 2), 101)
  t.strictSame(timers, [100 + busyNotificationDelayMs, 101 + notificationDelayMs])
  t.strictSame(fireTimer(), ['b 2'])
})

t.test('a held commit notification is sent along with a read response to the same follower', async t => {
  const { notifications, hold, fireTimer } = createLeader()
  hold(commitNotification('b', 1))
  hold(commitNotification('c', 1))
  const readResponse: Message = { type: 'readIndexResponse', from: 'a', to: 'b', term: 1, batch: 1, index: 1 }
  const sent: Message[] = [readResponse]
  notifications.attachToReadResponse(sent)
  t.strictSame(sent, [readResponse, commitNotification('b', 1)])
  t.strictSame(fireTimer(), ['c 1'])
})
