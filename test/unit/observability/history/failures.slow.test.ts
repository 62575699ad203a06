// Asks why in simulated clusters whose nodes, containers and leaders fail.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

const sentencesOf = ({ steps, waiting }) =>
  [...steps, ...waiting].map(({ text, gap }) => (gap === undefined ? text : `${text} (${gap})`))
const waitsOf = ({ waiting }) => waiting.map(({ text }) => text).join(' ')
const container = fields => ({ containers: [{ name: 'main', image: 'nginx', ...fields }] })

t.test('an eviction leads back to the kill, and waits for the dead kubelet', async t => {
  const cluster = new ExplainedCluster({ nodes: 2, stores: 1 })
  cluster.runPod('web', { nodeName: 'worker-1' })
  cluster.runPod('forever', { nodeName: 'worker-1', tolerations: [{ operator: 'Exists' }] })
  cluster.inject('kill', 'worker-2/kubelet')
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.advanceClock(70)
  t.match(waitsOf(cluster.why('pod/web')), /taint-eviction-controller evicts the pod at 00:05:5\d, when its toleration/)
  cluster.advanceClock(300)
  t.strictSame(sentencesOf(cluster.why('pod/web')), [
    'You killed worker-1.',
    'node-lifecycle-controller marked worker-1 unreachable, because its Lease was 50 s old.',
    'node-lifecycle-controller tainted worker-1 with node.kubernetes.io/unreachable:NoExecute.',
    'taint-eviction-controller deleted the pod, because its toleration of 300 s had expired.',
    "The pod stays Terminating until worker-1's kubelet confirms.",
    "worker-1's kubelet is down."
  ])
  t.match(
    waitsOf(cluster.why('pod/forever')),
    'does not evict the pod, because it tolerates node.kubernetes.io/unreachable without a time limit'
  )
  cluster.inject('resume', 'worker-1')
  cluster.wait(15)
  const removed = sentencesOf(cluster.why('pod/web'))
  t.strictSame(
    [removed[0], removed.at(-1)],
    ['You killed worker-1.', "worker-1's kubelet removed the pod, because its containers had stopped."]
  )
  t.notMatch(waitsOf(cluster.why('pod/forever')), /evict/)
})

t.test('a node that has recovered is explained with its failure, also after its taint is gone', async t => {
  const cluster = new ExplainedCluster({ nodes: 2, stores: 1 })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.wait(70)
  cluster.inject('resume', 'worker-1')
  cluster.wait(20)
  t.match(sentencesOf(cluster.why('node/worker-1')).join(' '), /^You killed worker-1\..* unreachable.* ready/)
})

t.test('a pod is not evicted while three of five nodes are dead', async t => {
  const cluster = new ExplainedCluster({ nodes: 5, stores: 1 })
  cluster.runPod('web', { nodeName: 'worker-3' })
  for (const node of ['worker-1', 'worker-2', 'worker-3']) cluster.inject('kill', node, { stayDown: true })
  cluster.advanceClock(120)
  const answer = cluster.why('pod/web')
  t.strictSame(answer.faults, ['kill-3'])
  t.match(waitsOf(answer), 'evicts no pods from worker-3, because 3 of 5 nodes in its zone are not ready')
  t.match(answer.text, /\n {2}\S+ {2}You killed worker-1\./)
})

t.test('a Pending pod leads to the fault that tainted its only node', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.advanceClock(60)
  cluster.createPod('web')
  cluster.wait(2)
  t.match(cluster.why('pod/web').waiting, [
    { text: /It does not tolerate node.kubernetes.io\/unreachable\.$/, steps: [{ fault: 'kill-1' }] }
  ])
})

t.test('the kubelet says why it restarts a container, and why a pod is not ready', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.runPod('probed', container({ livenessProbe: { exec: { command: ['true'] }, periodSeconds: 1 } }))
  cluster.createPod('unpulled', container({ image: 'NGINX' }))
  cluster.createPod('misnamed', container({ readinessProbe: { httpGet: { port: 'web' } } }))
  cluster.createPod('unmounted', { volumes: [{ name: 'settings', configMap: { name: 'absent' } }] })
  cluster.inject('fail-probe', 'pod/probed', { probe: 'liveness', forMs: 4_000 })
  cluster.wait(20)
  t.match(sentencesOf(cluster.why('pod/probed')), [
    'You made pod/default/probed fail its liveness probe.',
    "worker-1's kubelet killed the container main of the pod, because its liveness probe had failed 3 times."
  ])
  t.strictSame(cluster.why('pod/probed').waiting, [])
  t.match(waitsOf(cluster.why('pod/unpulled')), /cannot start the container main of the pod \(InvalidImageName\)/)
  t.match(
    waitsOf(cluster.why('pod/misnamed')),
    /waits for the readiness probe .* which fails: the container has no port named web/
  )
  t.match(waitsOf(cluster.why('pod/unmounted')), /its volume settings cannot be mounted: configmap "absent" not found/)
})

t.test('a component that is paused, dead or behind on its watch is the answer', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.inject('api', 'control-0/scheduler', { resource: 'pods', watch: 'hold', id: 'held' })
  cluster.createPod('web')
  cluster.wait(3)
  const { waiting } = cluster.why('pod/web')
  t.match(waiting.at(-1), {
    text: /^control-0\/scheduler has not seen the last change of web yet/,
    steps: [{ fault: 'held' }]
  })
  cluster.inject('pause', 'control-0/scheduler')
  t.equal(
    waitsOf(cluster.why('pod/web')),
    'The pod stays Pending until the scheduler assigns it to a node. control-0/scheduler is paused.'
  )
  cluster.inject('kill', 'control-0/scheduler', { stayDown: true })
  t.match(waitsOf(cluster.why('pod/web')), 'control-0/scheduler is down.')
})

t.test('the history has the author of a write to a Secret, and none of its values', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  const finalizers = ['example.com/keep']
  cluster.request('POST', `${inDefault}/secrets`, {
    metadata: { name: 'key', finalizers },
    stringData: { password: 'hunter2' }
  })
  cluster.request('PATCH', `${inDefault}/secrets/key`, { stringData: { password: 'hunter3' } })
  t.strictSame(sentencesOf(cluster.why('secret/key')), ['You changed the Secret.'])
  cluster.request('DELETE', `${inDefault}/secrets/key`)
  t.match(
    waitsOf(cluster.why('secret/key')),
    /until its finalizer example.com\/keep is removed. No built-in controller does that/
  )
  t.notMatch(JSON.stringify(cluster.records), /hunter|aHVudGVy/)
})

const leaderFaults = [
  [
    'kill',
    'store',
    { stayDown: true },
    /^You killed (\S+)\. \S+ became the leader for term 2, because it had not heard from \1 for an election timeout\.$/
  ],
  [
    'pause',
    'store',
    {},
    /^You paused (\S+)\. \S+ became the leader for term 2, because it had not heard from \1 for an election timeout\.$/
  ],
  [
    'stop',
    'store',
    {},
    /^You stopped (\S+)\. \1 began to hand the leadership over to (\S+), because it was stopping\. \2 became the leader.* \1 had asked it to take over/
  ],
  ['kill', 'scheduler', {}, /^You killed \S+ \S+ took Lease kube-scheduler, because .* had not renewed it for 15 s\.$/],
  [
    'stop',
    'scheduler',
    {},
    /^You stopped (\S+)\. \1 released Lease kube-scheduler, because it was stopping\. \S+ took Lease kube-scheduler/
  ],
  [
    'api',
    'scheduler',
    { fail: 500 },
    /^You made .* gave up Lease kube-scheduler and exited, because it had not been able to renew it for 10 s \(.+\)\. \S+ took/
  ]
]

for (const [action, component, options, expected] of leaderFaults)
  t.test(`a change of the ${component}'s leader leads back to the ${action} fault`, async t => {
    const cluster = new ExplainedCluster({ nodes: 1, stores: component === 'store' ? 3 : 1, schedulers: 2 })
    cluster.inject(action, `${component}:leader`, options)
    cluster.wait(component === 'store' ? 3 : 25)
    t.match(sentencesOf(cluster.why(component)).join(' '), expected)
  })

t.test('a leader that a higher term deposed does not say that it had lost its majority', async t => {
  const elections = [1, 2, 3, 4, 5, 6].map(seed => {
    const cluster = new ExplainedCluster({ nodes: 0, stores: 3, preVote: false }, seed)
    cluster.inject('partition', 'store:leader,store:follower', { forMs: 4_000 })
    cluster.wait(10)
    return cluster.why('store').text.replace(/\s+/g, ' ')
  })
  t.match(elections.join(' '), /became the leader for term \d+, because it had stepped down for a higher term/)
  t.notMatch(elections.join(' '), /had a majority again/)
})

t.test('a member that times out without a pre-vote does not say that its leader had stopped leading', async t => {
  const cluster = new ExplainedCluster({ nodes: 0, stores: 3, preVote: false })
  cluster.inject('pause', 'store:leader')
  cluster.wait(3)
  t.match(sentencesOf(cluster.why('store')).join(' '), /became the leader for term \d+, because it had not heard from/)
})

t.test('a store without a quorum says which faults keep it from having a leader', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 3 })
  for (const machine of ['control-1', 'control-2']) cluster.inject('kill', machine, { stayDown: true })
  cluster.wait(3)
  const answer = cluster.why('store')
  t.strictSame(answer.faults, ['kill-1', 'kill-2'])
  t.match(
    answer.text.replace(/\s+/g, ' '),
    /stepped down, because it had not heard from a majority.* only from 1 of 3 voters.* No store is the leader at the moment/
  )
})

t.test('a rebooted kubelet’s list counts as stale only if it has a pod that had been removed', async t => {
  const cluster = new ExplainedCluster({ nodes: 2, stores: 1 })
  const reboot = () => {
    cluster.inject('kill', 'worker-1', { power: true })
    cluster.wait(5)
  }
  cluster.runPod('web', { nodeName: 'worker-1' })
  reboot()
  t.match(sentencesOf(cluster.why('pod/web')).join(' '), 'found the container main of the pod gone')
  t.notMatch(sentencesOf(cluster.why('pod/web')).join(' '), 'stale')
  const asOf = Number(cluster.get(`${inDefault}/pods/web`).metadata.resourceVersion)
  cluster.request('DELETE', `${inDefault}/pods/web`)
  cluster.wait(5)
  cluster.runPod('web', { nodeName: 'worker-2' })
  cluster.inject('api', 'worker-1/kubelet', { asOf })
  reboot()
  const answer = cluster.why('pod/web')
  t.match(sentencesOf(answer).join(' '), 'control-0/apiserver had listed it from a stale cache')
  t.ok(answer.faults.includes('api-2'))
})

t.test('a container that its liveness probe keeps killing is not said to exit', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.runPod('probed', container({ livenessProbe: { exec: { command: ['true'] }, periodSeconds: 1 } }))
  cluster.inject('fail-probe', 'pod/probed', { probe: 'liveness', id: 'probe' })
  cluster.until('it backs off', () => waitsOf(cluster.why('pod/probed')).includes('CrashLoopBackOff'))
  t.match(cluster.why('pod/probed').waiting, [
    { text: /It killed that container, because its liveness probe had failed 3 times/, steps: [{ fault: 'probe' }] }
  ])
})

t.test('a fault that exhausts one resource is not blamed for a lack of another', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.runPod('hungry', { tolerations: [{ operator: 'Exists' }] })
  cluster.request('PATCH', `${inDefault}/pods/hungry`, {
    metadata: { annotations: { 'kabuki.dev/memory-usage': '1Ti' } }
  })
  cluster.inject('exhaust', ['worker-1', 'pids'])
  cluster.wait(15)
  const { text, faults } = cluster.why('pod/hungry')
  t.match(text.replace(/\s+/g, ' '), 'its node was low on memory')
  t.strictSame(faults, [])
})
