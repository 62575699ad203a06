// Tests a store member while the clock is advanced: Raft follows the steps, and what clients rely on does not.

import t from 'tap'
import { MemberHarness, peers, self, startLeader, startSingleMember } from './member-harness.js'

const hourMs = 3_600_000

const countOf = (harness: MemberHarness, type: string): number =>
  harness.sentRaftMessages().filter(message => message.type === type && message.to === peers[0]).length

function hearFromLeader(harness: MemberHarness): void {
  harness.deliverRaft({ type: 'heartbeat', from: peers[0], to: self, term: 3, commit: 0, round: 1 })
  harness.settle()
}

function startFollower(): MemberHarness {
  const harness = new MemberHarness([self, ...peers])
  harness.tick(60)
  hearFromLeader(harness)
  harness.effects.length = 0
  return harness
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

t.test('a follower that has missed a heartbeat asks for short steps, and then campaigns', async t => {
  const harness = startFollower()
  const overdueTimer = () => harness.cell.waits.all().find(({ name }) => name === 'heartbeatOverdue')
  harness.skip(hourMs)
  let passedMs = 0
  while (countOf(harness, 'preVote') === 0 && passedMs < 1_000) {
    const { delayMs } = overdueTimer()
    harness.skip(delayMs)
    passedMs += delayMs
  }
  t.ok(passedMs >= 250 && passedMs <= 450, `the rest of the election timeout has passed (${passedMs} ms)`)
  hearFromLeader(harness)
  t.equal(overdueTimer(), undefined)
})

t.test('a leader asks for short steps until its heartbeat gets a response', async t => {
  const harness = startLeader()
  const isOverdue = () => harness.cell.waits.all().some(({ name }) => name === 'heartbeatOverdue')
  harness.skip(1_000)
  t.ok(isOverdue())
  const { term, round } = harness.sentRaftMessages().at(-1) as any
  harness.deliverRaft({ type: 'heartbeatResponse', from: peers[0], to: self, term, round } as any)
  harness.settle()
  t.notOk(isOverdue())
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
