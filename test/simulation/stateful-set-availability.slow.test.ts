// Tests how long a StatefulSet with `minReadySeconds` takes for each pod.

import t from 'tap'
import { Cluster, podOf } from './simulated-cluster.js'

const statefulSets = '/apis/apps/v1/namespaces/default/statefulsets'

for (const [kubernetesVersion, periods] of [
  ['1.34', 2],
  ['1.36', 1]
])
  t.test(`a pod of ${kubernetesVersion} counts as available after ${periods} × minReadySeconds`, async t => {
    const cluster = new Cluster({ nodes: 1, stores: 1, kubernetesVersion })
    const labels = { app: 'db' }
    const template = { metadata: { labels }, spec: podOf('db').spec }
    const spec = { minReadySeconds: 30, selector: { matchLabels: labels }, template }
    cluster.request('POST', statefulSets, { metadata: { name: 'db' }, spec })
    const seconds = cluster.until(
      'it is available',
      () => cluster.get(`${statefulSets}/db`).status.availableReplicas === 1
    )
    t.equal(Math.round(seconds / 30), periods)
  })
