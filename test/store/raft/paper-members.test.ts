// Tests the statements about membership changes in section 6 of the Raft paper.

import t from 'tap'
import { encodeChange, type Message, majority, type RaftLimits } from '../../../lib/store/raft/index.js'
import { append, beat, candidate, entry, grant, has, type Of, One, several, text, toThree, vote, voters } from './one.js'

// Section 6: single-server changes.

const five = (change: { kind: 'addVoter' | 'addLearner' | 'remove'; member: string }): One => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  t.ok(one.raft.proposeChange(change).accepted)
  return one
}

/** Has b and c acknowledge the entries up to `index`, and applies them. */
function decide(one: One, index: number): void {
  for (const from of ['b', 'c']) one.raft.step(has(from, 1, index))
  const ready = one.raft.ready()
  for (const each of ready.committed) if (each.kind === 'config') one.raft.applyChange(each)
  one.raft.saved()
  one.go()
}

t.test('6: membership changes go through the log one at a time, so that consecutive majorities overlap', async t => {
  for (let size = 1; size < 10; size++)
    t.ok(majority(size) + majority(size + 1) > size + 1, `the majorities of ${size} servers and of one more overlap`)
  const one = five({ kind: 'addVoter', member: 'f' })
  t.strictSame(one.raft.proposeChange({ kind: 'addVoter', member: 'g' }), { accepted: false, reason: 'a change is pending', leader: 'a' })
})

t.test('6: a new server catches up as a learner before it counts towards a majority', async t => {
  const one = five({ kind: 'addLearner', member: 'f' })
  one.go()
  decide(one, 2)
  one.raft.propose(text.encode('x'))
  one.go().hear(has('f', 1, 3), has('b', 1, 3))
  t.equal(one.raft.status().commit, 2)
  one.hear(has('c', 1, 3))
  t.equal(one.raft.status().commit, 3)
})

t.test('6: a leader that is not in the new configuration steps down once that is committed', async t => {
  const one = five({ kind: 'remove', member: 'a' })
  one.go()
  t.ok(one.raft.isLeader)
  decide(one, 2)
  t.notOk(one.raft.isLeader)
  one.tick(200)
  t.equal(one.said('preVote').filter(({ term }) => term > 1).length, 0, 'the removed leader does not campaign')
})

t.test('6: a server accepts requests from leaders and candidates that are not in its configuration', async t => {
  const one = new One().hear(append(3, [0, 0], [entry(1, 3)], 0, 'z'))
  t.hasStrict(one.last('appendResponse'), { to: 'z', index: 1, rejected: false })
  const voter = new One().hear(vote(3, [0, 0], 'z'))
  t.hasStrict(voter.last('voteResponse'), { to: 'z', granted: true })
})

t.test('6: a server ignores vote requests within an election timeout of a heartbeat, so removed servers cannot disrupt it', async t => {
  const one = new One({ term: 1 })
    .hear(beat(1))
    .tick(20)
    .hear(vote(9, [9, 8], 'z'))
  t.strictSame([one.raft.term, one.said('voteResponse').length], [1, 0])
})

// Section 6: joint consensus.

/** Replaces all voters with f, g and h. */
const toOthers = several(...voters.map(voter => ['remove', voter] as const), ['addVoter', 'f'], ['addVoter', 'g'], ['addVoter', 'h'])

/** Returns a leader that has applied the joint configuration, which is entry 2. */
function joint(change = toThree, limits: Partial<RaftLimits> = {}): One {
  const one = new One({}, limits).lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  t.hasStrict(one.raft.proposeChange(change), { accepted: true, index: 2 })
  one.go()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 2))
  return one
}

const kinds = (one: One): string[] =>
  one.raft
    .entries(2, 1e9)
    .map(({ kind, data }) =>
      kind === 'normal' ? new TextDecoder().decode(data) : (JSON.parse(new TextDecoder().decode(data)).kind as string)
    )

t.test('6: entries are replicated to all servers of both configurations', async t => {
  const one = joint(several(['remove', 'b'], ['remove', 'c'], ['addVoter', 'f'], ['addLearner', 'g']))
  for (const id of ['d', 'e', 'f', 'g']) one.hear({ type: 'heartbeatResponse', from: id, to: 'a', term: 1, round: 1 })
  const asked = new Set(one.said('append').map(message => message.to))
  t.strictSame(asked, new Set(['b', 'c', 'd', 'e', 'f', 'g']))
})

t.test('6: committing an entry needs separate majorities of the old and the new configuration', async t => {
  const tables: readonly (readonly [string, boolean])[] = [
    ['b c d e', false], // These are all old voters, but only the leader among the new ones.
    ['f g', false], // These are all new voters, but only the leader among the old ones.
    ['b f', false], // With the leader, these are only two of the five old voters.
    ['b c', false],
    ['b c f', true],
    ['d e g', true]
  ]
  for (const [holders, committed] of tables) {
    const one = joint()
    t.hasStrict(one.raft.propose(text.encode('x')), { accepted: true, index: 4 })
    one.go()
    for (const from of holders.split(' ')) one.hear(has(from, 1, 4))
    t.equal(one.raft.status().commit, committed ? 4 : 2, holders)
  }
})

t.test('6: an election needs separate majorities of the old and the new configuration', async t => {
  const tables: readonly (readonly [string, boolean])[] = [
    ['b c d e', false],
    ['f g', false],
    ['b f g', false],
    ['b c', false],
    ['b c f', true],
    ['d e g', true]
  ]
  for (const [granting, wins] of tables) {
    const one = candidate()
    t.strictSame(
      new Set(one.said('preVote').map(({ to }) => to)),
      new Set(['b', 'c', 'd', 'e', 'f', 'g']),
      'the candidate asks the servers of both configurations'
    )
    grant(one, ...granting.split(' '))
    t.equal(one.raft.isLeader, wins, granting)
  }
})

t.test('6: a leader needs majorities of both configurations to confirm a read and to remain leader', async t => {
  const one = joint()
  one.raft.readIndex(1)
  one.go()
  const { round } = one.said('heartbeat').findLast(message => message.round > 0) as Of<'heartbeat'>
  const answer = (from: string): Message => ({ type: 'heartbeatResponse', from, to: 'a', term: 1, round })
  one.hear(...['b', 'c', 'd', 'e'].map(answer))
  t.strictSame(one.reads, [])
  one.hear(answer('g'))
  t.strictSame(one.reads, [2])

  const limits = { heartbeatTicks: 1, electionTicks: 10 }
  for (const [heard, stays] of [
    ['b c d e', false],
    ['f g', false],
    ['b c f', true]
  ] as const) {
    const other = joint(toThree, limits).tick(10) // Skip the first quorum check, before which the new members had no chance to respond.
    for (let i = 0; i < 10; i++) {
      for (const from of heard.split(' ')) other.hear({ type: 'heartbeatResponse', from, to: 'a', term: 1, round: 1 })
      other.tick(1)
    }
    t.equal(other.raft.isLeader, stays, heard)
  }
})

t.test('6: a server of either configuration may lead, and a departing leader counts only in the old one', async t => {
  const one = candidate(toOthers)
  grant(one, 'b', 'c', 'f', 'g')
  t.ok(one.raft.isLeader, 'a departing server can become leader')
  one.hear(has('b', 2, 3), has('f', 2, 3), has('g', 2, 3))
  t.equal(one.raft.status().commit, 2, 'a and b are not a majority of the old configuration')
  one.hear(has('c', 2, 3))
  t.equal(one.raft.status().commit, 3)
})

t.test('6: the leader appends the new configuration only after the joint configuration is committed', async t => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  one.raft.proposeChange(toThree)
  one.go().hear(has('f', 1, 2), has('g', 1, 2), has('b', 1, 2))
  t.strictSame(kinds(one), ['joint'], 'two of the five old voters do not commit the joint configuration')
  one.hear(has('c', 1, 2))
  t.strictSame(kinds(one), ['joint', 'leave'])
  t.strictSame(one.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: [], outgoing: voters })
  one.hear(has('b', 1, 3), has('c', 1, 3))
  t.hasStrict(one.raft.membership, { outgoing: voters }, 'leaving the joint configuration also needs both majorities')
  one.hear(has('g', 1, 3))
  t.strictSame(one.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: ['b', 'c', 'd', 'e'] })
  t.strictSame(kinds(one), ['joint', 'leave'], 'the entry for the new configuration is appended only once')
})

t.test('6: a new leader leaves the joint configuration once it has applied all entries that it started with', async t => {
  const one = candidate()
  grant(one, 'b', 'c', 'f')
  t.strictSame(kinds(one), ['joint', ''], 'the leader first appends its no-op entry')
  one.hear(has('b', 2, 3), has('c', 2, 3), has('f', 2, 3))
  t.strictSame(kinds(one), ['joint', '', 'leave'])

  // This server has the change but does not know that it is committed, so the old voters alone elect it.
  const data = encodeChange(toThree, '')
  const other = new One().hear(append(1, [0, 0], [entry(1, 1), { index: 2, term: 1, kind: 'config', data }], 1))
  other.raft.peerDown('b')
  other.raft.campaign()
  other.go()
  grant(other, 'b', 'c')
  t.ok(other.raft.isLeader)
  t.hasStrict(other.raft.proposeChange({ kind: 'addLearner', member: 'h' }), { accepted: false, reason: 'a change is pending' })
  other.hear(has('b', 2, 3), has('c', 2, 3))
  t.strictSame(kinds(other), ['joint', '', 'leave'])
  t.equal(other.raft.status().commit, 3)
})

t.test('6: no other membership change is accepted during a joint configuration', async t => {
  const one = joint()
  for (const change of [{ kind: 'addVoter', member: 'x' }, { kind: 'remove', member: 'f' }, toOthers] as const)
    t.hasStrict(one.raft.proposeChange(change), { accepted: false, reason: 'a change is pending' })
  t.hasStrict(
    one.raft.transferLeadership('b'),
    { accepted: false, reason: 'is no voter' },
    'leadership cannot be transferred to a departing server'
  )
  t.hasStrict(one.raft.transferLeadership('g'), { accepted: true })
})

t.test('6: a departing leader keeps trying to transfer leadership, and steps down if it commits the new configuration', async t => {
  const limits = { heartbeatTicks: 1, electionTicks: 4 }
  const one = joint(toOthers, limits)
  const all = ['b', 'c', 'd', 'e', 'f', 'g', 'h']
  const live = (): void => {
    one.tick(1)
    const { lastIndex } = one.raft.status()
    for (const from of all) one.hear({ type: 'heartbeatResponse', from, to: 'a', term: 1, round: 1 }, has(from, 1, lastIndex))
  }
  for (let i = 0; i < 40; i++) live()
  const told = one.said('timeoutNow').map(({ to }) => to)
  t.ok(
    told.length > 2 && told.every(to => ['f', 'g', 'h'].includes(to)),
    `the leader repeatedly tries to transfer to a new voter (${told})`
  )
  t.strictSame(kinds(one), ['joint'], 'the joint configuration is not left while the transfers fail')
  let taken = 0
  for (let i = 0; i < 16; i++) {
    if (one.raft.propose(text.encode('x')).accepted) taken++
    live()
  }
  t.ok(taken > 4, 'writes are accepted between transfer attempts')

  // Here an earlier leader appended the new configuration, and a departing leader commits it.
  const leave = { index: 3, term: 1, kind: 'config', data: encodeChange({ kind: 'leave' }, '') } as const
  const config = { index: 2, term: 1, kind: 'config', data: encodeChange(toOthers, '') } as const
  const other = new One().hear(append(1, [0, 0], [entry(1, 1), config, leave], 2))
  other.raft.peerDown('b')
  other.raft.campaign()
  grant(other.go(), 'b', 'c', 'f', 'g')
  other.hear(...['b', 'c', 'f', 'g'].map(from => has(from, 2, 4)))
  t.hasStrict(other.raft.status(), { role: 'follower', commit: 4, membership: { voters: ['f', 'g', 'h'], removed: voters } })
  const news = other.said('heartbeat').filter(({ commit }) => commit === 4)
  t.strictSame(
    new Set(news.map(({ to }) => to).filter(to => ['f', 'g', 'h'].includes(to))).size >= 2,
    true,
    'the new voters that have the entry are notified that it is committed'
  )
})
