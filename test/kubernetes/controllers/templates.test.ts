// Tests the objects that controllers create from templates or adopt, and how controllers handle failed writes. The
// expected values come from upstream.

import t from 'tap'
import { type Resource, resources } from '../../../lib/kubernetes/client/index.js'
import { type ApiObject, controllerOf } from '../../../lib/kubernetes/object/index.js'
import { subdomainName } from '../../../lib/kubernetes/object/names.js'
import { status } from '../client/fake-api.js'
import { Cluster } from './cluster.js'

const labels = { app: 'web' }
const containers = [{ name: 'c', image: 'one' }]
const work = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
const stateful = { ...work, replicas: 2, podManagementPolicy: 'Parallel', updateStrategy: { type: 'RollingUpdate', rollingUpdate: {} } }
const daemons = { ...work, updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } } }
const imageOf = (image: string) => ({ template: { spec: { containers: [{ name: 'c', image }] } } })
const at = { namespace: 'default', name: 'web' }

function start() {
  const cluster = new Cluster({ seed: 1, node: { broken: 'broken' } })
  const wait = (ms = 2000): void => cluster.world.run(cluster.world.nowMs + ms)
  const settled = <R>(result: R): R => {
    wait()
    return result
  }
  return {
    cluster,
    wait,
    make: (resource: Resource, spec: object, name = at.name) =>
      settled(cluster.call(client => client.create(resource, { metadata: { ...at, name }, spec } as ApiObject))),
    patch: (resource: Resource, spec: object) => settled(cluster.call(client => client.patch(resource, at, { spec }))),
    names: (resource: Resource) =>
      cluster
        .all(resource)
        .map(({ metadata }) => metadata.name)
        .sort(),
    told: (reason: string) => cluster.all(resources.events).filter(event => event.reason === reason),
    refuse(method: string, plural: string): void {
      const isMeant = new RegExp(`/${plural}(/[^/?]+)?(\\?|$)`)
      cluster.history.intercept = request =>
        request.method === method && isMeant.test(request.path) ? status(403, 'Forbidden', 'no') : undefined
    }
  }
}

t.test('a recreated workload adopts its orphaned pods and revisions, even if a watch lags', async t => {
  const table: [Resource, spec: object, history: Resource][] = [
    [resources.statefulSets, stateful, resources.controllerRevisions],
    [resources.daemonSets, daemons, resources.controllerRevisions],
    [resources.deployments, { ...work, replicas: 2, strategy: { type: 'Recreate' } }, resources.replicaSets]
  ]
  for (const [resource, spec, history] of table) {
    for (const late of [resource, history]) {
      const { cluster, make, wait } = start()
      const uids = () => [...cluster.all(resources.pods), ...cluster.all(history)].map(({ metadata }) => metadata.uid)
      make(resource, spec)
      const before = uids()
      cluster.history.lag = { collection: `apps/${late.plural}`, ms: 300 }
      cluster.call(client => client.delete(resource, at, { propagationPolicy: 'Orphan' }))
      cluster.until('the workload is deleted', () => cluster.all(resource).length === 0)
      const made = make(resource, spec)
      wait()
      t.strictSame(uids(), before, `the ${resource.kind} keeps its objects while the watch of ${late.plural} lags`)
      t.strictSame(
        cluster.all(history).map(one => controllerOf(one)?.uid),
        [made.ok && made.value.metadata.uid]
      )
    }
  }
})

t.test('the pods and claims of a StatefulSet get the expected names and metadata', async t => {
  const { cluster, make } = start()
  const metadata = { name: 'data', labels: { a: 'b' }, annotations: { c: 'd' }, finalizers: ['example.com/held'] }
  const persistentVolumeClaimRetentionPolicy = { whenDeleted: 'Delete' }
  make(resources.statefulSets, {
    ...stateful,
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

t.test('a StatefulSet that fails to create or update a pod deletes no other pod, and still reports its status', async t => {
  const lacking = start()
  lacking.make(resources.statefulSets, stateful)
  lacking.refuse('POST', 'pods')
  lacking.patch(resources.statefulSets, { ordinals: { start: 5 } })
  t.strictSame(lacking.names(resources.pods), ['web-0', 'web-1'])
  t.strictSame(
    lacking.told('FailedCreate').map(({ message }) => message),
    ['create Pod web-5 in StatefulSet web failed error: no']
  )
  t.hasStrict(lacking.cluster.all(resources.statefulSets)[0]?.status, { observedGeneration: 2, replicas: 2 })

  const { cluster, make, patch, names, told, refuse } = start()
  make(resources.statefulSets, stateful)
  refuse('PUT', 'pods')
  patch(resources.statefulSets, { ...imageOf('two'), volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] })
  t.strictSame(
    [cluster.images(), names(resources.persistentVolumeClaims), told('FailedUpdate').length],
    [['one', 'one'], ['data-web-0'], 1]
  )
})

t.test('a revision in use counts towards the history limit of a DaemonSet, and a revision with arbitrary data is tolerated', async t => {
  const { cluster, make, patch } = start()
  cluster.call(client => client.create(resources.controllerRevisions, { metadata: { ...at, name: 'odd', labels }, revision: 0, data: {} }))
  make(resources.daemonSets, { ...daemons, revisionHistoryLimit: 1 })
  patch(resources.daemonSets, imageOf('two'))
  patch(resources.daemonSets, imageOf('broken'))
  t.strictSame(
    cluster.all(resources.controllerRevisions).map(({ revision }) => revision),
    [2, 3]
  )
})

t.test('a ReplicaSet lets the server name its pods, and reports a failed pod deletion', async t => {
  const { cluster, make, patch, refuse } = start()
  const names: unknown[] = []
  cluster.history.intercept = ({ method, path, body }) => {
    if (method === 'POST' && path.includes('/pods?')) names.push(JSON.parse(new TextDecoder().decode(body)).metadata.name)
    return undefined
  }
  make(resources.replicaSets, { ...work, replicas: 1 })
  t.strictSame(names, [undefined])
  refuse('DELETE', 'pods')
  patch(resources.replicaSets, { replicas: 0 })
  const conditions = [{ type: 'ReplicaFailure', reason: 'FailedDelete', message: 'unable to delete pods: no' }]
  t.hasStrict(cluster.all(resources.replicaSets)[0]?.status, { observedGeneration: 2, conditions })
})

t.test('a Deployment with a 253-character name gets a ReplicaSet with a valid name', async t => {
  const { make, names } = start()
  make(resources.deployments, { ...work, replicas: 0 }, 'x'.repeat(253))
  t.strictSame(
    names(resources.replicaSets).map(name => name?.length),
    [253]
  )
})

t.test('a CronJob removes a replaced Job from its active list even if creating the new Job fails', async t => {
  const { cluster, make, wait, refuse } = start()
  const jobTemplate = { spec: { ...work, suspend: true } }
  const active = () => cluster.all(resources.cronJobs)[0]?.status?.active ?? []
  make(resources.cronJobs, { schedule: '* * * * *', concurrencyPolicy: 'Replace', jobTemplate })
  cluster.until('the first Job is active', () => active().length === 1)
  refuse('POST', 'jobs')
  wait(61_000)
  t.strictSame([active(), cluster.all(resources.jobs)], [[], []])
})

t.test('a pod that is created with a nodeName gets the claim for its ephemeral volume', async t => {
  const { make, names, wait } = start()
  make(resources.pods, { containers, nodeName: 'n1', volumes: [{ name: 'v', ephemeral: { volumeClaimTemplate: { spec: {} } } }] })
  wait()
  t.strictSame(names(resources.persistentVolumeClaims), ['web-v'])
})

t.test('the endpoint controllers set last-change-trigger-time, and record events for failed updates', async t => {
  const { cluster, make, patch, wait, told, refuse } = start()
  const times = () =>
    [...cluster.all(resources.endpoints), ...cluster.all(resources.endpointSlices)].map(
      ({ metadata }) => metadata.annotations?.['endpoints.kubernetes.io/last-change-trigger-time']
    )
  make(resources.services, { selector: labels, ports: [{ port: 80 }] })
  const created = cluster.all(resources.services)[0]?.metadata.creationTimestamp ?? 'no time'
  t.strictSame(times(), [created, created])
  make(resources.replicaSets, { ...work, replicas: 1 })
  const ready = cluster.all(resources.pods)[0]?.status?.conditions?.[0]?.lastTransitionTime ?? 'no time'
  t.strictSame(times(), [ready, ready])
  patch(resources.services, { ports: [{ port: 81 }] })
  t.strictSame(times(), [undefined, undefined], 'a change to the Service has no trigger time')
  refuse('PUT', '(endpoints|endpointslices)')
  patch(resources.replicaSets, { replicas: 2 })
  wait()
  t.equal(told('FailedToUpdateEndpoint')[0]?.message, 'Failed to update endpoint default/web: no')
  t.match(
    told('FailedToUpdateEndpointSlices')[0]?.message,
    /^Error updating Endpoint Slices for Service default\/web: failed to update .*: no$/
  )
})

t.test('manually written Endpoints can be created before their Service, and are deleted with it', async t => {
  const { cluster, make, names, wait } = start()
  make(resources.services, {}, 'other')
  make(resources.endpoints, {})
  make(resources.services, {})
  t.strictSame(names(resources.endpoints), ['web'])
  cluster.call(client => client.delete(resources.services, at))
  wait()
  t.strictSame(names(resources.endpoints), [])
})

t.test("a StatefulSet's service name replaces the subdomain of its template, even if it is empty", async t => {
  const { cluster, make } = start()
  const spec = { ...stateful, replicas: 1, template: { metadata: { labels }, spec: { containers, hostname: 'h', subdomain: 'other' } } }
  make(resources.statefulSets, spec, 'a')
  make(resources.statefulSets, { ...spec, serviceName: 'service' }, 'b')
  t.strictSame(
    cluster.all(resources.pods).map(({ metadata, spec }) => [metadata.generateName, spec.hostname, spec.subdomain]),
    [
      ['a-', 'a-0', undefined],
      ['b-', 'b-0', 'service']
    ]
  )
})

t.test('a workload with the longest name gives its pods a valid generateName', async t => {
  const { cluster, make } = start()
  make(resources.replicaSets, { ...work, replicas: 1 }, 'a'.repeat(253))
  t.strictSame(subdomainName(cluster.all(resources.pods)[0].metadata.generateName, true), [])
})

const workloads: [Resource, spec: object, history: Resource][] = [
  [resources.statefulSets, stateful, resources.controllerRevisions],
  [resources.daemonSets, daemons, resources.controllerRevisions],
  [resources.deployments, { ...work, replicas: 2, strategy: { type: 'Recreate' } }, resources.replicaSets]
]

t.test('an empty struct in a template starts a rollout', async t => {
  for (const [resource, spec, history] of workloads) {
    const { make, patch, names } = start()
    make(resource, spec)
    patch(resource, { template: { spec: { affinity: {} } } })
    t.equal(names(history).length, 2, resource.kind)
  }
})

t.test('a template change that an earlier kabuki release did not roll out starts no rollout until the next change', async t => {
  for (const [resource, spec, history] of workloads) {
    const { cluster, make, patch, names, wait } = start()
    make(resource, spec)
    const state = () => [names(history), cluster.all(resources.pods).map(({ metadata }) => metadata.uid)]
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
    t.equal(names(history).length, 2, 'the next template change starts a rollout')
  }
})
