// Tests how series and failure rates are summed up, and how saved results are joined. No cluster runs here.

import t from 'tap'
import {
  describeRuns,
  failureRatesOf,
  joinResults,
  parseResults,
  readStudy,
  reportLines,
  StudyResults,
  summarizeCrash,
  withFirstSeed
} from '../../../../lib/tools/study/index.js'
import { formatSeriesCsv, renderStudyPage } from '../../../../lib/tools/study/node/index.js'

const name = '=<b>load</b>'
const text = `vary: { cluster.stores: [1, 3], cluster.nodes: [0, 1] }
series: { '${name}': { get: pods } }
steps:
  - fault: { action: kill, targets: [apiserver] }
  - { wait: { get: pods }, measure: time }`

/** The seeds cover timeouts, crashes, warnings, gaps, and runs of several lengths. */
function runOf(seed, number) {
  if (seed % 7 === 0) return summarizeCrash(seed, 'it crashed')
  const fails = seed % 5 < number - 1
  const outcome = seed % 2 === 0 ? 'failed' : 'skipped'
  return {
    seed,
    result: fails ? 'failed' : 'passed',
    measures: [{ name: 'time', unit: 'ms', ...(fails ? { value: null, outcome } : { value: (seed * 37) % 11 }) }],
    series: [
      { name, unit: 'count', everyMs: seed === 12 ? 2000 : 1000, values: [seed, seed > 1 ? null : 9, 2 * seed] }
    ],
    marks: [{ path: 'steps[0]', name: '<i>kill</i>', atMs: 100 * seed, untilMs: 1500 }],
    failures: fails ? [{ name: `line 5: wait for ${number}`, detail: `as in seed ${seed}` }] : [],
    warnings: seed % 3 === 0 ? [`warning ${seed % 2}`] : []
  }
}

function reportOf(seed, seeds, { source = text, finished = seeds, ...head } = {}) {
  const study = withFirstSeed(readStudy('x.yaml', source, {}), seed)
  const results = new StudyResults(study)
  for (const variant of study.variants)
    for (let index = finished - 1; index >= 0; index--) results.add(variant, runOf(seed + index, variant.number))
  return results.report(
    { host: 'simulator', version: '1', seeds, ...head },
    ({ number }, seed) => `open ${number} ${seed}`
  )
}

const join = (...texts) => joinResults(texts.map((json, index) => parseResults(`${index}.json`, json)))
const saved = (...args) => JSON.stringify(reportOf(...args))

t.test('a series has its median where half of the runs have a value', async t => {
  const [{ series, marks }] = reportOf(1, 3).variants
  t.hasStrict(series[name], { everyMs: 1000, p10: [1.2, null, 2.4], median: [2, null, 4], p90: [2.8, null, 5.6] })
  t.hasStrict(marks, [{ atMs: 200, untilMs: 1500 }])
  t.hasStrict(reportOf(11, 2).variants[0].series[name], { everyMs: 2000, median: [11.5, 22, 24] })
})

t.test('the outputs have the points, and keep the names as text', async t => {
  const report = reportOf(1, 3)
  t.strictSame(formatSeriesCsv(report).split('\n').slice(0, 6), [
    `variant,cluster.stores,cluster.nodes,seed,time (ms),'${name}`,
    '1,1,0,1,0,1',
    '1,1,0,1,1000,9',
    '1,1,0,1,2000,2',
    '1,1,0,2,0,2',
    '1,1,0,2,1000,'
  ])
  t.match(reportLines(report, 80).join('\n'), /2 to 4 {2}▅ █/)
  const page = renderStudyPage(report)
  t.notMatch(page, /<b>load|<i>|NaN/)
  t.equal(page.match(/<figure>/g).length, 2 + 4 + 1)
})

t.test('a check keeps its failure rate together when its name varies, without the runs that crashed', async t => {
  const checks = failureRatesOf(reportOf(1, 10))
  t.strictSame(
    checks.map(({ rows }) => rows.map(({ failed, judged }) => `${failed}/${judged}`)),
    [['0/9', '2/9', '4/9', '5/9']]
  )
})

t.test('joined results equal those of one start, in any order and grouping', async t => {
  const whole = saved(1, 20)
  t.equal(JSON.stringify(join(saved(14, 7), saved(1, 1), saved(2, 12))), whole)
  const withGap = join(saved(1, 6), saved(8, 13))
  t.match(describeRuns(withGap), '76 runs in the simulator, with the seeds 1 to 6 and 8 to 20.')
  t.equal(JSON.stringify(join(JSON.stringify(withGap), saved(7, 1))), whole)
  t.equal(JSON.stringify(join(saved(1, 20, { finished: 5 }), saved(6, 15))), whole, 'an interrupted study is completed')
  t.equal(JSON.stringify(join(saved(1, 9), saved(10, 11, { source: text.replaceAll('\n', '\r\n') }))), whole)
})

t.test('a large study keeps the series of its first seeds, also when it is joined', async t => {
  const whole = reportOf(1, 1_100)
  t.equal(whole.variants[0].series[name].runs.at(-1).seed, 1_000)
  t.equal(join(saved(1, 600), saved(601, 500)).checksum, whole.checksum)
})

t.test('results that do not belong together, or are damaged, are rejected', async t => {
  const other = saved(4, 3)
  for (const [json, expected] of [
    [saved(3, 2), '0.json and 1.json both have the seed 3'],
    [saved(4, 3, { source: text.replace('apiserver', 'store') }), 'are results of different studies'],
    [saved(4, 3, { host: 'threads' }), 'ran on threads'],
    [saved(4, 3, { version: '2' }), 'are from kabuki 1 and 2'],
    [other.slice(0, -9), '1.json is damaged, because it is not complete JSON'],
    [other.replace('"atMs":400', '"atMs":401'), '1.json is damaged or edited'],
    ['{ "file": "x.yaml", "variants": [] }', '1.json is from an older kabuki'],
    [text, '1.json is not the result of a study'],
    ['', '1.json is empty']
  ])
    t.throws(() => join(saved(1, 3), json), { message: new RegExp(expected) }, expected)
})
