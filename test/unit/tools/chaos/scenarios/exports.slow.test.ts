// Runs the scenarios on a small invented export in the simulator, and checks the report.

import { readdirSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { runSeed } from '../../../../../lib/hosts/simulator/node/scenario-seed.js'
import { runExportScenarios } from '../../../../../lib/tools/chaos/runner/index.js'
import {
  exportHtml,
  exportReportOf,
  exportText,
  formatExportJunit
} from '../../../../../lib/tools/chaos/scenarios/index.js'
import { testdir } from '../../../../support/testdir.js'
import { budget, exportOf, podsOf, statefulSetOf, zonedNode } from '../../exports/exported-objects.js'

const host = { run: async tasks => new Map(tasks.map(task => [task, runSeed(task.seed, task)])), stop: async () => {} }

async function rehearse(cluster, scenarios, { acceptedIds = [], save = undefined } = {}) {
  const options = { cluster, scenarios, acceptedIds, save, sources: ['/exports/prod.yaml'], seed: 1, signal: {} }
  const outcome = await runExportScenarios({ ...options, startSimulator: async () => host, replayOf: String })
  return exportReportOf(outcome, acceptedIds, 0)
}

const idsOf = findings => findings.map(({ id }) => id).sort()
const nodes = [zonedNode('a1'), zonedNode('b1'), zonedNode('c1')]
const db = podsOf('db', ['a1', 'b1'], { kind: 'StatefulSet' })
const topologySpreadConstraints = [
  {
    maxSkew: 1,
    topologyKey: 'topology.kubernetes.io/zone',
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: { app: 'spread' } }
  }
]
const priorityClass = {
  apiVersion: 'scheduling.k8s.io/v1',
  kind: 'PriorityClass',
  metadata: { name: 'high' },
  value: 9
}

t.test('the loss of the fullest node shows what never returns, why, and who was preempted', async t => {
  const [secretive] = podsOf('alone', ['a1'], { kind: 'Pod' })
  secretive.spec.containers[0].env = [{ name: 'PASSWORD', value: 'hunter2' }]
  const cluster = exportOf([
    ...nodes,
    ...db,
    statefulSetOf(db),
    priorityClass,
    secretive,
    ...podsOf('spread', ['a1', 'b1', 'c1'], { topologySpreadConstraints }),
    ...podsOf('free', ['a1', 'b1']),
    ...podsOf('vip', ['a1'], { cpu: '3500m', priority: 9, priorityClassName: 'high' }),
    ...podsOf('batch', ['b1', 'c1'], { cpu: '3' }),
    ...podsOf('huge', [undefined], { cpu: '64' }),
    ...podsOf('agent', ['a1', 'b1', 'c1'], { kind: 'DaemonSet' }),
    ...podsOf('managed', ['a1'], { kind: 'Database', apiVersion: 'example.com/v1' })
  ])
  const save = testdir(t)
  const report = await rehearse(cluster, ['node-lost'], { save })
  const [{ lostNodes, losses }] = report.runs
  t.strictSame(lostNodes, ['a1'])
  t.strictSame(losses.map(({ workload, lost, neverReturn }) => [workload, lost, neverReturn]).sort(), [
    ['deployment/batch', 1, 1],
    ['deployment/free', 1, 0],
    ['deployment/spread', 1, 1],
    ['deployment/vip', 1, 0],
    ['pod/alone-0', 1, 1],
    ['statefulset/db', 1, 1]
  ])
  t.strictSame(idsOf(report.findings), [
    'never-recovers:deployment/batch',
    'never-recovers:deployment/spread',
    'never-recovers:pod/alone-0',
    'never-recovers:statefulset/db',
    'outage:deployment/vip'
  ])
  t.strictSame(idsOf(report.untested), ['untested:operator'])
  const text = exportText(report, false)
  t.match(text, /BACK\ndefault\/alone-0 +node of main +1 of 1 +never\n {2}It is a bare pod/)
  t.match(
    text,
    /default\/batch .*\n {2}Pending: a lack of cpu rules out every node\. 1 pod got preempted by\s+default\/vip/
  )
  t.match(text, /default\/spread .*\n {2}Pending: its topology spread rules/)
  t.match(text, /default\/free +node of main +1 of 2 +(5\ds|1m\d*s?)\n/)
  t.match(text, /nothing is claimed of\s+database\/managed/)
  t.ok(text.split('\n').every(line => line.length <= 80))
  t.strictSame(readdirSync(save), ['node-lost-main.yaml'])
  const saved = readFileSync(path.join(save, 'node-lost-main.yaml'), 'utf8')
  t.match(saved, /from: "\/exports\/prod\.yaml"/)
  const outputs = [
    saved,
    JSON.stringify(report),
    exportText(report, true),
    exportHtml('', report),
    formatExportJunit('', report)
  ]
  t.notMatch(outputs.join(), /hunter2/)

  const [run] = report.runs
  const many = Array.from({ length: 200 }, (_, index) => ({
    ...losses[0],
    workload: `pod/${'long'.repeat(30)}${index}`
  }))
  const lines = exportText({ ...report, runs: [{ ...run, losses: many }] }, false).split('\n')
  t.ok(lines.length <= 36 && lines.every(line => line.length <= 80), 'any number of workloads fits on a screen')
})

t.test('a drain names each budget that blocks it, and overlooks a pod that tolerates the cordon', async t => {
  const cluster = exportOf([
    ...nodes,
    ...podsOf('strict', ['a1', 'b1']),
    budget('strict', { maxUnavailable: 0 }),
    ...podsOf('large', ['a1', 'b1', 'c1', 'a1', 'b1', 'c1'], { cpu: '2' }),
    budget('large', { maxUnavailable: 1 }),
    ...podsOf('tolerant', ['a1', 'b1'], {
      tolerations: [{ operator: 'Exists' }],
      nodeSelector: { 'example.com/pool': 'main' }
    })
  ])
  const report = await rehearse(cluster, ['drain'])
  const blockers = Object.fromEntries(report.runs[0].blockers.map(({ workload, ...blocker }) => [workload, blocker]))
  t.strictSame(Object.keys(blockers).sort(), ['deployment/large', 'deployment/strict'])
  t.strictSame(blockers['deployment/strict'].nodes, ['a1', 'b1'])
  t.match(blockers['deployment/strict'].reason, /allows no eviction/)
  t.match(blockers['deployment/large'].reason, /awaits a new pod\. Pending: a lack of cpu/)
  t.strictSame(
    idsOf(report.findings).filter(id => !id.startsWith('outage:')),
    ['budget-blocks-drain:poddisruptionbudget/large', 'budget-blocks-drain:poddisruptionbudget/strict']
  )
  t.strictSame(report.errors, [])
})

t.test('an export without budgets gets no verdict on drains, unless that is accepted', async t => {
  const cluster = exportOf([...nodes, ...podsOf('web', ['a1', 'b1'])], [])
  const report = await rehearse(cluster, ['drain'])
  t.hasStrict(report, { result: 'error', untested: [{ id: 'untested:budgets' }] })
  t.match(exportText(report, false), /nothing is\s+claimed of drains\..*`kubectl get --raw \S+poddisruptionbudgets`/s)
  const accepted = await rehearse(cluster, ['drain', 'pod-dies'], { acceptedIds: ['untested:budgets'] })
  t.equal(accepted.result, 'passed')
  t.hasStrict(accepted.objects, [{ object: 'deployment/web', status: 'exercised' }])
})

t.test('a scenario that cannot run on an export is rejected', async t => {
  const cluster = exportOf([zonedNode('a1'), ...podsOf('web', ['a1'])])
  await t.rejects(rehearse(cluster, ['rollout']), /rollout does not run on an export: choose from zone-dies/)
  await t.rejects(rehearse(cluster, ['zone-dies']), /needs nodes in several zones/)
  await t.rejects(rehearse(exportOf(nodes), undefined), /has Nodes, but no workloads/)
})

t.test('in an experiment, only a check that a gap could change has no verdict', async t => {
  const cluster = exportOf([
    ...nodes,
    ...podsOf('web', ['a1', 'b1']),
    ...podsOf('managed', ['a1'], { kind: 'Database', apiVersion: 'example.com/v1' })
  ])
  const run = (app, fields = {}) => {
    const steps = [
      { fault: { action: 'kill', power: true, stayDown: true, targets: ['zone/a'] } },
      { wait: { settled: true } },
      { expect: { get: 'pods', selector: `app=${app}`, condition: 'Ready', atLeast: app === 'web' ? 2 : 1 } }
    ]
    const text = JSON.stringify({ cluster: { from: 'prod.yaml', stores: 1 }, steps, ...fields })
    return runSeed(1, { file: 'zone.yaml', text, export: cluster, manifests: [], acceptedIds: [] })
  }
  t.equal(run('web').result, 'passed')
  const undecided = run('managed')
  t.equal(undecided.result, 'error')
  t.match(undecided.errors.join(), /An operator owns pods.*database\/managed/)
  t.equal(run('managed', { ignoreGaps: true }).result, 'failed')
})
