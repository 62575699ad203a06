// Tests the explanations for denied and unanswered vote requests, using handwritten messages.

import t from 'tap'
import { findCampaigns } from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, raft, store } from './message-builders.js'

const [a, b, c] = ['c0/store', 'c1/store', 'c2/store']
const second = 1_000_000

/** Builds the vote requests from member `a` to its two peers, and a response for each text provided. */
function voteRound(type, term, responseTexts, overrides = {}) {
  const sentUs = overrides.sentUs ?? second
  const requests = [b, c].map(to =>
    raft(a, to, `${type} term ${term} lastIndex 9 lastTerm 1`, { sentUs, ...overrides })
  )
  const replies = [b, c].flatMap((from, at) =>
    responseTexts[at] === undefined
      ? []
      : [raft(from, a, `${type}Response ${responseTexts[at]}`, { sentUs: sentUs + 400 })]
  )
  return [...requests, ...replies]
}
const ballotsOf = (records, kind = 'vote') =>
  findCampaigns(historyFrom(records), 0, 9 * second)
    .at(-1)
    .rounds.find(round => round.kind === kind)
    .ballots.map(({ verdict, why }) => `${verdict}${why === '' ? '' : `: ${why}`}`)

const stores = (bFacts = {}, cFacts = {}) => [store(a, 0), store(b, 0, bFacts), store(c, 0, cFacts)]

t.test('each denied vote is shown with its reason', async t => {
  const cases = [
    [
      'the voter is in a later term',
      [...stores(), ...voteRound('vote', 2, ['term 5 granted false', 'term 2 granted true'])],
      ['no: it is already in term 5', 'yes']
    ],
    [
      'the voter follows a leader',
      [...stores({ leader: c }), ...voteRound('vote', 2, ['term 2 granted false'])],
      ['no: it follows c2/store', 'silent']
    ],
    [
      'the voter has a longer log',
      [...stores({ logIndex: 12 }), ...voteRound('vote', 2, ['term 2 granted false', 'term 2 granted false'])],
      ['no: its log is longer and ends at entry 12', 'no: its log is newer']
    ],
    [
      'the voter is a candidate itself',
      [
        ...stores(),
        raft(b, c, 'vote term 2 lastIndex 9 lastTerm 1', { sentUs: second - 10 }),
        ...voteRound('vote', 2, ['term 2 granted false'])
      ],
      ['no: it is a candidate itself', 'silent']
    ]
  ]
  for (const [name, records, ballots] of cases) t.strictSame(ballotsOf(records), ballots, name)
})

t.test('an unanswered vote request is shown with its reason, if one is known', async t => {
  const down = store(b, 10, {}, 'down')
  t.strictSame(ballotsOf([...stores(), down, ...voteRound('vote', 2, [])]), ['silent: it is down', 'silent'])
  t.strictSame(ballotsOf([...stores({ leader: c }), ...voteRound('vote', 2, [])]), [
    'silent: it still follows c2/store',
    'silent'
  ])
  t.strictSame(ballotsOf([...stores(), ...voteRound('vote', 2, [], { isLost: true })]), [
    'silent: the request was lost',
    'silent: the request was lost'
  ])
})

t.test('a vote is grouped with its pre-vote, and repeated pre-votes count as retries', async t => {
  const retries = [1, 2, 3].flatMap(at => voteRound('preVote', 2, [], { sentUs: at * 100_000 }))
  const won = [
    ...voteRound('preVote', 2, ['term 2 granted true'], { sentUs: 400_000 }),
    ...voteRound('vote', 2, ['term 2 granted true'], { sentUs: 401_000 })
  ]
  const becameLeader = store(a, 402_000, { role: 'leader', term: 2 })
  t.hasStrict(findCampaigns(historyFrom(stores(), retries, won, becameLeader), 0, second), [
    {
      candidate: a,
      term: 2,
      previousAttempts: 3,
      outcome: 'elected',
      untilUs: 402_000,
      rounds: [{ kind: 'preVote' }, { kind: 'vote' }]
    }
  ])
  t.hasStrict(findCampaigns(historyFrom(stores(), retries), 0, 9 * second), [
    { previousAttempts: 2, outcome: 'failed' }
  ])
  t.strictSame(findCampaigns(historyFrom(stores()), 0, second), [])
})

t.test('the time without a leader begins when the last leader stops, steps down or is cut off', async t => {
  const leads = { role: 'leader', term: 1 }
  const network = (atUs, cuts) => ({ what: 'network', atUs, cuts, slowMs: {} })
  const won = [...voteRound('vote', 2, ['term 2 granted true']), store(a, second + 900, { role: 'leader', term: 2 })]
  const cases = [
    ['it is killed', [store(c, 300, leads, 'down')], 300],
    ['it is paused', [store(c, 300, leads, 'paused')], 300],
    ['it steps down', [store(c, 200, { ...leads, logIndex: 9 }), store(c, 300)], 300],
    ['it is cut off, and steps down later', [network(200, ['c2>c0', 'c2>c1']), store(c, 300)], 200],
    ['it loses one follower after the other', [network(200, ['c2>c0']), network(300, ['c2>c0', 'c1>c2'])], 300],
    ['an earlier cut has healed', [network(100, ['c2>c0', 'c2>c1']), network(200, []), store(c, 300)], 300],
    ['it leads until it is replaced', [], undefined]
  ]
  for (const [title, records, expectedUs] of cases) {
    const [campaign] = findCampaigns(historyFrom(stores({}, leads), records, won), 0, 2 * second)
    t.hasStrict(campaign, { outcome: 'elected', leaderLostUs: expectedUs }, title)
  }
  t.equal(findCampaigns(historyFrom(stores(), won), 0, 2 * second)[0].leaderLostUs, undefined, 'it is the first leader')
})
