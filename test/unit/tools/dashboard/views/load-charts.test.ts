// Tests the throughput, latency and thread charts, and their markers.

import t from 'tap'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { buildLoadCharts, formatChartValue } from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, message, second } from '../../../observability/history/trace-record-builders.js'

function exchange(atUs: number, tookUs: number, text: string): TraceRecord[] {
  const ask = message(atUs + 1, 'a/x', 'b/apiserver', 'ask', text, { type: 'request', sentUs: atUs })
  return [ask, message(atUs + tookUs, 'b/apiserver', 'a/x', 'answer', '', { cause: ask.id })]
}

t.test('read and write latencies are charted separately', t => {
  const records = [
    ...exchange(0, 1_000, 'GET /api/v1/pods'),
    ...exchange(second, 3_000, 'GET /api/v1/pods'),
    ...exchange(second, 9_000, 'POST /api/v1/pods'),
    message(second, 'b/apiserver', 'a/x', 'tell', '', { isLost: true })
  ]
  const { charts } = buildLoadCharts(historyFrom(records), 0, 2 * second)
  t.strictSame(
    charts.map(({ title }) => title),
    ['Messages', 'API writes', 'API reads']
  )
  t.equal(charts[0]?.summary, '7 messages, 1 lost')
  t.equal(charts[2]?.summary, '2 responses: median 1 ms, p99 3 ms')
  t.strictSame(
    charts[2]?.lines[1]?.values.filter(value => value !== undefined),
    [1_000, 3_000]
  )
  t.end()
})

t.test('the count of unrecorded messages is spread over the gap in the recording', t => {
  const gap = { what: 'gap', sinceUs: second, atUs: 3 * second, messages: 400 } as const
  const [chart] = buildLoadCharts(historyFrom([message(5, 'a/x', 'b/y'), gap]), 0, 4 * second).charts
  t.equal(chart?.summary, '401 messages, 400 not recorded')
  const valuesOf = line => [15, 60, 100].map(bucket => Math.round(line.values[bucket] ?? -1))
  t.strictSame(valuesOf(chart.lines[0]), [0, -1, 0])
  t.strictSame(valuesOf(chart.gaps.line), [-1, 200, -1])
  const [partial] = buildLoadCharts(historyFrom([message(5, 'a/x', 'b/y'), gap]), 0, 2 * second).charts
  t.equal(partial.summary, 'at least 1 message', 'a gap that is partly outside the range is not counted')
  t.end()
})

t.test('a period that lacks a message or its contents has no percentiles', t => {
  const complete = exchange(0, 1_000, 'POST /api/v1/pods')
  const sampled = exchange(5 * second, 9_000, 'POST /api/v1/pods')
  const atUs = 5 * second + 20_000
  const rows = [
    ['a gap', [{ what: 'gap', sinceUs: 4 * second, atUs: 7 * second - 1, messages: 400 }], '3 s'],
    ['a response without its request', [message(atUs, 'b/apiserver', 'a/x', 'answer', '', { cause: 999_999 })], '1 s'],
    ['a request without contents', exchange(atUs, 1_000, ''), '1 s']
  ] as const
  for (const [name, missing, length] of rows) {
    const { charts } = buildLoadCharts(historyFrom([...complete, ...sampled, ...missing]), 0, 120 * second)
    const { summary, lines, gaps } = charts.find(({ title }) => title === 'API writes')
    t.equal(summary, `not fully recorded for ${length}; outside the gaps, 1 response: median 1 ms, p99 1 ms`, name)
    t.strictSame([lines[0].values[5], gaps.isGap[5], gaps.line.values[5]], [undefined, true, 9_000], name)
  }
  t.end()
})

t.test('a write over HTTPS, as kubectl makes it, is charted with the others', t => {
  const overHttps = (id: number, atUs: number, tookUs: number, text: string) => [
    message(atUs, 'b/apiserver:http', 'b/apiserver', 'tell', `${text} by kubectl (${id})`, {
      type: 'httpRequest',
      sentUs: atUs
    }),
    message(atUs + tookUs, 'b/apiserver', 'b/apiserver:http', 'tell', `id ${id}, status 200`, { type: 'respond' })
  ]
  const records = [...overHttps(1, 10, 2 * second, 'PATCH /api/v1/nodes/a'), ...overHttps(2, 20, 1_000, 'GET /api')]
  const { charts } = buildLoadCharts(historyFrom(records), 0, 3 * second)
  t.strictSame(
    charts.slice(1).map(({ summary }) => summary),
    ['1 response: median 2 s, p99 2 s', '1 response: median 1 ms, p99 1 ms']
  )
  t.end()
})

t.test('the chart of writes shows a gap even if no write was recorded', t => {
  const server = { what: 'actor', atUs: 0, address: 'b/apiserver', actor: 'apiserver', state: 'running', facts: {} }
  const gap = { what: 'gap', sinceUs: 0, atUs: 12 * second, messages: 400 }
  const { charts } = buildLoadCharts(historyFrom([server, gap] as TraceRecord[]), 0, 12 * second)
  t.hasStrict(charts[1], { title: 'API writes', summary: 'not fully recorded for 12 s' })
  t.end()
})

t.test('thread utilization is computed between reports, and skips the interval with a restart', t => {
  const load = (atUs: number, busyMs: number, waiting: number): TraceRecord => ({
    what: 'load',
    atUs,
    thread: 'main',
    turns: 1,
    busyMs,
    waiting,
    heapBytes: 2 ** 20
  })
  const records = [load(0, 0, 0), load(second, 500, 7), load(2 * second, 100, 0), load(3 * second, 1_100, 1)]
  const { charts } = buildLoadCharts(historyFrom(records), 0, 3 * second)
  const values = charts.find(({ unit }) => unit === 'share')?.lines[0]?.values ?? []
  t.strictSame([values[10], values[60], values[110]], [0.5, undefined, 1])
  t.hasStrict(
    charts.slice(2).map(({ summary }) => summary),
    ['peak 7, measured once a second', 'peak 1 MiB, measured once a second']
  )
  const long = buildLoadCharts(historyFrom(records), 0, 600 * second).charts
  t.strictSame([long[1].lines[0].values[0], long[2].lines[0].values[0]], [0.75, 7], 'a wide bucket uses all reports')
  t.end()
})

t.test('an empty history still has a chart, and actions and violated guarantees get markers', t => {
  t.equal(buildLoadCharts(historyFrom([]), 0, 1).charts.length, 1)
  const records: readonly TraceRecord[] = [
    { what: 'deed', atUs: 5, deed: 'pause', text: 'You pause a', targets: ['a'], isHarm: true },
    { what: 'verdict', atUs: 6, guarantee: 'Reads are not stale', excerpt: '' }
  ]
  t.hasStrict(buildLoadCharts(historyFrom(records), 0, 9).marks, [
    { atUs: 5 },
    { text: 'Reads are not stale', isHarm: true }
  ])
  t.equal(formatChartValue(0.256, 'share'), '26 %')
  t.end()
})

t.test('API requests without recorded contents get their own chart, separate from reads and writes', t => {
  const { charts } = buildLoadCharts(
    historyFrom([...exchange(0, 1_000, ''), ...exchange(second, 3_000, 'GET /api/v1/pods')]),
    0,
    2 * second
  )
  t.match(charts.slice(1), [
    { title: 'API reads', summary: /outside the gaps, 1 response: median 3 ms, p99 3 ms$/ },
    { title: 'API requests without recorded contents', summary: /median 1 ms.*neither reads nor writes/ }
  ])
  t.end()
})
