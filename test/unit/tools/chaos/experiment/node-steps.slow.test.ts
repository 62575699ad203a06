// Tests the steps that act on nodes, and groups of steps, in the simulator.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment, withoutSteps } from '../../../../../lib/tools/chaos/experiment/index.js'
import { readStudy } from '../../../../../lib/tools/study/index.js'

const read = text => readExperiment('x.yaml', text, () => '')
const run = text => runInSimulator(read(text), { seed: 1 })

function deployment(replicas) {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const spec = { replicas, selector: { matchLabels: labels }, template }
  return JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec })
}

const isWithin = (t, value, min, max) => t.ok(value >= min && value <= max, `${value} is from ${min} to ${max}`)
const valuesOf = ({ measures }) => measures.map(({ value }) => value)

t.test('a measure of a group begins with the group or at `since`, and fails with a step that it has', async t => {
  const report = await run(`cluster: { nodes: 0, stores: 1 }
steps:
  - { name: start, wait: 1s }
  - { name: both, together: [{ wait: 2s }, { wait: 3s }], measure: own }
  - { steps: [{ wait: 1s }, { wait: 1s, since: both, measure: inner }], since: start, measure: all }
  - { steps: [{ expect: { get: nodes, atLeast: 1 } }], measure: broken }`)
  t.strictSame(
    report.measures.map(({ name, outcome, value }) => `${name} ${outcome} ${value}`),
    ['own measured 3000', 'all measured 6000', 'inner measured 5000', 'broken failed null']
  )
  t.equal(report.checks[2].detail, 'own: 3.0s')
})

t.test('a drain says which pod it could not evict, and ends once the budget is gone', async t => {
  const budget = `{ apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: web }, spec: { minAvailable: 1, selector: { matchLabels: { app: web } } } }`
  const report = await run(`cluster: { nodes: 1, stores: 1 }
manifests: [${deployment(1)}, ${budget}]
steps:
  - { drain: worker-1, within: 7s, continueOnFailure: true }
  - together: [{ drain: worker-1 }, { steps: [{ wait: 1s }, { delete: pdb/web }] }]
  - uncordon: worker-1
  - wait: { get: deployment/web, healthy: true }`)
  const [blocked, freed, ...later] = report.checks
  t.match(blocked.detail, /^web-\S+: Cannot evict pod as it would violate/)
  isWithin(t, blocked.tookMs, 7_000, 7_200)
  isWithin(t, freed.tookMs, 6_000, 8_200)
  t.strictSame(new Set([freed, ...later].map(({ result }) => result)), new Set(['passed']))
})

t.test('`each` handles some nodes at a time, and a repeated step is one check', async t => {
  const report = await run(`cluster: { nodes: 3, stores: 1 }
steps:
  - each: { pool: worker, atOnce: 2 }
    measure: time
    steps:
      - { patch: node/$node, with: { metadata: { labels: { seen: by-$node } } } }
      - expect: { get: nodes, selector: seen=by-$node, count: 1 }
      - wait: 10s`)
  t.strictSame([report.result, report.errors], ['passed', []])
  t.strictSame(
    report.checks[2].repetitions.map(({ node, atMs }) => `${node} ${Math.round(atMs / 1000)}`),
    ['worker-1 0', 'worker-2 0', 'worker-3 10']
  )
  t.equal(report.checks[0].detail, 'it ran for 3 nodes')
  isWithin(t, valuesOf(report)[0], 20_000, 20_500)
})

t.test('`each` stops at the first node that fails, and skips a step that is left out', async t => {
  const experiment = read(`cluster: { nodes: 3, stores: 1 }
steps:
  - each: { pool: worker }
    steps:
      - { name: cordon, drain: $node }
      - expect: { get: node/$node, where: { spec.unschedulable: false }, unless: { metadata.name: worker-2 } }`)
  const { result, checks } = await runInSimulator(withoutSteps(experiment, ['cordon']), { seed: 1 })
  t.equal(result, 'failed')
  t.match(checks[1].detail, /^it failed for 1 of 2 nodes\nworker-2: .*metadata.name is worker-2$/)
})

t.test('a misspelled word beside the placeholder gives no verdict', async t => {
  const { errors } = await run(`cluster: { nodes: 1, stores: 1 }
steps: [{ each: { pool: worker }, steps: [{ expect: { get: nodes, selector: hostname=$node, count: 0 } }] }]`)
  t.match(errors.join(), /no Node had the label hostname=NODE/)
})

t.test("new nodes boot for the step's time or else the pool's, and can be removed", async t => {
  const report = await run(`cluster: { stores: 1, pools: { main: { nodes: 1, zones: [a, b], bootTime: 3s } } }
steps:
  - addNodes: { pool: main, zone: b, count: 2 }
  - addNodes: { like: main-3, bootTime: 1s }
  - drain: node/main-2
  - removeNode: main-2
  - expect: { get: nodes, selector: topology.kubernetes.io/zone=b, condition: Ready, count: 2 }
  - expect: { get: nodes, count: 3 }`)
  t.strictSame([report.result, report.errors], ['passed', []])
  t.equal(report.checks[0].detail, 'added main-2, main-3')
  isWithin(t, report.checks[0].tookMs, 3_000, 4_900)
  isWithin(t, report.checks[1].tookMs, 1_000, 2_900)
})

t.test('an unknown pool is rejected before the first step', async t => {
  const { errors, checks } = await run(`cluster: { nodes: 0, stores: 1 }
steps: [{ wait: 1s }, { addNodes: { pool: workers } }]`)
  t.strictSame(errors, ['x.yaml:2: steps[1].addNodes.pool: there is no pool workers; there are worker'])
  t.equal(checks[0].result, 'skipped')
})

t.test('the rolling upgrade of the examples replaces each node in its zone, within the budget', async t => {
  const text = readFileSync('examples/studies/rolling-upgrade.yaml', 'utf8')
    .replace('nodes: 6', 'nodes: 3')
    .replace('bootTime: 1m', 'bootTime: 1s')
    .replace('initialDelaySeconds: 10', 'periodSeconds: 1')
  const ends = ['a', 'b', 'c'].map(
    (zone, index) =>
      `  - { get: nodes, selector: topology.kubernetes.io/zone=${zone}, where: { metadata.name: general-${index + 4} } }`
  )
  const study = readStudy('x.yaml', [text, 'eventually:', ...ends].join('\n'), { load: () => '', loadText: () => '' })
  const report = await runInSimulator(study.variants[2].experiment, { seed: 1 })
  t.strictSame([report.result, report.errors, report.measures[0].outcome], ['passed', [], 'measured'])
})

t.test('mistakes in the steps for nodes are found when the file is read', async t => {
  const cases = [
    ['addNodes: { count: 2 }', /addNodes: needs either `pool` or `like`/],
    ['addNodes: { like: a, zone: b }', /addNodes.zone: cannot be combined with `like`/],
    ['each: { pool: a }', /steps\[0\].steps: needs at least one step/],
    ['each: {}, steps: [{ wait: 1s }]', /each.pool: is required/],
    ['each: { pool: a, atOnce: 0 }, steps: [{ wait: 1s }]', /each.atOnce: must be a whole number of at least 1/],
    ['each: { pool: a }, steps: [{ drain: $node, witin: 1s }]', /steps\[0\].steps\[0\].witin: is not known/],
    ['each: { pool: a }, steps: [{ wait: 1s, measure: time }]', /measure: would have a value for each node/],
    ['each: { pool: a }, steps: [{ each: { pool: b }, steps: [{ wait: 1s }] }]', /cannot be inside another/]
  ]
  for (const [step, error] of cases) t.throws(() => read(`steps: [{ ${step} }]`), error)
})
