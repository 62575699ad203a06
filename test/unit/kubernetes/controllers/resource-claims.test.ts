// Tests the ResourceClaims that the controller creates for pods.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { ControllerTestCluster } from './fixture-cluster.js'

t.test('a pod gets exactly one ResourceClaim from its template, even if the watch of claims lags', async t => {
  const cluster = new ControllerTestCluster({ seed: 4 })
  const { history, world } = cluster
  const templateMetadata = { namespace: 'default', name: 'gpu' }
  const devices = { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu.example.com' } }] }
  cluster.call(client =>
    client.create(resources.resourceClaimTemplates, { metadata: templateMetadata, spec: { spec: { devices } } })
  )
  world.run(world.nowMs + 2000)
  history.lag = { collection: 'resource.k8s.io/resourceclaims', ms: 300 }
  const resourceClaims = [{ name: 'gpu', resourceClaimTemplateName: 'gpu' }]
  const metadata = { namespace: 'default', name: 'user' }
  cluster.call(client =>
    client.create(resources.pods, { metadata, spec: { containers: [{ name: 'c', image: 'i' }], resourceClaims } })
  )
  for (let change = 0; change < 20; change++) {
    cluster.call(client =>
      client.patch(resources.pods, metadata, { metadata: { annotations: { change: String(change) } } })
    )
    world.run(world.nowMs + 5)
  }
  world.run(world.nowMs + 5000)
  const created = history.events.filter(
    ({ collection, type }) => collection === 'resource.k8s.io/resourceclaims' && type === 'ADDED'
  )
  t.equal(created.length, 1)
})
