// Each scenario tests one guarantee, and delivers messages by hand. The test cluster also checks safety after every
// event. More scenarios, written as text, are in test/store/raft/scenarios.

import t from 'tap'
import { defaultLimits, encodeChange, foundedBy, Raft } from '../../../lib/store/raft/index.js'
import type { Cluster } from './cluster.js'
import { cluster, elect, led, ofType, proposeMany, win } from './led.js'

const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)
const termOf = (made: Cluster, id: string): number => made.raft(id).term
const commitOf = (made: Cluster, id: string): number => made.raft(id).status().commit

t.test('a cluster without a leader elects one, and keeps it while there are no faults', async t => {
  const made = cluster(3)
  made.pass(defaultLimits.electionTicks + defaultLimits.electionJitterTicks)
  t.strictSame(made.leaders, ['a'])
  for (let i = 0; i < 300; i++) {
    made.propose('a', `${i}`)
    made.pass(10)
  }
  t.equal(termOf(made, 'a'), 1, 'there is no election during 30 s of load')
  t.strictSame(
    made.members.map(member => member.applied),
    [301, 301, 301]
  )
})

t.test('a member that is in contact with its leader votes for no other candidate', async t => {
  const made = led(3)
  made.act('c', raft => raft.campaign())
  made.settle()
  t.strictSame(made.leaders, ['a'])
  for (const to of ['a', 'b'])
    made.network.push(
      { type: 'vote', from: 'c', to, term: 9, campaign: 1, lastIndex: 9, lastTerm: 8 },
      { type: 'preVote', from: 'c', to, term: 9, campaign: 1, lastIndex: 9, lastTerm: 8 }
    )
  made.settle()
  t.equal(termOf(made, 'b'), 1, 'a vote request with a later term is ignored too')
  made.pass(20)
  t.equal(termOf(made, 'c'), 1)
  t.equal(made.raft('c').leader, 'a')
})

t.test('a leader without a quorum steps down, and the others elect a new one within a second', async t => {
  const made = led(3)
  made.isolate('a')
  made.read('a', 1)
  made.pass(2 * defaultLimits.electionTicks)
  t.notOk(made.raft('a').isLeader)
  t.notOk(made.propose('a', 'refused'))
  t.ok(made.lost.has(1), 'a read that the old leader could not confirm is reported as lost')
  t.strictSame(made.leaders, ['b'], 'a new leader is elected within 0.8 s')
})

t.test('a leader that loses some links but keeps a quorum remains leader', async t => {
  const made = led(5)
  made.disconnect('a', 'd')
  made.disconnect('a', 'e')
  made.pass(300)
  t.strictSame(made.leaders, ['a'])
  t.equal(termOf(made, 'b'), 1)
})

t.test('an entry of an older term is not committed by counting replicas (figure 8 of the Raft paper)', async t => {
  const made = led(5, { appendBytesMax: 1 })
  for (const id of ['c', 'd', 'e']) made.disconnect('a', id)
  made.propose('a', 'x')
  made.settle()
  made.crash('a')
  made.crash('b')
  for (const id of ['c', 'd', 'e']) made.act(id, raft => raft.peerDown('a'))
  win(made, 'e')
  made.crash('e')
  made.network.length = 0
  // Only e has the no-op entry of term 2, at the index where a and b have x. Now a becomes leader again and replicates
  // x to c, but nothing newer.
  made.heal()
  for (const id of ['d', 'e']) made.disconnect('a', id)
  made.restart('a')
  made.restart('b')
  win(made, 'a')
  t.equal(termOf(made, 'a'), 3)
  const matchOfC = (): number | undefined => made.raft('a').status().peers[1]?.match
  while (matchOfC() !== 2 && made.network.length > 0) made.deliver(0)
  t.equal(matchOfC(), 2, 'x is on a, b and c')
  t.equal(commitOf(made, 'a'), 1, 'x is not committed')
  made.network.length = 0
  made.crash('a')
  made.crash('b')
  made.heal()
  made.restart('e')
  made.act('c', raft => raft.peerDown('a'))
  elect(made, 'e')
  made.pass(20)
  t.equal(made.committed[1]?.term, 2, 'e can still overwrite x')
  t.strictSame(
    made.member('c').disk.entries.map(entry => entry.term),
    [1, 2, 4]
  )
})

const ticksToLeader = (made: Cluster): number => {
  for (let ticks = 0; ticks < 500; ticks++) {
    if (made.leaders.length > 0) return ticks
    made.pass(1)
  }
  return 500
}

t.test('a dead leader is replaced in under 0.3 s if its peers are notified, and otherwise in under 1 s', async t => {
  for (const size of [3, 5]) {
    for (const hinted of [true, false]) {
      const made = led(size)
      made.crash('a')
      if (hinted) for (const id of made.ids) made.act(id, raft => raft.peerDown('a'))
      const ticks = ticksToLeader(made)
      t.ok(ticks <= (hinted ? 10 : 80), `the election is fast enough with ${size} members (notified: ${hinted}, ${ticks} ticks)`)
    }
  }
})

t.test('a false report that the leader is down does not disrupt the cluster', async t => {
  const made = led(3)
  made.disconnect('a', 'c')
  made.act('c', raft => raft.peerDown('a'))
  made.pass(200)
  t.strictSame(made.leaders, ['a'])
  made.heal()
  made.pass(30)
  t.equal(termOf(made, 'c'), 1)
  t.equal(made.raft('c').leader, 'a')
})

t.test('a leader sends no appends over a lost link, and the follower catches up when the link is back', async t => {
  const made = led(3)
  made.isolate('c')
  made.act('a', raft => raft.peerDown('c'))
  proposeMany(made, 'a', 50)
  t.equal(ofType(made.network, 'append').filter(message => message.to === 'c').length, 0)
  made.settle()
  made.heal()
  made.pass(10)
  t.equal(made.member('c').applied, 51)
})

t.test('appends are sent before the save, votes and acknowledgements after it, and the leader counts itself only once saved', async t => {
  const made = cluster(3, {}, true)
  const types = (): string[] => made.network.map(message => message.type)
  made.act('a', raft => raft.campaign())
  made.finishSave('a') // The pre-vote has nothing to save.
  made.deliver(0)
  made.finishSave('b')
  made.network.splice(0, 1) // Drop the message to c.
  made.deliver(0)
  t.strictSame([made.member('a').saving?.hardState?.vote, types()], ['a', []], 'a candidate requests no votes before its own vote is saved')
  made.finishSave('a')
  t.strictSame(types(), ['vote', 'vote'])
  made.deliver(0)
  t.strictSame([made.member('b').saving?.hardState?.vote, types()], ['a', ['vote']], 'a vote is not sent before it is saved')
  made.finishSave('b')
  made.deliver(1)
  t.strictSame(
    [made.member('a').saving?.entries.length, types()],
    [1, ['vote', 'append', 'append']],
    'the leader sends its no-op entry while it is still saving it'
  )
  made.network.shift()
  made.deliver(0)
  t.strictSame(types(), ['append'], 'b acknowledges nothing yet')
  made.finishSave('b')
  t.strictSame(types(), ['append', 'appendResponse'])
  made.deliver(1)
  t.equal(commitOf(made, 'a'), 0, 'b and the unsaved leader are not a quorum')
  made.finishSave('a')
  t.equal(commitOf(made, 'a'), 1)
})

t.test('each Ready must be saved exactly once before the next is taken', async t => {
  const raft = new Raft({ id: 'a', membership: foundedBy(['a']), random: () => 0 })
  raft.campaign()
  raft.ready()
  t.throws(() => raft.ready(), /the last ready was saved/)
  raft.saved()
  t.throws(() => raft.saved(), /a ready is saved once/)
})

t.test('a single member elects itself and commits what it saved', async t => {
  const made = cluster(1)
  made.pass(60)
  t.ok(made.propose('a', 'x'))
  t.strictSame(
    made.committed.map(entry => text(entry.data)),
    ['', 'x']
  )
  t.ok(made.read('a', 1))
  t.equal(made.answers.get(1), 2)
  made.crash('a')
  made.restart('a')
  made.pass(60)
  t.equal(made.member('a').applied, 3)
})

t.test('after a torn save that kept entries but not their term, a member adopts the term of its last entry', async t => {
  const entries = [{ index: 1, term: 5, kind: 'normal' as const, data: new Uint8Array(0) }]
  const raft = new Raft(
    { id: 'a', membership: foundedBy(['a', 'b']), random: () => 0 },
    { hardState: { term: 4, vote: 'b', commit: 0 }, entries, snapshot: null }
  )
  t.equal(raft.term, 5)
  t.equal(raft.status().vote, null)
})

t.test('a rejected proposal or read includes the reason', async t => {
  const made = led(3)
  const data = new Uint8Array(1)
  t.strictSame(made.raft('b').propose(data), { accepted: false, reason: 'not leader', leader: 'a' })
  t.strictSame(cluster(3).raft('a').readIndex(1), { accepted: false, reason: 'no leader' })
})

t.test('a vote request from an unknown server and a misaddressed message are ignored', async t => {
  const made = led(3)
  const before = made.raft('a').status()
  made.raft('a').step({ type: 'vote', from: 'z', to: 'a', term: 99, campaign: 1, lastIndex: 99, lastTerm: 98 })
  made.raft('a').step({ type: 'heartbeat', from: 'b', to: 'c', term: 99, commit: 0, round: 1 })
  t.strictSame(made.raft('a').status(), before)
  t.notOk(made.raft('a').hasReady())
})

t.test('a vote is saved even if the term does not change', async t => {
  const raft = new Raft({ id: 'b', membership: foundedBy(['a', 'b', 'c']), random: () => 0 })
  raft.step({ type: 'heartbeatResponse', from: 'c', to: 'b', term: 5, round: 1 })
  t.strictSame(raft.ready().hardState, { term: 5, vote: null, commit: 0 })
  raft.saved()
  raft.step({ type: 'vote', from: 'a', to: 'b', term: 5, campaign: 1, lastIndex: 0, lastTerm: 0 })
  const ready = raft.ready()
  t.strictSame([ready.hardState, ready.mustSync, ready.messagesBeforeSave.length], [{ term: 5, vote: 'a', commit: 0 }, true, 0])
  t.hasStrict(ready.messagesAfterSave, [{ type: 'voteResponse', granted: true }])
})

t.test('after a restart, committed entries are returned in pages', async t => {
  const entries = Array.from({ length: 100 }, (_, i) => ({ index: i + 1, term: 1, kind: 'normal' as const, data: new Uint8Array(36) }))
  const recovered = { hardState: { term: 1, vote: null, commit: 95 }, entries, snapshot: null }
  const raft = new Raft({ id: 'a', membership: foundedBy(['a', 'b']), random: () => 0, committedBytesMax: 3000 }, recovered, 5)
  const pages: number[] = []
  while (raft.hasReady()) {
    const ready = raft.ready()
    t.notOk(ready.mustSync)
    pages.push(ready.committed.length)
    raft.saved()
  }
  t.strictSame(pages, [30, 30, 30])
})

t.test('a member campaigns only after it has applied every membership change that it knows to be committed', async t => {
  const change = { index: 2, term: 1, kind: 'config' as const, data: encodeChange({ kind: 'addVoter', member: 'd' }, '') }
  const entries = [{ index: 1, term: 1, kind: 'normal' as const, data: new Uint8Array(0) }, change]
  const config = { id: 'a', membership: foundedBy(['a', 'b', 'c']), random: () => 0 }
  const raft = new Raft(config, { hardState: { term: 1, vote: null, commit: 2 }, entries, snapshot: null })
  raft.campaign()
  for (let i = 0; i < 100; i++) raft.tick()
  t.equal(raft.status().role, 'follower', 'the member does not campaign with the outdated membership')
  const ready = raft.ready()
  t.throws(() => raft.saved(), /committed changes are applied before/)
  for (const entry of ready.committed) if (entry.kind === 'config') raft.applyChange(entry)
  raft.saved()
  raft.campaign()
  t.strictSame(
    raft.ready().messagesAfterSave.map(({ to }) => to),
    ['b', 'c', 'd']
  )
})

t.test('a vote for a different campaign, such as one before a restart, is not counted', async t => {
  const config = { id: 'a', membership: foundedBy(['a', 'b', 'c']), random: () => 0.5 }
  const raft = new Raft(config, { hardState: { term: 5, vote: null, commit: 0 }, entries: [], snapshot: null })
  raft.campaign()
  const asked = raft.ready().messagesAfterSave.find(message => message.type === 'preVote')
  raft.saved()
  if (asked?.type !== 'preVote') return t.fail('the member should send a pre-vote request')
  const grant = { from: 'b', to: 'a', term: 6, granted: true } as const
  raft.step({ ...grant, type: 'preVoteResponse', campaign: asked.campaign + 1 })
  t.equal(raft.status().role, 'preCandidate')
  raft.step({ ...grant, type: 'preVoteResponse', campaign: asked.campaign })
  t.equal(raft.status().role, 'candidate')
  const request = raft.ready().messagesAfterSave.find(message => message.type === 'vote')
  raft.saved()
  if (request?.type !== 'vote') return t.fail('the member should send a vote request')
  raft.step({ ...grant, type: 'voteResponse', campaign: request.campaign - 1 })
  t.notOk(raft.isLeader)
  raft.step({ ...grant, type: 'voteResponse', campaign: request.campaign })
  t.ok(raft.isLeader)
})
