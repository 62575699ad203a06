// Each scenario tests one guarantee, and delivers messages by hand. The test cluster also checks safety after every
// event. More scenarios, written as text, are in test/unit/store/raft/scenarios.

import t from 'tap'
import { defaultLimits, encodeChange, initialMembership, Raft } from '../../../../lib/store/raft/index.js'
import {
  clusterWithLeader,
  createCluster,
  elect,
  electByVotesOnly,
  forgetLeader,
  ofType,
  proposeMany
} from './cluster-setup.js'
import type { RaftTestCluster } from './test-cluster.js'

const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)
const termOf = (cluster: RaftTestCluster, id: string): number => cluster.raft(id).term
const commitOf = (cluster: RaftTestCluster, id: string): number => cluster.raft(id).status().commit

t.test('a cluster without a leader elects one, and keeps it while there are no faults', async t => {
  const cluster = createCluster(3)
  cluster.advanceTicks(defaultLimits.electionTicks + defaultLimits.electionJitterTicks)
  t.strictSame(cluster.leaders, ['a'])
  for (let i = 0; i < 300; i++) {
    cluster.propose('a', `${i}`)
    cluster.advanceTicks(10)
  }
  t.equal(termOf(cluster, 'a'), 1, 'there is no election during 30 s of load')
  t.strictSame(
    cluster.members.map(member => member.applied),
    [301, 301, 301]
  )
})

t.test('a member that is in contact with its leader votes for no other candidate', async t => {
  const cluster = clusterWithLeader(3)
  cluster.act('c', raft => raft.campaign())
  cluster.settle()
  t.strictSame(cluster.leaders, ['a'])
  for (const to of ['a', 'b'])
    cluster.network.push(
      { type: 'vote', from: 'c', to, term: 9, campaign: 1, lastIndex: 9, lastTerm: 8 },
      { type: 'preVote', from: 'c', to, term: 9, campaign: 1, lastIndex: 9, lastTerm: 8 }
    )
  cluster.settle()
  t.equal(termOf(cluster, 'b'), 1, 'a vote request with a later term is ignored too')
  cluster.advanceTicks(20)
  t.equal(termOf(cluster, 'c'), 1)
  t.equal(cluster.raft('c').leader, 'a')
})

t.test('a leader without a quorum steps down, and the others elect a new one within a second', async t => {
  const cluster = clusterWithLeader(3)
  cluster.isolate('a')
  cluster.read('a', 1)
  cluster.advanceTicks(2 * defaultLimits.electionTicks)
  t.notOk(cluster.raft('a').isLeader)
  t.notOk(cluster.propose('a', 'refused'))
  t.ok(cluster.lostReads.has(1), 'a read that the old leader could not confirm is reported as lost')
  t.strictSame(cluster.leaders, ['b'], 'a new leader is elected within 0.8 s')
})

t.test('a leader that loses some links but keeps a quorum remains leader', async t => {
  const cluster = clusterWithLeader(5)
  cluster.disconnect('a', 'd')
  cluster.disconnect('a', 'e')
  cluster.advanceTicks(300)
  t.strictSame(cluster.leaders, ['a'])
  t.equal(termOf(cluster, 'b'), 1)
})

t.test('an entry of an older term is not committed by counting replicas (figure 8 of the Raft paper)', async t => {
  const cluster = clusterWithLeader(5, { appendBytesMax: 1 })
  for (const id of ['c', 'd', 'e']) cluster.disconnect('a', id)
  cluster.propose('a', 'x')
  cluster.settle()
  cluster.crash('a')
  cluster.crash('b')
  forgetLeader(cluster, 'c', 'd', 'e')
  electByVotesOnly(cluster, 'e')
  cluster.crash('e')
  cluster.network.length = 0
  // Only e has the no-op entry of term 2, at the index where a and b have x. Now a becomes leader again and replicates
  // x to c, but nothing newer.
  cluster.heal()
  for (const id of ['d', 'e']) cluster.disconnect('a', id)
  cluster.restart('a')
  cluster.restart('b')
  electByVotesOnly(cluster, 'a')
  t.equal(termOf(cluster, 'a'), 3)
  const matchOfC = (): number | undefined => cluster.raft('a').status().peers[1]?.match
  while (matchOfC() !== 2 && cluster.network.length > 0) cluster.deliver(0)
  t.equal(matchOfC(), 2, 'x is on a, b and c')
  t.equal(commitOf(cluster, 'a'), 1, 'x is not committed')
  cluster.network.length = 0
  cluster.crash('a')
  cluster.crash('b')
  cluster.heal()
  cluster.restart('e')
  forgetLeader(cluster, 'c')
  elect(cluster, 'e')
  cluster.advanceTicks(20)
  t.equal(cluster.committed[1]?.term, 2, 'e can still overwrite x')
  t.strictSame(
    cluster.member('c').disk.entries.map(entry => entry.term),
    [1, 2, 4]
  )
})

const ticksToLeader = (cluster: RaftTestCluster): number => {
  for (let ticks = 0; ticks < 500; ticks++) {
    if (cluster.leaders.length > 0) return ticks
    cluster.advanceTicks(1)
  }
  return 500
}

t.test('a dead leader is replaced after an election timeout, even if its death is reported', async t => {
  for (const size of [3, 5]) {
    const cluster = clusterWithLeader(size)
    cluster.crash('a')
    for (const id of cluster.ids) cluster.act(id, raft => raft.peerDown('a'))
    const ticks = ticksToLeader(cluster)
    t.ok(ticks >= defaultLimits.electionTicks && ticks <= 80, `${size} members need ${ticks} ticks`)
  }
})

t.test('a false report that the leader is down does not disrupt the cluster', async t => {
  const cluster = clusterWithLeader(3)
  cluster.disconnect('a', 'c')
  cluster.act('c', raft => raft.peerDown('a'))
  cluster.advanceTicks(200)
  t.strictSame(cluster.leaders, ['a'])
  cluster.heal()
  cluster.advanceTicks(30)
  t.equal(termOf(cluster, 'c'), 1)
  t.equal(cluster.raft('c').leader, 'a')
})

t.test('a leader sends no appends over a lost link, and the follower catches up when the link is back', async t => {
  const cluster = clusterWithLeader(3)
  cluster.isolate('c')
  cluster.act('a', raft => raft.peerDown('c'))
  proposeMany(cluster, 'a', 50)
  t.equal(ofType(cluster.network, 'append').filter(message => message.to === 'c').length, 0)
  cluster.settle()
  cluster.heal()
  cluster.advanceTicks(10)
  t.equal(cluster.member('c').applied, 51)
})

t.test('votes and acknowledgements wait for the save to disk, but appends are sent before it', async t => {
  const cluster = createCluster(3, {}, true)
  const types = (): string[] => cluster.network.map(message => message.type)
  cluster.act('a', raft => raft.campaign())
  cluster.finishSave('a') // The pre-vote has nothing to save.
  cluster.deliver(0)
  cluster.finishSave('b')
  cluster.network.splice(0, 1) // Drop the message to c.
  cluster.deliver(0)
  t.strictSame(
    [cluster.member('a').saving?.hardState?.vote, types()],
    ['a', []],
    'a candidate requests no votes before its own vote is saved'
  )
  cluster.finishSave('a')
  t.strictSame(types(), ['vote', 'vote'])
  cluster.deliver(0)
  t.strictSame(
    [cluster.member('b').saving?.hardState?.vote, types()],
    ['a', ['vote']],
    'a vote is not sent before it is saved'
  )
  cluster.finishSave('b')
  cluster.deliver(1)
  t.strictSame(
    [cluster.member('a').saving?.entries.length, types()],
    [1, ['vote', 'append', 'append']],
    'the leader sends its no-op entry while it is still saving it'
  )
  cluster.network.shift()
  cluster.deliver(0)
  t.strictSame(types(), ['append'], 'b acknowledges nothing yet')
  cluster.finishSave('b')
  t.strictSame(types(), ['append', 'appendResponse'])
  cluster.deliver(1)
  t.equal(commitOf(cluster, 'a'), 0, 'b and the unsaved leader are not a quorum')
  cluster.finishSave('a')
  t.equal(commitOf(cluster, 'a'), 1)
})

t.test('each `ready()` call must be followed by exactly one `saved()` call before the next', async t => {
  const raft = new Raft({ id: 'a', membership: initialMembership(['a']), random: () => 0 })
  raft.campaign()
  raft.ready()
  t.throws(() => raft.ready(), /the last ready was saved/)
  raft.saved()
  t.throws(() => raft.saved(), /a ready is saved once/)
})

t.test('a single member elects itself and commits what it saved', async t => {
  const cluster = createCluster(1)
  cluster.advanceTicks(60)
  t.ok(cluster.propose('a', 'x'))
  t.strictSame(
    cluster.committed.map(entry => text(entry.data)),
    ['', 'x']
  )
  t.ok(cluster.read('a', 1))
  t.equal(cluster.readResults.get(1), 2)
  cluster.crash('a')
  cluster.restart('a')
  cluster.advanceTicks(60)
  t.equal(cluster.member('a').applied, 3)
})

t.test('a restarted member adopts the term of its last entry if its saved term is older', async t => {
  const entries = [{ index: 1, term: 5, kind: 'normal' as const, data: new Uint8Array(0) }]
  const raft = new Raft(
    { id: 'a', membership: initialMembership(['a', 'b']), random: () => 0 },
    { hardState: { term: 4, vote: 'b', commit: 0 }, entries, snapshot: null }
  )
  t.equal(raft.term, 5)
  t.equal(raft.status().vote, null)
})

t.test('a rejected proposal or read includes the reason', async t => {
  const cluster = clusterWithLeader(3)
  const data = new Uint8Array(1)
  t.strictSame(cluster.raft('b').propose(data), { accepted: false, reason: 'not leader', leader: 'a' })
  t.strictSame(createCluster(3).raft('a').readIndex(1), { accepted: false, reason: 'no leader' })
})

t.test('a leader ignores vote requests from unknown servers, and messages addressed to other members', async t => {
  const cluster = clusterWithLeader(3)
  const before = cluster.raft('a').status()
  cluster.raft('a').step({ type: 'vote', from: 'z', to: 'a', term: 99, campaign: 1, lastIndex: 99, lastTerm: 98 })
  cluster.raft('a').step({ type: 'heartbeat', from: 'b', to: 'c', term: 99, commit: 0, round: 1 })
  t.strictSame(cluster.raft('a').status(), before)
  t.notOk(cluster.raft('a').hasReady())
})

t.test('a vote is saved even if the term does not change', async t => {
  const raft = new Raft({ id: 'b', membership: initialMembership(['a', 'b', 'c']), random: () => 0 })
  raft.step({ type: 'heartbeatResponse', from: 'c', to: 'b', term: 5, round: 1 })
  t.strictSame(raft.ready().hardState, { term: 5, vote: null, commit: 0 })
  raft.saved()
  raft.step({ type: 'vote', from: 'a', to: 'b', term: 5, campaign: 1, lastIndex: 0, lastTerm: 0 })
  const ready = raft.ready()
  t.strictSame(
    [ready.hardState, ready.mustSync, ready.messagesBeforeSave.length],
    [{ term: 5, vote: 'a', commit: 0 }, true, 0]
  )
  t.hasStrict(ready.messagesAfterSave, [{ type: 'voteResponse', granted: true }])
})

t.test('after a restart, committed entries are returned in pages', async t => {
  const entries = Array.from({ length: 100 }, (_, i) => ({
    index: i + 1,
    term: 1,
    kind: 'normal' as const,
    data: new Uint8Array(36)
  }))
  const recovered = { hardState: { term: 1, vote: null, commit: 95 }, entries, snapshot: null }
  const raft = new Raft(
    { id: 'a', membership: initialMembership(['a', 'b']), random: () => 0, committedBytesMax: 3000 },
    recovered,
    5
  )
  const pages: number[] = []
  while (raft.hasReady()) {
    const ready = raft.ready()
    t.notOk(ready.mustSync)
    pages.push(ready.committed.length)
    raft.saved()
  }
  t.strictSame(pages, [30, 30, 30])
})

t.test(
  'a member campaigns only after it has applied every membership change that it knows to be committed',
  async t => {
    const change = {
      index: 2,
      term: 1,
      kind: 'config' as const,
      data: encodeChange({ kind: 'addVoter', member: 'd' }, '')
    }
    const entries = [{ index: 1, term: 1, kind: 'normal' as const, data: new Uint8Array(0) }, change]
    const config = { id: 'a', membership: initialMembership(['a', 'b', 'c']), random: () => 0 }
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
  }
)

t.test('a vote for a different campaign, such as one before a restart, is not counted', async t => {
  const config = { id: 'a', membership: initialMembership(['a', 'b', 'c']), random: () => 0.5 }
  const raft = new Raft(config, { hardState: { term: 5, vote: null, commit: 0 }, entries: [], snapshot: null })
  raft.campaign()
  const preVote = raft.ready().messagesAfterSave.find(message => message.type === 'preVote')
  raft.saved()
  if (preVote?.type !== 'preVote') return t.fail('the member should send a pre-vote request')
  const grant = { from: 'b', to: 'a', term: 6, granted: true } as const
  raft.step({ ...grant, type: 'preVoteResponse', campaign: preVote.campaign + 1 })
  t.equal(raft.status().role, 'preCandidate')
  raft.step({ ...grant, type: 'preVoteResponse', campaign: preVote.campaign })
  t.equal(raft.status().role, 'candidate')
  const request = raft.ready().messagesAfterSave.find(message => message.type === 'vote')
  raft.saved()
  if (request?.type !== 'vote') return t.fail('the member should send a vote request')
  raft.step({ ...grant, type: 'voteResponse', campaign: request.campaign - 1 })
  t.notOk(raft.isLeader)
  raft.step({ ...grant, type: 'voteResponse', campaign: request.campaign })
  t.ok(raft.isLeader)
})
