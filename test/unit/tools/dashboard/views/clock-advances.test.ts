// Tests how the timeline folds an advance of the clock, and the sentence that reports it.

import t from 'tap'
import { eventsWithAdvances, TimelineAxis, withAdvances } from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, second } from '../../../observability/history/trace-record-builders.js'

const window = { fromUs: 0, toUs: 100 * second }
const advance = (fromS, toS, byS = 360) => ({ sinceUs: fromS * second + 1, untilUs: toS * second, byUs: byS * second })
const bandsOf = advances =>
  new TimelineAxis(window, advances).bands.map(({ left, width }) => [left, width].map(part => Math.round(part * 100)))

t.test('without an advance, a place on the timeline is its time', async t => {
  const axis = new TimelineAxis(window, [])
  for (const us of [-5, 0, 1234, 100 * second, 200 * second]) t.strictSame([axis.placeOf(us), axis.usAt(us)], [us, us])
})

t.test('an advance has a fifth of the timeline, however long it took', async t => {
  t.strictSame(bandsOf([advance(5, 95)]), [[40, 20]])
  t.strictSame(bandsOf([{ sinceUs: 50 * second, untilUs: 50 * second, byUs: 360 * second }]), [[40, 20]])
  t.strictSame(bandsOf([advance(10, 100)]), [[80, 20]], 'an advance that is still going on is folded too')
})

t.test('a short advance has no more than its share of the time, and many share half of the timeline', async t => {
  t.strictSame(bandsOf([advance(50, 51, 1)]), [[50, 1]])
  const widths = bandsOf([10, 20, 30, 40, 50].map(at => advance(at, at + 1))).map(([, width]) => width)
  t.strictSame(widths, [10, 10, 10, 10, 10])
})

t.test('a place leads back to its time, inside a fold and on both sides', async t => {
  const axis = new TimelineAxis(window, [advance(5, 95)])
  for (const us of [0, 2, 50, 97, 100].map(at => at * second)) t.equal(axis.usAt(axis.placeOf(us)), us)
})

t.test('a window within an advance is marked but not folded', async t => {
  t.strictSame(bandsOf([advance(-10, 110)]), [[0, 100]])
})

t.test('an advance has a sentence before those of its effects', async t => {
  const sentences = withAdvances(
    [
      { atUs: 0, text: 'before' },
      { atUs: 5 * second + 1, text: 'effect' }
    ],
    [advance(5, 9)]
  )
  t.strictSame(
    sentences.map(({ text }) => text),
    ['before', 'The clock advances by 6 min', 'effect']
  )
})

t.test('the diagrams get an event for an advance that starts in their period', async t => {
  const clock = (atUs, clusterMs) => ({ what: 'clock', atUs, clusterMs, scale: 1 })
  const history = historyFrom([clock(0, 0), clock(second, 61_000)])
  t.hasStrict(eventsWithAdvances(history, 0, 2 * second), [{ text: 'The clock advances by 1 min' }])
  t.strictSame(eventsWithAdvances(history, 2 * second, 3 * second), [])
})
