// Tests that components wait for as long as the API server works on a request, as client-go does.

import t from 'tap'
import { Cluster, inDefault, podOf } from './simulated-cluster.js'

const labels = { app: 'web' }
const replicaSet = {
  metadata: { name: 'web' },
  spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podOf('web').spec } }
}
const createReplicaSet = (cluster: Cluster) =>
  cluster.request('POST', '/apis/apps/v1/namespaces/default/replicasets', replicaSet)
const failedCreations = (cluster: Cluster) =>
  cluster.get(`${inDefault}/events?fieldSelector=reason%3DFailedCreate`).items

for (const [component, verb, resource] of [
  ['controller-manager', 'create', 'pods'],
  ['scheduler', 'create', 'pods/binding'],
  ['worker-1/kubelet', 'patch', 'pods/status']
] as const)
  t.test(`a pod runs although each request to ${verb} ${resource} takes 20 s`, async t => {
    const cluster = new Cluster({ nodes: 1, stores: 1 })
    cluster.inject('api', component, { verb, resource, delay: '20s' })
    createReplicaSet(cluster)
    cluster.until('the pod runs', () => cluster.get(`${inDefault}/pods`).items[0]?.status.phase === 'Running')
    t.strictSame(failedCreations(cluster), [])
  })
