// Runs applications with untested and broken parts in the simulator, and checks that each object is accounted for.

import t from 'tap'
import { testdir } from '../../../../support/testdir.js'
import { deployment, listOf, service } from './manifests.js'
import { simulate } from './simulate.js'

const idsOf = findings => findings.map(({ id }) => id).sort()
const statusesOf = ({ objects }) => Object.fromEntries(objects.map(({ object, status }) => [object, status]))
const web = [deployment('web', { replicas: 2 }), service('web')]
const serviceWith = (name, spec) => ({
  ...service('web'),
  metadata: { name },
  spec: { ...service('web').spec, ...spec }
})
const missingKey = { env: [{ name: 'KEY', valueFrom: { secretKeyRef: { name: 'login', key: 'word' } } }] }

function job(name, container = {}, annotations = {}) {
  const template = {
    spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'example/job', ...container }] }
  }
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name, annotations }, spec: { template } }
}

const cronJob = (name, container) => ({
  ...job(name),
  kind: 'CronJob',
  spec: { schedule: '0 3 1 1 *', jobTemplate: { spec: job(name, container).spec } }
})

t.test('each broken object is a finding, and the scenarios still run for the others', async t => {
  const ports = [
    { name: 'http', port: 80 },
    { name: 'grpc', port: 81, targetPort: 'grpc' }
  ]
  const text = listOf(
    ...web,
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData: { other: 'value' } },
    serviceWith('second-port', { ports }),
    serviceWith('misspelled', { selector: { app: 'wbe' } }),
    deployment('stuck', { container: missingKey }),
    service('stuck'),
    cronJob('nightly', missingKey),
    job('migrate', missingKey, { 'helm.sh/hook': 'post-install' })
  )
  const report = await simulate(testdir(t), text, ['pod-dies'])
  t.strictSame(idsOf(report.findings), [
    'cannot-start:cronjob/nightly',
    'cannot-start:deployment/stuck',
    'cannot-start:job/migrate',
    'dead-service:service/misspelled',
    'dead-service:service/second-port:81'
  ])
  t.strictSame(report.errors, [])
  t.match(report.scenarios, [{ name: 'pod-dies', result: 'passed' }])
  t.hasStrict(statusesOf(report), { 'deployment/web': 'exercised', 'service/stuck': 'untested' })
})

t.test('an untested part leaves no verdict until its id is accepted', async t => {
  const text = listOf(
    ...web,
    serviceWith('metrics', { ports: [{ name: 'metrics', port: 80 }] }),
    serviceWith('peers', { clusterIP: 'None', ports: [] }),
    serviceWith('udp', { ports: [{ port: 53, protocol: 'UDP' }] }),
    deployment('idle', { replicas: 0 }),
    deployment('manual', { kind: 'StatefulSet', updateStrategy: { type: 'OnDelete' } }),
    cronJob('nightly'),
    job('once'),
    { apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata: { name: 'front' }, spec: {} },
    { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster', metadata: { name: 'db' }, spec: { instances: 3 } },
    { apiVersion: 'monitoring.coreos.com/v1', kind: 'ServiceMonitor', metadata: { name: 'web' }, spec: {} }
  )
  const report = await simulate(testdir(t), text, ['rollout'])
  const untested = ['cluster/db', 'deployment/idle', 'httproute/front', 'service/udp', 'statefulset/manual']
  const acceptedIds = untested.map(object => `untested:${object}`)
  t.strictSame([report.result, idsOf(report.untested)], ['error', acceptedIds])
  t.match(report.errors, [/--write-accept/])
  t.hasStrict(statusesOf(report), {
    'service/metrics': 'exercised',
    'service/peers': 'exercised',
    'cronjob/nightly': 'exercised',
    'job/once': 'exercised',
    'servicemonitor/web': 'left-out'
  })
  const accepted = await simulate(testdir(t), text, ['rollout'], { acceptedIds })
  t.strictSame([accepted.result, idsOf(accepted.accepted)], ['passed', acceptedIds])
})

t.test('a custom workload runs as a Deployment, and gets no patch', async t => {
  const rollout = { ...deployment('shop'), apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' }
  const report = await simulate(testdir(t), listOf(rollout, service('shop')), ['pod-dies'])
  t.strictSame(idsOf(report.findings), ['one-replica:deployment/shop'])
  t.equal(report.patches, undefined)
  t.equal(statusesOf(report)['rollout/shop'], 'exercised')
  t.match(report.assumptions.join('\n'), /rollout\/shop ran as deployment\/shop/)
})

t.test('a drain loses the data of a database in an emptyDir, but not that of a cache', async t => {
  const store = (name, image, mountPath) =>
    deployment(name, {
      pod: { volumes: [{ name: 'v', emptyDir: {} }] },
      container: { image, volumeMounts: [{ name: 'v', mountPath }] }
    })
  const text = listOf(store('db', 'postgres:17', '/var/lib/postgresql/data'), store('carts', 'redis', '/data'))
  const report = await simulate(testdir(t), text, ['drain'], { triesPatches: false })
  t.strictSame(idsOf(report.findings), ['loses-data:deployment/db'])
  t.match(report.findings[0].title, /rests on a guess/)
  t.match(report.assumptions.join('\n'), /deployment\/carts is disposable/)
})

t.test(
  'a hook that has started counts after its deletion, and a lost node is skipped if nothing could notice it',
  async t => {
    const hook = job('check', {}, { 'helm.sh/hook': 'post-install', 'helm.sh/hook-delete-policy': 'hook-succeeded' })
    const text = listOf(deployment('agent', { kind: 'DaemonSet' }), hook)
    const report = await simulate(testdir(t), text, ['pod-dies', 'node-lost'])
    t.strictSame([report.errors, report.scenarios.map(({ name }) => name)], [[], ['pod-dies']])
    t.hasStrict(statusesOf(report), { 'job/check': 'exercised' })
  }
)

t.test('a Service is called during the faults, whatever its port is named', async t => {
  const text = listOf(deployment('web'), serviceWith('web', { ports: [{ name: 'metrics-api', port: 80 }] }))
  const report = await simulate(testdir(t), text, ['pod-dies'], { triesPatches: false })
  t.strictSame(idsOf(report.findings), ['one-replica:deployment/web'])
})

t.test(
  'a liveness command restarts a slow program only if it calls its own pod, and the finding names that guess',
  async t => {
    const probed = (name, ...command) =>
      deployment(name, { container: { livenessProbe: { exec: { command }, periodSeconds: 1, failureThreshold: 1 } } })
    const run = workload =>
      simulate(testdir(t), listOf(workload), ['pod-dies'], { triesPatches: false, listenAfterMs: 10_000 })
    const reading = await run(probed('reading', 'cat', '/etc/hostname'))
    t.equal(reading.result, 'passed')
    t.match(reading.assumptions.join('\n'), /probe commands of deployment\/reading did not run/)
    const calling = await run(probed('calling', 'curl', 'localhost'))
    t.match(calling.findings, [{ id: 'liveness-probe:deployment/calling', title: /rests on a guess/ }])
  }
)

t.test("another cluster's Services kubernetes and kube-dns neither stop the calls nor cost the verdict", async t => {
  const text = listOf(
    ...web,
    { ...deployment('coredns', { replicas: 2 }), metadata: { name: 'coredns', namespace: 'kube-system' } },
    { ...service('coredns'), metadata: { name: 'kube-dns', namespace: 'kube-system' } },
    serviceWith('kubernetes', { selector: undefined, ports: [{ name: 'https', port: 443, targetPort: 6443 }] })
  )
  const report = await simulate(testdir(t), text, ['pod-dies'], { triesPatches: false })
  t.equal(report.result, 'passed')
  t.strictSame(statusesOf(report), {
    'deployment/web': 'exercised',
    'service/web': 'exercised',
    'deployment/coredns.kube-system': 'exercised',
    'service/kube-dns.kube-system': 'left-out',
    'service/kubernetes': 'left-out'
  })
})
