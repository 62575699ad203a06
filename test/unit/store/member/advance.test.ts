// Tests a store member while the clock is advanced: Raft follows the steps, and what clients rely on does not.

import t from 'tap'
import { stepLimitsOf } from '../../../../lib/runtime/actor/step-limits.js'
import { StepSizer } from '../../../../lib/runtime/threads/clocks/step-size.js'
import { acknowledgeUpTo, MemberHarness, peers, self, startLeader, startSingleMember } from './member-harness.js'

const hourMs = 3_600_000

const countOf = (harness: MemberHarness, type: string): number =>
  harness.sentRaftMessages().filter(message => message.type === type && message.to === peers[0]).length

function hearFromLeader(harness: MemberHarness): void {
  harness.deliverRaft({ type: 'heartbeat', from: peers[0], to: self, term: 3, commit: 0, round: 1 })
  harness.settle()
}

function startFollower(args = {}): MemberHarness {
  const harness = new MemberHarness([self, ...peers], undefined, args)
  harness.tick(60)
  hearFromLeader(harness)
  harness.effects.length = 0
  return harness
}

/** Returns the times until the member's waits that limit the next step. */
function pendingWaitsOf({ cell, nowMs }: MemberHarness) {
  const { exactDueMs, briefDueMs } = stepLimitsOf(new Map([[self, { cell, turns: 0 } as any]]))
  return {
    exactInMs: exactDueMs - nowMs,
    briefInMs: briefDueMs - nowMs,
    waitInMs: hourMs,
    timerInMs: hourMs,
    isDisturbed: false
  }
}

function limitsSteps(harness: MemberHarness): boolean {
  const { exactInMs, briefInMs } = pendingWaitsOf(harness)
  return Number.isFinite(Math.min(exactInMs, briefInMs))
}

t.test('a leader sends one heartbeat in each step, however long it is', async t => {
  const harness = startLeader()
  harness.tick() // This sends the delayed commit notification.
  for (const stepMs of [1_000, hourMs, 1_000, 1_000, hourMs]) {
    harness.effects.length = 0
    harness.skip(stepMs)
    t.equal(countOf(harness, 'heartbeat'), 1)
    const { term, round } = harness.sentRaftMessages().at(-1) as any
    harness.deliverRaft({ type: 'heartbeatResponse', from: peers[0], to: self, term, round } as any)
    harness.settle()
  }
})

t.test('a follower does not campaign if the heartbeat of a step comes late in real time', async t => {
  const harness = startFollower()
  for (const stepMs of [1_000, hourMs, 440]) {
    harness.skip(stepMs)
    harness.tick(8)
    hearFromLeader(harness)
  }
  t.equal(countOf(harness, 'preVote'), 0)
})

// Each first step ends between two ticks.
for (const [timing, firstStepMs, args] of [
  ['the default timing', 210, {}],
  ["etcd's timing", 110, { heartbeatIntervalMs: 100, electionTimeoutMs: 1_000 }],
  ['a first step of several heartbeats', 1_010, { heartbeatIntervalMs: 250, electionTimeoutMs: 2_500 }]
] as const)
  t.test(`with ${timing}, a follower campaigns at the same time as when it waits`, async t => {
    const waiting = startFollower(args)
    while (countOf(waiting, 'preVote') === 0 && waiting.nowMs < 10_000) waiting.tick()
    const advancing = startFollower(args)
    const sizer = new StepSizer(1_000, 0)
    // Other actors' retries have made the steps through short waits grow.
    for (let step = 0; step < 50; step++) sizer.next(hourMs, { ...pendingWaitsOf(advancing), briefInMs: 1 })
    advancing.skip(firstStepMs)
    while (countOf(advancing, 'preVote') === 0 && advancing.nowMs < 10_000)
      advancing.skip(sizer.next(hourMs, pendingWaitsOf(advancing)).monotonicMs)
    t.equal(countOf(advancing, 'preVote'), 1)
    t.equal(Math.ceil(advancing.nowMs / 25) * 25, waiting.nowMs) // The harness waits 25 ms at a time.
    t.equal(pendingWaitsOf(advancing).exactInMs, Number.POSITIVE_INFINITY, 'endless campaigns need no exact steps')
    hearFromLeader(advancing)
    t.notOk(limitsSteps(advancing))
  })

t.test('followers do not all time out in the step after a long one', async t => {
  const harness = startFollower({ heartbeatIntervalMs: 100, electionTimeoutMs: 1_000 })
  harness.skip(hourMs)
  harness.skip(pendingWaitsOf(harness).exactInMs)
  t.equal(countOf(harness, 'preVote'), 0)
})

t.test('a leader asks for short steps until its heartbeat gets a response', async t => {
  const harness = startLeader()
  harness.skip(1_000)
  t.ok(limitsSteps(harness))
  const { term, round } = harness.sentRaftMessages().at(-1) as any
  harness.deliverRaft({ type: 'heartbeatResponse', from: peers[0], to: self, term, round } as any)
  harness.settle()
  t.notOk(limitsSteps(harness))
})

for (const [followers, isLagging] of [
  [peers, false],
  [[peers[0]], true]
] as const)
  t.test(`a leader reports ${isLagging ? 'a' : 'no'} lag if ${followers.length} of 2 followers keep up`, async t => {
    const harness = startLeader()
    let response: any
    for (let step = 0; step < 5; step++) {
      const id = harness.write('a')
      harness.settle()
      const { lastIndex } = harness.responseTo(harness.deliver('log', { index: 0 }))
      for (const follower of followers) acknowledgeUpTo(harness, follower, lastIndex)
      response = harness.responseTo(id)
      harness.skip(1_000)
    }
    t.equal(response.lag !== undefined, isLagging)
  })

t.test('leases and the history keep real time', async t => {
  const harness = startSingleMember()
  const request = (type: string, body?: unknown) => {
    const id = harness.deliver(type, body)
    harness.tick(2)
    return harness.responseTo(id)
  }
  request('grantLease', { id: 5, ttlSeconds: 10 })
  harness.write('a')
  for (let step = 0; step < 3; step++) harness.skip(hourMs)
  t.equal(request('keepAliveLease', { id: 5 }).ttlSeconds, 10)
  t.ok(request('status').compactRevision <= 0, 'nothing is compacted')
  harness.tick(440)
  t.equal(request('keepAliveLease', { id: 5 }).ttlSeconds, 0)
})
