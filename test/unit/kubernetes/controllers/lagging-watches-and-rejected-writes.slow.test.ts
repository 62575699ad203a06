// Tests that controllers reach the same result when one of their watches lags or when their writes are rejected.

import t from 'tap'
import { type ApiClient, type Resource, resources } from '../../../../lib/kubernetes/client/index.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'
import { isLong } from '../../../support/long.js'
import { encodeJson } from '../client/fake-api.js'
import { ControllerTestCluster } from './fixture-cluster.js'

const containers = [{ name: 'c', image: 'i' }]
const workloadSpec = (app: string, spec: object = {}) => ({
  selector: { matchLabels: { app } },
  template: { metadata: { labels: { app } }, spec: { containers, ...spec } }
})
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } }
const devices = { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu.example.com' } }] }
const ports = [{ name: 'http', port: 80, protocol: 'TCP' }]

/** These objects give work to most of the controllers that create objects. */
const initialObjects: readonly (readonly [resource: Resource<never>, name: string, spec: object])[] = [
  [
    resources.statefulSets,
    'db',
    {
      spec: { ...workloadSpec('db'), replicas: 2, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }] }
    }
  ],
  [
    resources.statefulSets,
    'temp',
    {
      spec: {
        ...workloadSpec('temp'),
        replicas: 2,
        podManagementPolicy: 'Parallel',
        persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }]
      }
    }
  ],
  [
    resources.daemonSets,
    'agent',
    { spec: { ...workloadSpec('agent'), updateStrategy: { type: 'RollingUpdate', rollingUpdate: {} } } }
  ],
  [
    resources.jobs,
    'once',
    { spec: { ...workloadSpec('once', { restartPolicy: 'Never' }), parallelism: 2, completions: 2, backoffLimit: 6 } }
  ],
  [
    resources.replicationControllers,
    'old',
    { spec: { ...workloadSpec('old'), selector: { app: 'old' }, replicas: 2 } }
  ],
  [
    resources.services,
    'web',
    {
      spec: { selector: { app: 'web' }, ports, clusterIP: '127.1.1.1', clusterIPs: ['127.1.1.1'], ipFamilies: ['IPv4'] }
    }
  ],
  [
    resources.services,
    'mirrored',
    { spec: { ports, clusterIP: '127.1.1.2', clusterIPs: ['127.1.1.2'], ipFamilies: ['IPv4'] } }
  ],
  [resources.endpoints, 'mirrored', { subsets: [{ addresses: [{ ip: '10.1.1.1' }], ports }] }],
  [resources.resourceClaimTemplates, 'gpu', { spec: { spec: { devices } } }],
  [
    resources.pods,
    'gpu',
    { spec: { containers, resourceClaims: [{ name: 'gpu', resourceClaimTemplateName: 'gpu' }] } }
  ],
  [
    resources.pods,
    'scratch',
    { spec: { containers, volumes: [{ name: 'v', ephemeral: { volumeClaimTemplate: { spec: claim } } }] } }
  ],
  [resources.podDisruptionBudgets, 'web', { spec: { minAvailable: 1, selector: { matchLabels: { app: 'web' } } } }],
  [
    resources.storageClasses,
    'local',
    { provisioner: 'rancher.io/local-path', volumeBindingMode: 'Immediate', reclaimPolicy: 'Delete' }
  ],
  [resources.persistentVolumeClaims, 'made', { spec: { ...claim, storageClassName: 'local' } }],
  [
    resources.persistentVolumes,
    'found',
    {
      spec: {
        capacity: { storage: '2Mi' },
        accessModes: claim.accessModes,
        storageClassName: 'by-hand',
        hostPath: { path: '/tmp/x' }
      }
    }
  ],
  [resources.persistentVolumeClaims, 'found', { spec: { ...claim, storageClassName: 'by-hand' } }],
  [
    resources.clusterRoles,
    'whole',
    { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { part: 'yes' } }] }, rules: [] }
  ],
  [
    resources.services,
    'outside',
    {
      spec: {
        type: 'LoadBalancer',
        selector: { app: 'web' },
        ports,
        clusterIP: '127.1.1.3',
        clusterIPs: ['127.1.1.3'],
        ipFamilies: ['IPv4']
      }
    }
  ],
  [resources.resourceQuotas, 'few', { spec: { hard: { pods: '100' } } }]
] as never

const objectRef = ({ namespaced }: Resource<never>, name: string) =>
  namespaced ? { namespace: 'default', name } : { name }

/**
 * Creates, updates and deletes the objects. Returns how many objects were created in each collection, how many writes
 * happened after the cluster should have settled, and which objects remain at the end.
 */
function runScenario(injectFault: (cluster: ControllerTestCluster) => void = () => undefined): readonly string[] {
  const cluster = new ControllerTestCluster({ seed: 5 })
  const { history, world } = cluster
  /** Makes a call as the user, whose requests are never rejected. */
  const call = (action: (client: ApiClient) => Flow<void>): void => {
    const { intercept } = history
    history.intercept = undefined
    cluster.call(action)
    history.intercept = intercept
  }
  cluster.createDeployment(cluster.deployment('web', { replicas: 2 }))
  injectFault(cluster)
  call(function* (client: ApiClient): Flow<void> {
    for (const [resource, name, rest] of initialObjects) {
      const created = yield* client.create(resource as unknown as Resource<ApiObject>, {
        metadata: objectRef(resource, name),
        ...rest
      })
      if (!created.ok) throw new Error(created.error.message)
    }
  })
  world.run(world.nowMs + 30_000)
  call(function* (client: ApiClient): Flow<void> {
    for (const [resource, name] of [
      [resources.deployments, 'web'],
      [resources.statefulSets, 'db'],
      [resources.daemonSets, 'agent']
    ] as const) {
      const template = { spec: { containers: [{ name: 'c', image: 'next' }] } }
      yield* client.patch(
        resource as unknown as Resource<ApiObject>,
        { namespace: 'default', name },
        { spec: { template } }
      )
    }
  })
  call(function* (client: ApiClient): Flow<void> {
    yield* client.patch(resources.statefulSets, { namespace: 'default', name: 'temp' }, { spec: { replicas: 1 } })
  })
  world.run(world.nowMs + 120_000)
  const isRelevant = ({ collection }: { collection: string }): boolean => !/leases|events/.test(collection)
  const writes = (): number => history.events.filter(isRelevant).length
  const before = writes()
  world.run(world.nowMs + 20_000)
  const created = new Map<string, number>()
  for (const { collection, type } of history.events.filter(isRelevant))
    if (type === 'ADDED') created.set(collection, (created.get(collection) ?? 0) + 1)
  const idleWrites = writes() - before
  call(function* (client: ApiClient): Flow<void> {
    for (const [resource, name] of [[resources.deployments, 'web'] as const, ...initialObjects]) {
      yield* client.delete(resource as unknown as Resource<ApiObject>, objectRef(resource, name), {
        propagationPolicy: 'Background'
      })
    }
  })
  world.run(world.nowMs + 60_000)
  // The claims of the StatefulSet "db" are expected to remain, because the default retention policy keeps them.
  const remaining = [...history.objects.keys()].filter(
    key => !/leases|events|nodes|namespaces|serviceaccounts/.test(key)
  )
  return [
    ...[...created].map(([collection, count]) => `${collection} ${count}`).sort(),
    `${idleWrites} writes at rest`,
    ...remaining.sort()
  ]
}

const baseline = runScenario()
const noIdleWrites = '0 writes at rest'

t.test('with any one watch lagging, controllers create no duplicates and eventually stop writing', async t => {
  t.ok(baseline.includes(noIdleWrites), baseline.join())
  const collections = baseline
    .slice(0, baseline.indexOf(noIdleWrites))
    .map(line => line.slice(0, line.lastIndexOf(' ')))
  t.ok(collections.length > 15, collections.join())
  for (const collection of collections.filter(name => isLong || /pods|replicasets|jobs/.test(name))) {
    const delay = ({ history }: ControllerTestCluster): void => {
      history.lag = { collection, ms: 300 }
    }
    t.strictSame(runScenario(delay), baseline, collection)
  }
})

t.test('controllers retry rejected writes and reach the same result', async t => {
  const rejections = [
    [409, 'Conflict', 'the object has been modified'],
    [500, 'InternalError', 'no'],
    [429, 'TooManyRequests', 'later']
  ] as const
  for (const [code, reason, message] of rejections) {
    const rejectWrites = ({ history, world }: ControllerTestCluster): void => {
      const body = encodeJson({
        kind: 'Status',
        apiVersion: 'v1',
        metadata: {},
        status: 'Failure',
        code,
        reason,
        message
      })
      // Node Leases are exempt, because a node that fails to renew its Lease several times in a row would correctly
      // lose its pods.
      history.intercept = ({ method, path }) =>
        method !== 'GET' && !path.includes('/kube-node-lease/') && world.random() < 0.3
          ? { status: code, body }
          : undefined
    }
    t.strictSame(runScenario(rejectWrites), baseline, reason)
  }
})
