// Tests experiments in the simulator: verdicts, rejections without side effects, determinism, and the examples.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { formatJunitReport, readExperiment, reportLines } from '../../../../../lib/tools/chaos/experiment/index.js'
import { isLong } from '../../../../support/long.js'
import { actionsIn } from '../../../observability/history/trace-record-builders.js'

const folder = 'examples/chaos'
const load = name => readFileSync(`${folder}/${name}`, 'utf8')
const smallCluster = 'cluster: { nodes: 1, stores: 1 }\n'
const configMap = value => `{ apiVersion: v1, kind: ConfigMap, metadata: { name: c }, data: { is: ${value} } }`

async function runExperiment(text, options = {}) {
  const records = []
  const record = record => void (record.what === 'history' && records.push(record))
  return {
    ...(await runInSimulator(readExperiment('x.yaml', text, load), { seed: 1, record, ...options })),
    deeds: actionsIn(records).map(({ deed }) => deed)
  }
}

const results = ({ checks }) => checks.map(({ group, result }) => `${group} ${result}`)

t.test('a brief violation, a missed probe threshold and an unmet final condition each fail the experiment', async t => {
  const report = await runExperiment(`${smallCluster}manifests: [${configMap('red')}]
probes: [{ call: api/write, answered: { atLeast: 100% }, longestOutage: { atLeast: 1s } }]
always: [{ name: "it is <red> & \\e", get: cm/c, where: { data.is: red } }, { get: cm/c }]
steps:
  - apply: [${configMap('blue')}, ${configMap('red')}]
  - fault: { action: kill, targets: [apiserver], for: 3s }
  - wait: 3s
eventually: [{ get: cm/other, within: 1s }]`)
  t.equal(report.result, 'failed')
  const [steps, always] = [Array(3).fill('step passed'), ['always failed', 'always passed']]
  t.strictSame(results(report), [...steps, ...always, 'eventually failed', 'probe failed', 'probe passed'])
  t.hasStrict(report.checks[3], { line: 4, detail: 'c: data.is is blue' })
  t.equal(report.probes[0].outages[0].fault, 'kill apiserver --for 3s')
  t.ok(formatJunitReport(report).includes('tests="8" failures="3" errors="0"'))
  t.ok(formatJunitReport(report).includes('name="always, line 4: it is &#60;red&#62; &#38; \\u001b"'))
  t.match(reportLines(report, 80).at(-1), /^FAILED: 3 of 8 checks/)
})

t.test('a probe detects a fault that is injected in the last step', async t => {
  const labels = '{ app: web }'
  const container = '{ name: web, image: nginx, readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 1 } }'
  const pod = `{ metadata: { labels: ${labels} }, spec: { containers: [${container}] } }`
  const report = await runExperiment(`${smallCluster}manifests:
  - { apiVersion: apps/v1, kind: Deployment, metadata: { name: web }, spec: { selector: { matchLabels: ${labels} }, template: ${pod} } }
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: ${labels}, ports: [{ port: 80 }] } }
probes: [{ call: service/web, answered: { atLeast: 99% } }]
steps: [{ fault: { action: kill, targets: ['pod/web-*'] } }]
eventually: [{ get: deployment/web, healthy: true }]`)
  t.equal(report.result, 'failed')
  t.ok(report.probes[0].calls >= 15, `the probe made at least 15 calls (got ${report.probes[0].calls})`)
})

t.test('the final conditions detect a delayed failure caused by the last step', async t => {
  const report = await runExperiment(`${smallCluster}manifests:
  - { apiVersion: v1, kind: Pod, metadata: { name: web }, spec: { containers: [{ name: web, image: nginx }] } }
steps: [{ patch: pod/web, with: { spec: { activeDeadlineSeconds: 1 } } }]
eventually: [{ get: pod/web, condition: Ready, within: 1s }]`)
  t.strictSame(results(report).slice(0, 2), ['step passed', 'eventually failed'])
})

t.test('a failing step cancels parallel and later steps, and the injected faults are healed', async t => {
  const report = await runExperiment(`${smallCluster}steps:
  - fault: { action: api, user: ann, fail: 500 }
  - together: [{ wait: 1m }, { wait: { get: pods }, within: 1s }]
  - fault: { action: kill, targets: [store] }`)
  t.strictSame(results(report), ['step passed', 'step skipped', 'step failed', 'step skipped'])
  t.strictSame(report.deeds, ['api', 'heal'])
  t.strictSame(report.notes, ['x.yaml:3: steps[0]: this rule never fired, so it tested nothing: check its filters'])
})

t.test('an unknown target is rejected before the first fault is injected', async t => {
  const cases = [
    ['fault: { action: kill, targets: [schedular] }', /^x.yaml:4: steps\[1\].fault.targets\[0\]: .*scheduler/],
    ['fault: { action: kill, targets: [pod/web-0] }', /^x.yaml:4: steps\[1\].fault.targets\[0\]: /],
    ['drain: worker-2', /^x.yaml:4: steps\[1\].drain: there is no node worker-2/],
    ['wait: { get: widgets }', /^x.yaml:4: steps\[1\].wait.get: the cluster has no resource widgets/],
    ['wait: { parts: etcd }', /^x.yaml:4: steps\[1\].wait.parts: there is no component etcd/]
  ]
  for (const [step, error] of isLong ? cases : cases.slice(0, 2)) {
    const {
      result,
      errors,
      deeds: actions
    } = await runExperiment(`${smallCluster}steps:\n  - fault: { action: kill, targets: [store] }\n  - ${step}`)
    t.strictSame([result, errors.length, actions], ['error', 1, []], step)
    t.match(errors[0], error)
  }
})

t.test('a kind is found even if the preferred version of its group lacks it', async t => {
  const definition = (kind, plural, name) => ({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.com` },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name, served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }]
    }
  })
  const grant = { apiVersion: 'example.com/v1beta1', kind: 'Grant', metadata: { name: 'g' } }
  const manifests = [definition('Route', 'routes', 'v1'), definition('Grant', 'grants', 'v1beta1'), grant]
  const { result, errors } = await runExperiment(
    `${smallCluster}manifests: ${JSON.stringify(manifests)}\nsteps: [{ expect: { get: grant/g } }]`
  )
  t.strictSame([result, errors], ['passed', []])
})

t.test('a seed gives the same run with and without tracing', async t => {
  const text = `${smallCluster}probes: [{ call: api/read }]\nsteps: [{ fault: { action: kill, targets: [store] } }, { wait: 1s }]`
  const first = await runExperiment(text)
  t.strictSame(await runExperiment(text, { record: undefined }), { ...first, deeds: [] })
  t.not((await runExperiment(text, { seed: 2 })).hash, first.hash)
})

t.test('each example experiment states a question and an answer, and passes when `test:long` simulates it', async t => {
  const names = readdirSync(folder).filter(name => name.endsWith('.yaml'))
  t.equal(names.length, 10)
  for (const name of names) {
    const experiment = readExperiment(name, load(name), load)
    t.ok(experiment.question.endsWith('?') && experiment.answer !== '', name)
    for (const seed of isLong ? [1] : []) {
      const { result, errors, checks } = await runInSimulator(experiment, { seed })
      t.equal(result, 'passed', `${name}, seed ${seed}`, {
        errors,
        failed: checks.filter(check => check.result === 'failed')
      })
    }
  }
})

t.test('the final health check covers DaemonSets, and is left out if no workload has a pod', async t => {
  const workload = (kind, fields = '') => `${smallCluster}manifests:
  - apiVersion: apps/v1
    kind: ${kind}
    metadata: { name: a }
    spec: { ${fields}selector: { matchLabels: { app: a } }, template: { metadata: { labels: { app: a } }, spec: { containers: [{ name: a, image: nginx }] } } }
`
  const gate = '{ spec: { template: { spec: { schedulingGates: [{ name: never }] } } } }'
  for (const [text, expected] of [
    [`${workload('DaemonSet')}steps: [{ wait: 1s }]`, ['step passed', 'eventually passed']],
    [`${workload('DaemonSet')}steps: [{ patch: daemonset/a, with: ${gate} }]`, ['step passed', 'eventually failed']],
    [`${workload('Deployment', 'replicas: 0, ')}steps: [{ wait: 1s }]`, ['step passed']],
    [`${workload('Deployment')}steps: [{ delete: deployment/a }]`, ['step passed']]
  ])
    t.strictSame(results(await runExperiment(text)), expected)
})

t.test('an experiment that injects a fault but checks nothing ends with an error', async t => {
  const { result, errors } = await runExperiment(
    `${smallCluster}steps: [{ fault: { action: kill, targets: [worker-1] } }]`
  )
  t.equal(result, 'error')
  t.match(errors[0], /^nothing was checked/)
})

t.test('if the application does not start, the error gives the reason for its pods', async t => {
  const spec = '{ nodeSelector: { disk: ssd }, containers: [{ name: db, image: redis }] }'
  const { result, errors } = await runExperiment(`${smallCluster}readyWithin: 5s
manifests:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: db }
    spec: { selector: { matchLabels: { app: db } }, template: { metadata: { labels: { app: db } }, spec: ${spec} } }
steps: [{ wait: 1s }]`)
  t.equal(result, 'error')
  t.match(errors[0], /not ready after 5\.0s: StatefulSet db: 0 of 1 ready\npod\/db-0: .*node affinity\/selector/)
})

t.test('hooks run in turn around the other objects, which may repeat a variable or precede their account', async t => {
  const env = ['a', 'b'].map(value => ({ name: 'LEVEL', value }))
  const spec = { containers: [{ name: 'c', image: 'app', env }] }
  const job = (name, hook, weight, annotations = {}) => ({
    ...{
      apiVersion: 'batch/v1',
      kind: 'Job',
      spec: { backoffLimit: 0, template: { metadata: { annotations }, spec: { ...spec, restartPolicy: 'Never' } } }
    },
    metadata: {
      name,
      annotations: {
        'helm.sh/hook': hook,
        'helm.sh/hook-weight': weight,
        'helm.sh/hook-delete-policy': 'hook-succeeded'
      }
    }
  })
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app' }, spec: { ...spec, serviceAccountName: 'own' } }
  const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'own' } }
  const manifests = [
    job('last', 'post-install', '0', { 'kabuki.dev/exit-code': '1' }),
    pod,
    account,
    job('second', 'pre-install', '10'),
    job('first', 'pre-install', '9')
  ]
  const changes = new Set()
  const record = ({ what, key, object }) => {
    if (what === 'object' && /^jobs\/|^pods\/default\/app/.test(key))
      changes.add(`${key.split('/')[2]}${object ? (object.status?.completionTime ? ' done' : '') : ' gone'}`)
  }
  const steps = [{ apply: job('twice', '', '') }, { apply: job('twice', '', '1') }]
  const report = await runExperiment(
    `${smallCluster}manifests: ${JSON.stringify(manifests)}\nsteps: ${JSON.stringify(steps)}`,
    { record }
  )
  t.equal(
    [...changes].join(', '),
    'first, first done, second, second done, second gone, first gone, app, last, last gone, twice'
  )
  t.strictSame([report.result, report.errors], ['passed', []])
  t.match(report.warnings.join(), /Job last: this hook failed/)
})
