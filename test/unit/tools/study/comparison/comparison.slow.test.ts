// Tests the comparison of two sides, on small clusters.

import t from 'tap'
import { joinSides, reportLines } from '../../../../../lib/tools/study/index.js'
import { renderStudyPage } from '../../../../../lib/tools/study/node/index.js'
import { compare, readText } from './compare.js'

const crash = readText(`cluster: { nodes: 1, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 2
      selector: { matchLabels: { app: web } }
      template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: nginx }] } }
steps:
  - { name: harmless, fault: { action: slow, targets: [worker-1], by: 2ms } }
  - { name: <b>stop</b>, fault: { action: pause, targets: [scheduler], id: stop } }
  - { patch: deployment/web, with: { spec: { replicas: 4 } } }
  - wait: 7s
  - { wait: { get: pods, condition: Ready, count: 2 }, within: 1s }`)

t.test('a comparison names the first difference, its cause and the ending, with generated names matched', async t => {
  const report = compare(crash, crash, ['2'], 2)
  const [{ differences, endings, warnings }] = report.comparisons
  t.hasStrict(differences[0], { side: 'B', frequency: { A: { runs: 2 }, B: { runs: 2 } }, isAfterOtherEnd: false })
  t.match(differences[0].text, /scheduler assigned pod web-\S+ to worker-1/)
  t.equal(differences[0].why[0].text, 'You scaled Deployment web from 2 to 4.')
  t.ok(differences[0].frequency.A.medianMs > 7_000, 'in A, the pod is assigned only once the scheduler is healed')
  const pods = endings.find(({ subject }) => subject === 'pods of Deployment web')
  t.hasStrict(pods, { A: '2 pending, 2 ready', B: '4 ready' })
  t.match(pods.waits[0].text, /scheduler.*paused/)
  t.strictSame(report.variants[1].results, ['failed', 'failed'], 'a wait that can no longer end is a result')
  t.match(warnings.join(), /luck/)
  const lines = reportLines(report, 80)
  t.strictSame(
    lines.filter(({ length }) => length > 80),
    []
  )
  t.equal(lines[1], 'B is x.yaml without step 2 (<b>stop</b>).')
  t.notMatch(renderStudyPage(report), /<b>stop/)
})

t.test('the example of a difference is a change that the other side lacks', async t => {
  const study = readText(`cluster: { nodes: 2, stores: 1 }
steps:
  - fault: { action: kill, targets: [worker-1], stayDown: true }
  - fault: { action: kill, targets: [worker-2], stayDown: true }
  - wait: 60s`)
  const [{ differences }] = compare(study, study, ['1'], 1).comparisons
  t.hasStrict(differences[0], { side: 'A', object: 'Node//worker-1' })
})

t.test('a harmless fault makes no difference', async t => {
  const report = compare(crash, crash, ['Harmless'], 1)
  t.hasStrict(report.comparisons[0], { runs: 1 })
  t.strictSame([report.comparisons[0].differences, report.comparisons[0].endings], [[], []])
  t.match(reportLines(report, 80).join('\n'), /^Nothing important differs/m)
})

t.test('a step that needs the omitted one fails, but a heal passes and a measure keeps its start', async t => {
  const study = readText(`cluster: { nodes: 0, stores: 1 }
steps:
  - steps:
      - fault: { action: pause, targets: [scheduler], id: stop }
      - apply: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: a } }]
  - { wait: 100ms, measure: pause }
  - fault: { action: heal, targets: [stop] }
  - why: configmap/a`)
  const [a, b] = compare(study, study, ['1'], 1).variants
  t.strictSame([a.results, b.results], [['passed'], ['failed']])
  t.strictSame(b.measures.pause.values, [100])
  t.strictSame(
    b.failures.map(({ name }) => name),
    ['line 8: kabuki why configmap/a']
  )
})

t.test('sides that cannot be compared are rejected', async t => {
  const twice = readText('steps: [{ wait: 1s }, { wait: 1s }]')
  t.throws(() => joinSides(twice, twice, ['3']), { message: /has no step "3".*\n {2}1 {2}wait 1.0s\n {2}2 / })
  t.throws(() => joinSides(twice, twice, ['0']), { message: /has no step "0"/ })
  t.throws(() => joinSides(twice, twice, ['wait 1.0s']), { message: /has 2 steps named "wait 1.0s"/ })
  const varied = readText('vary: { cluster.stores: [1, 3] }\nsteps: [{ wait: 1s }]')
  t.throws(() => joinSides(twice, varied, []), { message: /differ in `vary`/ })
  t.strictSame(
    joinSides(varied, varied, ['1']).variants.map(({ side, experiment }) => `${side} ${experiment.cluster.stores}`),
    ['A 1', 'B 1', 'A 3', 'B 3']
  )
})
