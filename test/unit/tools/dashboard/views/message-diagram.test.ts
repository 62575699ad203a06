// Tests the message diagram's filters, arrows, actor states and time ticks.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import {
  arrowsOf,
  compileMessageFilter,
  countMessagesByActor,
  disruptedActorsIn,
  formatMoment,
  formatTick,
  gapsIn,
  indexLanes,
  phasesOf,
  strokesOf,
  ticksIn,
  topicOf,
  topics
} from '../../../../../lib/tools/dashboard/views/index.js'
import { message, raft, store } from './message-builders.js'

const allTopics = new Set(topics)
const singleLane = key => ({ key, machine: key.split('/')[0], actors: [key] })

t.test('each message is assigned one topic', async t => {
  const cases = [
    [raft('a/store', 'b/store', 'preVote term 2 lastIndex 0 lastTerm 0'), 'vote'],
    [raft('a/store', 'b/store', 'heartbeat term 1 commit 3 round 1'), 'log'],
    [raft('a/store', 'b/store', ''), 'log'],
    [message('a/x', 'b/y'), 'request'],
    [message('a/x', 'b/y', { type: 'write' }), 'request'],
    [message('a/x', 'a/x:http', { type: 'write' }), 'watch'],
    [message('a/x', 'b/y', { type: 'raft', text: 'vote true' }), 'request'],
    [message('a/x', 'b/y', { kind: 'answer', type: '' }), 'request'],
    [message('a/x', 'b/y', { kind: 'items', type: '' }), 'watch'],
    [message('a/x', 'b/y', { kind: 'down', type: '' }), 'loss']
  ]
  for (const [record, topic] of cases) t.equal(topicOf(record), topic, `${record.kind} ${record.text}`)
})

t.test('the filter matches by topic, search terms and participant, and excludes messages within an actor', async t => {
  const get = message('worker-1/kubelet', 'control-0/apiserver', { text: 'GET /api/v1/nodes' })
  const cases = [
    [{}, true],
    [{ topics: new Set(['vote']) }, false],
    [{ text: 'GET nodes' }, true],
    [{ text: 'KUBELET get' }, true],
    [{ text: 'get pods' }, false],
    [{ party: 'worker-1' }, true],
    [{ party: 'worker-10' }, false],
    [{ party: 'control-0/apiserver' }, true],
    [{ party: 'control-0/store' }, false]
  ]
  for (const [filter, matches] of cases)
    t.equal(compileMessageFilter({ topics: allTopics, text: '', ...filter })(get), matches, JSON.stringify(filter))
  t.equal(compileMessageFilter({ topics: allTopics, text: '' })(message('a/store', 'a/store:disk')), false)
})

t.test('the diagram includes senders and receivers, and adds dead actors unless more than three died', async t => {
  const exitNotification = message('a/x', 'c/z', { kind: 'down', type: '' })
  const parties = messages => [...countMessagesByActor(messages, 0, messages.length, () => true).keys()]
  t.strictSame(parties([message('a/x', 'b/y:disk'), exitNotification]), ['a/x', 'b/y'])
  t.strictSame(parties([exitNotification]), ['a/x', 'c/z'])
  const history = new ClusterHistory()
  history.add([
    store('a/store', 100, {}, 'down'),
    store('a/store', 200),
    ...[...'bcde'].map(name => store(`${name}/store`, 500, {}, 'down'))
  ])
  t.strictSame(disruptedActorsIn(history, { fromUs: 50, toUs: 300 }), ['a/store'])
  t.strictSame(disruptedActorsIn(history, { fromUs: 150, toUs: 300 }), [])
  t.strictSame(disruptedActorsIn(history, { fromUs: 400, toUs: 600 }), [], 'no actors are added if too many died')
})

t.test('an actor without its own lane uses the lane of its machine, or else the shared lane', async t => {
  const lanes = [
    singleLane('a/one'),
    { key: 'b', machine: 'b', actors: ['b/x', 'b/y'] },
    { key: 'others', machine: 'others', actors: [] }
  ]
  const messages = [
    message('a/one', 'b/z'),
    message('b/x', 'b/y'),
    message('c/far', 'a/one'),
    message('c/far', 'd/far')
  ]
  t.hasStrict(arrowsOf(messages, indexLanes(lanes)), [
    { from: 0, to: 1, topic: 'request' },
    { from: 2, to: 0 }
  ])
})

t.test('dense messages are aggregated by column, pair of lanes and topic', async t => {
  const laneIndexes = indexLanes([singleLane('a/one'), singleLane('b/two')])
  const messages = [0, 10, 20, 1000, 1010].flatMap(sentUs => [
    message('a/one', 'b/two', { sentUs }),
    message('b/two', 'a/one', { sentUs })
  ])
  const strokes = strokesOf(arrowsOf(messages, laneIndexes), 0, 500)
  t.hasStrict(strokes, [
    { column: 0, from: 0, to: 1, count: 6 },
    { column: 2, from: 0, to: 1, count: 4 }
  ])
})

t.test('a lane shows the states of its actor within the visible time span', async t => {
  const states = [
    store('a/store', 100),
    store('a/store', 200, { role: 'leader' }),
    store('a/store', 250, { role: 'leader', logIndex: 9 }),
    store('a/store', 300, {}, 'down')
  ]
  const phasesBetween = (fromUs, toUs) =>
    phasesOf(states, { fromUs, toUs }).map(phase => [phase.status, phase.fromUs, phase.toUs])
  t.strictSame(phasesBetween(0, 400), [
    ['up', 100, 200],
    ['leads', 200, 300],
    ['down', 300, 400]
  ])
  t.strictSame(phasesBetween(210, 260), [['leads', 210, 260]])
  t.strictSame(phasesBetween(0, 50), [], 'an actor has no state before it starts')
})

t.test('periods of unrecorded messages are returned only if they overlap the time span', async t => {
  const gaps = [100, 300, 500].map(atUs => ({ what: 'gap', atUs, sinceUs: atUs - 50, messages: 9 }))
  const ends = (fromUs, toUs) => gapsIn(gaps, { fromUs, toUs }).map(({ atUs }) => atUs)
  t.strictSame(ends(0, 1000), [100, 300, 500])
  t.strictSame(ends(260, 270), [300])
  t.strictSame(ends(310, 440), [])
})

t.test('ticks fall on round times, are limited in number and have distinct labels', async t => {
  t.strictSame(ticksIn({ fromUs: 0, toUs: 10_000_000 }, 5), [0, 2_000_000, 4_000_000, 6_000_000, 8_000_000, 10_000_000])
  for (const span of [1_000, 16_000, 470_000, 60_000_000]) {
    const ticks = ticksIn({ fromUs: 12_345_678, toUs: 12_345_678 + span }, 7)
    t.ok(ticks.length > 1 && ticks.length <= 8, `a span of ${span} µs has 2 to 8 ticks (got ${ticks.length})`)
    t.equal(new Set(ticks.map(us => formatTick(us, ticks))).size, ticks.length)
  }
  const late = [2_383_000_000, 2_383_500_000]
  t.strictSame(
    late.map(us => formatTick(us, late)),
    ['39:43.0', '39:43.5'],
    'ticks use the same format as the displayed time'
  )
})

t.test('time-of-day ticks fall on round clock times and wrap at midnight', async t => {
  const originUs = Date.UTC(2026, 0, 1, 23, 59, 58, 300) * 1000
  const ticks = ticksIn({ fromUs: 0, toUs: 3_000_000 }, 3, originUs)
  t.strictSame(
    ticks.map(us => formatTick(us, ticks, originUs)),
    ['23:59:59', '00:00:00', '00:00:01']
  )
  t.equal(formatTick(1_700_000, [1_700_000], originUs), '00:00:00')
  t.equal(formatMoment(6_123, 1, originUs), '23:59:58.306123')
  t.equal(formatMoment(1_699_900, undefined, originUs), '00:00:00.000')
})
