// Tests the statements about terms and elections in the extended Raft paper. Each title gives the section and
// paraphrases the statement.

import t from 'tap'
import { foundedBy, type Message, majority, Raft } from '../../../lib/store/raft/index.js'
import { append, beat, entry, has, type Of, One, vote, voters } from './one.js'

// Section 5.1: Raft basics.

t.test('5.1: a server adopts a larger term from any message', async t => {
  for (const message of [append(7, [0, 0], []), beat(7), vote(7, [0, 0]), has('b', 7, 0)])
    t.equal(new One({ term: 3 }).hear(message).raft.term, 7)
})

t.test('5.1: a candidate or leader that sees a larger term immediately becomes a follower', async t => {
  const leader = new One({ term: 3 }).lead()
  t.ok(leader.raft.isLeader)
  leader.hear(has('b', 9, 0))
  t.strictSame([leader.raft.status().role, leader.raft.term], ['follower', 9])
  const candidate = new One({ term: 3 })
  candidate.raft.campaign()
  candidate.go().hear(beat(5))
  t.strictSame([candidate.raft.status().role, candidate.raft.leader], ['follower', 'b'])
})

t.test('5.1: a request with a stale term is rejected', async t => {
  const one = new One({ term: 5, log: '1' })
  one.hear(append(4, [1, 1], [entry(2, 4)]))
  t.strictSame([one.terms, one.last('appendResponse')?.term], ['1', 5], 'the server appends nothing and responds with its own term')
  one.hear(vote(4, [9, 4]))
  t.equal(one.said('voteResponse').length, 0)
})

// Section 5.2: leader election.

t.test('5.2: a server begins as a follower', async t => {
  t.equal(new One({ term: 4, vote: 'a', log: '1' }).raft.status().role, 'follower')
})

t.test('5.2: a server stays a follower as long as it receives messages from a leader', async t => {
  const one = new One({ term: 1 })
  for (let i = 0; i < 50; i++) one.hear(beat(1)).tick(10)
  t.strictSame([one.raft.status().role, one.raft.leader, one.said('preVote').length], ['follower', 'b', 0])
})

t.test('5.2: a leader sends heartbeats to all followers to prevent elections', async t => {
  const one = new One().lead()
  one.sent.length = 0
  one.tick(5)
  t.strictSame(
    one.said('heartbeat').map(({ to }) => to),
    ['b', 'c', 'd', 'e']
  )
})

t.test('5.2: a follower that receives nothing for an election timeout starts an election', async t => {
  const one = new One({ term: 1 }).hear(beat(1)).tick(39)
  t.equal(one.said('preVote').length, 0)
  one.tick(1)
  t.equal(one.said('preVote').length, 4)
})

t.test('5.2: a candidate increments its term, votes for itself and requests votes from all others', async t => {
  const one = new One({ term: 6 })
  one.raft.campaign()
  one.go()
  const asked = one.last('preVote') as Of<'preVote'>
  for (const from of ['b', 'c']) one.hear({ type: 'preVoteResponse', from, to: 'a', term: 7, campaign: asked.campaign, granted: true })
  t.hasStrict(one.saved.at(-1)?.hardState, { term: 7, vote: 'a' })
  t.strictSame(
    one.said('vote').map(({ to, term }) => `${to} ${term}`),
    ['b 7', 'c 7', 'd 7', 'e 7']
  )
})

t.test('5.2: a candidate wins with the votes of a majority, and not with fewer', async t => {
  const one = new One()
  one.raft.campaign()
  one.go()
  const grant = (from: string): Message => {
    const asked = one.last('vote') ?? (one.last('preVote') as Of<'preVote'>)
    return { type: `${asked.type}Response`, from, to: 'a', term: asked.term, campaign: asked.campaign, granted: true }
  }
  for (const from of ['b', 'c', 'b', 'b']) one.hear(grant(from)) // The first two responses are for the pre-vote.
  t.notOk(one.raft.isLeader, 'two of five votes are not enough, even if one is repeated')
  one.hear(grant('d'))
  t.ok(one.raft.isLeader)
})

t.test('5.2: a server votes for at most one candidate in a term, first come first served', async t => {
  const one = new One().hear(vote(3, [0, 0], 'b'), vote(3, [0, 0], 'c'), vote(3, [0, 0], 'b'))
  t.strictSame(
    one.said('voteResponse').map(({ to, granted }) => `${to} ${granted}`),
    ['b true', 'c false', 'b true']
  )
  const again = new One({ term: 3, vote: 'b' }).hear(vote(3, [0, 0], 'c'))
  t.equal(again.last('voteResponse')?.granted, false, 'a server does not vote again after a restart')
})

t.test('5.2: any two majorities share a server, so a term has at most one leader', async t => {
  for (let size = 1; size < 10; size++) t.ok(2 * majority(size) > size)
})

t.test('5.2: a candidate accepts a leader of the same or a later term, but not of an earlier term', async t => {
  for (const [term, role] of [
    [6, 'preCandidate'],
    [7, 'follower'],
    [8, 'follower']
  ] as const) {
    const one = new One({ term: 7 })
    one.raft.campaign()
    t.equal(one.go().hear(beat(term)).raft.status().role, role)
  }
})

t.test('5.2: after a split vote, a candidate times out and starts a new election', async t => {
  const one = new One({ term: 1 })
  one.raft.campaign()
  one.go().tick(10)
  t.equal(one.said('preVote').length, 8)
})

t.test('5.2: election timeouts are randomized, so that split votes are rare', async t => {
  const first = (draw: number): number => {
    const raft = new Raft({ id: 'a', membership: foundedBy(voters), random: () => draw })
    let ticks = 0
    for (; raft.status().role === 'follower'; ticks++) raft.tick()
    return ticks
  }
  t.strictSame([first(0), first(0.5), first(0.99)], [40, 50, 59])
})
