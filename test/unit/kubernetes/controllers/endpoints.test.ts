// Tests that the EndpointSlices and Endpoints of a Service track its pods.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import type { EndpointSlice, Endpoints, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { ControllerTestCluster } from './fixture-cluster.js'

t.test('the EndpointSlices and Endpoints of a Service track its pods', async t => {
  const cluster = new ControllerTestCluster({ seed: 5 })
  cluster.createDeployment(cluster.deployment('web'))
  const service = {
    metadata: { name: 'web', namespace: 'default' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }], clusterIP: '127.2.0.9' }
  }
  cluster.call(client => client.create(resources.services, service))
  const slices = (): EndpointSlice[] => cluster.all<EndpointSlice>(resources.endpointSlices)
  const endpoints = (): Endpoints | undefined => cluster.all<Endpoints>(resources.endpoints)[0]
  const ready = (): number =>
    slices()
      .flatMap(slice => slice.endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready === true).length
  cluster.until('three endpoints are ready', () => ready() === 3 && endpoints()?.subsets?.[0]?.addresses?.length === 3)
  t.equal(slices().length, 1)
  t.hasStrict(slices()[0]?.metadata, {
    labels: {
      'kubernetes.io/service-name': 'web',
      'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io'
    },
    ownerReferences: [{ kind: 'Service', name: 'web' }]
  })
  cluster.patchDeployment('web', { replicas: 0 })
  cluster.until(
    'no endpoints remain',
    () =>
      ready() === 0 &&
      (endpoints()?.subsets ?? []).length === 0 &&
      slices().every(slice => (slice.endpoints ?? []).length === 0)
  )
  t.equal(slices().length, 1, 'an empty slice is kept as a placeholder')
  cluster.call(client => client.delete(resources.services, service.metadata))
  cluster.until('the slices and Endpoints are deleted', () => slices().length === 0 && endpoints() === undefined)
})

// Two races could leave Endpoints wrong forever. The controller could create them while their Service is being deleted,
// or compare them with a cached state from before its own last write.
t.test('Endpoints stay correct when the controller has not yet seen its own last write', async () => {
  const cluster = new ControllerTestCluster({ seed: 5 })
  cluster.createDeployment(cluster.deployment('web'))
  const metadata = { name: 'web', namespace: 'default' }
  const service = { metadata, spec: { selector: { app: 'web' }, ports: [{ port: 80 }], clusterIP: '127.2.0.9' } }
  cluster.call(client => client.create(resources.services, service))
  const addresses = (): number => cluster.all<Endpoints>(resources.endpoints)[0]?.subsets?.[0]?.addresses?.length ?? 0
  cluster.until('there are three addresses', () => addresses() === 3)
  cluster.world.run(cluster.world.nowMs + 1000)
  cluster.history.lag = { collection: '/endpoints', ms: 300 }
  const [pod] = cluster.all<Pod>(resources.pods)
  const setReady = (status: string): void => {
    const conditions = (pod?.status?.conditions ?? []).map(condition =>
      condition.type === 'Ready' ? { ...condition, status } : condition
    )
    cluster.call(client =>
      client.patch(resources.pods, pod?.metadata ?? {}, { status: { conditions } }, { subresource: 'status' })
    )
  }
  setReady('False')
  cluster.until('there are two addresses', () => addresses() === 2)
  setReady('True')
  cluster.until('there are three addresses again', () => addresses() === 3, 5_000)
  cluster.call(client => client.delete(resources.services, metadata))
  cluster.until('the Endpoints are deleted', () => cluster.all(resources.endpoints).length === 0)
  cluster.call(client => client.create(resources.services, service))
  cluster.until('the Endpoints are recreated', () => addresses() === 3)
  // Delete the Service before the controller's watch has delivered the new Endpoints.
  cluster.call(client => client.delete(resources.services, metadata))
  cluster.until('the Endpoints are deleted again', () => cluster.all(resources.endpoints).length === 0, 5_000)
})

// The last Service can be deleted while the controller manager fails over. The new leader must still start the
// controller to clean up its Endpoints.
t.test('managed Endpoints without a Service are deleted, and unmanaged Endpoints are kept', async t => {
  const cluster = new ControllerTestCluster({ seed: 21 })
  const endpointsNamed = (name: string, labels: Record<string, string>): Endpoints => ({
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: { name, namespace: 'default', labels }
  })
  cluster.call(function* (client) {
    yield* client.create(
      resources.endpoints,
      endpointsNamed('left', { 'endpoints.kubernetes.io/managed-by': 'endpoint-controller' })
    )
    yield* client.create(resources.endpoints, endpointsNamed('own', {}))
  })
  cluster.until('the leftover Endpoints are deleted', () =>
    cluster.all(resources.endpoints).every(({ metadata }) => metadata.name === 'own')
  )
  t.equal(cluster.all(resources.endpoints).length, 1)
})

t.test('manually written Endpoints of a Service without a selector are mirrored to EndpointSlices', async t => {
  const cluster = new ControllerTestCluster({ seed: 22 })
  const metadata = { namespace: 'default', name: 'database' }
  const subset = (...ips: string[]) => [{ addresses: ips.map(ip => ({ ip })), ports: [{ port: 5432 }] }]
  const slices = (): EndpointSlice[] => cluster.all<EndpointSlice>(resources.endpointSlices)
  const addresses = (): (string | undefined)[] =>
    slices().flatMap(({ endpoints }) => endpoints.map(endpoint => endpoint.addresses[0]))
  cluster.world.run(cluster.world.nowMs + 3000)
  t.notOk(
    cluster.world.isRunning('control-0/endpointslicemirroring-controller'),
    'the mirroring controller does not start before it is needed'
  )
  cluster.call(function* (client) {
    yield* client.create(resources.endpoints, {
      metadata: { ...metadata, labels: { team: 'a' } },
      subsets: subset('10.0.0.1', 'fd00::1')
    })
    yield* client.create(resources.services, { metadata, spec: { ports: [{ port: 5432 }], clusterIP: '127.2.0.9' } })
  })
  cluster.until('there is one slice for each IP family', () => slices().length === 2)
  t.match(
    slices().find(({ addressType }) => addressType === 'IPv4'),
    {
      metadata: {
        labels: {
          team: 'a',
          'kubernetes.io/service-name': 'database',
          'endpointslice.kubernetes.io/managed-by': 'endpointslicemirroring-controller.k8s.io'
        },
        ownerReferences: [{ kind: 'Endpoints', name: 'database' }]
      },
      endpoints: [{ addresses: ['10.0.0.1'], conditions: { ready: true } }],
      ports: [{ name: /^$/, port: 5432 }]
    }
  )
  cluster.call(client => client.patch(resources.endpoints, metadata, { subsets: subset('10.0.0.2') }))
  cluster.until('the slices have the updated addresses', () => addresses().join() === '10.0.0.2')
  cluster.call(client =>
    client.patch(resources.endpoints, metadata, {
      metadata: { labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' } }
    })
  )
  cluster.until('the skip-mirror label removes the slices', () => slices().length === 0)
  cluster.call(client => client.patch(resources.endpoints, metadata, { metadata: { labels: null } }))
  cluster.until('the slice is recreated', () => slices().length === 1)
  cluster.call(client => client.delete(resources.services, metadata))
  cluster.until('the slice is deleted with the Service', () => slices().length === 0)
})
