// Tests that a simulated run has a verdict only if its checks rest on evidence.

import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'

const containers = [{ name: 'main', image: 'nginx', readinessProbe: { tcpSocket: { port: 80 } } }]
const podOf = (name, spec = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name, tier: 'shop' } },
  spec: { containers, ...spec }
})
const serviceOf = name => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }] }
})
const labels = { app: 'idle' }
const idle = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'idle' },
  spec: { replicas: 0, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
}

function run(fields) {
  const document = { cluster: { nodes: 2, stores: 1, timing: 'quick' }, ...fields }
  return runInSimulator(
    readExperiment('x.yaml', JSON.stringify(document), () => ''),
    { seed: 1 }
  )
}

const marksOf = ({ checks }) => checks.map(({ result, excuse }) => excuse ?? result)

t.test('a word that nothing has in the whole run gives no verdict', async t => {
  const cases = [
    [{ get: 'nodes', condition: 'NotReady', count: 0 }, /no Node had the condition NotReady .*Ready/],
    [{ get: 'pods', selector: 'app=wbe', count: 0 }, /no Pod had the label app=wbe .*app=web/],
    [{ get: 'pods', selector: 'ap!=web', count: 1 }, /the label ap=web/],
    [{ get: 'pods', namespace: 'defualt', count: 0 }, /no Namespace had the name defualt .*default/],
    [{ get: 'pods', namespace: 'kube-public', condition: 'Ready=False', count: 0 }, /the namespace kube-public/],
    [{ get: 'pod/wbe', count: 0 }, /the name wbe .*web/],
    [{ get: 'pods', where: { 'spec.nodeName': 'wroker-1' }, count: 0 }, /wroker-1 as its spec.nodeName/],
    [{ get: 'pods', where: { 'status.reason': 'Evictd' }, count: 0 }, /the nearest is Evicted/],
    [{ get: 'pods', where: { 'metadata.labels.ap': null } }, /the field metadata.labels.ap/],
    [{ get: 'services', healthy: false, count: 0 }, /no Service had a condition that tells its health/],
    [{ parts: 'apiserver', where: { leads: true }, count: 0 }, /no apiserver had the field leads/]
  ]
  const steps = [...cases.map(([expect]) => ({ expect })), { delete: 'pods', selector: 'app=wbe' }]
  const report = await run({ manifests: [podOf('web')], steps })
  t.equal(report.result, 'error')
  t.strictSame(new Set(marksOf(report)), new Set(['undecided']))
  for (const [index, [, problem]] of cases.entries()) t.match(report.errors[index], problem)
})

t.test('a word of Kubernetes, of a template or of a past object is enough for a verdict', async t => {
  const waiting = 'status.containerStatuses[*].state.waiting.reason'
  const report = await run({
    manifests: [podOf('web', { nodeName: 'worker-1', terminationGracePeriodSeconds: 0 }), idle],
    always: [
      { get: 'pods', condition: 'DisruptionTarget', count: 0 },
      { get: 'pods', where: { [waiting]: 'CrashLoopBackOff' }, count: 0 },
      { get: 'pods', where: { 'spec.nodeName': 'worker-2' }, count: 0 },
      { get: 'pods', selector: 'app=idle', count: 0 },
      { get: 'pods', namespace: 'kube-public', count: 0 },
      { get: 'nodes', where: { 'spec.taints[*].key': 'node.kubernetes.io/unreachable' }, count: 0 }
    ],
    steps: [{ delete: 'pod/web' }, { wait: { get: 'pod/web', count: 0 } }]
  })
  t.strictSame([report.result, report.errors], ['passed', []])
})

t.test('a mistake in the file is not reported as a failure of the application', async t => {
  const outcome = async step => {
    const { result, errors, notes } = await run({ manifests: [podOf('web')], steps: [step] })
    return [result, ...errors, ...notes].join(': ')
  }
  t.match(await outcome({ expect: { get: 'pods', condition: 'Redy' } }), /^error: .*the condition Redy/)
  t.match(await outcome({ expect: { get: 'pods', where: { 'status.phase': 'running' } } }), /^error: .*"Running"/)
  t.match(await outcome({ patch: 'pod/web', with: { spec: { replicaz: 2 } } }), /^error: .*replicaz/)
  t.match(await outcome({ expect: { get: 'pod/wbe' } }), /^failed: .*the nearest is web/, 'an object can be missing')
})

t.test('the schema of a custom resource is checked, also if a step defines it', async t => {
  const spec = { type: 'object', properties: { size: { type: 'integer' } } }
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [{ name: 'v1', served: true, storage: true, schema }]
    }
  }
  const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'a' }, spec: { size: 1 } }
  const runWith = where =>
    run({ steps: [{ apply: [definition, widget] }, { expect: { get: 'widgets', where, count: 0 } }] })
  t.match((await runWith({ 'spec.sise': 1 })).errors[0], /Widget has no field spec.sise: the nearest is size/)
  t.equal((await runWith({ 'spec.size': 2 })).result, 'passed')
})

t.test('only the checks that a miss could have changed have no verdict', async t => {
  const fault = { action: 'partition', targets: ['pod/tier=shop'], for: '1s' }
  const unrelated = { ...podOf('other'), metadata: { name: 'other', labels: { app: 'other' } } }
  const manifests = [podOf('web', { hostNetwork: true }), podOf('db'), unrelated, serviceOf('web'), serviceOf('other')]
  const probes = ['service/web', 'service/other', 'api/read'].map(call => ({ call, answered: { atLeast: '99%' } }))
  const isReady = name => ({ expect: { get: `pod/${name}`, condition: 'Ready' } })
  const steps = [isReady('web'), { wait: '1s' }, { fault }, { wait: '2s' }, isReady('web'), isReady('other')]
  const report = await run({ manifests, probes, steps })
  t.equal(report.result, 'error')
  t.match(
    report.errors.join('\n'),
    /^x.yaml:1: steps\[2\]: the fault misses pods that have hostNetwork.*ignoreMisses[^\n]*$/
  )
  const ofSteps = ['passed', 'passed', 'passed', 'passed', 'undecided', 'passed']
  t.strictSame(marksOf(report), [...ofSteps, 'skipped', 'passed', 'passed'])
  const ignoring = await run({ manifests, probes, steps: steps.with(2, { fault, ignoreMisses: true }) })
  t.equal(ignoring.result, 'passed')
})

t.test('a fault that does nothing gives no verdict, even on a check that fails', async t => {
  const fault = { action: 'duplicate', targets: ['store:leader'], share: '100%', for: '1s' }
  for (const count of [0, 1]) {
    const { result, errors } = await run({
      steps: [{ fault }, { expect: { parts: 'store', where: { leads: true }, count } }]
    })
    t.match(`${result}: ${errors}`, /^error: .*TCP, which hides this fault/)
  }
})

t.test('a fault that waits for a container to start gives a verdict only if one does', async t => {
  const runWith = (target, ...steps) =>
    run({
      manifests: [podOf('web'), idle],
      steps: [
        { fault: { action: 'fail-pull', targets: [target] } },
        ...steps,
        { wait: '3s' },
        { expect: { get: 'pod/web' } }
      ]
    })
  const scaleUp = { patch: 'deployment/idle', with: { spec: { replicas: 1 } } }
  t.match((await runWith('pod/web')).errors[0], /no container of its pods started/)
  t.match((await runWith('pod/app=idel', scaleUp)).errors[0], /no container of its pods started/)
  t.equal((await runWith('pod/app=idle', scaleUp)).result, 'passed')
})

t.test('a run that only measures has no verdict', async t => {
  const steps = [{ fault: { action: 'kill', targets: ['scheduler'] } }, { count: { get: 'nodes' }, measure: 'nodes' }]
  t.hasStrict(await run({ probes: [{ call: 'api/read' }], steps }), { result: 'error', isUnchecked: true })
})

t.test('a bound on the latency of the API has a verdict, which is finer than a tick', async t => {
  const withBound = atMost => ({
    probes: [{ call: 'api/read', latency: { p90: { atMost } } }],
    steps: [{ wait: '2s' }]
  })
  t.equal((await run(withBound('8ms'))).result, 'passed')
  const flood = { fault: { action: 'flood', targets: ['apiserver'], request: 'list namespaces', rate: 300 } }
  const cluster = { nodes: 0, stores: 1, cpus: 0.2 }
  t.equal((await run({ ...withBound('8ms'), cluster, steps: [flood, { wait: '2s' }] })).result, 'failed')
})
