// Tests the Raft ring for a running cluster or a trace file, where only the members' published facts and messages are
// available. The ring must show what is known without guessing.

import t from 'tap'
import { captionOf, findAdjacentStep, ringAt, stepAt } from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, raft, store } from './message-builders.js'

const [a, b, c] = ['c0/store', 'c1/store', 'c2/store']
const second = 1_000_000
const log = (logIndex, commitIndex = logIndex) => ({ logIndex, commitIndex })

const election = [
  store(c, 0, { role: 'leader', leader: c, ...log(7, 6) }),
  store(c, 100, { role: 'leader', leader: c, ...log(9) }),
  store(a, 100, { leader: c, ...log(9) }),
  store(b, 100, { leader: c, ...log(9) }),
  store(c, 500_000, { role: 'leader', leader: c, ...log(9) }, 'down'),
  store(a, second, log(9)),
  raft(a, b, 'preVote term 2 lastIndex 9 lastTerm 1', { sentUs: second }),
  // In a real cluster, the requests are sent at slightly different times.
  raft(a, c, 'preVote term 2 lastIndex 9 lastTerm 1', { sentUs: second + 1, isLost: true }),
  raft(b, a, 'preVoteResponse term 2 granted true', { sentUs: second + 400 }),
  raft(a, b, 'vote term 2 lastIndex 9 lastTerm 1', { sentUs: second + 800 }),
  raft(b, a, 'voteResponse term 2 granted true', { sentUs: second + 1200 }),
  store(a, second + 1500, { role: 'leader', term: 2, leader: a, ...log(10, 9) })
]

t.test('the Raft view infers roles and votes from messages, but does not guess timers', async t => {
  const history = historyFrom(election)
  t.match(ringAt(history, 600_000), {
    headline: 'There is no leader: c2 is down, and the others are still waiting for its heartbeat.'
  })
  t.hasStrict(ringAt(history, second + 150), {
    members: [{ role: 'preCandidate', term: 1, votes: [a] }],
    messages: [{ label: 'would you vote in term 2?', progress: 0.5, state: 'flying' }, { to: c }]
  })
  t.match(findAdjacentStep(history, second, 1, 'election'), { text: /^c0 asks whether/ }, 'one timeout is one step')
  const ring = ringAt(history, second + 2000)
  t.equal(ring.headline, 'c0 is the leader of term 2: c2 went silent, its own timer expired, and c1 voted for it.')
  t.match(ring.missingDataNote, /Only the playground/)
  t.strictSame(
    ring.members.map(({ vote, timer, timeoutAction }) => [vote, timer, timeoutAction]),
    [a, a, c].map(vote => [vote, undefined, undefined])
  )
  t.equal(ring.members[0].entries.map(({ term = '?' }) => term).join(''), '??????1112')
})

t.test('a denied vote shows its reason only if the reason is known', async t => {
  const rows = [
    [{}, [], 5, 'no, this is term 5'],
    [{}, [raft(b, c, 'vote term 2 lastIndex 9 lastTerm 1', { sentUs: second - 10 })], 2, 'no, I voted for myself'],
    [{}, [raft(b, c, 'voteResponse term 2 granted true', { sentUs: second - 10 })], 2, 'no, I voted for c2'],
    [{ term: 2, leader: c }, [], 2, 'no, we have a leader'],
    [log(12), [], 2, 'no, your log is shorter'],
    [log(9), [], 2, 'no']
  ]
  for (const [facts, before, term, label] of rows) {
    const request = raft(a, b, 'vote term 2 lastIndex 9 lastTerm 1', { sentUs: second })
    const response = raft(b, a, `voteResponse term ${term} granted false`, { sentUs: second + 400 })
    const history = historyFrom(store(a, 0), store(b, 0, facts), store(c, 0), before, request, response)
    t.hasStrict(ringAt(history, second + 500).messages, [{ label, kind: 'no' }])
  }
})

t.test('stepping back by election skips the heartbeats in between', async t => {
  const heartbeats = Array.from({ length: 300 }, (_, at) => raft(a, b, '', { sentUs: 2 * second + at * 200_000 }))
  const history = historyFrom(election, heartbeats)
  t.match(findAdjacentStep(history, history.untilUs, -1, 'message'), { text: /not recorded/, isRoutine: true })
  t.match(findAdjacentStep(history, history.untilUs, -1, 'election'), {
    text: 'c0 becomes the leader of term 2: with c1 it has 2 of 3 votes, a majority.'
  })
  t.equal(findAdjacentStep(history, 2 * second, 1, 'election'), undefined)
  t.strictSame(ringAt(historyFrom(), 0).members, [])
})

t.test('the caption of an old election is replaced by the time since the election', async t => {
  const history = historyFrom(election)
  const captionAt = us => captionOf(history, stepAt(history, us, 'election'), us)
  t.match(captionAt(2 * second), /^c0 becomes the leader of term 2/)
  t.equal(captionAt(46.5 * second), 'No member has voted, stopped or started in the last 45 s.')
  t.equal(captionOf(history, undefined, second), '')
})
