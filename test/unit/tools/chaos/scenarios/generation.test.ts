// Tests how manifests become the experiments of the standard scenarios, and how their reports are combined.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { readDocuments } from '../../../../../lib/kubernetes/yaml/index.js'
import {
  judgeExperiment,
  readExperiment,
  readWorkloadFile,
  rejectedReport
} from '../../../../../lib/tools/chaos/experiment/index.js'
import { groupCreatedPods } from '../../../../../lib/tools/chaos/scenarios/created-workloads.js'
import {
  formatScenarioFile,
  prepareManifests,
  runsOf,
  scenarioResultOf,
  scenarios,
  scenariosReportOf,
  setUp,
  untestedWarnings
} from '../../../../../lib/tools/chaos/scenarios/index.js'

const settings = { runtime: 'stand-in', host: 'threads', seed: 1, probes: [], hasPlaceholders: true }
const textOf = name => readFileSync(`examples/mistakes/${name}.yaml`, 'utf8')
const objectsOf = name =>
  readDocuments(textOf(name)).map(object => ({ ...object, metadata: { ...object.metadata, namespace: 'shop' } }))

function applicationOf(name) {
  const ofKind = kind => objectsOf(name).filter(object => object.kind === kind)
  const manifests = objectsOf(name).map(object => ({ object, file: name }))
  return {
    manifests,
    workloads: ofKind('Deployment'),
    services: ofKind('Service'),
    primaryServices: [],
    budgets: [],
    probes: [{ call: 'service/web' }],
    startupMs: 0,
    placement: new Map([['deployment/web.shop', ['worker-1']]])
  }
}

function experimentsOf(name, more = {}, found = {}) {
  const application = { ...applicationOf(name), ...found }
  const setup = setUp(application.manifests, { ...settings, ...more })
  const runs = scenarios.flatMap(scenario => runsOf(scenario, application, setup))
  const texts = runs.map(run => [run.name, formatScenarioFile(run, application, setup)])
  return Object.fromEntries(
    texts.filter(([, text]) => text).map(([file, text]) => [file, readExperiment(file, text, () => textOf(name))])
  )
}

t.test('every scenario is a valid experiment, and a workload reaches each unchanged', async t => {
  t.equal(Object.keys(experimentsOf('one-replica')).length, 10)
  const workload = { image: 'x', check: 'set', write: 'put "$VALUE" # a: {b}\nsync', read: 'no' }
  const experiments = Object.values(experimentsOf('one-replica', { workload }))
  t.equal(experiments.length, 12)
  for (const experiment of experiments) t.hasStrict(experiment, { diagnose: true, workload })
  t.strictSame(readWorkloadFile('w', JSON.stringify({ workload, steps: [] })), workload)
  t.throws(() => readWorkloadFile('w', JSON.stringify({ ...workload, wirte: 1 })), /w:1: wirte/)
})

const withWorkload = { workload: { image: 'x', check: 'set', client: 'x' } }

t.test('a fault waits for a failover, unless --for sets its length or there is only one pod', async t => {
  const waiting = (...args) =>
    Object.entries(experimentsOf(...args)).flatMap(([name, { steps }]) =>
      steps.some(({ verb }) => verb === 'awaitFailover') ? name : []
    )
  t.strictSame(waiting('one-node', withWorkload), [
    'node-dies',
    'partition',
    'split-brain',
    'replica-lag',
    'pod-pauses'
  ])
  t.strictSame(
    [
      waiting('one-node'),
      waiting('one-node', { ...withWorkload, faultMs: 1_000 }),
      waiting('one-replica', withWorkload)
    ].flat(),
    []
  )
})

t.test('after a fault that containers survive, readiness counts only once their probes could have failed', async t => {
  const { workloads } = applicationOf('one-node')
  workloads[0].spec.template.spec.containers[0].readinessProbe = { periodSeconds: 5, failureThreshold: 3 }
  const waiting = more =>
    Object.entries(experimentsOf('one-node', more, { workloads })).flatMap(([name, { steps }]) =>
      steps.some(({ forMs }, index) => forMs === 18_000 && steps[index + 1].verb === 'wait') ? name : []
    )
  t.strictSame(waiting(withWorkload), ['partition', 'split-brain', 'replica-lag', 'pod-pauses'])
  t.strictSame(waiting({}), [])
})

t.test('the primary is the pod behind its Service, or else each pod in turn', async t => {
  const paused = found =>
    experimentsOf('one-replica-fixed', withWorkload, found)['pod-pauses'].steps.flatMap(({ targetCommands = [] }) =>
      targetCommands.map(({ selection }) => `${selection.resource} ${selection.index}`)
    )
  t.strictSame(
    [paused({}), paused({ primaryServices: applicationOf('one-node').services })],
    [['pods 0', 'pods 1'], ['services 0']]
  )
})

t.test("an operator's pods are awaited and killed by the labels that they share, but not rolled out", async t => {
  const pod = (kind, role) => ({
    metadata: {
      name: role,
      namespace: 'shop',
      labels: { app: 'db', role, hash: '1' },
      ownerReferences: [{ kind, name: 'db', controller: true }]
    },
    spec: { containers: [] }
  })
  const pods = [pod('Cluster', 'primary'), pod('Cluster', 'replica'), pod('Job', 'init'), pod('StatefulSet', 'known')]
  const {
    rollout,
    'pod-dies': { ready, steps }
  } = experimentsOf('one-node', {}, { workloads: groupCreatedPods(pods, new Set(['statefulset/db.shop'])) })
  t.strictSame([rollout, steps[1].steps.map(({ fault }) => fault.targets)], [undefined, [['pod/shop/app=db']]])
  t.match(ready, [{ name: /at least 2/ }])
})

t.test('a rollout gets no spare node', async t => {
  t.equal(experimentsOf('one-node-fixed').rollout.cluster.nodes, 3)
  t.equal(experimentsOf('one-node-fixed', { nodes: 2 }).rollout.cluster.nodes, 2)
})

t.test("the simulator keeps Kubernetes' timings, and runs each scenario once", async t => {
  const experiments = experimentsOf('one-replica-fixed', { host: 'simulator' })
  t.strictSame([experiments['node-dies'].cluster.nodeGraceMs, experiments['zone-dies'].cluster.nodes], [undefined, 6])
  t.notMatch(Object.keys(experiments).join(), /-2/)
})

t.test("a long outage gets fewer calls, except from the user's own probe", async t => {
  const everyMs = probes => experimentsOf('one-replica', { host: 'simulator', probes })['node-dies'].probes[0].everyMs
  t.strictSame([everyMs([]), everyMs([{ fields: { call: 'service/web' } }])], [1_000, 100])
})

t.test('DNS stays down until the liveness probe could fail, or the report says that it did not', async t => {
  t.equal(experimentsOf('liveness-probe')['dns-down'].steps[1].fault.forMs, 17_000)
  const warnings = untestedWarnings(
    applicationOf('liveness-probe'),
    { ...settings, faultMs: 5_000 },
    { selected: scenarios, applied: scenarios },
    () => true
  ).join('\n')
  t.match(warnings, /Add --for 17s/)
  t.match(warnings, /only simulated: nginx/)
})

t.test('the report names each scenario that did not run, and each workload that a scenario left alone', async t => {
  const application = applicationOf('one-node')
  const [web] = application.workloads
  const warningsOf = (workloads, skipped = []) => {
    const applied = scenarios.filter(({ name }) => !skipped.includes(name))
    return untestedWarnings({ ...application, workloads }, settings, { selected: scenarios, applied }, () => true).join(
      '\n'
    )
  }
  const variant = (kind, spec = {}) => ({ ...web, kind, spec: { ...web.spec, ...spec } })
  const onDelete = variant('StatefulSet', { updateStrategy: { type: 'OnDelete' } })
  for (const [workload, skipped, expected] of [
    [onDelete, [], /statefulset\/web.shop took no part in the rollout .*OnDelete/],
    [onDelete, ['rollout'], /statefulset\/web.shop took no part in the rollout .*OnDelete/],
    [variant('StatefulSet', { updateStrategy: { rollingUpdate: { partition: 1 } } }), [], /rollout .*partition/],
    [variant('Deployment', { paused: true }), ['rollout'], /rollout .*paused/],
    [{ ...web, isCreated: true }, [], /rollout .*an operator/],
    [variant('ReplicaSet'), [], /rollout .*a ReplicaSet has no rollouts/],
    [variant('DaemonSet'), [], /daemonset\/web.shop took no part in the drain .*\n.*in the upgrade/],
    [variant('Pod'), ['replace-all'], /pod\/web.shop took no part in the replace-all/],
    [web, [], /deployment\/web.shop took no part in the reapply/],
    [
      web,
      ['pod-pauses', 'api-down', 'reapply'],
      /pod-pauses, api-down did not run.*--workload.*\nreapply did not run.*autoscaler/
    ]
  ])
    t.match(warningsOf([workload], skipped), expected)
  t.notMatch(warningsOf([web]), /did not run|rollout|drain/)
  const many = Array.from({ length: 30 }, (_, index) => ({ ...onDelete, metadata: { name: `db-${index}` } }))
  t.match(warningsOf(many), /statefulset\/db-29 took no part in the rollout/)
})

const prepare = (objects, namespace) =>
  prepareManifests(
    objects.map(object => ({ object, file: 'f' })),
    () => true,
    namespace
  ).map(({ object }) => object)

t.test("a chart's output is installed as Helm would install it", async t => {
  const [deployment, service] = objectsOf('one-replica')
  const hook = name => ({
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, namespace: null, annotations: { 'helm.sh/hook': name } }
  })
  const scaleTargetRef = { kind: 'Deployment', name: 'web' }
  const autoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: deployment.metadata,
    spec: { minReplicas: 3, scaleTargetRef }
  }
  const prepared = prepare([deployment, hook('test'), hook('pre-delete'), hook('post-install'), service, autoscaler])
  t.strictSame(
    prepared.map(({ kind, metadata }) => `${kind} ${metadata.name}`),
    ['Namespace shop', 'Deployment web', 'Job post-install', 'Service web', 'HorizontalPodAutoscaler web']
  )
  t.hasStrict(prepared[1].spec, {
    replicas: 3,
    template: { spec: { containers: [{ ports: [{ containerPort: 80 }] }] } }
  })
})

t.test('an export loses what belongs to its old cluster, and --namespace fills in the namespace', async t => {
  const [deployment] = readDocuments(textOf('one-replica'))
  const ownerReferences = [{ kind: 'Deployment', name: 'web', controller: true }]
  const owned = { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'web-1', ownerReferences } }
  const metadata = { name: 'data', namespace: 'default', annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } }
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: { volumeName: 'old' } }
  const [namespace, web, ...rest] = prepare([{ ...deployment, status: { replicas: 9 } }, owned, claim], 'store')
  t.strictSame([namespace.metadata.name, web.metadata.namespace, web.status], ['store', 'store', undefined])
  t.strictSame(rest, [{ ...claim, metadata: { ...metadata, annotations: {} }, spec: {} }])
})

const judging = { acceptedIds: [], replay: 'again' }
const undecided = rejectedReport({ file: 'x', host: 'threads', seed: 1 }, 'no cluster')
const failed = (id, text) => ({
  ...{ ...undecided, result: 'failed', errors: [], checks: [{ group: 'diagnosis', result: 'failed' }] },
  diagnosis: { causes: [{ id, text, subject: 'web', isAvoidable: true, failedCalls: 2 }] }
})

t.test('a scenario without a verdict prevents a pass, and a cause is listed once', async t => {
  const combine = (...reports) =>
    scenariosReportOf(
      {
        scenarios: reports.map((report, index) => scenarioResultOf(`s${index}`, judgeExperiment(report, judging))),
        startupCauses: [],
        warnings: [],
        errors: []
      },
      judging
    )
  t.hasStrict(combine({ ...undecided, result: 'passed', errors: [] }, undecided), {
    result: 'error',
    errors: ['s1: no cluster']
  })
  t.hasStrict(combine(failed('one-node', ''), undecided, failed('one-node', '')), {
    result: 'failed',
    causes: [{ failedCalls: 4, scenarios: ['s0', 's2'] }]
  })
})

t.test('load that ended long before the run does not excuse a stuck workload', async t => {
  const resultOf = (id, isCalmAtEnd) =>
    judgeExperiment(failed(id, ''), { ...judging, disturbance: 'it was busy', isCalmAtEnd }).result
  t.strictSame(
    [resultOf('never-recovers', true), resultOf('never-recovers', false), resultOf('unexplained', true)],
    ['failed', 'error', 'error']
  )
})
