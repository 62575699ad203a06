// Tests controller behavior that changed in later versions of Kubernetes. Each test also runs on 1.34, to show the difference.

import t from 'tap'
import { resources } from '../../../lib/kubernetes/client/index.js'
import { findCondition } from '../../../lib/kubernetes/object/index.js'
import type { Ref } from '../../../lib/runtime/actor/index.js'
import { Cluster, setImage } from './cluster.js'
import type { FakeNodeProtocol } from './fake-node.js'

const metadata = { namespace: 'default', name: 'a' }

function onBoth(name: string, play: (cluster: Cluster) => unknown, before: unknown, after: unknown): void {
  t.test(name, async t => {
    const results = (['1.34', '1.37'] as const).map(kubernetesVersion =>
      play(new Cluster({ seed: 1, manager: { options: { gates: { kubernetesVersion } } }, node: { broken: 'broken' } }))
    )
    t.strictSame(results, [before, after])
  })
}

/** Makes a request, and lets the controllers finish. */
function act(cluster: Cluster, work: Parameters<Cluster['call']>[0]): void {
  cluster.call(work)
  cluster.world.run(cluster.world.nowMs + 5_000)
}

function terminating(cluster: Cluster): unknown {
  const count = () => cluster.all(resources.deployments)[0]?.status?.terminatingReplicas
  act(cluster, client => client.create(resources.deployments, cluster.deployment('a', { replicas: 1 })))
  const pod = cluster.all(resources.pods)[0]?.metadata ?? {}
  act(cluster, client => client.patch(resources.pods, pod, { metadata: { finalizers: ['example.com/hold'] } }))
  act(cluster, client => client.patch(resources.deployments, metadata, { spec: { replicas: 0 } }))
  const held = count()
  act(cluster, client => client.patch(resources.pods, pod, { metadata: { finalizers: null } }))
  return [held, count()]
}
onBoth('a Deployment counts its terminating pods', terminating, [undefined, undefined], [1, 0])

function suspended(cluster: Cluster): unknown {
  const { selector, template } = cluster.deployment('a').spec
  act(cluster, client => client.create(resources.jobs, { metadata, spec: { selector, template, parallelism: 1, completions: 1 } }))
  return [true, false].map(suspend => {
    act(cluster, client => client.patch(resources.jobs, metadata, { spec: { suspend } }))
    return cluster.all(resources.jobs)[0]?.status?.startTime !== undefined
  })
}
onBoth('a suspended Job has no start time', suspended, [true, true], [false, true])

function createSet(cluster: Cluster, image: string, updateStrategy: object): void {
  const { selector, template } = cluster.deployment('a', {}, image).spec
  const spec = { selector, template, replicas: 2, podManagementPolicy: 'Parallel', updateStrategy }
  act(cluster, client => client.create(resources.statefulSets, { metadata, spec }))
}

function repaired(cluster: Cluster): unknown {
  createSet(cluster, 'broken', { type: 'RollingUpdate', rollingUpdate: { partition: 0, maxUnavailable: 1 } })
  act(cluster, client => client.patch(resources.statefulSets, metadata, { spec: setImage('a', 'fixed') }))
  return cluster.images()
}
onBoth('a Parallel StatefulSet replaces unavailable pods beyond maxUnavailable', repaired, ['broken', 'broken'], ['fixed', 'fixed'])

function completed(cluster: Cluster): unknown {
  createSet(cluster, 'old', { type: 'OnDelete' })
  const conditions = [{ type: 'Mine', status: 'True' }]
  act(cluster, client => client.patch(resources.statefulSets, metadata, { status: { conditions } }, { subresource: 'status' }))
  act(cluster, client => client.patch(resources.statefulSets, metadata, { spec: setImage('a', 'new') }))
  for (const pod of cluster.all(resources.pods)) act(cluster, client => client.delete(resources.pods, pod.metadata))
  const { status } = cluster.all(resources.statefulSets)[0] ?? {}
  const event = cluster.all(resources.events).find(({ reason }) => reason === 'SuccessfulCreate')
  return [status?.currentRevision === status?.updateRevision, status?.conditions?.length, event?.message?.split(' ')[0]]
}
onBoth('an OnDelete StatefulSet completes its update, and keeps conditions', completed, [false, undefined, 'create'], [true, 1, 'Create'])

function unused(cluster: Cluster): unknown {
  const [accessModes, size] = [['ReadWriteOnce'], { storage: '1Gi' }]
  const spec = { containers: [{ name: 'c', image: 'nginx' }], volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'a' } }] }
  const after = (work: Parameters<Cluster['call']>[0]): string => {
    act(cluster, work)
    return findCondition(cluster.all(resources.persistentVolumeClaims)[0]?.status?.conditions, 'Unused')?.status ?? '-'
  }
  return [
    after(client => client.create(resources.persistentVolumeClaims, { metadata, spec: { accessModes, resources: { requests: size } } })),
    after(client => client.create(resources.persistentVolumes, { metadata: { name: 'v' }, spec: { accessModes, capacity: size } })),
    after(client => client.create(resources.pods, { metadata, spec })),
    after(client => client.patch(resources.pods, metadata, { status: { phase: 'Succeeded' } }, { subresource: 'status' }))
  ].join(' ')
}
onBoth('a bound claim reports the Unused condition', unused, '- - - -', '- True False True')

function lost(cluster: Cluster): unknown {
  const { history, world } = cluster
  const hasLost = (): boolean => cluster.all(resources.nodes).some(({ status }) => status?.conditions?.[0]?.status === 'Unknown')
  world.run(world.nowMs + 10_000)
  history.lag = { collection: 'coordination.k8s.io/leases', ms: 100_000 }
  const whileLagging = world.runUntil(hasLost, world.nowMs + 90_000)
  history.lag = undefined
  world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', ['n1'])
  return [whileLagging, world.runUntil(hasLost, world.nowMs + 300_000)]
}
onBoth('a lagging watch of Leases does not make a node unreachable', lost, [true, true], [false, true])
