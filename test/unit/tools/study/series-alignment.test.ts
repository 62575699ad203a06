// Tests that the runs of a variant are aligned at their marks before their series are combined.

import t from 'tap'
import { reportMarks, reportSeries } from '../../../../lib/tools/study/series-report.js'

/** The value is 1, except while a pause of three seconds lasts. */
function runOf(seed, pauseMs, lengthS = 20) {
  const values = Array.from({ length: lengthS }, (_, s) => (s * 1000 > pauseMs && s * 1000 <= pauseMs + 3000 ? 0 : 1))
  const marks = [{ path: 'steps[1]', name: 'pause', isFault: true, atMs: pauseMs, untilMs: pauseMs + 3000 }]
  return { seed, series: [{ name: 'up', everyMs: 1000, values }], marks }
}

const combine = runs => reportSeries(runs, 'up', reportMarks(runs))

t.test('every statistic shows a fault for as long as its mark lasts', async t => {
  const runs = [runOf(1, 2_300), runOf(2, 6_900), runOf(3, 11_000)]
  const [mark] = reportMarks(runs)
  t.hasStrict(mark, { atMs: 6_900, untilMs: 9_900 })
  const { p10, median, p90 } = combine(runs)
  for (const values of [p10, median, p90]) t.equal(values.slice(0, 14).join(''), '11111110001111')
})

t.test('each run keeps its own points', async t => {
  const runs = [runOf(1, 2_300), runOf(2, 11_000)]
  t.strictSame(combine(runs).runs[0].values, runs[0].series[0].values)
})

t.test('a run that ends before a mark counts only up to its end', async t => {
  const short = { ...runOf(3, 50_000, 3), marks: [] }
  t.equal(
    combine([runOf(1, 5_000), runOf(2, 5_000), short])
      .p90.slice(0, 10)
      .join(''),
    '1111110001'
  )
})
