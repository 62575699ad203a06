// Tests the statements about terms and elections in the extended Raft paper. Each title gives the section and
// paraphrases the statement.

import t from 'tap'
import { defaultLimits, initialMembership, type Message, majority, Raft } from '../../../../lib/store/raft/index.js'
import { append, appendAck, entry, heartbeat, type MessageOfType, SingleMember, vote, voters } from './single-member.js'

// Section 5.1: Raft basics.

t.test('5.1: a server adopts a larger term from any message', async t => {
  for (const message of [append(7, [0, 0], []), heartbeat(7), vote(7, [0, 0]), appendAck('b', 7, 0)])
    t.equal(new SingleMember({ term: 3 }).receive(message).raft.term, 7)
})

t.test('5.1: a candidate or leader that sees a larger term immediately becomes a follower', async t => {
  const leader = new SingleMember({ term: 3 }).becomeLeader()
  t.ok(leader.raft.isLeader)
  leader.receive(appendAck('b', 9, 0))
  t.strictSame([leader.raft.status().role, leader.raft.term], ['follower', 9])
  const candidate = new SingleMember({ term: 3 })
  candidate.raft.campaign()
  candidate.processReady().receive(heartbeat(5))
  t.strictSame([candidate.raft.status().role, candidate.raft.leader], ['follower', 'b'])
})

t.test('5.1: a request with a stale term is rejected', async t => {
  const node = new SingleMember({ term: 5, log: '1' })
  node.receive(append(4, [1, 1], [entry(2, 4)]))
  t.strictSame(
    [node.terms, node.lastSent('appendResponse')?.term],
    ['1', 5],
    'the server appends nothing and responds with its own term'
  )
  node.receive(vote(4, [9, 4]))
  t.equal(node.sentOfType('voteResponse').length, 0)
})

// Section 5.2: leader election.

t.test('5.2: a server begins as a follower', async t => {
  t.equal(new SingleMember({ term: 4, vote: 'a', log: '1' }).raft.status().role, 'follower')
})

t.test('5.2: a server stays a follower as long as it receives messages from a leader', async t => {
  const node = new SingleMember({ term: 1 })
  for (let i = 0; i < 50; i++) node.receive(heartbeat(1)).tick(10)
  t.strictSame([node.raft.status().role, node.raft.leader, node.sentOfType('preVote').length], ['follower', 'b', 0])
})

t.test('5.2: a leader sends heartbeats to all followers to prevent elections', async t => {
  const node = new SingleMember().becomeLeader()
  node.sent.length = 0
  node.tick(5)
  t.strictSame(
    node.sentOfType('heartbeat').map(({ to }) => to),
    ['b', 'c', 'd', 'e']
  )
})

t.test('5.2: a follower that receives nothing for an election timeout starts an election', async t => {
  const node = new SingleMember({ term: 1 }).receive(heartbeat(1)).tick(39)
  t.equal(node.sentOfType('preVote').length, 0)
  node.tick(1)
  t.equal(node.sentOfType('preVote').length, 4)
})

t.test('5.2: a candidate increments its term, votes for itself and requests votes from all others', async t => {
  const node = new SingleMember({ term: 6 })
  node.raft.campaign()
  node.processReady()
  const request = node.lastSent('preVote') as MessageOfType<'preVote'>
  for (const from of ['b', 'c'])
    node.receive({ type: 'preVoteResponse', from, to: 'a', term: 7, campaign: request.campaign, granted: true })
  t.hasStrict(node.saved.at(-1)?.hardState, { term: 7, vote: 'a' })
  t.strictSame(
    node.sentOfType('vote').map(({ to, term }) => `${to} ${term}`),
    ['b 7', 'c 7', 'd 7', 'e 7']
  )
})

t.test('5.2: a candidate wins with the votes of a majority, and not with fewer', async t => {
  const node = new SingleMember()
  node.raft.campaign()
  node.processReady()
  const grant = (from: string): Message => {
    const request = node.lastSent('vote') ?? (node.lastSent('preVote') as MessageOfType<'preVote'>)
    return {
      type: `${request.type}Response`,
      from,
      to: 'a',
      term: request.term,
      campaign: request.campaign,
      granted: true
    }
  }
  for (const from of ['b', 'c', 'b', 'b']) node.receive(grant(from)) // The first two responses are for the pre-vote.
  t.notOk(node.raft.isLeader, 'two of five votes are not enough, even if one is repeated')
  node.receive(grant('d'))
  t.ok(node.raft.isLeader)
})

t.test('5.2: a server votes for at most one candidate in a term, first come first served', async t => {
  const node = new SingleMember().receive(vote(3, [0, 0], 'b'), vote(3, [0, 0], 'c'), vote(3, [0, 0], 'b'))
  t.strictSame(
    node.sentOfType('voteResponse').map(({ to, granted }) => `${to} ${granted}`),
    ['b true', 'c false', 'b true']
  )
  const restarted = new SingleMember({ term: 3, vote: 'b' }).receive(vote(3, [0, 0], 'c'))
  t.equal(restarted.lastSent('voteResponse')?.granted, false, 'a server does not vote again after a restart')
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
    const node = new SingleMember({ term: 7 })
    node.raft.campaign()
    t.equal(node.processReady().receive(heartbeat(term)).raft.status().role, role)
  }
})

t.test('5.2: after a split vote, a candidate times out and starts a new election', async t => {
  const node = new SingleMember({ term: 1 })
  node.raft.campaign()
  node.processReady().tick(defaultLimits.electionTicks + defaultLimits.electionJitterTicks)
  t.equal(node.sentOfType('preVote').length, 8)
})

t.test('5.2: election timeouts are randomized, so that split votes are rare', async t => {
  const ticksToCampaign = (randomValue: number): number => {
    const raft = new Raft({ id: 'a', membership: initialMembership(voters), random: () => randomValue })
    let ticks = 0
    for (; raft.status().role === 'follower'; ticks++) raft.tick()
    return ticks
  }
  t.strictSame([ticksToCampaign(0), ticksToCampaign(0.5), ticksToCampaign(0.99)], [40, 50, 59])
})
