// Tests the playground's election tour, dropped votes and forced timeouts by checking the messages that the store members exchange.

import t from 'tap'
import { Chronicle } from '../../../lib/dashboard/cluster-history/index.js'
import { Conductor, linkText, Playground, playgroundsOf, readLink } from '../../../lib/dashboard/playground/index.js'
import { ringAt, stepAt, stepBeside, tourAt } from '../../../lib/dashboard/views/index.js'
import { SimulatedCluster } from '../../../lib/faults/sim/index.js'
import { isLong } from '../../long.js'
import { cast } from './cast.js'

const ms = 1000
const [c0, c1, c2] = [0, 1, 2].map(number => `control-${number}/store`)
const seeds = isLong ? Array.from({ length: 25 }, (_, seed) => seed) : [7]

function play(script, untilUs, seed = 7) {
  const chronicle = new Chronicle()
  const refusals = []
  const record = told => chronicle.add([told])
  const playground = new Playground({ cast, seed, script, record, refused: (_what, reason) => refusals.push(reason) })
  playground.run(untilUs)
  return { playground, chronicle, refusals }
}

const said = (chronicle, pattern, fromUs = 0) =>
  chronicle.messages.filter(({ type, text, sentUs }) => type === 'raft' && sentUs >= fromUs && pattern.test(text))
const termsLed = chronicle => chronicle.events.filter(({ event }) => event === 'became leader').map(({ fields }) => fields.term)

function stepsIn(chronicle, fromUs, toUs, grain, direction = 1) {
  const steps = []
  let step = stepBeside(chronicle, direction > 0 ? fromUs - 1 : toUs + 1, direction, grain)
  for (; step !== undefined && fromUs <= step.atUs && step.atUs <= toUs; step = stepBeside(chronicle, step.atUs, direction, grain))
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
  for (let progress = {}; stops.at(-1)?.offer.isLast !== true; ) {
    let stop = tourAt(run.chronicle, us, progress)
    for (; stop.offer === undefined; stop = tourAt(run.chronicle, us, progress)) {
      run.playground.run(us + 50 * ms)
      us = Math.min(us + 10 * ms, tourAt(run.chronicle, us, progress).holdUs ?? Number.POSITIVE_INFINITY)
    }
    stops.push({ ...stop, us, chronicle: run.chronicle })
    progress = stop.offer.progress
    us = stop.offer.fromUs ?? us
    const script = [...run.playground.deeds, ...stop.offer.actions.map(deed => ({ atUs: us, deed }))]
    if (stop.offer.actions.length > 0) run = play(script, us, seed)
  }
  return { stops, ...run }
}

for (const seed of seeds)
  t.test(`the tour with seed ${seed} causes a real split vote, which random timeouts resolve`, async t => {
    const { stops, chronicle, refusals } = takeTour(seed)
    t.strictSame(refusals, [])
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
    const split = said(chronicle, /\bvoteResponse term 2 /, stops[2].us)
    t.strictSame(
      split.map(({ from, text }) => [from, /\bvoteResponse[^;]*/.exec(text)[0]]).sort(),
      stops[3].about.map(from => [from, 'voteResponse term 2 granted false'])
    )
    t.notOk(termsLed(chronicle).includes(2), 'no leader is elected in term 2')
    t.match(ringAt(chronicle, stops[3].us), { headline: /^Split vote in term 2/ })
    t.ok(ringAt(chronicle, stops[3].us).messages.some(({ word }) => word === 'no, I voted for myself'))
    const { members } = ringAt(chronicle, stops[5].us)
    t.strictSame(members.map(({ role }) => role).sort(), ['follower', 'follower', 'leader'])
    const missed = ringAt(chronicle, stops[4].us).lastIndex
    t.ok(
      members.every(({ commitIndex }) => commitIndex >= missed),
      'the old leader has caught up'
    )
    t.equal(new Set(members.map(({ term }) => term)).size, 1)
  })

const silence = { atUs: 450 * ms, deed: { action: 'kill', targets: ['control-0'], power: true, stayDown: true } }
const usual = play([silence], 1200 * ms)

t.test('a heartbeat resets the election timer, and a member campaigns when its timer expires', async t => {
  const { chronicle } = usual
  const timerOf = (address, us) => ringAt(chronicle, us).members.find(member => member.address === address).timer
  const beat = said(chronicle, /^heartbeat /, 400 * ms).find(({ to }) => to === c1)
  const leftOf = us => (timerOf(c1, us).untilUs - us) / (timerOf(c1, us).untilUs - timerOf(c1, us).sinceUs)
  t.ok(leftOf(beat.atUs - 1) < 0.75)
  t.ok(leftOf(beat.atUs) > 0.88, 'the timer is full, except for the elapsed part of a tick')
  t.equal(timerOf(c0, beat.atUs), undefined, 'a leader has no election timer')
  const [first] = said(chronicle, /^preVote /, silence.atUs)
  t.ok(Math.abs(timerOf(first.from, 500 * ms).untilUs - first.sentUs) <= 2)
  t.ok(timerOf(first.from === c1 ? c2 : c1, 500 * ms).untilUs > first.sentUs)
})

t.test('an election can be stepped through in both directions, with an explanation for each step', async t => {
  const { chronicle } = usual
  const span = [chronicle, 400 * ms, 1100 * ms]
  const steps = stepsIn(...span, 'message')
  t.strictSame(stepsIn(...span, 'message', -1).reverse(), steps)
  t.strictSame(
    stepsIn(...span, 'election'),
    steps.filter(({ isRoutine }) => !isRoutine)
  )
  for (const step of steps) t.strictSame(stepAt(chronicle, step.atUs), step)
  const unseen = steps.filter(({ atUs, message }) => message && !ringAt(chronicle, atUs).messages.some(({ id }) => id === message))
  t.strictSame(unseen, [], 'each message is visible at its step')
  const story =
    /heartbeat.*goes down.*expires with no message from control-0.*would vote.*starts term 2.*votes for.*2 of 3 votes.*commits it/s
  t.match(textIn(...span, 'message'), story)
  t.match(
    ringAt(chronicle, 1100 * ms).headline,
    /is the leader of term 2: control-0 went silent, its own timer expired, and control-\d voted for it/
  )
})

t.test('dropping a vote leaves the term without a leader, and the link replays the same run', async t => {
  const [vote] = said(usual.chronicle, /^voteResponse term 2 granted true/)
  const { atUs } = stepAt(usual.chronicle, vote.atUs - 1)
  const { drop } = ringAt(usual.chronicle, atUs).messages.find(({ id }) => id === vote.id)
  const { playground, chronicle } = play([silence], atUs)
  t.hasStrict(playground.perform(drop).value, { ok: true })
  t.match(playground.perform(drop).value, { ok: false, text: /not in flight/ })
  playground.run(1500 * ms)
  t.hasStrict(chronicle.message(vote.id), { isLost: true, text: vote.text })
  t.strictSame(termsLed(usual.chronicle), [1, 2])
  t.strictSame(termsLed(chronicle), [1, 3])
  t.match(
    ringAt(chronicle, atUs).messages.find(({ id }) => id === vote.id),
    { state: 'lost' }
  )
  t.match(textIn(chronicle, atUs, 1500 * ms, 'election'), /You drop “yes, you have my vote”.*No leader was elected.*leader of term 3/s)
  const { deeds } = readLink(linkText({ seed: 7, deeds: playground.deeds }))
  t.equal(play(deeds, 1500 * ms).playground.hash, playground.hash)
})

t.test('a forced timeout does not disrupt a healthy leader, and is rejected for a member without a timer', async t => {
  const { playground, chronicle } = play([], 300 * ms)
  const rows = [
    [{ action: 'timeout', targets: [c1, c0] }, /control-0\/store is the leader/],
    [{ action: 'timeout', targets: ['worker-1/kubelet'] }, /not a store member. The members are control-0/],
    [{ action: 'drop', targets: [c1, c2] }, /No message is in flight/]
  ]
  for (const [action, text] of rows) t.match(playground.perform(action).value, { ok: false, text })
  t.hasStrict(playground.perform({ action: 'timeout', targets: [c1] }).value, { ok: true })
  playground.run(440 * ms)
  t.equal(
    said(chronicle, /^preVote term 2/).filter(({ sentUs }) => sentUs < 301 * ms).length,
    2,
    'the member sends pre-votes to both peers immediately'
  )
  t.strictSame(said(chronicle, /VoteResponse|^vote/, 300 * ms), [])
  t.match(textIn(chronicle, 300 * ms, 310 * ms, 'election'), /control-2 does not respond to control-1: it heard from control-0/)
  t.hasStrict(ringAt(chronicle, 440 * ms).members, [
    { role: 'leader', term: 1 },
    { role: 'follower', term: 1, leader: c0 }
  ])
  playground.perform({ action: 'pause', targets: [c2] })
  t.match(playground.perform({ action: 'timeout', targets: [c2] }).value, { ok: false, text: /is paused/ })
})

t.test('a member that missed an entry is denied a vote because its log is shorter', async t => {
  const script = [
    { atUs: 500 * ms, deed: { action: 'cut', targets: ['control-0', 'control-1'] } },
    { ...silence, atUs: 600 * ms },
    { atUs: 700 * ms, deed: { action: 'timeout', targets: [c1, c2] } }
  ]
  const { chronicle } = play(script, 720 * ms)
  const [no] = said(chronicle, /^preVoteResponse .*granted false/, 700 * ms)
  t.hasStrict(
    ringAt(chronicle, no.sentUs).messages.find(({ id }) => id === no.id),
    { from: c2, word: 'no, your log is shorter' }
  )
  t.match(ringAt(chronicle, 715 * ms).headline, /^control-2 is the leader of term 2: you forced it to time out/)
})

t.test('recording a run does not change its trace hash', async t => {
  const { world } = new SimulatedCluster({ cast, seed: 7 })
  world.run(400)
  t.equal(play([], 400 * ms).playground.hash, world.trace.hash)
})

t.test('the player fast-forwards to the requested time and then pauses', async t => {
  const reached = []
  const audience = { batch: (_records, nowUs) => reached.push(nowUs), paced() {}, told() {}, did() {}, answered() {} }
  const conductor = new Conductor(playgroundsOf(cast), { seed: 7, deeds: [] }, audience)
  for (const us of [100 * ms, 110 * ms, 50 * ms]) {
    conductor.playUntil(us)
    conductor.skip(3)
  }
  t.strictSame(reached, [100 * ms, 110 * ms])
})
