// Tests store members that have lost their data, or that were removed and do not know it yet.

import t from 'tap'
import { fourthMember, lastLogIndexOf, startHealthyLeader } from './fixture-start-healthy-leader.js'
import {
  acknowledgeUpTo,
  createDiskWithSnapshot,
  FakeDisk,
  MemberHarness,
  peers,
  self,
  startSingleMember
} from './member-harness.js'

function createDamagedDisk(): FakeDisk {
  const disk = new FakeDisk()
  const previousIncarnation = startSingleMember(disk)
  previousIncarnation.write('a')
  previousIncarnation.settle()
  const bytes = disk.segments[0]?.bytes as Uint8Array
  bytes[100] = (bytes[100] as number) ^ 1
  return disk
}

t.test('a member with a damaged log stays out of Raft until it rejoins as a learner', async t => {
  const disk = createDamagedDisk()
  const harness = new MemberHarness([self, ...peers], disk, {}, 2)
  t.hasStrict(harness.logs('log damaged'), [{}])
  const term = harness.deliver('currentTerm', undefined)
  t.strictSame(harness.responseTo(term), { term: null }, 'the member reports that it has no term')
  harness.deliverRaft({ type: 'vote', from: peers[0], to: self, term: 50, campaign: 1, lastIndex: 99, lastTerm: 49 })
  harness.settle()
  t.strictSame(harness.sentRaftMessages(), [], 'the member ignores a vote request')
  const before = disk.segments.length
  t.ok(harness.reply(peers[0], 'rejoin', { index: 39, leaderTerm: 9 }))
  t.strictSame(disk.segments.length, before, 'the log is kept until a new one is durable')
  harness.serveSnapshot(peers[0], createDiskWithSnapshot(peers, 40, 8, { learners: [self], returning: [self] }))
  t.hasStrict(harness.logs('rejoined'), [{ index: 40, term: 9 }])
  t.strictSame(disk.segments.length, 1)
  t.equal(disk.segments[0]?.sequence, before + 1)
  harness.settle()
  harness.tick(100)
  t.strictSame(harness.sentRaftMessages(), [], 'a learner does not campaign')
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 9,
    prevIndex: 40,
    prevTerm: 8,
    entries: [],
    commit: 40
  })
  harness.settle()
  t.hasStrict(harness.sentRaftMessages(), [{ type: 'appendResponse', index: 40 }])
  const restarted = new MemberHarness([self, ...peers], disk, {}, 3)
  t.hasStrict(restarted.logs('recovered'), [{ term: 9, index: 40 }], 'the term survives a restart')
})

t.test(
  'the leader demotes a rejoining member without its acknowledgement, and promotes it once it has caught up',
  async t => {
    const harness = startHealthyLeader()
    const requestId = harness.deliver('rejoin', undefined, peers[1])
    harness.settle()
    const at = lastLogIndexOf(harness)
    t.notOk(harness.responseTo(requestId))
    acknowledgeUpTo(harness, peers[0], at)
    t.hasStrict(
      harness.responseTo(requestId),
      { index: at, leaderTerm: 1 },
      'the leader and the other peer are enough to commit the demotion'
    )
    const membershipChanges = (): string[] =>
      harness.logs('membership changed').map(({ kind, voters }) => `${kind}: ${voters}`)
    t.strictSame(membershipChanges(), [`demote: ${self} ${peers[0]}`])
    acknowledgeUpTo(harness, peers[1], 1) // This is a late acknowledgement from the peer's previous incarnation.
    harness.settle()
    t.equal(lastLogIndexOf(harness), at, 'a stale acknowledgement does not cause a promotion')
    acknowledgeUpTo(harness, peers[1], at)
    harness.settle()
    t.equal(lastLogIndexOf(harness), at + 1)
    acknowledgeUpTo(harness, peers[0], at + 1)
    t.strictSame(membershipChanges().at(-1), `promote: ${self} ${peers[0]} ${peers[1]}`)
    t.hasStrict(harness.failureOf(harness.deliver('rejoin', undefined, fourthMember)), { code: 'member not found' })
  }
)

// A member that has lost its log knows only the founding members, and the leader might not be one of them.
t.test('a follower redirects a rejoining member to the leader', async t => {
  const harness = new MemberHarness([self, ...peers])
  harness.settle()
  t.hasStrict(harness.failureOf(harness.deliver('rejoin', undefined, peers[1])), { code: 'no leader' })
  harness.deliverRaft({ type: 'heartbeat', from: peers[0], to: self, term: 4, commit: 0, round: 1 })
  harness.settle()
  t.strictSame(harness.responseTo(harness.deliver('rejoin', undefined, peers[1])), { askInstead: peers[0] })
  const damagedMember = new MemberHarness([self, ...peers], createDamagedDisk(), {}, 2)
  t.ok(damagedMember.reply(peers[0], 'rejoin', { askInstead: fourthMember }))
  damagedMember.tick(200)
  t.ok(damagedMember.reply(peers[1], 'rejoin', { askInstead: fourthMember }))
  t.ok(
    damagedMember.reply(fourthMember, 'rejoin', { index: 1, leaderTerm: 1 }),
    'the rejoining member follows the redirect'
  )
})

// A removed learner gets no Raft messages and never requests votes, so it has to ask whether it is still a member.
t.test('a member that is notified of its removal stops permanently', async t => {
  const disk = new FakeDisk()
  const harness = new MemberHarness([self, ...peers], disk)
  harness.settle()
  harness.deliver('removed', { decided: { index: 7, term: 3 } }, peers[0], 'tell')
  t.match(harness.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
  t.hasStrict(
    harness.effects.filter(effect => effect.kind === 'tell' && effect.type === 'decided'),
    peers.map(to => ({ to, body: { index: 7, term: 3 } })),
    'the member announces the committed removal to its peers, which may otherwise wait for its vote'
  )
  t.match(new MemberHarness([self, ...peers], disk, {}, 2).logs('cannot begin'), [{ reason: /removed from the store/ }])
})

// There is no space for the hard state, so the member stops without saving it. Its next incarnation is notified again.
t.test('a member with a full disk stops when it is notified of its removal', async t => {
  const disk = new FakeDisk()
  disk.full = true
  const harness = new MemberHarness([self, ...peers], disk)
  harness.settle()
  harness.deliver('removed', { decided: { index: 7, term: 3 } }, peers[0], 'tell')
  t.match(harness.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
})

// A commit index beyond the saved log would make the next incarnation treat the log as damaged.
t.test('a removed member does not save a commit index beyond its saved log', async t => {
  const disk = new FakeDisk()
  const harness = new MemberHarness([self, ...peers], disk)
  harness.settle()
  const entries = [1, 2].map(index => ({ index, term: 4, kind: 'normal', data: new Uint8Array(0) }) as const)
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 4,
    prevIndex: 0,
    prevTerm: 0,
    entries,
    commit: 2
  })
  // This arrives in the same batch as the append.
  harness.deliver('removed', { decided: { index: 2, term: 4 } }, peers[0], 'tell')
  disk.files.delete('removed')
  const restarted = new MemberHarness([self, ...peers], disk, {}, 2)
  t.strictSame([restarted.logs('log damaged'), restarted.logs('recovered').length], [[], 1])
})

t.test('a single member that has lost its data stops and logs the reason, unless a peer contacts it', async t => {
  const harness = new MemberHarness([self], createDamagedDisk(), {}, 2)
  harness.tick(200)
  t.match(harness.logs('cannot begin'), [{ reason: /no other member to rejoin from: restore a backup/ }])
  const contactedMember = new MemberHarness([self], createDamagedDisk(), {}, 2)
  contactedMember.deliverRaft({ type: 'heartbeat', from: fourthMember, to: self, term: 4, commit: 0, round: 1 })
  contactedMember.tick(200)
  t.ok(contactedMember.reply(fourthMember, 'rejoin', { index: 40, leaderTerm: 4 }))
  contactedMember.serveSnapshot(
    fourthMember,
    createDiskWithSnapshot([fourthMember], 40, 4, { learners: [self], returning: [self] })
  )
  t.hasStrict(contactedMember.logs('rejoined'), [{ index: 40 }])
})

// Every leader notifies all removed members in turn, because the leader that committed a removal may have died before
// it sent the notification.
t.test('the leader keeps notifying removed members, so even one with a damaged log can find it', async t => {
  const removed = Array.from({ length: 30 }, (_, at) => `control-${at + 5}/store`)
  const leader = startSingleMember()
  for (const address of removed) {
    leader.deliver('addMember', { address, isLearner: true })
    leader.settle()
    leader.deliver('removeMember', { address })
    leader.settle()
  }
  const from = leader.effects.length
  leader.tick(4 * removed.length)
  const notified = leader.effects
    .slice(from)
    .flatMap(effect => (effect.kind === 'tell' && effect.type === 'removed' ? [effect.to] : []))
  t.strictSame(new Set(notified), new Set(removed), 'all removed members are notified')
  const damagedMember = new MemberHarness([self, ...peers], createDamagedDisk(), {}, 2)
  damagedMember.deliver('removed', { decided: { index: 1, term: 1 } }, fourthMember, 'tell')
  damagedMember.tick(400)
  t.ok(
    damagedMember.effects.some(
      effect => effect.kind === 'ask' && effect.to === fourthMember && effect.type === 'rejoin'
    ),
    'the member contacts the notifier when its known peers are gone'
  )
})
