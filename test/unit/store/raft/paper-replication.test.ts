// Tests the statements about log replication and safety in the extended Raft paper. Each title gives the section and
// paraphrases the statement. These tests drive a single member; `safety.test.ts` and the scenarios test
// whole clusters. Elections and membership changes have their own files.

import t from 'tap'
import { initialMembership } from '../../../../lib/store/raft/index.js'
import {
  append,
  appendAck,
  encoder,
  entry,
  heartbeat,
  type MessageOfType,
  SingleMember,
  snapshot,
  vote,
  voters
} from './single-member.js'

// Section 5.3: log replication.

t.test('5.3: a leader appends a proposal and sends it to all followers', async t => {
  const node = new SingleMember().becomeLeader()
  for (const from of ['b', 'c', 'd', 'e']) node.receive(appendAck(from, 1, 1))
  node.sent.length = 0
  node.raft.propose(encoder.encode('x'))
  node.processReady()
  t.strictSame(
    node.sentOfType('append').map(({ to, entries }) => `${to} ${entries.length}`),
    ['b 1', 'c 1', 'd 1', 'e 1']
  )
})

t.test('5.3: a leader applies an entry only once a majority has it', async t => {
  const node = new SingleMember().becomeLeader()
  node.receive(appendAck('b', 1, 1))
  t.equal(node.applied.length, 0)
  node.receive(appendAck('c', 1, 1))
  t.equal(node.applied.length, 1)
})

t.test('5.3: a leader retries appends that a follower has not acknowledged', async t => {
  const node = new SingleMember().becomeLeader()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 1))
  const before = node.sentOfType('append').filter(({ to }) => to === 'b').length
  node.raft.propose(encoder.encode('x'))
  node.processReady().tick(5)
  node.receive({ type: 'heartbeatResponse', from: 'b', to: 'a', term: 1, round: 1 })
  t.equal(
    node.sentOfType('append').filter(({ to }) => to === 'b').length,
    before + 2,
    'the append is resent when the follower responds to a heartbeat without having acknowledged it'
  )
})

t.test('5.3: committing an entry also commits all earlier entries, including those of previous leaders', async t => {
  const node = new SingleMember({ term: 2, log: '1 1 2' }).becomeLeader()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 3, 4))
  t.strictSame(
    node.applied.map(({ term }) => term),
    [1, 1, 2, 3]
  )
})

t.test("5.3: a follower applies entries in order, up to the leader's commit index", async t => {
  const node = new SingleMember({ term: 1, log: '1 1 1' }).receive(append(1, [3, 1], [], 2))
  t.strictSame(
    node.applied.map(({ index }) => index),
    [1, 2]
  )
})

t.test('5.3: a leader creates at most one entry per index, and never moves it', async t => {
  const node = new SingleMember({ term: 4, log: '1 4' }).becomeLeader()
  for (const value of ['x', 'y']) node.raft.propose(encoder.encode(value))
  t.equal(node.processReady().terms, '1 4 5 5 5')
})

t.test('5.3: a follower rejects an append if it lacks the preceding entry', async t => {
  const node = new SingleMember({ term: 2, log: '1 1' })
  node.receive(append(2, [3, 1], [entry(4, 2)]), append(2, [2, 2], [entry(3, 2)]))
  t.strictSame(
    node.sentOfType('appendResponse').map(({ rejected }) => rejected),
    [true, true]
  )
  t.equal(node.terms, '1 1')
})

t.test("5.3: a follower replaces its log from the first entry that conflicts with the leader's", async t => {
  const node = new SingleMember({ term: 3, log: '1 1 2 2 2' }).receive(append(4, [2, 1], [entry(3, 3), entry(4, 4)]))
  t.equal(node.terms, '1 1 3 4')
  const same = new SingleMember({ term: 3, log: '1 1 3 3' }).receive(append(3, [1, 1], [entry(2, 1)]))
  t.equal(same.terms, '1 1 3 3', 'an append without a conflict does not truncate the log')
})

t.test('5.3: a new leader starts replicating at the index after its last entry', async t => {
  const node = new SingleMember({ term: 1, log: '1 1 1' }).becomeLeader()
  t.hasStrict(node.lastSent('append'), { prevIndex: 3, prevTerm: 1 })
})

t.test('5.3: after a rejection, the leader backs up until the logs match', async t => {
  const node = new SingleMember({ term: 4, log: '1 1 4 4' }).becomeLeader()
  node.receive({
    type: 'appendResponse',
    from: 'b',
    to: 'a',
    term: 5,
    index: 4,
    rejected: true,
    hintIndex: 3,
    hintTerm: 2
  })
  t.hasStrict(
    node.lastSent('append'),
    { to: 'b', prevIndex: 2, prevTerm: 1 },
    'the leader skips a whole conflicting term at a time'
  )
})

t.test('5.3: a leader never overwrites or deletes entries in its own log', async t => {
  const node = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  const before = node.terms
  t.throws(
    () => node.receive(append(3, [1, 1], [entry(2, 3)])),
    /a term has one leader/,
    'an append from another leader of the same term fails an assertion'
  )
  node.receive(append(2, [1, 1], [entry(2, 9)]))
  t.ok(node.terms.startsWith(before))
})

t.test('5.3: a slow follower does not delay commits', async t => {
  const node = new SingleMember().becomeLeader()
  node.raft.propose(encoder.encode('x'))
  node.processReady()
  for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 2))
  t.equal(node.applied.length, 2)
})

// Section 5.4: safety.

t.test(
  '5.4.1: a voter rejects a candidate whose log is less up to date, comparing last terms and then lengths',
  async t => {
    for (const [voterLog, candidateLast, granted] of [
      ['1 2', [1, 2], false],
      ['1 2', [2, 2], true],
      ['1 2', [9, 1], false],
      ['1 1 1', [1, 2], true],
      ['', [0, 0], true],
      ['1', [0, 0], false]
    ] as const) {
      const node = new SingleMember({ term: 5, log: voterLog }).receive(vote(6, [...candidateLast]))
      t.equal(
        node.lastSent('voteResponse')?.granted,
        granted,
        `a voter with the log "${voterLog}" decides correctly on a candidate whose last index and term are ${candidateLast}`
      )
    }
  }
)

t.test('5.4.1: entries flow from leaders to followers only', async t => {
  const node = new SingleMember({ term: 3, log: '1 2' })
  node.raft.campaign()
  node.processReady().receive(vote(9, [9, 8]), heartbeat(9))
  t.equal(node.sentOfType('append').length, 0)
})

t.test('5.4.2: an entry of a previous term is committed only along with an entry of the current term', async t => {
  const node = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  for (const from of ['b', 'c', 'd', 'e']) node.receive(appendAck(from, 3, 2))
  t.equal(node.applied.length, 0, 'the old entry is not applied even though all servers have it')
  for (const from of ['b', 'c']) node.receive(appendAck(from, 3, 3))
  t.equal(node.applied.length, 3)
})

t.test('5.4.2: an entry keeps its term when a later leader sends it', async t => {
  const node = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  node.receive({
    type: 'appendResponse',
    from: 'b',
    to: 'a',
    term: 3,
    index: 2,
    rejected: true,
    hintIndex: 0,
    hintTerm: 0
  })
  t.strictSame(
    node.lastSent('append')?.entries.map(({ term }) => term),
    [1, 2, 3]
  )
})

t.test('5.4.3: a server that acknowledged an entry does not vote for a candidate that lacks it', async t => {
  const node = new SingleMember({ term: 2, log: '1' }).receive(append(2, [1, 1], [entry(2, 2)]))
  t.hasStrict(node.lastSent('appendResponse'), { index: 2, rejected: false })
  node.tick(60) // Let the election timeout pass, so that the server no longer considers b its leader.
  node.receive(vote(9, [1, 1], 'c'))
  t.equal(node.lastSent('voteResponse')?.granted, false)
})

t.test('5.4.3: a follower syncs an entry to disk before it acknowledges it', async t => {
  const node = new SingleMember({ term: 2, log: '1' })
  node.raft.step(append(2, [1, 1], [entry(2, 2)]))
  const ready = node.raft.ready()
  t.strictSame([ready.messagesBeforeSave, ready.entries.length, ready.mustSync], [[], 1, true])
  t.hasStrict(ready.messagesAfterSave, [{ type: 'appendResponse', index: 2 }])
})

// Sections 5.5 and 5.6: crashes and timing.

t.test('5.5: receiving the same request twice is harmless', async t => {
  const request = append(1, [0, 0], [entry(1, 1), entry(2, 1)], 1)
  const node = new SingleMember({ term: 1 }).receive(request, request, append(1, [0, 0], [entry(1, 1)], 1))
  t.strictSame([node.terms, node.applied.length], ['1 1', 1])
  node.receive(request)
  t.hasStrict(node.lastSent('appendResponse'), { rejected: false })
})

t.test('5.5: a candidate repeats its request to servers that did not respond', async t => {
  const node = new SingleMember({ term: 1 })
  node.raft.campaign()
  node.processReady().tick(40)
  t.ok(node.sentOfType('preVote').filter(({ to }) => to === 'e').length >= 2)
})

t.test('5.6: the passing of time alone does not make a leader commit an entry', async t => {
  const node = new SingleMember().becomeLeader()
  node.raft.propose(encoder.encode('x'))
  node.processReady().tick(30)
  t.equal(node.applied.length, 0)
})

// Section 7: log compaction.

t.test('7: a snapshot records its last index and term, and the latest configuration', async t => {
  const node = new SingleMember({ term: 1, log: '1 1', commit: 2 }).processReady()
  t.strictSame(node.raft.snapshotMeta(), { index: 2, term: 1, membership: initialMembership(voters) })
})

t.test("7: a snapshot replaces a follower's whole log, unless the follower already has its last entry", async t => {
  const node = new SingleMember({ term: 4, log: '1 1 2 2' }).receive(snapshot(9, 5))
  t.strictSame([node.terms, node.raft.status().commit, node.raft.membership.voters], ['', 9, ['a', 'b', 'c']])
  const other = new SingleMember({ term: 4, log: '1 1 2 2' }).receive(snapshot(3, 2))
  t.strictSame([other.terms, other.raft.status().commit], ['1 1 2 2', 3])
})

// Section 8: client interaction.

t.test('8: a leader starts its term with a no-op entry, to learn which entries are committed', async t => {
  const node = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  t.hasStrict(node.raft.entries(3, 1e9), [{ term: 3, data: { length: 0 } }])
})

t.test('8: a leader serves no read until it has committed an entry of its term', async t => {
  const node = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  node.raft.readIndex(1)
  node.processReady()
  for (const from of ['b', 'c', 'd', 'e']) node.receive({ type: 'heartbeatResponse', from, to: 'a', term: 3, round: 9 })
  t.strictSame(node.reads, [])
  for (const from of ['b', 'c']) node.receive(appendAck(from, 3, 3))
  const { round } = node.lastSent('heartbeat') as MessageOfType<'heartbeat'>
  for (const from of ['d', 'e'])
    node.receive({ type: 'heartbeatResponse', from, to: 'a', term: 3, round: Math.max(round, 10) })
  t.strictSame(node.reads, [3])
})

t.test(
  '8: a leader serves a read only after a majority has responded to a heartbeat sent since the read arrived',
  async t => {
    const node = new SingleMember().becomeLeader()
    for (const from of ['b', 'c']) node.receive(appendAck(from, 1, 1))
    node.raft.readIndex(1)
    node.processReady()
    const { round } = node.sentOfType('heartbeat').findLast(message => message.round > 0) as MessageOfType<'heartbeat'>
    node.receive({ type: 'heartbeatResponse', from: 'b', to: 'a', term: 1, round })
    node.receive({ type: 'heartbeatResponse', from: 'c', to: 'a', term: 1, round: round - 1 })
    t.strictSame(node.reads, [])
    node.receive({ type: 'heartbeatResponse', from: 'c', to: 'a', term: 1, round })
    t.strictSame(node.reads, [1])
  }
)

// A departing member can also tell others which entry is committed.
t.test('5.3: when told that an entry in its log is committed, a server applies the log up to that entry', async t => {
  const node = new SingleMember({ term: 3, log: '1 1 2' })
  for (const [index, term] of [
    [3, 1], // The log has a different entry at this index.
    [9, 2], // The log has no entry at this index.
    [0, 0] // This means that nothing is committed.
  ] as const) {
    node.raft.learnCommitted({ index, term })
    t.strictSame(node.processReady().applied, [], `a commit of index ${index} in term ${term} is ignored`)
  }
  node.raft.learnCommitted({ index: 2, term: 1 })
  t.strictSame(
    node.processReady().applied.map(({ index }) => index),
    [1, 2]
  )
  t.strictSame(node.raft.lastCommitted, { index: 2, term: 1 })
  node.raft.learnCommitted({ index: 1, term: 1 })
  t.strictSame(node.raft.lastCommitted, { index: 2, term: 1 }, 'the commit index never decreases')
  const leader = new SingleMember({ term: 2, log: '1 2' }).becomeLeader()
  t.hasStrict(leader.raft.status(), { uncommittedBytes: 2, commit: 0 })
  leader.raft.learnCommitted({ index: 2, term: 2 })
  t.hasStrict(
    leader.processReady().raft.status(),
    { uncommittedBytes: 0, commit: 2 },
    "the committed entries no longer count towards the leader's uncommitted bytes"
  )
})
