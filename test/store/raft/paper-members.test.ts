// The Raft paper sentence by sentence: changes of the members (section 6).

import t from 'tap'
import { encodeChange, type Message, majority, type RaftLimits } from '../../../lib/store/raft/index.js'
import { append, beat, candidate, entry, grant, has, type Of, One, several, text, toThree, vote, voters } from './one.js'

// 6 -----------------------------------------------------------------------------------------------------------

const five = (change: { kind: 'addVoter' | 'addLearner' | 'remove'; member: string }): One => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  t.ok(one.raft.proposeChange(change).accepted)
  return one
}

/** Acknowledged by b and c, and applied. */
function decide(one: One, index: number): void {
  for (const from of ['b', 'c']) one.raft.step(has(from, 1, index))
  const ready = one.raft.ready()
  for (const each of ready.committed) if (each.kind === 'config') one.raft.applyChange(each)
  one.raft.saved()
  one.go()
}

t.test('6: a change of members goes through the log, one at a time, so that two majorities share a member', async t => {
  for (let size = 1; size < 10; size++) t.ok(majority(size) + majority(size + 1) > size + 1, `${size} and one more`)
  const one = five({ kind: 'addVoter', member: 'f' })
  t.strictSame(one.raft.proposeChange({ kind: 'addVoter', member: 'g' }), { accepted: false, reason: 'a change is pending', leader: 'a' })
})

t.test('6: a new server is brought up to date before it counts', async t => {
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
  t.equal(one.said('preVote').filter(({ term }) => term > 1).length, 0, 'and asks for no votes')
})

t.test('6: servers take requests of a leader and of candidates that are not in their configuration', async t => {
  const one = new One().hear(append(3, [0, 0], [entry(1, 3)], 0, 'z'))
  t.hasStrict(one.last('appendResponse'), { to: 'z', index: 1, rejected: false })
  const voter = new One().hear(vote(3, [0, 0], 'z'))
  t.hasStrict(voter.last('voteResponse'), { to: 'z', granted: true })
})

t.test('6: a removed server does not disturb: no vote within an election timeout of hearing the leader', async t => {
  const one = new One({ term: 1 })
    .hear(beat(1))
    .tick(20)
    .hear(vote(9, [9, 8], 'z'))
  t.strictSame([one.raft.term, one.said('voteResponse').length], [1, 0])
})

// 6, joint consensus ------------------------------------------------------------------------------------------

/** From all of them to f, g and h. */
const toOthers = several(...voters.map(voter => ['remove', voter] as const), ['addVoter', 'f'], ['addVoter', 'g'], ['addVoter', 'h'])

/** Leads, and has applied the joint membership: entry 2. */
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

t.test('6: entries go to all servers of both configurations', async t => {
  const one = joint(several(['remove', 'b'], ['remove', 'c'], ['addVoter', 'f'], ['addLearner', 'g']))
  for (const id of ['d', 'e', 'f', 'g']) one.hear({ type: 'heartbeatResponse', from: id, to: 'a', term: 1, round: 1 })
  const asked = new Set(one.said('append').map(message => message.to))
  t.strictSame(asked, new Set(['b', 'c', 'd', 'e', 'f', 'g']))
})

t.test('6: agreement on entries needs a majority of both, each by itself', async t => {
  const tables: readonly (readonly [string, boolean])[] = [
    ['b c d e', false], // All before, and of those to come the leader alone.
    ['f g', false], // All to come, and of those before the leader alone.
    ['b f', false], // Two of five.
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

t.test('6: an election needs a majority of both, each by itself', async t => {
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
    t.strictSame(new Set(one.said('preVote').map(({ to }) => to)), new Set(['b', 'c', 'd', 'e', 'f', 'g']), 'all are asked')
    grant(one, ...granting.split(' '))
    t.equal(one.raft.isLeader, wins, granting)
  }
})

t.test('6: a read is confirmed, and a leader stays in office, by a majority of both', async t => {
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
    const other = joint(toThree, limits).tick(10) // New members have had no chance to be heard.
    for (let i = 0; i < 10; i++) {
      for (const from of heard.split(' ')) other.hear({ type: 'heartbeatResponse', from, to: 'a', term: 1, round: 1 })
      other.tick(1)
    }
    t.equal(other.raft.isLeader, stays, heard)
  }
})

t.test('6: any server of either configuration may lead; one that goes counts among those before alone', async t => {
  const one = candidate(toOthers)
  grant(one, 'b', 'c', 'f', 'g')
  t.ok(one.raft.isLeader, 'a goes, and leads until then')
  one.hear(has('b', 2, 3), has('f', 2, 3), has('g', 2, 3))
  t.equal(one.raft.status().commit, 2, 'a and b are two of five')
  one.hear(has('c', 2, 3))
  t.equal(one.raft.status().commit, 3)
})

t.test('6: once the joint configuration is committed, and only then, its leader creates the entry of the new one', async t => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  one.raft.proposeChange(toThree)
  one.go().hear(has('f', 1, 2), has('g', 1, 2), has('b', 1, 2))
  t.strictSame(kinds(one), ['joint'], 'two of the five before')
  one.hear(has('c', 1, 2))
  t.strictSame(kinds(one), ['joint', 'leave'])
  t.strictSame(one.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: [], outgoing: voters })
  one.hear(has('b', 1, 3), has('c', 1, 3))
  t.hasStrict(one.raft.membership, { outgoing: voters }, 'both decide that, too')
  one.hear(has('g', 1, 3))
  t.strictSame(one.raft.membership, { voters: ['a', 'f', 'g'], learners: [], removed: ['b', 'c', 'd', 'e'] })
  t.strictSame(kinds(one), ['joint', 'leave'], 'once')
})

t.test('6: a new leader has the joint configuration left once it has applied all that it began with', async t => {
  const one = candidate()
  grant(one, 'b', 'c', 'f')
  t.strictSame(kinds(one), ['joint', ''], 'its own entry first')
  one.hear(has('b', 2, 3), has('c', 2, 3), has('f', 2, 3))
  t.strictSame(kinds(one), ['joint', '', 'leave'])

  // Elected by those before: it holds the change, and does not know that it is committed.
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

t.test('6: no time at which both decide by themselves: nothing else changes while it is joint', async t => {
  const one = joint()
  for (const change of [{ kind: 'addVoter', member: 'x' }, { kind: 'remove', member: 'f' }, toOthers] as const)
    t.hasStrict(one.raft.proposeChange(change), { accepted: false, reason: 'a change is pending' })
  t.hasStrict(one.raft.transferLeadership('b'), { accepted: false, reason: 'is no voter' }, 'who goes is not to lead')
  t.hasStrict(one.raft.transferLeadership('g'), { accepted: true })
})

t.test(
  '6: a leader that is not of the new configuration hands over before, again and again; one that has it decided steps down',
  async t => {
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
    t.ok(told.length > 2 && told.every(to => ['f', 'g', 'h'].includes(to)), `${told}`)
    t.strictSame(kinds(one), ['joint'], 'in vain: it is not left')
    let taken = 0
    for (let i = 0; i < 16; i++) {
      if (one.raft.propose(text.encode('x')).accepted) taken++
      live()
    }
    t.ok(taken > 4, 'writes are taken in between')

    // The entry of a leader that stayed, committed by one that does not.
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
      'whoever has it hears that it is committed'
    )
  }
)
