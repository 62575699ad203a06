// Tests that a component whose request fails says so, and that the answer leads to the cause of the failure.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { apps, batch, neverReady, templateOf, WorkloadCluster } from './workload-cluster.js'

const endless = { 'kabuki.dev/run-seconds': 'never' }

function reject(cluster, component, resource, verb) {
  cluster.inject('api', `control-0/${component}`, { resource, verb, fail: 403, id: `${component}-${resource}` })
}

function assertWait(t, cluster, target, text, fault) {
  const wait = cluster.why(target).waiting.find(wait => text.test(wait.text))
  t.ok(wait, `${target} has the wait ${text}`, { waits: cluster.waits(target) })
  t.strictSame(
    wait?.steps.flatMap(step => step.fault ?? []),
    [fault]
  )
}

t.test('workloads name the request that fails, and the rule behind it', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  cluster.create('replicasets', 'plain')
  cluster.create('deployments', 'web')
  cluster.create('statefulsets', 'db', { replicas: 2 })
  const template = templateOf('work', endless, { restartPolicy: 'Never' })
  cluster.request('POST', `${batch}/jobs`, { metadata: { name: 'work' }, spec: { template } })
  cluster.wait(5)
  reject(cluster, 'replicaset-controller', 'pods', 'create')
  reject(cluster, 'deployment-controller', 'replicasets', 'update')
  reject(cluster, 'statefulset-controller', 'pods', 'delete')
  reject(cluster, 'job-controller', 'pods', 'delete')
  cluster.patch(`${apps}/replicasets/plain`, { spec: { replicas: 2 } })
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 2 } })
  cluster.patch(`${apps}/statefulsets/db`, { spec: { replicas: 1 } })
  cluster.patch(`${batch}/jobs/work`, { spec: { suspend: true } })
  assertWait(t, cluster, 'rs/plain', /cannot create pods/, 'replicaset-controller-pods')
  assertWait(t, cluster, 'deployment/web', /cannot update ReplicaSet/, 'deployment-controller-replicasets')
  assertWait(t, cluster, 'sts/db', /cannot delete pod db-1/, 'statefulset-controller-pods')
  assertWait(t, cluster, 'job/work', /unable to delete pods/, 'job-controller-pods')
  reject(cluster, 'daemonset-controller', 'controllerrevisions', 'create')
  cluster.create('daemonsets', 'agent')
  assertWait(t, cluster, 'ds/agent', /cannot write the ControllerRevision/, 'daemonset-controller-controllerrevisions')
})

t.test('a preemption and an eviction that fail say so', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  const containers = [{ name: 'main', image: 'nginx', ports: [{ containerPort: 80, hostPort: 8080 }] }]
  cluster.request('POST', '/apis/scheduling.k8s.io/v1/priorityclasses', { metadata: { name: 'high' }, value: 1000 })
  cluster.runPod('victim', { containers })
  reject(cluster, 'scheduler', 'pods', 'delete')
  cluster.createPod('urgent', { containers, priorityClassName: 'high' })
  cluster.wait(5)
  assertWait(t, cluster, 'pod/urgent', /cannot preempt pod victim/, 'scheduler-pods')
  cluster.delete(`${inDefault}/pods/urgent`)
  reject(cluster, 'node-lifecycle-controller', 'pods', 'delete')
  cluster.patch('/api/v1/nodes/worker-1', { spec: { taints: [{ key: 'repair', effect: 'NoExecute' }] } })
  assertWait(t, cluster, 'pod/victim', /has failed to evict/, 'node-lifecycle-controller-pods')
})

const waitsOf = (cluster, target) => cluster.why(target).waiting.map(({ text }) => text)

t.test('a pod names the rule that fails its status, until the status is written', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  for (const [fail, verb] of [
    [500, 'patch'],
    [409, 'patch'],
    [403, 'get']
  ]) {
    const id = `rule-${fail}`
    cluster.inject('api', 'worker-1/kubelet', { resource: verb === 'get' ? 'pods' : 'pods/status', verb, fail, id })
    cluster.createPod(`web-${fail}`)
    cluster.wait(8)
    assertWait(t, cluster, `pod/web-${fail}`, /^worker-1's kubelet cannot (update the status of|read) the pod: /, id)
    cluster.inject('heal', id)
    cluster.wait(11)
    t.strictSame(waitsOf(cluster, `pod/web-${fail}`), [])
  }
})

t.test('a request that fails is named even if its controller gives no reason of its own', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  reject(cluster, 'replicaset-controller', 'replicasets/status', 'update')
  cluster.create('deployments', 'web')
  const replicaSetRule = 'replicaset-controller-replicasets/status'
  assertWait(t, cluster, 'deployment/web', /cannot update the status of ReplicaSet web-/, replicaSetRule)

  reject(cluster, 'garbage-collector', 'replicasets', 'delete')
  const [{ metadata }] = cluster.get(`${apps}/replicasets`).items
  cluster.delete(`${apps}/deployments/web`)
  assertWait(t, cluster, `rs/${metadata.name}`, /cannot delete the ReplicaSet/, 'garbage-collector-replicasets')

  cluster.runPod('stranded')
  cluster.inject('api', 'control-0/node-lifecycle-controller', { resource: 'nodes/status', fail: 403, id: 'nodes' })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.wait(60)
  assertWait(t, cluster, 'node/worker-1', /cannot update the status of worker-1/, 'nodes')
})

t.test('a failed request stands beside the other reason of its component', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  reject(cluster, 'replicaset-controller', 'replicasets/status', 'update')
  cluster.create('replicasets', 'web', { template: templateOf('web', neverReady) })
  const both = /waits until pod web-\w+ is ready\. It also cannot update the status of ReplicaSet web: /
  assertWait(t, cluster, 'rs/web', both, 'replicaset-controller-replicasets/status')
})

t.test('a policy that denies a status is named', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  const admission = '/apis/admissionregistration.k8s.io/v1'
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['UPDATE'], resources: ['pods/status'] }]
  cluster.request('POST', `${admission}/validatingadmissionpolicies`, {
    metadata: { name: 'frozen' },
    spec: { matchConstraints: { resourceRules }, validations: [{ expression: 'false' }] }
  })
  cluster.request('POST', `${admission}/validatingadmissionpolicybindings`, {
    metadata: { name: 'frozen' },
    spec: { policyName: 'frozen', validationActions: ['Deny'] }
  })
  cluster.wait(2)
  cluster.createPod('web')
  cluster.wait(3)
  t.match(waitsOf(cluster, 'pod/web').join(' '), /cannot update the status of the pod: .*Policy 'frozen'/)
})

t.test('a write that only lost its response is not said to fail', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  cluster.inject('api', 'worker-1/kubelet', { resource: 'pods/status', reset: true, id: 'reset' })
  cluster.createPod('web')
  cluster.wait(25)
  t.strictSame(waitsOf(cluster, 'pod/web'), [])
})

t.test('an answer goes on to a dependent, to a Lease, and to a rule that holds a status back', async t => {
  const cluster = new WorkloadCluster()
  reject(cluster, 'job-controller', 'pods', 'patch')
  const template = templateOf('work', { 'kabuki.dev/run-seconds': '2' }, { restartPolicy: 'Never' })
  cluster.request('POST', `${batch}/jobs`, { metadata: { name: 'work' }, spec: { template } })
  cluster.wait(10)
  assertWait(t, cluster, 'job/work', /job-controller cannot update pod work-/, 'job-controller-pods')

  cluster.inject('api', 'worker-1/kubelet', { resource: 'pods/status', delayMs: 600_000, id: 'delay' })
  cluster.createPod('web', { nodeName: 'worker-1' })
  cluster.wait(5)
  assertWait(t, cluster, 'pod/web', /has affected requests of worker-1's kubelet/, 'delay')

  for (const resource of ['leases', 'nodes/status'])
    cluster.inject('api', 'worker-2/kubelet', { resource, fail: 403, id: resource })
  cluster.wait(60)
  assertWait(t, cluster, 'node/worker-2', /cannot (read|update) Lease worker-2/, 'leases')
})
