// Tests the playground's election tour, dropped votes and forced timeouts by checking the messages that the store
// members exchange.

import t from 'tap'
import { SimulatedCluster } from '../../../../../lib/faults/sim/index.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import {
  formatLink,
  Playground,
  PlaygroundPlayer,
  playgroundFactory,
  readLink
} from '../../../../../lib/tools/dashboard/playground/index.js'
import { findAdjacentStep, ringAt, stepAt, tourAt } from '../../../../../lib/tools/dashboard/views/index.js'
import { isLong } from '../../../../support/long.js'
import { playgroundActors } from './fixture-cluster.js'

const ms = 1000
const [c0, c1, c2] = [0, 1, 2].map(number => `control-${number}/store`)
const seeds = isLong ? Array.from({ length: 25 }, (_, seed) => seed) : [7]

function play(script, untilUs, seed = 7) {
  const history = new ClusterHistory()
  const rejections = []
  const record = traceRecord => history.add([traceRecord])
  const playground = new Playground({
    cast: playgroundActors,
    seed,
    script,
    record,
    onRejected: (_what, reason) => rejections.push(reason)
  })
  playground.run(untilUs)
  return { playground, history, refusals: rejections }
}

const raftMessages = (history, pattern, fromUs = 0) =>
  history.messages.filter(({ type, text, sentUs }) => type === 'raft' && sentUs >= fromUs && pattern.test(text))
const termsWithLeader = history =>
  history.events.filter(({ event }) => event === 'became leader').map(({ fields }) => fields.term)

function stepsIn(history, fromUs, toUs, granularity, direction = 1) {
  const steps = []
  let step = findAdjacentStep(history, direction > 0 ? fromUs - 1 : toUs + 1, direction, granularity)
  for (
    ;
    step !== undefined && fromUs <= step.atUs && step.atUs <= toUs;
    step = findAdjacentStep(history, step.atUs, direction, granularity)
  )
    steps.push(step)
  return steps
}
const textIn = (...span) =>
  stepsIn(...span)
    .map(({ text }) => text)
    .join('\n')

/** Follows the tour as the dashboard does. It runs to each stop and accepts the action offered there. */
function takeTour(seed) {
  const stops = []
  let run = play([], 0, seed)
  let us = 0
  for (let progress = {}; stops.at(-1)?.button.isLast !== true;) {
    let stop = tourAt(run.history, us, progress)
    for (; stop.button === undefined; stop = tourAt(run.history, us, progress)) {
      run.playground.run(us + 50 * ms)
      us = Math.min(us + 10 * ms, tourAt(run.history, us, progress).pauseUs ?? Number.POSITIVE_INFINITY)
    }
    stops.push({ ...stop, us, history: run.history })
    progress = stop.button.progress
    us = stop.button.rewindToUs ?? us
    const script = [
      ...run.playground.performedActions,
      ...stop.button.actions.map(action => ({ atUs: us, deed: action }))
    ]
    if (stop.button.actions.length > 0) run = play(script, us, seed)
  }
  return { stops, ...run }
}

for (const seed of seeds)
  t.test(`the tour with seed ${seed} causes a real split vote, which random timeouts resolve`, async t => {
    const { stops, history, refusals: rejections } = takeTour(seed)
    t.strictSame(rejections, [])
    t.match(
      stops.map(({ text }) => text),
      [
        /is the leader.*silent\?$/,
        /won: .*timer expired.*voted for it/,
        /both timers are running/,
        /^The vote is split/,
        /timeouts are random/,
        /caught up/
      ]
    )
    t.ok(stops.every(({ text }) => text.length <= 150))
    const split = raftMessages(history, /\bvoteResponse term 2 /, stops[2].us)
    t.strictSame(
      split.map(({ from, text }) => [from, /\bvoteResponse[^;]*/.exec(text)[0]]).sort(),
      stops[3].highlighted.map(from => [from, 'voteResponse term 2 granted false'])
    )
    t.notOk(termsWithLeader(history).includes(2), 'no leader is elected in term 2')
    t.match(ringAt(history, stops[3].us), { headline: /^Split vote in term 2/ })
    t.ok(ringAt(history, stops[3].us).messages.some(({ label }) => label === 'no, I voted for myself'))
    const { members } = ringAt(history, stops[5].us)
    t.strictSame(members.map(({ role }) => role).sort(), ['follower', 'follower', 'leader'])
    const missed = ringAt(history, stops[4].us).lastIndex
    t.ok(
      members.every(({ commitIndex }) => commitIndex >= missed),
      'the old leader has caught up'
    )
    t.equal(new Set(members.map(({ term }) => term)).size, 1)
  })

const powerLoss = { atUs: 450 * ms, deed: { action: 'kill', targets: ['control-0'], power: true, stayDown: true } }
const baseline = play([powerLoss], 2600 * ms)

t.test('a heartbeat resets the election timer, and a member campaigns when its timer expires', async t => {
  const { history } = baseline
  const timerOf = (address, us) => ringAt(history, us).members.find(member => member.address === address).timer
  const heartbeat = raftMessages(history, /^heartbeat /, 300 * ms).find(({ to }) => to === c1)
  const remainingFraction = us => (timerOf(c1, us).untilUs - us) / (timerOf(c1, us).untilUs - timerOf(c1, us).sinceUs)
  t.ok(timerOf(c1, heartbeat.atUs).untilUs > timerOf(c1, heartbeat.atUs - 1).untilUs, 'the timer starts again')
  t.ok(remainingFraction(heartbeat.atUs) > 0.88, 'the timer is full, except for the elapsed part of a tick')
  t.equal(timerOf(c0, heartbeat.atUs), undefined, 'a leader has no election timer')
  const [first] = raftMessages(history, /^preVote /, powerLoss.atUs)
  t.ok(Math.abs(timerOf(first.from, 500 * ms).untilUs - first.sentUs) <= 2)
  t.ok(timerOf(first.from === c1 ? c2 : c1, 500 * ms).untilUs > first.sentUs)
})

t.test('an election can be stepped through in both directions, with an explanation for each step', async t => {
  const { history } = baseline
  const span = [history, 300 * ms, 2500 * ms]
  const steps = stepsIn(...span, 'message')
  t.strictSame(stepsIn(...span, 'message', -1).reverse(), steps)
  t.strictSame(
    stepsIn(...span, 'election'),
    steps.filter(({ isRoutine }) => !isRoutine)
  )
  for (const step of steps) t.strictSame(stepAt(history, step.atUs), step)
  const unseen = steps.filter(
    ({ atUs, message }) => message && !ringAt(history, atUs).messages.some(({ id }) => id === message)
  )
  t.strictSame(unseen, [], 'each message is visible at its step')
  const story =
    /heartbeat.*goes down.*expires with no message from control-0.*would vote.*starts term 2.*votes for.*2 of 3 votes.*commits it/s
  t.match(textIn(...span, 'message'), story)
  t.match(
    ringAt(history, 2500 * ms).headline,
    /is the leader of term 2: control-0 went silent, its own timer expired, and control-\d voted for it/
  )
})

t.test('dropping a vote leaves the term without a leader, and the link replays the same run', async t => {
  const [vote] = raftMessages(baseline.history, /^voteResponse term 2 granted true/)
  const { atUs } = stepAt(baseline.history, vote.atUs - 1)
  const { dropAction } = ringAt(baseline.history, atUs).messages.find(({ id }) => id === vote.id)
  const { playground, history } = play([powerLoss], atUs)
  t.hasStrict(playground.perform(dropAction).value, { ok: true })
  t.match(playground.perform(dropAction).value, { ok: false, text: /not in flight/ })
  playground.run(5000 * ms)
  t.hasStrict(history.message(vote.id), { isLost: true, text: vote.text })
  t.strictSame(termsWithLeader(baseline.history), [1, 2])
  t.strictSame(termsWithLeader(history), [1, 3])
  t.match(
    ringAt(history, atUs).messages.find(({ id }) => id === vote.id),
    { state: 'lost' }
  )
  t.match(
    textIn(history, atUs, 5000 * ms, 'election'),
    /You drop “yes, you have my vote”.*(No leader was elected|has voted but heard of no winner).*leader of term 3/s
  )
  const { deeds } = readLink(formatLink({ seed: 7, deeds: playground.performedActions }))
  t.equal(play(deeds, 5000 * ms).playground.hash, playground.hash)
})

t.test('only a running follower can be forced to time out, and a healthy leader stays leader', async t => {
  const { playground, history } = play([], 300 * ms)
  const rows = [
    [{ action: 'timeout', targets: [c1, c0] }, /control-0\/store is the leader/],
    [{ action: 'timeout', targets: ['worker-1/kubelet'] }, /not a store member. The members are control-0/],
    [{ action: 'drop', targets: [c1, c2] }, /No message is in flight/]
  ]
  for (const [action, text] of rows) t.match(playground.perform(action).value, { ok: false, text })
  t.hasStrict(playground.perform({ action: 'timeout', targets: [c1] }).value, { ok: true })
  playground.run(440 * ms)
  t.equal(
    raftMessages(history, /^preVote term 2/).filter(({ sentUs }) => sentUs < 301 * ms).length,
    2,
    'the member sends pre-votes to both peers immediately'
  )
  t.strictSame(raftMessages(history, /VoteResponse|^vote/, 300 * ms), [])
  t.match(
    textIn(history, 300 * ms, 310 * ms, 'election'),
    /control-2 does not respond to control-1: it heard from control-0/
  )
  t.hasStrict(ringAt(history, 440 * ms).members, [
    { role: 'leader', term: 1 },
    { role: 'follower', term: 1, leader: c0 }
  ])
  playground.perform({ action: 'pause', targets: [c2] })
  t.match(playground.perform({ action: 'timeout', targets: [c2] }).value, { ok: false, text: /is paused/ })
})

/** Control-1 misses entries of the start, the leader loses power, and control-2 then asks for pre-votes. */
const behindScript = [
  { atUs: 50 * ms, deed: { action: 'cut', targets: ['control-0', 'control-1'] } },
  { ...powerLoss, atUs: 600 * ms },
  { atUs: 650 * ms, deed: { action: 'timeout', targets: [c2] } }
]
const shorterLogReason = /control-2 would not vote for control-1: its own log ends at entry \d+, and the candidate's/

t.test('a member that missed an entry is denied a vote because its log is shorter', async t => {
  // Control-2's first request is dropped, so the denial travels alone however long each message takes.
  const script = [
    ...behindScript,
    { atUs: 650 * ms + 100, deed: { action: 'drop', targets: [c2, c1] } },
    { atUs: 651 * ms, deed: { action: 'timeout', targets: [c1] } },
    { atUs: 700 * ms, deed: { action: 'timeout', targets: [c2] } }
  ]
  const { history, refusals: rejections } = play(script, 760 * ms)
  t.strictSame(rejections, [])
  const [denial] = raftMessages(history, /^preVoteResponse term 1 granted false$/, 650 * ms)
  t.hasStrict(
    ringAt(history, denial.sentUs).messages.find(({ id }) => id === denial.id),
    { from: c2, label: 'no, your log is shorter' }
  )
  t.match(textIn(history, 650 * ms, 700 * ms, 'election'), shorterLogReason)
  t.match(ringAt(history, 760 * ms).headline, /^control-2 is the leader of term 2: you forced it to time out/)
})

t.test('a denial keeps its reason if the voter starts a term before it sends the denial', async t => {
  // When control-2 resumes, it reads control-1's request and control-1's pre-vote at once.
  const script = [
    ...behindScript,
    { atUs: 650 * ms, deed: { action: 'timeout', targets: [c1] } },
    { atUs: 650 * ms + 100, deed: { action: 'pause', targets: [c2] } },
    { atUs: 700 * ms, deed: { action: 'resume', targets: [c2] } }
  ]
  const { history } = play(script, 760 * ms)
  t.equal(raftMessages(history, /^preVoteResponse term 1 granted false; vote term 2 /, 700 * ms).length, 1)
  t.match(textIn(history, 700 * ms, 760 * ms, 'election'), shorterLogReason)
})

t.test('recording a run does not change its trace hash', async t => {
  const { world } = new SimulatedCluster({ cast: playgroundActors, seed: 7 })
  world.run(400)
  t.equal(play([], 400 * ms).playground.hash, world.trace.hash)
})

t.test('the player fast-forwards to the requested time and then pauses', async t => {
  const reached = []
  const listener = {
    onBatch: (_records, nowUs) => reached.push(nowUs),
    onSpeedChange() {},
    onStatus() {},
    onActions() {},
    onActionResult() {}
  }
  const player = new PlaygroundPlayer(playgroundFactory(playgroundActors), { seed: 7, deeds: [] }, listener)
  for (const us of [100 * ms, 110 * ms, 50 * ms]) {
    player.playUntil(us)
    player.skip(3)
  }
  t.strictSame(reached, [100 * ms, 110 * ms])
})
