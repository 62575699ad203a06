// Tests the objects that controllers create from templates or adopt, and how controllers handle failed writes. The
// expected values come from upstream.

import t from 'tap'
import { type Resource, resources } from '../../../../lib/kubernetes/client/index.js'
import { type ApiObject, controllerOf } from '../../../../lib/kubernetes/object/index.js'
import { subdomainName } from '../../../../lib/kubernetes/object/name-validation.js'
import { errorResponse } from '../client/fake-api.js'
import { ControllerTestCluster } from './fixture-cluster.js'

const labels = { app: 'web' }
const containers = [{ name: 'c', image: 'one' }]
const workloadSpec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
const statefulSetSpec = {
  ...workloadSpec,
  replicas: 2,
  podManagementPolicy: 'Parallel',
  updateStrategy: { type: 'RollingUpdate', rollingUpdate: {} }
}
const daemonSetSpec = {
  ...workloadSpec,
  updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } }
}
const imagePatch = (image: string) => ({ template: { spec: { containers: [{ name: 'c', image }] } } })
const webRef = { namespace: 'default', name: 'web' }

function start() {
  const cluster = new ControllerTestCluster({ seed: 1, node: { broken: 'broken' } })
  const wait = (ms = 2000): void => cluster.world.run(cluster.world.nowMs + ms)
  const settle = <R>(result: R): R => {
    wait()
    return result
  }
  return {
    cluster,
    wait,
    create: (resource: Resource, spec: object, name = webRef.name) =>
      settle(cluster.call(client => client.create(resource, { metadata: { ...webRef, name }, spec } as ApiObject))),
    patch: (resource: Resource, spec: object) =>
      settle(cluster.call(client => client.patch(resource, webRef, { spec }))),
    names: (resource: Resource) =>
      cluster
        .all(resource)
        .map(({ metadata }) => metadata.name)
        .sort(),
    eventsWithReason: (reason: string) => cluster.all(resources.events).filter(event => event.reason === reason),
    reject(method: string, plural: string): void {
      const pathPattern = new RegExp(`/${plural}(/[^/?]+)?(\\?|$)`)
      cluster.history.intercept = request =>
        request.method === method && pathPattern.test(request.path) ? errorResponse(403, 'Forbidden', 'no') : undefined
    }
  }
}

t.test('a recreated workload adopts its orphaned pods and revisions, even if a watch lags', async t => {
  const table: [Resource, spec: object, history: Resource][] = [
    [resources.statefulSets, statefulSetSpec, resources.controllerRevisions],
    [resources.daemonSets, daemonSetSpec, resources.controllerRevisions],
    [resources.deployments, { ...workloadSpec, replicas: 2, strategy: { type: 'Recreate' } }, resources.replicaSets]
  ]
  for (const [resource, spec, revisionResource] of table) {
    for (const laggingResource of [resource, revisionResource]) {
      const { cluster, create, wait } = start()
      const uids = () =>
        [...cluster.all(resources.pods), ...cluster.all(revisionResource)].map(({ metadata }) => metadata.uid)
      create(resource, spec)
      const before = uids()
      cluster.history.lag = { collection: `apps/${laggingResource.plural}`, ms: 300 }
      cluster.call(client => client.delete(resource, webRef, { propagationPolicy: 'Orphan' }))
      cluster.until('the workload is deleted', () => cluster.all(resource).length === 0)
      const recreated = create(resource, spec)
      wait()
      t.strictSame(
        uids(),
        before,
        `the ${resource.kind} keeps its objects while the watch of ${laggingResource.plural} lags`
      )
      t.strictSame(
        cluster.all(revisionResource).map(revision => controllerOf(revision)?.uid),
        [recreated.ok && recreated.value.metadata.uid]
      )
    }
  }
})

t.test('the pods and claims of a StatefulSet get the expected names and metadata', async t => {
  const { cluster, create } = start()
  const metadata = { name: 'data', labels: { a: 'b' }, annotations: { c: 'd' }, finalizers: ['example.com/held'] }
  const persistentVolumeClaimRetentionPolicy = { whenDeleted: 'Delete' }
  create(resources.statefulSets, {
    ...statefulSetSpec,
    replicas: 1,
    volumeClaimTemplates: [{ metadata, spec: {} }],
    persistentVolumeClaimRetentionPolicy
  })
  t.hasStrict(cluster.all(resources.pods)[0]?.metadata, { name: 'web-0', generateName: 'web-' })
  const [claim] = cluster.all(resources.persistentVolumeClaims)
  t.hasStrict(claim?.metadata, {
    ...metadata,
    name: 'data-web-0',
    labels: { a: 'b', ...labels },
    ownerReferences: [{ kind: 'StatefulSet' }]
  })
})

t.test(
  'a StatefulSet that fails to create or update a pod deletes no other pod, and still reports its status',
  async t => {
    const failingCreate = start()
    failingCreate.create(resources.statefulSets, statefulSetSpec)
    failingCreate.reject('POST', 'pods')
    failingCreate.patch(resources.statefulSets, { ordinals: { start: 5 } })
    t.strictSame(failingCreate.names(resources.pods), ['web-0', 'web-1'])
    t.strictSame(
      failingCreate.eventsWithReason('FailedCreate').map(({ message }) => message),
      ['create Pod web-5 in StatefulSet web failed error: no']
    )
    t.hasStrict(failingCreate.cluster.all(resources.statefulSets)[0]?.status, { observedGeneration: 2, replicas: 2 })

    const { cluster, create, patch, names, eventsWithReason, reject } = start()
    create(resources.statefulSets, statefulSetSpec)
    reject('PUT', 'pods')
    patch(resources.statefulSets, {
      ...imagePatch('two'),
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }]
    })
    t.strictSame(
      [cluster.images(), names(resources.persistentVolumeClaims), eventsWithReason('FailedUpdate').length],
      [['one', 'one'], ['data-web-0'], 1]
    )
  }
)

t.test('a DaemonSet prunes unused revisions beyond its history limit, including one with empty data', async t => {
  const { cluster, create, patch } = start()
  cluster.call(client =>
    client.create(resources.controllerRevisions, {
      metadata: { ...webRef, name: 'odd', labels },
      revision: 0,
      data: {}
    })
  )
  create(resources.daemonSets, { ...daemonSetSpec, revisionHistoryLimit: 1 })
  patch(resources.daemonSets, imagePatch('two'))
  patch(resources.daemonSets, imagePatch('broken'))
  t.strictSame(
    cluster.all(resources.controllerRevisions).map(({ revision }) => revision),
    [2, 3]
  )
})

t.test('a ReplicaSet lets the server name its pods, and reports a failed pod deletion', async t => {
  const { cluster, create, patch, reject } = start()
  const names: unknown[] = []
  cluster.history.intercept = ({ method, path, body }) => {
    if (method === 'POST' && path.includes('/pods?'))
      names.push(JSON.parse(new TextDecoder().decode(body)).metadata.name)
    return undefined
  }
  create(resources.replicaSets, { ...workloadSpec, replicas: 1 })
  t.strictSame(names, [undefined])
  reject('DELETE', 'pods')
  patch(resources.replicaSets, { replicas: 0 })
  const conditions = [{ type: 'ReplicaFailure', reason: 'FailedDelete', message: 'unable to delete pods: no' }]
  t.hasStrict(cluster.all(resources.replicaSets)[0]?.status, { observedGeneration: 2, conditions })
})

t.test('a Deployment with a 253-character name gets a ReplicaSet with a valid name', async t => {
  const { create, names } = start()
  create(resources.deployments, { ...workloadSpec, replicas: 0 }, 'x'.repeat(253))
  t.strictSame(
    names(resources.replicaSets).map(name => name?.length),
    [253]
  )
})

t.test('a CronJob removes a replaced Job from its active list even if creating the new Job fails', async t => {
  const { cluster, create, wait, reject } = start()
  const jobTemplate = { spec: { ...workloadSpec, suspend: true } }
  const active = () => cluster.all(resources.cronJobs)[0]?.status?.active ?? []
  create(resources.cronJobs, { schedule: '* * * * *', concurrencyPolicy: 'Replace', jobTemplate })
  cluster.until('the first Job is active', () => active().length === 1)
  reject('POST', 'jobs')
  wait(61_000)
  t.strictSame([active(), cluster.all(resources.jobs)], [[], []])
})

t.test('a pod that is created with a nodeName gets the claim for its ephemeral volume', async t => {
  const { create, names, wait } = start()
  create(resources.pods, {
    containers,
    nodeName: 'n1',
    volumes: [{ name: 'v', ephemeral: { volumeClaimTemplate: { spec: {} } } }]
  })
  wait()
  t.strictSame(names(resources.persistentVolumeClaims), ['web-v'])
})

t.test('the endpoint controllers set last-change-trigger-time, and record events for failed updates', async t => {
  const { cluster, create, patch, wait, eventsWithReason, reject } = start()
  const times = () =>
    [...cluster.all(resources.endpoints), ...cluster.all(resources.endpointSlices)].map(
      ({ metadata }) => metadata.annotations?.['endpoints.kubernetes.io/last-change-trigger-time']
    )
  create(resources.services, { selector: labels, ports: [{ port: 80 }] })
  const created = cluster.all(resources.services)[0]?.metadata.creationTimestamp ?? 'no time'
  t.strictSame(times(), [created, created])
  create(resources.replicaSets, { ...workloadSpec, replicas: 1 })
  const ready = cluster.all(resources.pods)[0]?.status?.conditions?.[0]?.lastTransitionTime ?? 'no time'
  t.strictSame(times(), [ready, ready])
  patch(resources.services, { ports: [{ port: 81 }] })
  t.strictSame(times(), [undefined, undefined], 'a change to the Service has no trigger time')
  reject('PUT', '(endpoints|endpointslices)')
  patch(resources.replicaSets, { replicas: 2 })
  wait()
  t.equal(eventsWithReason('FailedToUpdateEndpoint')[0]?.message, 'Failed to update endpoint default/web: no')
  t.match(
    eventsWithReason('FailedToUpdateEndpointSlices')[0]?.message,
    /^Error updating Endpoint Slices for Service default\/web: failed to update .*: no$/
  )
})

t.test('manually written Endpoints can be created before their Service, and are deleted with it', async t => {
  const { cluster, create, names, wait } = start()
  create(resources.services, {}, 'other')
  create(resources.endpoints, {})
  create(resources.services, {})
  t.strictSame(names(resources.endpoints), ['web'])
  cluster.call(client => client.delete(resources.services, webRef))
  wait()
  t.strictSame(names(resources.endpoints), [])
})

t.test("a StatefulSet's serviceName, even an empty one, replaces the subdomain of the pod template", async t => {
  const { cluster, create } = start()
  const spec = {
    ...statefulSetSpec,
    replicas: 1,
    template: { metadata: { labels }, spec: { containers, hostname: 'h', subdomain: 'other' } }
  }
  create(resources.statefulSets, spec, 'a')
  create(resources.statefulSets, { ...spec, serviceName: 'service' }, 'b')
  t.strictSame(
    cluster.all(resources.pods).map(({ metadata, spec }) => [metadata.generateName, spec.hostname, spec.subdomain]),
    [
      ['a-', 'a-0', undefined],
      ['b-', 'b-0', 'service']
    ]
  )
})

t.test('a ReplicaSet with a 253-character name gives its pods a valid generateName', async t => {
  const { cluster, create } = start()
  create(resources.replicaSets, { ...workloadSpec, replicas: 1 }, 'a'.repeat(253))
  t.strictSame(subdomainName(cluster.all(resources.pods)[0].metadata.generateName, true), [])
})

const workloads: [Resource, spec: object, history: Resource][] = [
  [resources.statefulSets, statefulSetSpec, resources.controllerRevisions],
  [resources.daemonSets, daemonSetSpec, resources.controllerRevisions],
  [resources.deployments, { ...workloadSpec, replicas: 2, strategy: { type: 'Recreate' } }, resources.replicaSets]
]

t.test('adding an empty `affinity: {}` to a pod template starts a rollout', async t => {
  for (const [resource, spec, revisionResource] of workloads) {
    const { create, patch, names } = start()
    create(resource, spec)
    patch(resource, { template: { spec: { affinity: {} } } })
    t.equal(names(revisionResource).length, 2, resource.kind)
  }
})

t.test('an empty `affinity: {}` stored by an older kabuki release does not start a rollout', async t => {
  for (const [resource, spec, revisionResource] of workloads) {
    const { cluster, create, patch, names, wait } = start()
    create(resource, spec)
    const state = () => [names(revisionResource), cluster.all(resources.pods).map(({ metadata }) => metadata.uid)]
    const before = state()
    // Imitate an earlier release, which stored the change without incrementing the generation.
    const [key, stored] = [...cluster.history.objects].find(([, { kind }]) => kind === resource.kind)
    const changed = structuredClone(stored)
    changed.spec.template.spec.affinity = {}
    cluster.history.write(key, changed, stored)
    wait()
    patch(resource, { revisionHistoryLimit: 5 })
    t.strictSame(state(), before, resource.kind)
    patch(resource, { template: { spec: { dnsConfig: {} } } })
    t.equal(names(revisionResource).length, 2, 'the next template change starts a rollout')
  }
})
