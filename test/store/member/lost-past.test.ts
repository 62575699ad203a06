// Tests store members that have lost their data, or that were removed and do not know it yet.

import t from 'tap'
import { alone, Bench, BenchDisk, heardFrom, peers, self, snapshotOf } from './bench.js'
import { fourth, healthy, lastOf } from './changing.js'

function damaged(): BenchDisk {
  const disk = new BenchDisk()
  const former = alone(disk)
  former.write('a')
  former.settle()
  const bytes = disk.segments[0]?.bytes as Uint8Array
  bytes[100] = (bytes[100] as number) ^ 1
  return disk
}

t.test('a member with a damaged log stays out of Raft and keeps the log until the leader has demoted it to a learner', async t => {
  const disk = damaged()
  const bench = new Bench([self, ...peers], disk, {}, 2)
  t.hasStrict(bench.logs('log damaged'), [{}])
  const term = bench.put('currentTerm', undefined)
  t.strictSame(bench.answer(term), { term: null }, 'the member reports that it has no term')
  bench.raft({ type: 'vote', from: peers[0], to: self, term: 50, campaign: 1, lastIndex: 99, lastTerm: 49 })
  bench.settle()
  t.strictSame(bench.messages(), [], 'the member ignores a vote request')
  const before = disk.segments.length
  t.ok(bench.reply(peers[0], 'rejoin', { index: 39, leaderTerm: 9 }))
  t.strictSame(disk.segments.length, before, 'the log is kept until a new one is durable')
  bench.send(peers[0], snapshotOf(peers, 40, 8, { learners: [self], returning: [self] }))
  t.hasStrict(bench.logs('rejoined'), [{ index: 40, term: 9 }])
  t.strictSame(disk.segments.length, 1)
  t.equal(disk.segments[0]?.sequence, before + 1)
  bench.settle()
  bench.tick(100)
  t.strictSame(bench.messages(), [], 'a learner does not campaign')
  bench.raft({ type: 'append', from: peers[0], to: self, term: 9, prevIndex: 40, prevTerm: 8, entries: [], commit: 40 })
  bench.settle()
  t.hasStrict(bench.messages(), [{ type: 'appendResponse', index: 40 }])
  const after = new Bench([self, ...peers], disk, {}, 3)
  t.hasStrict(after.logs('recovered'), [{ term: 9, index: 40 }], 'the term survives a restart')
})

t.test('the leader demotes a rejoining member without its acknowledgement, and promotes it once it has caught up', async t => {
  const bench = healthy()
  const asked = bench.put('rejoin', undefined, peers[1])
  bench.settle()
  const at = lastOf(bench)
  t.notOk(bench.answer(asked))
  heardFrom(bench, peers[0], at)
  t.hasStrict(bench.answer(asked), { index: at, leaderTerm: 1 }, 'the leader and the other peer are enough to commit the demotion')
  const list = (): string[] => bench.logs('membership changed').map(({ kind, voters }) => `${kind}: ${voters}`)
  t.strictSame(list(), [`demote: ${self} ${peers[0]}`])
  heardFrom(bench, peers[1], 1) // This is a late acknowledgement from the peer's previous incarnation.
  bench.settle()
  t.equal(lastOf(bench), at, 'a stale acknowledgement does not cause a promotion')
  heardFrom(bench, peers[1], at)
  bench.settle()
  t.equal(lastOf(bench), at + 1)
  heardFrom(bench, peers[0], at + 1)
  t.strictSame(list().at(-1), `promote: ${self} ${peers[0]} ${peers[1]}`)
  t.hasStrict(bench.failure(bench.put('rejoin', undefined, fourth)), { code: 'member not found' })
})

// A member that has lost its log only knows the founding members, and none of them may be the leader.
t.test('a follower redirects a rejoining member to the leader', async t => {
  const bench = new Bench([self, ...peers])
  bench.settle()
  t.hasStrict(bench.failure(bench.put('rejoin', undefined, peers[1])), { code: 'no leader' })
  bench.raft({ type: 'heartbeat', from: peers[0], to: self, term: 4, commit: 0, round: 1 })
  bench.settle()
  t.strictSame(bench.answer(bench.put('rejoin', undefined, peers[1])), { askInstead: peers[0] })
  const lost = new Bench([self, ...peers], damaged(), {}, 2)
  t.ok(lost.reply(peers[0], 'rejoin', { askInstead: fourth }))
  lost.tick(200)
  t.ok(lost.reply(peers[1], 'rejoin', { askInstead: fourth }))
  t.ok(lost.reply(fourth, 'rejoin', { index: 1, leaderTerm: 1 }), 'the rejoining member follows the redirect')
})

// A removed learner gets no Raft messages and never requests votes, so it has to ask whether it is still a member.
t.test('a member that is notified of its removal stops permanently', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk)
  bench.settle()
  bench.put('removed', { decided: { index: 7, term: 3 } }, peers[0], 'tell')
  t.match(bench.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
  t.hasStrict(
    bench.effects.filter(effect => effect.kind === 'tell' && effect.type === 'decided'),
    peers.map(to => ({ to, body: { index: 7, term: 3 } })),
    'the member announces the committed removal to its peers, which may otherwise wait for its vote'
  )
  t.match(new Bench([self, ...peers], disk, {}, 2).logs('cannot begin'), [{ reason: /removed from the store/ }])
})

// There is no space for the hard state, so the member stops without saving it. Its next incarnation is notified again.
t.test('a member with a full disk stops when it is notified of its removal', async t => {
  const disk = new BenchDisk()
  disk.full = true
  const bench = new Bench([self, ...peers], disk)
  bench.settle()
  bench.put('removed', { decided: { index: 7, term: 3 } }, peers[0], 'tell')
  t.match(bench.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
})

// A commit index beyond the saved log would make the next incarnation treat the log as damaged.
t.test('a removed member does not save a commit index beyond its saved log', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk)
  bench.settle()
  const entries = [1, 2].map(index => ({ index, term: 4, kind: 'normal', data: new Uint8Array(0) }) as const)
  bench.raft({ type: 'append', from: peers[0], to: self, term: 4, prevIndex: 0, prevTerm: 0, entries, commit: 2 })
  bench.put('removed', { decided: { index: 2, term: 4 } }, peers[0], 'tell') // This arrives in the same batch as the append.
  disk.files.delete('removed')
  const next = new Bench([self, ...peers], disk, {}, 2)
  t.strictSame([next.logs('log damaged'), next.logs('recovered').length], [[], 1])
})

t.test('a single member that has lost its data stops and logs the reason, unless a peer contacts it', async t => {
  const bench = new Bench([self], damaged(), {}, 2)
  bench.tick(200)
  t.match(bench.logs('cannot begin'), [{ reason: /no other member to rejoin from: restore a backup/ }])
  const grown = new Bench([self], damaged(), {}, 2)
  grown.raft({ type: 'heartbeat', from: fourth, to: self, term: 4, commit: 0, round: 1 })
  grown.tick(200)
  t.ok(grown.reply(fourth, 'rejoin', { index: 40, leaderTerm: 4 }))
  grown.send(fourth, snapshotOf([fourth], 40, 4, { learners: [self], returning: [self] }))
  t.hasStrict(grown.logs('rejoined'), [{ index: 40 }])
})

// Every leader notifies all removed members in turn, because the leader that committed a removal may have died before
// it sent the notification.
t.test('the leader keeps notifying removed members, and one that has lost its data sends its rejoin request to the notifier', async t => {
  const removed = Array.from({ length: 30 }, (_, at) => `control-${at + 5}/store`)
  const leader = alone()
  for (const address of removed) {
    leader.put('addMember', { address, isLearner: true })
    leader.settle()
    leader.put('removeMember', { address })
    leader.settle()
  }
  const from = leader.effects.length
  leader.tick(2 * removed.length)
  const told = leader.effects.slice(from).flatMap(effect => (effect.kind === 'tell' && effect.type === 'removed' ? [effect.to] : []))
  t.strictSame(new Set(told), new Set(removed), 'all removed members are notified')
  const lost = new Bench([self, ...peers], damaged(), {}, 2)
  lost.put('removed', { decided: { index: 1, term: 1 } }, fourth, 'tell')
  lost.tick(400)
  t.ok(
    lost.effects.some(effect => effect.kind === 'ask' && effect.to === fourth && effect.type === 'rejoin'),
    'the member contacts the notifier when its known peers are gone'
  )
})
