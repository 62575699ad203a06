// Tests how a study is read, summed up and formatted. No cluster runs here.

import t from 'tap'
import { manifestsOf, readExperiment, rejectedReport } from '../../../../lib/tools/chaos/experiment/index.js'
import {
  readStudy,
  readVariant,
  rejectIgnoredOptions,
  reportLines,
  StudyResults,
  summarizeCrash,
  summarizeRun
} from '../../../../lib/tools/study/index.js'
import { formatCsv, renderStudyPage } from '../../../../lib/tools/study/node/index.js'
import { quantileOf } from '../../../../lib/tools/study/statistics.js'
import { formatAssigned } from '../../../../lib/tools/study/study.js'

const configMap = '{ apiVersion: v1, kind: ConfigMap, metadata: { name: a.b }, data: { x.y: old } }'
const steps = `steps:
  - { name: stop, fault: { action: kill, targets: [store:leader] } }
  - { wait: { parts: store, where: { leads: true }, count: 1 }, measure: leader }`
const read = text => readStudy('x.yaml', text, { load: () => configMap, loadText: () => '' })

t.test('a varied group of steps is shown by its name', async t => {
  const groups = '[{ name: short, steps: [{ wait: 1s }] }, { name: long, steps: [{ wait: 9s }] }]'
  const { variants } = read(`vary: { 'steps[0]': ${groups} }\nsteps: [{ wait: 0 }]`)
  t.strictSame(
    variants.map(({ assignments }) => formatAssigned(assignments[0].value)),
    ['short', 'long']
  )
})

t.test('the varied fields multiply, and the last one changes fastest', async t => {
  const { variants } = read(`vary: { cluster.stores: [3, 5], 'steps[stop].fault.for': [1s, 2s] }\n${steps}`)
  t.strictSame(
    variants.map(({ experiment }) => `${experiment.cluster.stores} ${experiment.steps[0].fault.forMs}`),
    ['3 1000', '3 2000', '5 1000', '5 2000']
  )
})

t.test('a field of a manifest in another file varies, also when the variant is read again from its source', async t => {
  const { variants } = read(`manifests: cm.yaml\nvary: { ConfigMap/a.b.data.x.y: [one, two] }\n${steps}`)
  const experiments = variants.flatMap(variant => [variant.experiment, readVariant(variant)])
  t.strictSame(
    experiments.map(experiment => manifestsOf(experiment)[0].object.data['x.y']),
    ['one', 'one', 'two', 'two']
  )
})

t.test('a mistake in `vary` is reported with its line', async t => {
  const many = JSON.stringify(Array.from({ length: 11 }, (_, index) => index))
  for (const [vary, expected] of [
    ['{ "steps[7].wait": [1s] }', 'x.yaml:2: vary.steps[7].wait: matches nothing: steps has no [7]'],
    ['{ "steps[0].wait.for": [1s] }', 'matches nothing: steps[0] has no wait'],
    ['{ configmap/a.b.data.z: [1] }', 'matches nothing: data has no z'],
    ['{ "manifests[0].data.z": [1] }', 'matches nothing'],
    ['{ deployment/web.spec.replicas: [1] }', 'no manifest has this kind and name'],
    ['{ cluster.electionTimout: [1s] }', 'cluster.electionTimout: is not an option'],
    ['{ cluster.stores: [3, 4] }', 'must be an odd number\nThis is the variant with cluster.stores: 4'],
    ['{ cluster.stores: 3 }', 'must be a list of values'],
    ['{ cluster.stores: [3, 3] }', 'repeats a value'],
    ['{ seed: [1, 2] }', 'use --seeds instead'],
    ['{ cluster: [{ seed: 1 }, { seed: 2 }] }', 'use --seeds instead'],
    ['{ cluster.stores: [3, 5], cluster: [{ nodes: 0 }] }', 'vary.cluster: overlaps cluster.stores'],
    ['{ cluster: [{ stores: 1 }], cluster.stores: [3, 5] }', 'vary.cluster.stores: overlaps cluster,'],
    ['{ "steps[0].fault.for": [1s], "steps[stop].fault.for": [2s] }', 'overlaps steps[0].fault.for'],
    ['{ configmap/a.b.data.x.y: [a], ConfigMap/a.b.data: [{}] }', 'overlaps configmap/a.b.data.x.y'],
    ['{ configmap/a.b.data.x.y: [a], "manifests[0].data.x.y": [b] }', 'overlaps manifests[0].data.x.y'],
    ['{ cluster.electionTimeout: [1s], cluster.electionTimeoutMs: [2000] }', 'is the same as'],
    ['{ __proto__.x: [1] }', 'matches nothing'],
    [`{ cluster.nodes: ${many}, cluster.podDelayMs: ${many} }`, 'makes 121 variants; the limit is 100']
  ])
    t.throws(() => read(`manifests: [${configMap}]\nvary: ${vary}\n${steps}`), { message: expected }, vary)
})

t.test('a measure needs a start and a name of its own, and only a study can vary', async t => {
  const wait = 'wait: { get: pods }'
  for (const [text, expected] of [
    [`steps: [{ ${wait}, measure: a }]`, 'follows no fault'],
    [`steps: [{ ${wait}, measure: a, since: later }, { name: later, wait: 1s }]`, 'or of an earlier one'],
    [`steps: [{ ${wait}, since: a }]`, 'add `measure`'],
    ['steps: [{ count: { get: pods } }]', 'measure: is required'],
    ['steps: [{ count: { leaderChanges: kubelet }, measure: a }]', 'must be one of store,'],
    ['steps: [{ count: { longestOutage: api/read }, measure: a }]', 'names no probe'],
    ['steps: [{ count: { failedCalls: service/web }, measure: a }]', 'names no probe'],
    [`${steps}\n  - { count: { get: pods }, measure: leader }`, 'is the name of an earlier measure'],
    [`vary: { cluster.stores: [3] }\n${steps}`, 'run it with `kabuki study`']
  ])
    t.throws(() => readExperiment('x.yaml', text, () => ''), { message: expected }, text)
})

t.test('a run that timed out ranks above all others, and a quantile among such runs is unknown', async t => {
  for (const [values, share, expected] of [
    [[4, 1, 2, 3], 0.5, 2.5],
    [[1, null, 3], 0.5, 3],
    [[1, null, 3], 0.9, null],
    [[1, null], 0, 1],
    [[], 0.5, null]
  ])
    t.equal(quantileOf(values, share), expected, `${share} of ${values}`)
})

const hostile = '=1+<img src=x>,"\u001b[31m'

function reportOf(values, order = values.map((_, index) => index)) {
  const text = JSON.stringify(hostile)
  const study = read(
    `question: ${text}\nvary: { answer: [${text}] }\n${steps.replace('measure: leader', `measure: ${text}`)}`
  )
  const results = new StudyResults(study)
  for (const index of order) {
    const value = values[index]
    const measures = [{ name: hostile, unit: 'ms', value, outcome: value === null ? 'failed' : 'measured' }]
    const failures = value === null ? [{ name: hostile, detail: hostile }] : []
    const result = value === null ? 'failed' : 'passed'
    results.add(study.variants[0], { seed: index + 1, result, measures, failures, warnings: [], isRejected: false })
  }
  return results.report({ host: 'simulator', seeds: values.length }, (_, seed) => `open ${seed}`)
}

t.test('the report counts and shows a timeout, in whichever order the runs finish', async t => {
  const report = reportOf([30, null, 10, 20, 40])
  t.hasStrict(report.variants[0].measures[hostile], {
    values: [30, null, 10, 20, 40],
    minMs: 10,
    medianMs: 30,
    p90Ms: null,
    timedOut: 1,
    lowest: { command: 'open 3' },
    highest: { command: 'open 2' }
  })
  t.strictSame(reportOf([30, null, 10, 20, 40], [4, 2, 0, 1, 3]), report)
  const lines = reportLines(report, 80)
  t.match(lines.join('\n'), /10\.0ms +30\.0ms +timeout +timeout[\s\S]*1 timed out[\s\S]*Failed in 1 of 5/)
  t.strictSame(
    lines.filter(line => line.length > 80),
    []
  )
})

t.test('a run that is both extremes has its command printed once', async t => {
  const extremesOf = values =>
    reportLines(reportOf(values), 200).flatMap(line => /^(Fastest.*?|Slowest) "|open \d/.exec(line)?.[0] ?? [])
  t.strictSame(extremesOf([10]), ['Fastest and slowest "', 'open 1'])
  t.strictSame(extremesOf([10, 20]), ['Fastest "', 'open 1', 'Slowest "', 'open 2'])
})

t.test("users' text stays text in the terminal, in CSV and in the page", async t => {
  const report = reportOf([30, null])
  t.notMatch(reportLines(report, 80).join('\n'), '\u001b')
  t.equal(formatCsv(report).split('\n')[1], `1,"'${hostile.replace('"', '""')}",1,passed,30,`)
  const page = renderStudyPage(report)
  t.notMatch(page.replaceAll(/="[^"]*"/g, ''), /<img|<script/)
  t.equal(page.match(/<figure><svg/g).length, 2)
})

t.test('the large numbers of an axis are shortened, so that they fit its margin', async t => {
  const [, againstField] = renderStudyPage(reportOf([90_000_000])).match(/<figure><svg.*?<\/figure>/gs)
  t.match(againstField, '>80k<')
})

t.test('a host can reject a varied option that it would not apply, under each of its names', async t => {
  const check = text =>
    rejectIgnoredOptions(read(`${text}\n${steps}`), name => (name === 'nodeGraceMs' ? 'it is fixed' : undefined))
  for (const vary of ['cluster.nodeGrace: [5s]', 'cluster.nodeGraceMs: [5000]', 'cluster: [{ nodeGrace: 5s }]'])
    t.throws(() => check(`vary: { ${vary} }`), /cannot vary, because it is fixed/, vary)
  t.doesNotThrow(() => check('cluster: { nodeGrace: 5s }\nvary: { cluster.stores: [3] }'))
})

function reportWith(text, runs) {
  const study = read(text)
  const results = new StudyResults(study)
  for (const variant of study.variants) for (const run of runs) results.add(variant, run)
  return results.report({ host: 'simulator', seeds: runs.length }, () => undefined)
}

const passed = (seed, value) => ({
  seed,
  result: 'passed',
  measures: [{ name: 'leader', value }],
  failures: [],
  warnings: []
})

t.test('a run without a verdict keeps its seed and its cause, and does not move the statistics', async t => {
  const report = reportWith(steps, [
    passed(1, 10),
    summarizeCrash(2, 'no memory'),
    passed(3, 20),
    summarizeCrash(4, 'stuck')
  ])
  t.hasStrict(report.variants[0].measures.leader, {
    values: [10, null, 20, null],
    medianMs: 15,
    maxMs: 20,
    withoutVerdict: 2,
    notReached: 0,
    highest: { seed: 3 }
  })
  t.match(
    reportLines(report, 80).join('\n'),
    /Of 4 runs, 2 had no verdict[\s\S]*no memory\n +Seed 2\n.*stuck\n +Seed 4/
  )
  t.match(formatCsv(report), '1,4,error,,the run had no verdict: stuck')
})

t.test('a run whose history has lost changes cannot be compared, and has no verdict', async t => {
  const report = { ...rejectedReport({ file: 'x.yaml', host: 'simulator', seed: 1 }, ''), result: 'passed', errors: [] }
  t.equal(summarizeRun({ ...report, history: { isComplete: true } }).result, 'passed')
  t.equal(summarizeRun({ ...report, history: { isComplete: false } }).result, 'error')
})

t.test('each column of the CSV has its own name', async t => {
  const counts = ['failures', 'failures (2)', 'answer'].map(name => `{ count: { get: pods }, measure: ${name} }`)
  const [head] = formatCsv(reportWith(`vary: { answer: [a] }\nsteps: [${counts}]`, [])).split('\n')
  t.equal(head, 'variant,answer,seed,result,failures (2),failures (2) (2),answer (2),failures')
})

t.test('no cell becomes a formula, at whichever character a spreadsheet splits the CSV', async t => {
  const texts = ['a;=2+2', 'a\t@b', 'a; +1', 'a;"-1+1', 'a\n=1', ' =1']
  const csv = formatCsv(reportWith(`vary: { answer: ${JSON.stringify(texts)} }\n${steps}`, [passed(1, 10)]))
  t.strictSame(
    csv.split(/[,;\t\n]/).filter(cell => /^[\s"]*[=+\-@]/.test(cell)),
    []
  )
  t.match(csv, `1,"a;'=2+2",1,passed,10,`)
})
