// Tests the statements about membership changes in section 6 of the Raft paper.

import t from 'tap'
import { encodeChange, type Message, majority, type RaftLimits } from '../../../../lib/store/raft/index.js'
import {
  append,
  appendAck,
  changeToThree,
  encoder,
  entry,
  grantVotes,
  heartbeat,
  jointCandidate,
  jointChange,
  type MessageOfType,
  SingleMember,
  vote,
  voters
} from './single-member.js'

// Section 6: single-server changes.

const leaderProposing = (change: { kind: 'addVoter' | 'addLearner' | 'remove'; member: string }): SingleMember => {
  const node = new SingleMember().becomeLeader()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 1))
  t.ok(node.raft.proposeChange(change).accepted)
  return node
}

/** Has b and c acknowledge the entries up to `index`, and applies them. */
function commitAndApply(node: SingleMember, index: number): void {
  for (const from of ['b', 'c']) node.raft.step(appendAck(from, 1, index))
  const ready = node.raft.ready()
  for (const each of ready.committed) if (each.kind === 'config') node.raft.applyChange(each)
  node.raft.saved()
  node.processReady()
}

t.test('6: membership changes go through the log one at a time, so that consecutive majorities overlap', async t => {
  for (let size = 1; size < 10; size++)
    t.ok(majority(size) + majority(size + 1) > size + 1, `the majorities of ${size} servers and of one more overlap`)
  const node = leaderProposing({ kind: 'addVoter', member: 'f' })
  t.strictSame(node.raft.proposeChange({ kind: 'addVoter', member: 'g' }), {
    accepted: false,
    reason: 'a change is pending',
    leader: 'a'
  })
})

t.test('6: a new server catches up as a learner before it counts towards a majority', async t => {
  const node = leaderProposing({ kind: 'addLearner', member: 'f' })
  node.processReady()
  commitAndApply(node, 2)
  node.raft.propose(encoder.encode('x'))
  node.processReady().receive(appendAck('f', 1, 3), appendAck('b', 1, 3))
  t.equal(node.raft.status().commit, 2)
  node.receive(appendAck('c', 1, 3))
  t.equal(node.raft.status().commit, 3)
})

t.test('6: a leader that is not in the new configuration steps down once that is committed', async t => {
  const node = leaderProposing({ kind: 'remove', member: 'a' })
  node.processReady()
  t.ok(node.raft.isLeader)
  commitAndApply(node, 2)
  t.notOk(node.raft.isLeader)
  node.tick(200)
  t.equal(node.sentOfType('preVote').filter(({ term }) => term > 1).length, 0, 'the removed leader does not campaign')
})

t.test('6: a server accepts requests from leaders and candidates that are not in its configuration', async t => {
  const node = new SingleMember().receive(append(3, [0, 0], [entry(1, 3)], 0, 'z'))
  t.hasStrict(node.lastSent('appendResponse'), { to: 'z', index: 1, rejected: false })
  const voter = new SingleMember().receive(vote(3, [0, 0], 'z'))
  t.hasStrict(voter.lastSent('voteResponse'), { to: 'z', granted: true })
})

t.test(
  '6: a server ignores vote requests within an election timeout of a heartbeat, so removed servers cannot disrupt it',
  async t => {
    const node = new SingleMember({ term: 1 })
      .receive(heartbeat(1))
      .tick(20)
      .receive(vote(9, [9, 8], 'z'))
    t.strictSame([node.raft.term, node.sentOfType('voteResponse').length], [1, 0])
  }
)

// Section 6: joint consensus.

/** Replaces all voters with f, g and h. */
const replaceAll = jointChange(
  ...voters.map(voter => ['remove', voter] as const),
  ['addVoter', 'f'],
  ['addVoter', 'g'],
  ['addVoter', 'h']
)

/** Returns a leader that has applied the joint configuration, which is entry 2. */
function jointLeader(change = changeToThree, limits: Partial<RaftLimits> = {}): SingleMember {
  const node = new SingleMember({}, limits).becomeLeader()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 1))
  t.hasStrict(node.raft.proposeChange(change), { accepted: true, index: 2 })
  node.processReady()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 2))
  return node
}

const entryKinds = (node: SingleMember): string[] =>
  node.raft
    .entries(2, 1e9)
    .map(({ kind, data }) =>
      kind === 'normal' ? new TextDecoder().decode(data) : (JSON.parse(new TextDecoder().decode(data)).kind as string)
    )

t.test('6: entries are replicated to all servers of both configurations', async t => {
  const node = jointLeader(jointChange(['remove', 'b'], ['remove', 'c'], ['addVoter', 'f'], ['addLearner', 'g']))
  for (const id of ['d', 'e', 'f', 'g'])
    node.receive({ type: 'heartbeatResponse', from: id, to: 'a', term: 1, round: 1 })
  const recipients = new Set(node.sentOfType('append').map(message => message.to))
  t.strictSame(recipients, new Set(['b', 'c', 'd', 'e', 'f', 'g']))
})

t.test('6: committing an entry needs separate majorities of the old and the new configuration', async t => {
  const cases: readonly (readonly [string, boolean])[] = [
    ['b c d e', false], // These are all old voters, but only the leader among the new ones.
    ['f g', false], // These are all new voters, but only the leader among the old ones.
    ['b f', false], // With the leader, these are only two of the five old voters.
    ['b c', false],
    ['b c f', true],
    ['d e g', true]
  ]
  for (const [holders, committed] of cases) {
    const node = jointLeader()
    t.hasStrict(node.raft.propose(encoder.encode('x')), { accepted: true, index: 4 })
    node.processReady()
    for (const from of holders.split(' ')) node.receive(appendAck(from, 1, 4))
    t.equal(node.raft.status().commit, committed ? 4 : 2, holders)
  }
})

t.test('6: an election needs separate majorities of the old and the new configuration', async t => {
  const cases: readonly (readonly [string, boolean])[] = [
    ['b c d e', false],
    ['f g', false],
    ['b f g', false],
    ['b c', false],
    ['b c f', true],
    ['d e g', true]
  ]
  for (const [granting, wins] of cases) {
    const node = jointCandidate()
    t.strictSame(
      new Set(node.sentOfType('preVote').map(({ to }) => to)),
      new Set(['b', 'c', 'd', 'e', 'f', 'g']),
      'the candidate asks the servers of both configurations'
    )
    grantVotes(node, ...granting.split(' '))
    t.equal(node.raft.isLeader, wins, granting)
  }
})

t.test('6: a leader needs majorities of both configurations to confirm a read and to remain leader', async t => {
  const node = jointLeader()
  node.raft.readIndex(1)
  node.processReady()
  const { round } = node.sentOfType('heartbeat').findLast(message => message.round > 0) as MessageOfType<'heartbeat'>
  const response = (from: string): Message => ({ type: 'heartbeatResponse', from, to: 'a', term: 1, round })
  node.receive(...['b', 'c', 'd', 'e'].map(response))
  t.strictSame(node.reads, [])
  node.receive(response('g'))
  t.strictSame(node.reads, [2])

  const limits = { heartbeatTicks: 1, electionTicks: 10 }
  for (const [responders, stays] of [
    ['b c d e', false],
    ['f g', false],
    ['b c f', true]
  ] as const) {
    // Skip the first quorum check, before which the new members had no chance to respond.
    const other = jointLeader(changeToThree, limits).tick(10)
    for (let i = 0; i < 10; i++) {
      for (const from of responders.split(' '))
        other.receive({ type: 'heartbeatResponse', from, to: 'a', term: 1, round: 1 })
      other.tick(1)
    }
    t.equal(other.raft.isLeader, stays, responders)
  }
})

t.test('6: a server that is only in the old configuration can lead during joint consensus', async t => {
  const node = jointCandidate(replaceAll)
  grantVotes(node, 'b', 'c', 'f', 'g')
  t.ok(node.raft.isLeader, 'a departing server can become leader')
  node.receive(appendAck('b', 2, 3), appendAck('f', 2, 3), appendAck('g', 2, 3))
  t.equal(node.raft.status().commit, 2, 'a and b are not a majority of the old configuration')
  node.receive(appendAck('c', 2, 3))
  t.equal(node.raft.status().commit, 3)
})

t.test('6: the leader appends the new configuration only after the joint configuration is committed', async t => {
  const node = new SingleMember().becomeLeader()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 1))
  node.raft.proposeChange(changeToThree)
  node.processReady().receive(appendAck('f', 1, 2), appendAck('g', 1, 2), appendAck('b', 1, 2))
  t.strictSame(entryKinds(node), ['joint'], 'two of the five old voters do not commit the joint configuration')
  node.receive(appendAck('c', 1, 2))
  t.strictSame(entryKinds(node), ['joint', 'leave'])
  t.strictSame(node.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: [], outgoing: voters })
  node.receive(appendAck('b', 1, 3), appendAck('c', 1, 3))
  t.hasStrict(node.raft.membership, { outgoing: voters }, 'leaving the joint configuration also needs both majorities')
  node.receive(appendAck('g', 1, 3))
  t.strictSame(node.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: ['b', 'c', 'd', 'e'] })
  t.strictSame(entryKinds(node), ['joint', 'leave'], 'the entry for the new configuration is appended only once')
})

t.test('6: a new leader ends joint consensus only after applying the entries of earlier terms', async t => {
  const node = jointCandidate()
  grantVotes(node, 'b', 'c', 'f')
  t.strictSame(entryKinds(node), ['joint', ''], 'the leader first appends its no-op entry')
  node.receive(appendAck('b', 2, 3), appendAck('c', 2, 3), appendAck('f', 2, 3))
  t.strictSame(entryKinds(node), ['joint', '', 'leave'])

  // This server has the change but does not know that it is committed, so the old voters alone elect it.
  const data = encodeChange(changeToThree, '')
  const other = new SingleMember().receive(
    append(1, [0, 0], [entry(1, 1), { index: 2, term: 1, kind: 'config', data }], 1)
  )
  other.raft.campaign()
  other.processReady()
  grantVotes(other, 'b', 'c')
  t.ok(other.raft.isLeader)
  t.hasStrict(other.raft.proposeChange({ kind: 'addLearner', member: 'h' }), {
    accepted: false,
    reason: 'a change is pending'
  })
  other.receive(appendAck('b', 2, 3), appendAck('c', 2, 3))
  t.strictSame(entryKinds(other), ['joint', '', 'leave'])
  t.equal(other.raft.status().commit, 3)
})

t.test('6: no other membership change is accepted during a joint configuration', async t => {
  const node = jointLeader()
  for (const change of [{ kind: 'addVoter', member: 'x' }, { kind: 'remove', member: 'f' }, replaceAll] as const)
    t.hasStrict(node.raft.proposeChange(change), { accepted: false, reason: 'a change is pending' })
  t.hasStrict(
    node.raft.transferLeadership('b'),
    { accepted: false, reason: 'is no voter' },
    'leadership cannot be transferred to a departing server'
  )
  t.hasStrict(node.raft.transferLeadership('g'), { accepted: true })
})

t.test(
  '6: a leader that is being removed keeps trying to transfer leadership, and steps down once its removal is committed',
  async t => {
    const limits = { heartbeatTicks: 1, electionTicks: 4 }
    const node = jointLeader(replaceAll, limits)
    const all = ['b', 'c', 'd', 'e', 'f', 'g', 'h']
    const tickWithResponses = (): void => {
      node.tick(1)
      const { lastIndex } = node.raft.status()
      for (const from of all)
        node.receive({ type: 'heartbeatResponse', from, to: 'a', term: 1, round: 1 }, appendAck(from, 1, lastIndex))
    }
    for (let i = 0; i < 40; i++) tickWithResponses()
    const transferTargets = node.sentOfType('timeoutNow').map(({ to }) => to)
    t.ok(
      transferTargets.length > 2 && transferTargets.every(to => ['f', 'g', 'h'].includes(to)),
      `the leader repeatedly tries to transfer to a new voter (${transferTargets})`
    )
    t.strictSame(entryKinds(node), ['joint'], 'the joint configuration is not left while the transfers fail')
    let acceptedCount = 0
    for (let i = 0; i < 16; i++) {
      if (node.raft.propose(encoder.encode('x')).accepted) acceptedCount++
      tickWithResponses()
    }
    t.ok(acceptedCount > 4, 'writes are accepted between transfer attempts')

    // Here an earlier leader appended the new configuration, and a departing leader commits it.
    const leave = { index: 3, term: 1, kind: 'config', data: encodeChange({ kind: 'leave' }, '') } as const
    const config = { index: 2, term: 1, kind: 'config', data: encodeChange(replaceAll, '') } as const
    const other = new SingleMember().receive(append(1, [0, 0], [entry(1, 1), config, leave], 2))
    other.raft.campaign()
    grantVotes(other.processReady(), 'b', 'c', 'f', 'g')
    other.receive(...['b', 'c', 'f', 'g'].map(from => appendAck(from, 2, 4)))
    t.hasStrict(other.raft.status(), {
      role: 'follower',
      commit: 4,
      membership: { voters: ['f', 'g', 'h'], removed: voters }
    })
    const commitHeartbeats = other.sentOfType('heartbeat').filter(({ commit }) => commit === 4)
    t.strictSame(
      new Set(commitHeartbeats.map(({ to }) => to).filter(to => ['f', 'g', 'h'].includes(to))).size >= 2,
      true,
      'the new voters that have the entry are notified that it is committed'
    )
  }
)
