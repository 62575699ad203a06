// Tests controller behavior that changed in later versions of Kubernetes. Each test also runs on 1.34, to show the
// difference.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { findCondition } from '../../../../lib/kubernetes/object/index.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import type { FakeNodeProtocol } from './fake-node.js'
import { ControllerTestCluster, setImage } from './fixture-cluster.js'

const metadata = { namespace: 'default', name: 'a' }

function testOnBothVersions(
  name: string,
  scenario: (cluster: ControllerTestCluster) => unknown,
  expectedOld: unknown,
  expectedNew: unknown
): void {
  t.test(name, async t => {
    const results = (['1.34', '1.37'] as const).map(kubernetesVersion =>
      scenario(
        new ControllerTestCluster({
          seed: 1,
          manager: { options: { gates: { kubernetesVersion } } },
          node: { broken: 'broken' }
        })
      )
    )
    t.strictSame(results, [expectedOld, expectedNew])
  })
}

/** Makes a request, and lets the controllers finish. */
function callAndSettle(cluster: ControllerTestCluster, work: Parameters<ControllerTestCluster['call']>[0]): void {
  cluster.call(work)
  cluster.world.run(cluster.world.nowMs + 5_000)
}

function countTerminatingPods(cluster: ControllerTestCluster): unknown {
  const count = () => cluster.all(resources.deployments)[0]?.status?.terminatingReplicas
  callAndSettle(cluster, client => client.create(resources.deployments, cluster.deployment('a', { replicas: 1 })))
  const pod = cluster.all(resources.pods)[0]?.metadata ?? {}
  callAndSettle(cluster, client =>
    client.patch(resources.pods, pod, { metadata: { finalizers: ['example.com/hold'] } })
  )
  callAndSettle(cluster, client => client.patch(resources.deployments, metadata, { spec: { replicas: 0 } }))
  const countWithFinalizer = count()
  callAndSettle(cluster, client => client.patch(resources.pods, pod, { metadata: { finalizers: null } }))
  return [countWithFinalizer, count()]
}
testOnBothVersions('a Deployment counts its terminating pods', countTerminatingPods, [undefined, undefined], [1, 0])

function suspendAndResumeJob(cluster: ControllerTestCluster): unknown {
  const { selector, template } = cluster.deployment('a').spec
  callAndSettle(cluster, client =>
    client.create(resources.jobs, { metadata, spec: { selector, template, parallelism: 1, completions: 1 } })
  )
  return [true, false].map(suspend => {
    callAndSettle(cluster, client => client.patch(resources.jobs, metadata, { spec: { suspend } }))
    return cluster.all(resources.jobs)[0]?.status?.startTime !== undefined
  })
}
testOnBothVersions('a suspended Job has no start time', suspendAndResumeJob, [true, true], [false, true])

function createSet(cluster: ControllerTestCluster, image: string, updateStrategy: object): void {
  const { selector, template } = cluster.deployment('a', {}, image).spec
  const spec = { selector, template, replicas: 2, podManagementPolicy: 'Parallel', updateStrategy }
  callAndSettle(cluster, client => client.create(resources.statefulSets, { metadata, spec }))
}

function repairStatefulSet(cluster: ControllerTestCluster): unknown {
  createSet(cluster, 'broken', { type: 'RollingUpdate', rollingUpdate: { partition: 0, maxUnavailable: 1 } })
  callAndSettle(cluster, client => client.patch(resources.statefulSets, metadata, { spec: setImage('a', 'fixed') }))
  return cluster.images()
}
testOnBothVersions(
  'a Parallel StatefulSet replaces unavailable pods beyond maxUnavailable',
  repairStatefulSet,
  ['broken', 'broken'],
  ['fixed', 'fixed']
)

function completeOnDeleteUpdate(cluster: ControllerTestCluster): unknown {
  createSet(cluster, 'old', { type: 'OnDelete' })
  const conditions = [{ type: 'Mine', status: 'True' }]
  callAndSettle(cluster, client =>
    client.patch(resources.statefulSets, metadata, { status: { conditions } }, { subresource: 'status' })
  )
  callAndSettle(cluster, client => client.patch(resources.statefulSets, metadata, { spec: setImage('a', 'new') }))
  for (const pod of cluster.all(resources.pods))
    callAndSettle(cluster, client => client.delete(resources.pods, pod.metadata))
  const { status } = cluster.all(resources.statefulSets)[0] ?? {}
  const event = cluster.all(resources.events).find(({ reason }) => reason === 'SuccessfulCreate')
  return [status?.currentRevision === status?.updateRevision, status?.conditions?.length, event?.message?.split(' ')[0]]
}
testOnBothVersions(
  'an OnDelete StatefulSet completes its update, and keeps conditions',
  completeOnDeleteUpdate,
  [false, undefined, 'create'],
  [true, 1, 'Create']
)

function trackUnusedCondition(cluster: ControllerTestCluster): unknown {
  const [accessModes, size] = [['ReadWriteOnce'], { storage: '1Gi' }]
  const spec = {
    containers: [{ name: 'c', image: 'nginx' }],
    volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'a' } }]
  }
  const conditionAfter = (work: Parameters<ControllerTestCluster['call']>[0]): string => {
    callAndSettle(cluster, work)
    return findCondition(cluster.all(resources.persistentVolumeClaims)[0]?.status?.conditions, 'Unused')?.status ?? '-'
  }
  return [
    conditionAfter(client =>
      client.create(resources.persistentVolumeClaims, {
        metadata,
        spec: { accessModes, resources: { requests: size } }
      })
    ),
    conditionAfter(client =>
      client.create(resources.persistentVolumes, { metadata: { name: 'v' }, spec: { accessModes, capacity: size } })
    ),
    conditionAfter(client => client.create(resources.pods, { metadata, spec })),
    conditionAfter(client =>
      client.patch(resources.pods, metadata, { status: { phase: 'Succeeded' } }, { subresource: 'status' })
    )
  ].join(' ')
}
testOnBothVersions('a bound claim reports the Unused condition', trackUnusedCondition, '- - - -', '- True False True')

function detectUnreachableNodes(cluster: ControllerTestCluster): unknown {
  const { history, world } = cluster
  const hasUnknownNode = (): boolean =>
    cluster.all(resources.nodes).some(({ status }) => status?.conditions?.[0]?.status === 'Unknown')
  world.run(world.nowMs + 10_000)
  history.lag = { collection: 'coordination.k8s.io/leases', ms: 100_000 }
  const whileLagging = world.runUntil(hasUnknownNode, world.nowMs + 90_000)
  history.lag = undefined
  world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', ['n1'])
  return [whileLagging, world.runUntil(hasUnknownNode, world.nowMs + 300_000)]
}
testOnBothVersions(
  'a lagging watch of Leases does not make a node unreachable',
  detectUnreachableNodes,
  [true, true],
  [false, true]
)
