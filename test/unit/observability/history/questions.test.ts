// Tests the forms of a question: the targets of `kabuki chaos`, an earlier time, and all changes.

import t from 'tap'
import { parseMoment } from '../../../../lib/observability/history/why/earlier-moment.js'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

const flat = ({ text }) => text.replace(/\s+/g, ' ')

function startWeb() {
  const cluster = new ExplainedCluster({ nodes: 2, stores: 1, zones: ['a', 'b'] })
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const spec = { replicas: 2, selector: { matchLabels: labels }, template }
  cluster.request('POST', '/apis/apps/v1/namespaces/default/deployments', { metadata: { name: 'web' }, spec })
  cluster.wait(3)
  return cluster
}

t.test('a time is a time of day, a timestamp or a duration', async t => {
  const nowMs = Date.parse('2025-01-31T00:10:00Z')
  const cases = [
    ['00:05:07', '2025-01-31T00:05:07.999Z'],
    ['0:05', '2025-01-31T00:05:00.999Z'],
    ['23:59:00Z', '2025-01-30T23:59:00.999Z'],
    ['2025-01-31 00:05:07', '2025-01-31T00:05:07.999Z'],
    ['2025-01-31t01:05:07.250+01:00', '2025-01-31T00:05:07.250Z'],
    ['90s', '2025-01-31T00:08:30.000Z'],
    ['-5m', '2025-01-31T00:05:00.000Z'],
    ['5m ago', '2025-01-31T00:05:00.000Z']
  ]
  for (const [text, expected] of cases) t.equal(new Date(parseMoment(text, nowMs)).toISOString(), expected, text)
  for (const text of ['', 'noon', '25:00', '5', '2025-13-01T00:00:00Z'])
    t.equal(parseMoment(text, nowMs), undefined, text)
})

t.test('each target of a fault can be asked about', async t => {
  const cluster = startWeb()
  t.equal(
    flat(cluster.why('apiserver')),
    'No recorded fault has killed or paused control-0/apiserver. control-0/apiserver is running.'
  )
  t.match(flat(cluster.why('cronjob-controller')), 'cronjob-controller has started: either its name is wrong, or')
  t.match(cluster.why('apiserver', 'default', { at: '1s' }).note, 'counts as running unless a fault')
  cluster.inject('slow', 'worker-1', { delayMs: 1, id: 'slow' })
  t.match(flat(cluster.why('worker-1')), /these faults are active on it: \S+ You slowed/)
  t.notMatch(flat(cluster.why('worker-2')), 'slowed')
  cluster.inject('heal', 'slow')
  const faults = [
    ['pause', 'pod/app=web', ['pod/app=web', 'pod/web-*', 'pod/default/web-*']],
    ['kill', 'worker-2/kube-proxy', ['worker-2/kube-proxy', 'kube-proxy', '*/kube-proxy', 'worker-2']],
    ['kill', 'zone/a', ['zone/a', 'worker-1', 'node/worker-1', 'worker-1,worker-2', 'worker-1/kubelet']],
    ['pause', 'deployment-controller', ['deployment-controller', 'deployment/web']],
    ['kill', 'scheduler:leader', ['scheduler:leader', 'scheduler', 'control-0/scheduler']],
    ['kill', 'apiserver', ['apiserver', 'kube-apiserver', 'control-0']]
  ] as const
  for (const [action, target, questions] of faults) {
    const { id } = cluster.inject(action, target, { forMs: 600_000 })
    for (const question of questions) {
      const { steps, waiting } = cluster.why(question)
      const named = [...steps, ...waiting.flatMap(wait => wait.steps)].map(({ fault }) => fault)
      t.ok(named.includes(id), `${question} names the ${action} of ${target}`)
    }
  }
  t.throws(() => cluster.why('worker-9'), /is neither KIND\/NAME/)
  t.throws(() => cluster.why('pod/app=other'), /nothing matches pod\/app=other/)
})

t.test('a question can be about an earlier time, or about all changes', async t => {
  const cluster = startWeb()
  cluster.inject('kill', 'worker-1', { forMs: 70_000 })
  cluster.wait(80)
  t.match(
    flat(cluster.why('node/worker-1')),
    /You killed worker-1\. This fault ended at 00:01:1\d\..* marked worker-1 ready/
  )
  const earlier = flat(cluster.why('node/worker-1', 'default', { at: '00:01:05' }))
  t.match(
    earlier,
    /^\S+ You killed worker-1\. \S+ node-lifecycle-controller marked worker-1 unreachable.* kubelet is down\./
  )
  const { steps } = cluster.why('node/worker-1', 'default', { all: true })
  t.match(
    steps.map(({ text }) => text).join(' '),
    /created worker-1.* unreachable.* tainted.* marked worker-1 ready.* removed the taint/
  )
  t.throws(() => cluster.why('node/worker-1', 'default', { at: '1h' }), /1h is outside the record, which runs from/)
  t.throws(() => cluster.why('node/worker-1', 'default', { at: 'noon' }), /"noon" is not a time/)
})

t.test('a DaemonSet says that it lost a pod because of a change of the node', async t => {
  const cluster = startWeb()
  const labels = { app: 'agent' }
  const podSpec = {
    nodeSelector: { 'topology.kubernetes.io/zone': 'a' },
    containers: [{ name: 'agent', image: 'nginx' }]
  }
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } }
  cluster.request('POST', '/apis/apps/v1/namespaces/default/daemonsets', { metadata: { name: 'agent' }, spec })
  cluster.wait(3)
  cluster.request('PATCH', '/api/v1/nodes/worker-1', { metadata: { labels: { 'topology.kubernetes.io/zone': 'c' } } })
  cluster.wait(3)
  t.match(flat(cluster.why('ds/agent')), /You changed the labels of worker-1.* no longer selected worker-1/)
})

t.test('a pod that fits only on a cordoned node names the cordon', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.request('PATCH', '/api/v1/nodes/worker-1', { spec: { unschedulable: true } })
  cluster.createPod('web')
  cluster.wait(2)
  t.match(flat(cluster.why('pod/web')), 'You cordoned worker-1.')
})

t.test('a Job names why each of its pods failed, and not their later deletion', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  // The controller can name only the pods that still exist.
  const finalizers = ['example.com/hold']
  const metadata = { labels: { app: 'job' }, annotations: { 'kabuki.dev/run-seconds': 'never' }, finalizers }
  const podSpec = {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', image: 'busybox', command: ['sleep', 'inf'] }]
  }
  const spec = { backoffLimit: 1, template: { metadata, spec: podSpec } }
  cluster.request('POST', '/apis/batch/v1/namespaces/default/jobs', { metadata: { name: 'job' }, spec })
  cluster.wait(3)
  const { id } = cluster.inject('kill', 'pod/app=job')
  cluster.wait(20)
  cluster.request('DELETE', `${inDefault}/pods`)
  cluster.wait(5)
  t.strictSame(cluster.why('job/job').faults, [id])
})

t.test('a workload says why it last lost a pod, until its spec changes', async t => {
  const cluster = startWeb()
  const { name } = cluster.get(`${inDefault}/pods`).items[0].metadata
  cluster.request('DELETE', `${inDefault}/pods/${name}`)
  cluster.wait(5)
  t.match(flat(cluster.why('deployment/web')), `You deleted pod ${name}.`)
  cluster.request('PATCH', '/apis/apps/v1/namespaces/default/deployments/web', { spec: { replicas: 1 } })
  cluster.wait(5)
  t.notMatch(flat(cluster.why('deployment/web')), 'deleted pod')
})
