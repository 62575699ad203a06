// Tests that a component whose request fails says so, and that the answer leads to the cause of the failure.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { apps, batch, templateOf, WorkloadCluster } from './workload-cluster.js'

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
