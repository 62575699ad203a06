// The Raft paper (the extended version) sentence by sentence, where it speaks of safety: each test names one by its section and, in our words,
// its gist. One member, messages in and out; whole clusters are in safety.test.ts and in the scenarios. Elections and changes of the members
// have files of their own.

import t from 'tap'
import { foundedBy } from '../../../lib/store/raft/index.js'
import { append, beat, entry, has, type Of, One, snapshot, text, vote, voters } from './one.js'

// 5.3 ---------------------------------------------------------------------------------------------------------

t.test('5.3: a leader appends what it is asked for, and sends it to all others', async t => {
  const one = new One().lead()
  for (const from of ['b', 'c', 'd', 'e']) one.hear(has(from, 1, 1))
  one.sent.length = 0
  one.raft.propose(text.encode('x'))
  one.go()
  t.strictSame(
    one.said('append').map(({ to, entries }) => `${to} ${entries.length}`),
    ['b 1', 'c 1', 'd 1', 'e 1']
  )
})

t.test('5.3: it applies an entry once it is safely replicated, and not before', async t => {
  const one = new One().lead()
  one.hear(has('b', 1, 1))
  t.equal(one.applied.length, 0)
  one.hear(has('c', 1, 1))
  t.equal(one.applied.length, 1)
})

t.test('5.3: to a follower that does not answer it goes on sending', async t => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  const before = one.said('append').filter(({ to }) => to === 'b').length
  one.raft.propose(text.encode('x'))
  one.go().tick(5)
  one.hear({ type: 'heartbeatResponse', from: 'b', to: 'a', term: 1, round: 1 })
  t.equal(one.said('append').filter(({ to }) => to === 'b').length, before + 2, 'a second time once it is heard without an acknowledgement')
})

t.test('5.3: what is committed commits all before it, of former leaders too', async t => {
  const one = new One({ term: 2, log: '1 1 2' }).lead()
  for (const from of ['b', 'c']) one.hear(has(from, 3, 4))
  t.strictSame(
    one.applied.map(({ term }) => term),
    [1, 1, 2, 3]
  )
})

t.test('5.3: the leader tells how far is committed, and a follower applies that far, in order', async t => {
  const one = new One({ term: 1, log: '1 1 1' }).hear(append(1, [3, 1], [], 2))
  t.strictSame(
    one.applied.map(({ index }) => index),
    [1, 2]
  )
})

t.test('5.3: an entry of one index and term is made once: a leader makes one entry an index, and never moves it', async t => {
  const one = new One({ term: 4, log: '1 4' }).lead()
  for (const word of ['x', 'y']) one.raft.propose(text.encode(word))
  t.equal(one.go().terms, '1 4 5 5 5')
})

t.test('5.3: a follower refuses what follows an entry that it has not', async t => {
  const one = new One({ term: 2, log: '1 1' })
  one.hear(append(2, [3, 1], [entry(4, 2)]), append(2, [2, 2], [entry(3, 2)]))
  t.strictSame(
    one.said('appendResponse').map(({ rejected }) => rejected),
    [true, true]
  )
  t.equal(one.terms, '1 1')
})

t.test('5.3: what contradicts the leader is replaced, from the first entry that does', async t => {
  const one = new One({ term: 3, log: '1 1 2 2 2' }).hear(append(4, [2, 1], [entry(3, 3), entry(4, 4)]))
  t.equal(one.terms, '1 1 3 4')
  const same = new One({ term: 3, log: '1 1 3 3' }).hear(append(3, [1, 1], [entry(2, 1)]))
  t.equal(same.terms, '1 1 3 3', 'what agrees stays, and all after it')
})

t.test('5.3: a leader begins with the index after its last', async t => {
  const one = new One({ term: 1, log: '1 1 1' }).lead()
  t.hasStrict(one.last('append'), { prevIndex: 3, prevTerm: 1 })
})

t.test('5.3: after a refusal it goes back, until the logs agree', async t => {
  const one = new One({ term: 4, log: '1 1 4 4' }).lead()
  one.hear({ type: 'appendResponse', from: 'b', to: 'a', term: 5, index: 4, rejected: true, hintIndex: 3, hintTerm: 2 })
  t.hasStrict(one.last('append'), { to: 'b', prevIndex: 2, prevTerm: 1 }, 'a term of conflict at a time')
})

t.test('5.3: a leader never replaces or deletes of its own log', async t => {
  const one = new One({ term: 2, log: '1 2' }).lead()
  const before = one.terms
  t.throws(() => one.hear(append(3, [1, 1], [entry(2, 3)])), /a term has one leader/, 'nor would another of its term')
  one.hear(append(2, [1, 1], [entry(2, 9)]))
  t.ok(one.terms.startsWith(before))
})

t.test('5.3: one slow follower holds up nobody', async t => {
  const one = new One().lead()
  one.raft.propose(text.encode('x'))
  one.go()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 2))
  t.equal(one.applied.length, 2)
})

// 5.4 ---------------------------------------------------------------------------------------------------------

t.test('5.4.1: a voter refuses a candidate whose log is less up to date: the later last term wins, then the longer log', async t => {
  for (const [mine, theirs, granted] of [
    ['1 2', [1, 2], false],
    ['1 2', [2, 2], true],
    ['1 2', [9, 1], false],
    ['1 1 1', [1, 2], true],
    ['', [0, 0], true],
    ['1', [0, 0], false]
  ] as const) {
    const one = new One({ term: 5, log: mine }).hear(vote(6, [...theirs]))
    t.equal(one.last('voteResponse')?.granted, granted, `${mine} and ${theirs}`)
  }
})

t.test('5.4.1: entries flow from leaders to followers only', async t => {
  const one = new One({ term: 3, log: '1 2' })
  one.raft.campaign()
  one.go().hear(vote(9, [9, 8]), beat(9))
  t.equal(one.said('append').length, 0)
})

t.test('5.4.2: an entry of a former term is not committed by counting; with one of its own it is', async t => {
  const one = new One({ term: 2, log: '1 2' }).lead()
  for (const from of ['b', 'c', 'd', 'e']) one.hear(has(from, 3, 2))
  t.equal(one.applied.length, 0, 'all have it')
  for (const from of ['b', 'c']) one.hear(has(from, 3, 3))
  t.equal(one.applied.length, 3)
})

t.test('5.4.2: an entry keeps its term when a later leader sends it', async t => {
  const one = new One({ term: 2, log: '1 2' }).lead()
  one.hear({ type: 'appendResponse', from: 'b', to: 'a', term: 3, index: 2, rejected: true, hintIndex: 0, hintTerm: 0 })
  t.strictSame(
    one.last('append')?.entries.map(({ term }) => term),
    [1, 2, 3]
  )
})

t.test("5.4.3: who voted for a leader after it acknowledged an entry found that entry in the leader's log", async t => {
  const one = new One({ term: 2, log: '1' }).hear(append(2, [1, 1], [entry(2, 2)]))
  t.hasStrict(one.last('appendResponse'), { index: 2, rejected: false })
  one.tick(60) // It no longer stands by b.
  one.hear(vote(9, [1, 1], 'c'))
  t.equal(one.last('voteResponse')?.granted, false)
})

t.test('5.4.3: an acknowledgement and a vote are on disk before they are told', async t => {
  const one = new One({ term: 2, log: '1' })
  one.raft.step(append(2, [1, 1], [entry(2, 2)]))
  const ready = one.raft.ready()
  t.strictSame([ready.messagesBeforeSave, ready.entries.length, ready.mustSync], [[], 1, true])
  t.hasStrict(ready.messagesAfterSave, [{ type: 'appendResponse', index: 2 }])
})

// 5.5, 5.6 ----------------------------------------------------------------------------------------------------

t.test('5.5: to hear the same request twice does no harm', async t => {
  const request = append(1, [0, 0], [entry(1, 1), entry(2, 1)], 1)
  const one = new One({ term: 1 }).hear(request, request, append(1, [0, 0], [entry(1, 1)], 1))
  t.strictSame([one.terms, one.applied.length], ['1 1', 1])
  one.hear(request)
  t.hasStrict(one.last('appendResponse'), { rejected: false })
})

t.test('5.5: a candidate asks again who did not answer', async t => {
  const one = new One({ term: 1 })
  one.raft.campaign()
  one.go().tick(40)
  t.ok(one.said('preVote').filter(({ to }) => to === 'e').length >= 2)
})

t.test('5.6: safety does not depend on time: a leader that ticks slowly commits nothing alone', async t => {
  const one = new One().lead()
  one.raft.propose(text.encode('x'))
  one.go().tick(30)
  t.equal(one.applied.length, 0)
})

// 7 -----------------------------------------------------------------------------------------------------------

t.test('7: a snapshot has the last index and term it covers, and the newest configuration', async t => {
  const one = new One({ term: 1, log: '1 1', commit: 2 }).go()
  t.strictSame(one.raft.snapshotMeta(), { index: 2, term: 1, membership: foundedBy(voters) })
})

t.test('7: one of what a follower lacks replaces its whole log; one of what it has does not', async t => {
  const one = new One({ term: 4, log: '1 1 2 2' }).hear(snapshot(9, 5))
  t.strictSame([one.terms, one.raft.status().commit, one.raft.membership.voters], ['', 9, ['a', 'b', 'c']])
  const other = new One({ term: 4, log: '1 1 2 2' }).hear(snapshot(3, 2))
  t.strictSame([other.terms, other.raft.status().commit], ['1 1 2 2', 3])
})

// 8 -----------------------------------------------------------------------------------------------------------

t.test('8: a leader begins its term with an entry of no effect, and so learns what is committed', async t => {
  const one = new One({ term: 2, log: '1 2' }).lead()
  t.hasStrict(one.raft.entries(3, 1e9), [{ term: 3, data: { length: 0 } }])
})

t.test('8: before a read a leader has committed an entry of its term', async t => {
  const one = new One({ term: 2, log: '1 2' }).lead()
  one.raft.readIndex(1)
  one.go()
  for (const from of ['b', 'c', 'd', 'e']) one.hear({ type: 'heartbeatResponse', from, to: 'a', term: 3, round: 9 })
  t.strictSame(one.reads, [])
  for (const from of ['b', 'c']) one.hear(has(from, 3, 3))
  const { round } = one.last('heartbeat') as Of<'heartbeat'>
  for (const from of ['d', 'e']) one.hear({ type: 'heartbeatResponse', from, to: 'a', term: 3, round: Math.max(round, 10) })
  t.strictSame(one.reads, [3])
})

t.test('8: before a read it has heard a majority after the read was asked: it may be deposed and not know', async t => {
  const one = new One().lead()
  for (const from of ['b', 'c']) one.hear(has(from, 1, 1))
  one.raft.readIndex(1)
  one.go()
  const { round } = one.said('heartbeat').findLast(message => message.round > 0) as Of<'heartbeat'>
  one.hear({ type: 'heartbeatResponse', from: 'b', to: 'a', term: 1, round })
  one.hear({ type: 'heartbeatResponse', from: 'c', to: 'a', term: 1, round: round - 1 })
  t.strictSame(one.reads, [])
  one.hear({ type: 'heartbeatResponse', from: 'c', to: 'a', term: 1, round })
  t.strictSame(one.reads, [1])
})

// Also those that hear of it from a member that leaves.
t.test('§5.3: who has a committed entry has all before it, whoever says that it is committed', async t => {
  const one = new One({ term: 3, log: '1 1 2' })
  for (const [index, term] of [
    [3, 1], // Another entry of that place.
    [9, 2], // Not here.
    [0, 0] // Nothing.
  ] as const) {
    one.raft.learn({ index, term })
    t.strictSame(one.go().applied, [], `${index} of term ${term}`)
  }
  one.raft.learn({ index: 2, term: 1 })
  t.strictSame(
    one.go().applied.map(({ index }) => index),
    [1, 2]
  )
  t.strictSame(one.raft.decided, { index: 2, term: 1 })
  one.raft.learn({ index: 1, term: 1 })
  t.strictSame(one.raft.decided, { index: 2, term: 1 }, 'what is known is not forgotten')
  const leader = new One({ term: 2, log: '1 2' }).lead()
  t.hasStrict(leader.raft.status(), { uncommittedBytes: 2, commit: 0 })
  leader.raft.learn({ index: 2, term: 2 })
  t.hasStrict(leader.go().raft.status(), { uncommittedBytes: 0, commit: 2 }, 'a leader has room for as much again')
})
