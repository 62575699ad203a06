// Tests which cause a diagnosis gives to a failed call. Every excuse is also tried just outside of its period.

import t from 'tap'
import { diagnose, PodHistories } from '../../../../../lib/tools/chaos/diagnosis/index.js'

const service = (name, spec = {}) => ({
  metadata: { name, namespace: 'default' },
  spec: { selector: { app: name }, ...spec }
})
const [web, db] = [service('web'), service('db')]

/** `changes` has a second, a phase and optionally a restart count for each state, such as `10 unready, 12 ready 1`. */
function pod(name, node, changes = '', { container = {}, kind = 'ReplicaSet', isNew = false } = {}) {
  const app = name.split('-')[0]
  const labels = { app, name, 'pod-template-hash': 'h' }
  const ownerReferences = kind ? [{ kind, name: kind === 'ReplicaSet' ? `${app}-h` : app, controller: true }] : []
  const states = [...(isNew ? [] : ['-1 ready']), ...changes.split(', ').filter(Boolean)].map(change => {
    const [second, phase, restarts = 0] = change.split(' ')
    return { atMs: 1000 * Number(second), phase, restarts: Number(restarts), labels }
  })
  const metadata = { name, uid: name, namespace: 'default', labels, ownerReferences }
  return { pod: { metadata, spec: { nodeName: node, containers: [{ name: 'c', ...container }] } }, states }
}

const incident = (kind, from, until, ...targets) => ({ kind, atMs: 1000 * from, untilMs: 1000 * until, targets })
const call = (second, more = {}) => ({
  probe: 'web',
  service: web,
  atMs: 1000 * second,
  untilMs: 1000 * second,
  why: '502',
  node: 'c',
  ...more
})
const refused = { why: 'the connection failed (ECONNREFUSED)' }
const run = parts =>
  diagnose({ incidents: [], failedCalls: [], pods: [], services: [web, db], budgets: [], events: [], ...parts })

const nodeLoss = [incident('node', 10, 30, 'a')]
const lost = '16 unready, 33 ready 1'
const drain = [incident('drain', 10, 20, 'a')]
const rollout = [incident('change', 10, 10)]
const other = pod('web-2', 'b')
const budget = (name, app) => ({
  metadata: { name, namespace: 'default' },
  spec: { selector: { matchLabels: { app } } }
})
const killing = {
  reason: 'Killing',
  message: 'Container c failed liveness probe, will be restarted',
  involvedObject: { uid: 'web-1' }
}
const first = service('web', { selector: { name: 'web-1' } })
const withPort = service('web', { ports: [{ port: 80 }] })
const local = service('web', { internalTrafficPolicy: 'Local' })
const peers = service('web', { publishNotReadyAddresses: true })

const elected = service('db', { selector: undefined })

const overloads = [{ pod: 'default/web-2', atMs: 10_000, untilMs: 20_000, reason: 'it got 140 calls' }]
const addressed = (history, ip) => ({ ...history, pod: { ...history.pod, status: { podIPs: [{ ip }] } } })

const cases = {
  'an overloaded pod explains the calls that fail during its overload': [
    { overloads, pods: [other], failedCalls: [5, 15, 35].map(second => call(second)) },
    { 'overloaded-pod': 1, unexplained: 2 }
  ],
  'while a node is lost, a call is explained by the pod that it went to': [
    {
      incidents: nodeLoss,
      overloads,
      pods: [addressed(pod('web-1', 'a', lost), '10.0.1.1'), addressed(other, '10.0.2.1')],
      failedCalls: ['10.0.1.1', '10.0.2.1'].map(endpoint => call(12, { endpoint }))
    },
    { 'node-detection': 1, 'overloaded-pod': 1 }
  ],
  'an overload that made the last pod unready explains the calls until that pod is back': [
    {
      overloads,
      pods: [pod('web-2', 'b', '18 unready, 30 ready, 50 unready')],
      failedCalls: [25, 31, 55].map(second => call(second))
    },
    { 'overloaded-pod': 2, 'no-ready-pod': 1 }
  ],
  'a Service whose endpoints the application writes gets a minute to fail over': [
    {
      incidents: nodeLoss,
      services: [elected],
      failedCalls: [5, 25, 85, 95].map(second => call(second, { service: elected }))
    },
    { 'no-ready-pod': 2, failover: 2 }
  ],
  'an outage of the API excuses calls only while it lasts': [
    { incidents: [incident('api', 10, 30)], pods: [other], failedCalls: [call(20), call(40)] },
    { 'api-outage': 1, unexplained: 1 }
  ],
  'a liveness probe may restart a paused pod': [
    {
      incidents: [{ ...incident('pod', 10, 30, 'default/web-1'), isPause: true }],
      pods: [pod('web-1', 'a', lost), other],
      events: [killing]
    },
    {}
  ],
  'a lost node costs calls only until it is noticed': [
    {
      incidents: nodeLoss,
      pods: [pod('web-1', 'a', lost), other],
      failedCalls: [call(9), call(11), call(17), call(20)]
    },
    { unexplained: 2, 'node-detection': 2 }
  ],
  'only the clients of a node that returns are excused': [
    { incidents: nodeLoss, pods: [other], failedCalls: [call(31, { node: 'a' }), call(31), call(40, { node: 'a' })] },
    { 'client-node': 1, unexplained: 2 }
  ],
  'one replica is a mistake even if no call failed': [
    { incidents: [incident('pod', 10, 10, 'default/web-1')], pods: [pod('web-1', 'a')] },
    { 'one-replica': 0 }
  ],
  'replicas on one node explain the outage until they are ready again': [
    {
      incidents: nodeLoss,
      pods: [pod('web-1', 'a', lost), pod('web-2', 'a', lost)],
      failedCalls: [call(11), call(32)]
    },
    { 'one-node': 2 }
  ],
  'a Service that fails with its dependency shares that cause': [
    {
      incidents: nodeLoss,
      pods: [pod('db-1', 'a', lost), other],
      failedCalls: [call(25, { service: db }), call(25), call(50)]
    },
    { 'one-replica': 2, unexplained: 1 }
  ],
  'a budget that keeps a pod on its node is named, and another budget is not': [
    { incidents: drain, pods: [pod('web-1', 'a'), other], budgets: [budget('db', 'db'), budget('web', 'web')] },
    { 'budget-blocks-drain': 0 }
  ],
  'a budget that lets the drain finish is no mistake': [
    { incidents: drain, pods: [pod('web-1', 'a', '15 terminating'), other], budgets: [budget('web', 'web')] },
    {}
  ],
  'a pod without a controller is lost in a drain': [
    { incidents: drain, pods: [pod('web-1', 'a', '11 terminating', { kind: '' }), other] },
    { 'no-controller': 0 }
  ],
  'a rollout that stops the last pod too early is a mistake': [
    { incidents: rollout, pods: [pod('web-1', 'a', '11 terminating'), pod('web-3', 'b', '14 ready', { isNew: true })] },
    { 'rollout-stops-all': 0 }
  ],
  'the rollout of a StatefulSet needs a second replica': [
    { incidents: rollout, pods: [pod('web-1', 'a', '11 terminating', { kind: 'StatefulSet' })] },
    { 'one-replica': 0 }
  ],
  'a refused call is blamed on a new pod, unless an old one has just stopped': [
    {
      incidents: rollout,
      pods: [pod('web-1', 'a', '11 terminating'), pod('web-3', 'b', '10.9 ready', { isNew: true })],
      failedCalls: [call(11.1, refused), call(13, refused)]
    },
    { 'traffic-after-stopping': 1, 'traffic-before-listening': 1 }
  ],
  "a pod whose probe checks the Service's port is not blamed for a refused call": [
    {
      services: [withPort],
      pods: [pod('web-1', 'a', lost, { container: { readinessProbe: { httpGet: { port: 80 } } } })],
      failedCalls: [call(36, { ...refused, service: withPort })]
    },
    { unexplained: 1 }
  ],
  'replicas on several nodes of one zone are lost together': [
    { incidents: [incident('node', 10, 30, 'a', 'b')], pods: [pod('web-1', 'a', lost), pod('web-2', 'b', lost)] },
    { 'one-zone': 0 }
  ],
  "a Service that only uses its node's pod fails without that pod": [
    {
      services: [local],
      pods: [pod('web-1', 'c', '10 unready'), other],
      failedCalls: [call(5, { service: local }), call(11, { service: local })]
    },
    { unexplained: 1, 'no-local-pod': 1 }
  ],
  'a DNS outage does not excuse a liveness probe': [
    {
      incidents: [incident('dns', 10, 30)],
      pods: [pod('web-1', 'a', '20 unready, 22 ready 1')],
      events: [killing],
      failedCalls: [call(11), call(21)]
    },
    { 'liveness-probe': 1, 'dns-outage': 1 }
  ],
  'a DNS outage does not excuse a container that exits': [
    {
      incidents: [incident('dns', 10, 30)],
      pods: [pod('web-1', 'a', '20 unready, 22 ready 1')],
      failedCalls: [call(21)]
    },
    { 'container-exits': 1 }
  ],
  'a pod that stops explains the calls to other Services only for a moment': [
    {
      pods: [pod('db-1', 'a', '10 terminating'), other],
      failedCalls: [call(10.1), call(25), call(11, { service: db })]
    },
    { 'traffic-after-stopping': 2, unexplained: 1 }
  ],
  'a Service for one replica is no mistake while the others are starting': [
    {
      incidents: drain,
      services: [first],
      pods: [pod('web-1', 'a', '11 terminating'), pod('web-2', 'b', '5 unready')]
    },
    { 'single-pod-service': 0 }
  ],
  'a Service that selects one of several replicas is no mistake': [
    {
      incidents: nodeLoss,
      services: [first],
      pods: [pod('web-1', 'a', lost), other],
      failedCalls: [call(25, { service: first }), call(40, { service: first })]
    },
    { 'single-pod-service': 1, unexplained: 1 }
  ],
  'a full restart is excused only until the pods are ready': [
    {
      incidents: [incident('cluster', 10, 12, 'a')],
      pods: [pod('web-1', 'a', '14 unready, 20 ready 1')],
      failedCalls: [call(19), call(23)]
    },
    { 'cluster-restart': 1, unexplained: 1 }
  ],
  'a container that exits with another node is named': [
    { incidents: nodeLoss, pods: [pod('web-2', 'b', '20 unready, 25 ready 1')], failedCalls: [call(22)] },
    { 'container-exits': 1 }
  ],
  'pods that become unready with another node are named': [
    { incidents: nodeLoss, pods: [pod('web-2', 'b', '20 unready, 35 ready')], failedCalls: [call(22)] },
    { 'no-ready-pod': 1 }
  ],
  'publishNotReadyAddresses is excused only while a pod is not ready': [
    {
      incidents: nodeLoss,
      pods: [pod('web-1', 'a', lost), other],
      failedCalls: [call(25, { service: peers }), call(40, { service: peers })]
    },
    { 'unready-addresses': 1, unexplained: 1 }
  ]
}

for (const [title, [parts, expected]] of Object.entries(cases))
  t.test(title, async t =>
    t.strictSame(Object.fromEntries(run(parts).causes.map(({ id, failedCalls }) => [id, failedCalls])), expected)
  )

t.test('a simulated pod that stops at once is named, even if no call happened to fail', async t => {
  const idsOf = (container, more = {}) => {
    const stopping = pod('web-1', 'a', '10 terminating, 11 gone', { container })
    stopping.pod.spec.restartPolicy = 'Always'
    return run({
      isSimulated: true,
      incidents: drain,
      services: [withPort],
      pods: [stopping, other],
      ...more
    }).causes.map(({ id }) => id)
  }
  t.strictSame(idsOf({}), ['traffic-after-stopping'])
  t.strictSame(idsOf({ lifecycle: { preStop: { exec: { command: ['sleep', '2'] } } } }), [])
  t.strictSame(idsOf({}, { isSimulated: false }), [], 'a real program may finish its calls')
  t.strictSame(
    idsOf({}, { services: [service('web', { ...withPort.spec, clusterIP: 'None' })] }),
    [],
    'a headless Service has no rules'
  )
})

t.test('a drain of some workloads does not blame the budget of another', async t => {
  const idsOf = workloads => {
    const incidents = [{ ...drain[0], hasFailed: true, workloads }]
    return run({ incidents, pods: [pod('web-1', 'a'), other], budgets: [budget('web', 'web')] }).causes.map(
      ({ id }) => id
    )
  }
  t.strictSame([idsOf(['deployment/web']), idsOf(['deployment/db'])], [['budget-blocks-drain'], []])
})

t.test('the time to recover counts from the end of the fault to the last ready pod or failed call', async t => {
  const parts = { incidents: nodeLoss, pods: [pod('web-1', 'a', lost), other] }
  t.equal(run(parts).recoveryMs, 3_000)
  t.equal(run({ ...parts, failedCalls: [call(35)] }).recoveryMs, 5_000)
})

t.test("a pod's history has each change once, and ends when the pod is gone", async t => {
  const histories = new PodHistories()
  const pending = { metadata: { uid: 'a' } }
  const ready = { ...pending, status: { conditions: [{ type: 'Ready', status: 'True' }] } }
  for (const [atMs, pods] of [[pending], [pending], [ready], [], []].entries()) histories.record(atMs, pods)
  t.strictSame(
    histories.all[0].states.map(({ atMs, phase }) => `${atMs} ${phase}`),
    ['0 unready', '2 ready', '3 gone']
  )
})

t.test('a liveness probe that timed out at an overloaded pod gets advice about the load', async t => {
  const textOf = (output, more) => {
    const failure = { ...killing, reason: 'Unhealthy', message: `Liveness probe failed: ${output}` }
    return run({ pods: [pod('web-1', 'a', '21 unready, 22 ready 1')], events: [killing, failure], ...more }).causes[0]
      .text
  }
  const overloaded = { overloads: [{ ...overloads[0], pod: 'default/web-1' }] }
  t.match(textOf('context deadline exceeded', overloaded), 'because it got 140 calls. Add replicas')
  t.match(textOf('context deadline exceeded', {}), 'add a startup probe')
  t.match(textOf('HTTP probe failed with statuscode: 500', overloaded), 'add a startup probe')
})
