// Tests how a series is parsed, and how scrapes become its points. No cluster runs here.

import t from 'tap'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { MetricReader } from '../../../../../lib/tools/chaos/experiment/series/metric-reader.js'
import { PointRecorder, pointsMax } from '../../../../../lib/tools/chaos/experiment/series/points.js'

const read = series => readExperiment('x.yaml', `steps: [{ wait: 1s }]\nseries: { s: ${series} }`, () => []).series[0]
const scrapeOf = (address, incarnation, type, samples) => ({
  address,
  actor: address.split('/')[1],
  reading: { incarnation, families: [{ name: 'm_total', type, samples }] }
})
const counter = (address, incarnation, value, code = '200') =>
  scrapeOf(address, incarnation, 'counter', [{ labels: { code }, value }])
const paused = address => ({ address, actor: 'apiserver' })

function valuesOf(series, rounds) {
  const reader = new MetricReader(read(series))
  return { reader, values: rounds.map((scrapes, second) => reader.read(scrapes, second * 1000)) }
}

t.test('a mistake in a series is reported with its field', async t => {
  for (const [series, expected] of [
    ['{}', 'series.s: needs `metric`, `get` or `parts`'],
    ['{ get: pods, atLeast: 1 }', 'takes no bounds'],
    ['{ metric: "a{b=c}" }', 'select its samples with `labels`'],
    ['{ metric: a, quantile: 99 }', 'series.s.quantile: must be a number above 0'],
    ['{ metric: a, labels: { code: [] } }', 'series.s.labels.code: must be a value'],
    ['{ metric: a, get: pods }', 'series.s.get: is not known']
  ])
    t.throws(() => read(series), { message: new RegExp(expected) }, series)
})

t.test('a counter gives a rate through deaths, restarts and pauses', async t => {
  const a = 'control-0/apiserver'
  const b = 'control-1/apiserver'
  for (const [title, rounds, expected] of [
    ['a death', [[counter(a, 1, 50)], [counter(a, 1, 60)], [], [counter(a, 2, 3)]], [null, 10, null, 3]],
    ['a quick restart', [[counter(a, 1, 5)], [counter(a, 2, 7)]], [null, 7]],
    ['a pause', [[counter(a, 1, 5)], [paused(a)], [counter(a, 1, 9)]], [null, null, 2]],
    ['a pause at the start', [[paused(a)], [counter(a, 1, 900)], [counter(a, 1, 901)]], [null, null, 1]],
    [
      'one of two',
      [[counter(a, 1, 5), counter(b, 1, 5)], [counter(a, 1, 6), counter(b, 1, 7)], [counter(b, 1, 9)]],
      [null, 3, 2]
    ],
    ['dropped samples', [[counter(a, 1, 5)], [counter(a, 1, 2)], [counter(a, 1, 4)]], [null, null, 2]]
  ])
    t.strictSame(valuesOf('{ metric: m_total }', rounds).values, expected, title)
})

t.test('a histogram covers only what it has observed since the last scrape', async t => {
  const histogram = (fast, slow, sum) => [
    scrapeOf('control-0/store', 1, 'histogram', [
      { suffix: '_bucket', labels: { le: '1' }, value: fast },
      { suffix: '_bucket', labels: { le: '3' }, value: fast + slow },
      { suffix: '_bucket', labels: { le: '+Inf' }, value: fast + slow },
      { suffix: '_sum', labels: {}, value: sum },
      { suffix: '_count', labels: {}, value: fast + slow }
    ])
  ]
  const rounds = [histogram(100, 0, 10), histogram(102, 2, 16), histogram(102, 2, 16)]
  t.strictSame(valuesOf('{ metric: m_total }', rounds).values, [null, 1.5, null])
  t.strictSame(valuesOf('{ metric: m_total, quantile: 0.75 }', rounds).values, [null, 2, null])
  t.strictSame(valuesOf('{ metric: m_total_count }', rounds).values, [null, 4, 0])
})

t.test('a query that names something unknown says what exists', async t => {
  const rounds = [0, 4].map(value => [counter('control-0/apiserver', 1, value, '503')])
  for (const [series, expected] of [
    ['{ metric: m_totl }', 'no component had the metric m_totl: the nearest is m_total'],
    ['{ metric: m_total, parts: apisever }', 'no component apisever had metrics: the nearest is apiserver'],
    ['{ metric: m_total, labels: { status: 200 } }', 'm_total has no label status: its labels are code'],
    ['{ metric: m_total, quantile: 0.5 }', 'm_total is no histogram: remove `quantile`'],
    ['{ metric: m_total, labels: { code: 429 } }', 'no sample of m_total had code=429'],
    ['{ metric: m_total, labels: { code: [429, 5*] } }', undefined]
  ]) {
    const { reader } = valuesOf(series, rounds)
    t.equal(reader.findMistake() ?? reader.findUnmatched(), expected)
  }
})

t.test('a long run keeps the means of longer periods, and its gaps', async t => {
  const recorder = new PointRecorder()
  for (let second = 0; second <= 2_000; second++) recorder.add(second * 1000, second > 4 && second <= 8 ? null : second)
  const { everyMs, values } = recorder.points
  t.strictSame([everyMs, ...values.slice(0, 4), values.at(-1)], [4_000, 0, 2.5, null, 10.5, 1998.5])
  t.ok(values.length <= pointsMax)
})
