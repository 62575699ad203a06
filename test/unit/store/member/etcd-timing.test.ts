// Tests that a member waits for its timeouts as etcd does.

import t from 'tap'
import { FakeDisk, MemberHarness, peers, self, startSingleMember } from './member-harness.js'

const timing = { heartbeatIntervalMs: 100, electionTimeoutMs: 1000 }
const heartbeat = { type: 'heartbeat', from: peers[0], to: self, term: 1, commit: 0, round: 1 } as const

function startFollower(disk: FakeDisk, incarnation: number): MemberHarness {
  const harness = new MemberHarness([self, ...peers], disk, timing, incarnation)
  harness.tick(10)
  harness.deliverRaft(heartbeat)
  harness.settle()
  return harness
}

const countPreVotes = (harness: MemberHarness): number =>
  harness.sentRaftMessages().filter(({ type }) => type === 'preVote').length

function waitForPreVoteMs(harness: MemberHarness): number {
  const startMs = harness.nowMs
  const before = countPreVotes(harness)
  while (countPreVotes(harness) === before) harness.tick()
  return harness.nowMs - startMs
}

t.test("a follower ignores its leader's death, and repeats a failed pre-vote after the same timeout", async t => {
  for (let seed = 1; seed <= 20; seed++) {
    const harness = startFollower(new FakeDisk(), seed)
    harness.reportPeerDown(peers[0])
    const firstMs = waitForPreVoteMs(harness)
    const secondMs = waitForPreVoteMs(harness)
    t.ok(firstMs > 900 && firstMs < 2000, `the first pre-vote comes after ${firstMs} ms`)
    t.ok(Math.abs(secondMs - firstMs) <= timing.heartbeatIntervalMs, `the second comes ${secondMs} ms later`)
  }
})

t.test('a restarted member votes at once', async t => {
  const disk = new FakeDisk()
  startFollower(disk, 1)
  const harness = new MemberHarness([self, ...peers], disk, timing, 2)
  harness.settle()
  harness.deliverRaft({ type: 'preVote', from: peers[1], to: self, term: 2, campaign: 1, lastIndex: 0, lastTerm: 0 })
  harness.settle()
  t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'preVoteResponse', granted: true })
})

t.test('a restarted member that reaches both peers skips most of an election timeout, but not all of it', async t => {
  for (let seed = 2; seed <= 20; seed++) {
    const disk = new FakeDisk()
    startFollower(disk, 1)
    const harness = new MemberHarness([self, ...peers], disk, timing, seed)
    while (!harness.reply(peers[0], 'currentTerm', { term: 1 })) harness.tick()
    harness.reply(peers[1], 'currentTerm', { term: 1 })
    harness.settle()
    t.equal(countPreVotes(harness), 0)
    t.ok(waitForPreVoteMs(harness) <= 1100)
  }
})

t.test("the shortest TTL of a lease is etcd's", async t => {
  const rows = [
    [500, 1],
    [1_000, 2],
    [1_400, 3],
    [5_000, 8]
  ] as const
  for (const [electionTimeoutMs, ttlSeconds] of rows) {
    const harness = startSingleMember(undefined, { ...timing, electionTimeoutMs })
    const id = harness.deliver('grantLease', { id: 5, ttlSeconds: 1 })
    harness.settle()
    t.hasStrict(harness.responseTo(id), { ttlSeconds }, `with an election timeout of ${electionTimeoutMs} ms`)
  }
})
