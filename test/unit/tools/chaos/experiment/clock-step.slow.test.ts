// Tests `clock` steps in the simulator and on a host that skips time, and the times that the reports show.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { SimulatedHost } from '../../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { isTooLongToPass } from '../../../../../lib/tools/chaos/experiment/clock-step.js'
import {
  ExperimentRun,
  formatJunitReport,
  judgeExperiment,
  readExperiment,
  renderHtmlReport,
  reportLines
} from '../../../../../lib/tools/chaos/experiment/index.js'
import { layOutTimeAxis } from '../../../../../lib/tools/chaos/experiment/time-axis.js'
import { formatSeconds } from '../../../../../lib/tools/chaos/experiment/timeline.js'
import { isLong } from '../../../../support/long.js'

const read = (text: string) => ({
  ...readExperiment('x.yaml', `cluster: { nodes: 0, stores: 1 }\n${text}`, () => ''),
  recordsTimeline: true
})
const seconds = (ms: number): number => Math.round(ms / 1000)

t.test('in the simulator the time passes, probes keep calling, and the progress is shown', async t => {
  const activities = []
  const report = await runInSimulator(
    read('probes: [{ call: api/read, every: 1s }]\nsteps: [{ clock: 70s }, { expect: { get: ns/default } }]'),
    { seed: 1, onProgress: activity => activities.push(activity) }
  )
  t.hasStrict(report.probes[0], { calls: 73, answered: 73, skippedMs: 0 })
  t.match(reportLines(report, 80).join('\n'), ' 1m10.0s: expect ')
  t.ok(activities.includes('move the clock by 1m10s: 30s have passed'))
  t.strictSame(report.warnings, [])
})

t.test('an advance does not shorten the duration of a fault, a wait or a time limit', async t => {
  const experiment = read(`steps:
  - fault: { action: pause, targets: [scheduler], for: 3s }
  - wait: 1s
  - together:
      - steps: [{ clock: 10s }, { apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: c } } }]
      - clock: 5s
      - wait: 4s
      - { wait: { get: cm/c }, within: 2s }
      - { expect: { get: ns/default }, for: 2s }`)
  const { result, checks, timeline } = await runInSimulator(experiment, { seed: 1 })
  t.equal(result, 'passed')
  t.strictSame(
    checks.map(({ clusterTookMs }) => seconds(clusterTookMs)),
    [0, 1, 10, 0, 15, 19, 10, 17]
  )
  t.equal(seconds(timeline.faults[0].untilMs), 18)
})

t.test('only long steps beyond the first hour are skipped', async t => {
  const minuteMs = 60_000
  for (const [by, passed, expected] of [
    [60, 0, false],
    [30, 30, false],
    [60, 1, true],
    [11, 60, true],
    [10, 600, false]
  ])
    t.equal(isTooLongToPass(by * minuteMs, passed * minuteMs), expected, `${by}m after ${passed}m`)
})

t.test('if time is skipped, every report shows the time of the cluster and says that no probe called', async t => {
  const experiment = read(`probes: [{ call: api/read, longestOutage: { atMost: 1s } }]
steps: [{ wait: 1s }, { clock: 1h }, { wait: 1s }]`)
  const host = new SimulatedHost(experiment, { cast: clusterActors, seed: 1 })
  // Threads skip nearly all of the time, and take a few seconds for that.
  const advanceClock = (skippedMs: number) => {
    const advanced = { done: false, value: { skippedMs } }
    const { world } = host.cluster
    world.jumpTimeOfDay(skippedMs)
    world.at(world.nowMs + 3_600, () => Object.assign(advanced, { done: true }))
    return advanced
  }
  Object.assign(host, { name: 'threads', passTime: undefined, advanceClock })
  host.start()
  const run = new ExperimentRun(experiment, host, 1)
  while (run.tick()) host.tick()
  const report = judgeExperiment(run.report, { acceptedIds: [], replay: '' })
  t.strictSame([report.checks[2].atMs, report.checks[2].clusterAtMs].map(seconds), [5, 3_605])
  t.ok(report.probes[0].calls < 35, 'the probe called only before and after the advance')
  t.match(report.warnings, [/^clock: the probes did not call .* by 1h/])
  t.equal(report.warnings.length, 1)
  const text = reportLines(report, 80).join('\n')
  t.match(text, /1h0m4\.\ds: wait 1\.0s/)
  t.match(text, 'it was 0ms, without the time by which the clock advanced')
  t.match(text, /passed after 1h on threads/)
  t.match(formatJunitReport(report), /move the clock by 1h".* time="3603\.\d+"/)
  const page = renderHtmlReport({ title: 'x', judgement: report, runs: [report] })
  t.match(page, /<rect class="fold"[^>]* width="56"/)
  t.match(page, /<li>1\.0s to 1h0m4\.\ds: the clock advanced by 1h\. No probe called/)
})

t.test('a timeline folds only skipped time, and labels both sides with the time of the cluster', async t => {
  const advance = { atMs: 4_000, untilMs: 9_000, byMs: 295_000, isSkipped: true }
  const range = { fromMs: 0, toMs: 13_000, left: 0, right: 856 }
  const { xOf, labels } = layOutTimeAxis({ scale: 1, advances: [advance] }, range)
  t.strictSame([0, 4_000, 9_000, 13_000].map(xOf), [0, 400, 456, 856])
  t.equal(labels.map(({ text }) => text).join(' '), '0s 1s 2s 3s 4s 5m4s 5m5s 5m6s 5m7s 5m8s')
  t.equal(layOutTimeAxis({ scale: 1, advances: [{ ...advance, isSkipped: false }] }, range).xOf(6_500), 428)
})

t.test('the time of a step keeps its tenths of a second', async t => {
  t.strictSame([0, 5_340, 59_960, 350_000, 7_201_500].map(formatSeconds), [
    '0.0s',
    '5.3s',
    '1m0.0s',
    '5m50.0s',
    '2h0m1.5s'
  ])
})

t.test('the example of a dead node prints the durations that its answer states', async t => {
  const load = (name: string) => readFileSync(`examples/chaos/${name}`, 'utf8')
  const experiment = readExperiment('dead-node.yaml', load('dead-node.yaml'), load)
  for (const seed of isLong ? [1, 2, 3] : [1]) {
    const { result, checks, probes } = await runInSimulator(experiment, { seed })
    const endOf = (name: string): number => {
      const { clusterAtMs, clusterTookMs } = checks.find(check => check.name === name)
      return seconds(clusterAtMs + clusterTookMs)
    }
    const [period, ...others] = probes[0].periods
    t.strictSame([result, others], ['passed', []])
    t.equal(endOf('25 s later the node is still Ready'), 25)
    t.equal(endOf('three minutes later there is still no new pod') - endOf('the calls succeed again'), 180)
    t.ok(Math.abs(endOf('the new pod is ready') - 352) <= 7, 'the new pod is ready after almost six minutes')
    t.ok(Math.abs(seconds(period.clusterLastedMs) - 50) <= 5, 'calls fail for about 50 s')
    t.ok(Math.abs(period.failedCalls / period.calls - 1 / 3) < 0.06, 'a third of the calls fail')
  }
})
