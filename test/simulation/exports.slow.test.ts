// A cluster that starts from an export is as that one was, and goes on as it would have.

import t from 'tap'
import { SimulatedHost } from '../../lib/hosts/simulator/experiment/index.js'
import { clusterActors as cast } from '../../lib/hosts/simulator/node/cluster-seed.js'
import { container, created, exportOf, node, pod, secret, workload } from '../unit/tools/exports/exported-objects.js'

const [first, second, cordoned] = ['ip-10-0-0-1.internal', 'ip-10-0-0-2.internal', 'ip-10-0-0-3.internal']
const web = workload('Deployment', 'web', { spec: { replicas: 2 } })
const replicaSet = (hash: string, replicas: number, revision: string) => {
  const set = workload('ReplicaSet', `web-${hash}`, {
    labels: { app: 'web', 'pod-template-hash': hash },
    owner: web,
    spec: { replicas }
  })
  set.metadata.annotations['deployment.kubernetes.io/revision'] = revision
  return set
}
// The two differ only in a value that gets hidden.
const [oldSet, newSet] = [replicaSet('old', 0, '1'), replicaSet('young', 2, '2')]
oldSet.spec.template.spec.containers[0].env[0].value = 'earlier'
const volumeClaimTemplates = [
  { metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } }
]
const db = workload('StatefulSet', 'db', { spec: { replicas: 1, serviceName: 'db', volumeClaimTemplates } })
const dbSpec = {
  hostname: 'db-0',
  subdomain: 'db',
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data-db-0' } }]
}
const agent = workload('DaemonSet', 'agent')
const probe = { tcpSocket: { port: 80 } }
const probed = { containers: [container({ startupProbe: probe, readinessProbe: probe })] }
const operator = { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name: 'pg', uid: 'uid-pg' } }
const broken = workload('ReplicaSet', 'broken')
const waiting = (reason: string) => ({ state: { waiting: { reason } } })

const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }]

const full = node('full', { spec: { taints: [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }] } })
full.status.conditions.push({ type: 'DiskPressure', status: 'True' })
const elsewhere = { host: '192.0.2.11', port: 80 }
const unprovisioned = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: {
    name: 'unprovisioned',
    namespace: 'shop',
    creationTimestamp: created,
    annotations: { 'volume.kubernetes.io/storage-provisioner': 'block.example.com' }
  },
  spec: { ...volumeClaimTemplates[0].spec, storageClassName: 'block' },
  status: { phase: 'Pending' }
}

const objects = [
  ...[
    node(first),
    node(second),
    node(cordoned, { spec: { unschedulable: true } }),
    full,
    node('dead', { ready: 'Unknown', spec: { taints } })
  ],
  ...[web, oldSet, newSet, db, broken],
  ...[first, second].map((name, at) => pod(`web-${at}`, name, newSet, { readySeconds: 40 })),
  pod('db-0', first, db, {
    spec: dbSpec,
    labels: { 'controller-revision-hash': 'db-real', 'statefulset.kubernetes.io/pod-name': 'db-0' }
  }),
  {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'disk' },
    spec: {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      claimRef: { namespace: 'shop', name: 'data-db-0', uid: 'uid-claim' },
      csi: { driver: 'block.example.com', volumeHandle: 'vol-1' }
    }
  },
  ...[first, second, cordoned, 'full'].map((name, at) =>
    pod(`agent-${at}`, name, agent, { labels: { 'controller-revision-hash': 'real' } })
  ),
  pod('probed', first, undefined, { spec: probed }),
  pod('unready', first, undefined, { spec: probed, ready: false }),
  pod('relabelled', first, undefined, { spec: { nodeSelector: { disk: 'ssd' } } }),
  pod('pg-1', second, operator),
  pod('crashing', second, undefined, { ...waiting('CrashLoopBackOff'), lastState: { terminated: { exitCode: 1 } } }),
  pod('broken-0', second, broken, waiting('ImagePullBackOff')),
  pod('crowded-out', undefined, undefined, { spec: { nodeSelector: { 'kubernetes.io/hostname': 'full' } } }),
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'block' },
    provisioner: 'block.example.com'
  },
  unprovisioned,
  pod('diskless', undefined, undefined, {
    spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'unprovisioned' } }] }
  }),
  pod('remote-probe', first, undefined, {
    spec: {
      containers: [container({ livenessProbe: { httpGet: elsewhere }, readinessProbe: { tcpSocket: elsewhere } })]
    }
  }),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'database', namespace: 'shop' },
    spec: { type: 'ExternalName', externalName: '192.0.2.12.example.com' }
  },
  pod('pending', undefined, undefined, { spec: { nodeSelector: { gpu: 'true' } } }),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web', namespace: 'shop' },
    spec: { clusterIP: '192.0.2.9', externalIPs: ['192.0.2.10'], selector: { app: 'web' }, ports: [{ port: 80 }] }
  }
]

function start(cluster = {}) {
  const trace = []
  const host = new SimulatedHost(
    { cluster: { stores: 1, ...cluster }, export: exportOf(objects) },
    { cast, seed: 1, record: record => trace.push(record) }
  )
  host.start()
  const pods = () => host.storedObjects('pods').value
  const wait = (seconds: number) => host.cluster.world.run(host.nowMs() + seconds * 1000)
  const remove = (name: string) =>
    host.request({ method: 'DELETE', path: `/api/v1/namespaces/shop/pods/${name}` }, 5_000)
  return { host, trace, pods, wait, remove }
}

const conditionOf = ({ status }, type: string) => status.conditions?.find(condition => condition.type === type)
const isReady = (each): boolean => conditionOf(each, 'Ready')?.status === 'True'
const summaryOf = (each): string =>
  [
    each.metadata.name,
    each.metadata.uid,
    each.metadata.creationTimestamp,
    each.spec.nodeName,
    each.status.phase,
    isReady(each),
    each.metadata.ownerReferences?.[0].name
  ].join(' ')
const exportedPods = objects.filter(({ kind }) => kind === 'Pod')
const reasonOf = (each): string => each.status.containerStatuses[0].state.waiting?.reason

for (const kubernetesVersion of ['1.34', '1.37'])
  t.test(`no pod changes in Kubernetes ${kubernetesVersion}`, async t => {
    const { host, trace, pods, wait } = start({ kubernetesVersion })
    wait(120)
    const versions = trace.filter(({ what, key }) => what === 'object' && key.startsWith('pods/'))
    const summaries = new Set(versions.map(({ object }) => object && summaryOf(object)))
    t.strictSame([...summaries].sort(), exportedPods.map(summaryOf).sort())
    const named = (name: string) => pods().find(({ metadata }) => metadata.name === name)
    t.equal(reasonOf(named('broken-0')), 'ImagePullBackOff')
    t.ok(named('crashing').status.containerStatuses[0].restartCount > 1)
    t.equal(named('web-0').status.containerStatuses[0].restartCount, 0)
    t.equal(
      trace.find(({ key }) => key === 'pods/shop/web-0').object.status.conditions[0].lastProbeTime,
      null,
      'it has its zero values'
    )
    t.equal(
      host.storedObjects('minions').value.find(({ metadata }) => metadata.name === cordoned).spec.unschedulable,
      true
    )
    t.ok(host.clusterMs() - Date.parse(created) < 86_600_000, 'the clock goes on from the export')
    const recorded = JSON.stringify(trace.filter(({ what }) => what === 'object'))
    t.notMatch(recorded, secret)
    t.notMatch(recorded, '192.0.2.', 'no address of the export is left')
  })

t.test('a replacement takes as long as the exported pods, gets their volume, or is stuck like them', async t => {
  const { host, pods, wait, remove } = start()
  host.request(
    {
      method: 'PATCH',
      path: `/api/v1/nodes/${first}`,
      body: { spec: { unschedulable: true } },
      contentType: 'application/merge-patch+json'
    },
    5_000
  )
  wait(1)
  for (const name of ['web-0', 'db-0', 'broken-0']) remove(name)
  wait(60)
  const replacementOf = (app: string) =>
    pods().find(({ metadata }) => metadata.labels.app === app && metadata.creationTimestamp !== created)
  const timeOf = (type: string): number => Date.parse(conditionOf(replacementOf('web'), type).lastTransitionTime)
  t.ok(Math.abs(timeOf('Ready') - timeOf('PodScheduled') - 40_000) <= 2_000)
  t.ok(isReady(replacementOf('db')))
  t.strictSame(
    host.storedObjects('volumeattachments').value.map(({ spec, status }) => [spec.nodeName, status.attached]),
    [[second, true]]
  )
  t.equal(reasonOf(replacementOf('broken')), 'ImagePullBackOff')
})

t.test('the containers of the export do not survive a reboot', async t => {
  const { host, pods, wait } = start()
  host.injectNow({ action: 'kill', targets: [second], power: true })
  wait(45)
  const restarted = pods().find(({ metadata }) => metadata.name === 'web-1')
  t.strictSame([restarted.status.containerStatuses[0].restartCount, isReady(restarted)], [1, true])
})

t.test('a smaller pool starts without some nodes, and their pods are replaced', async t => {
  const { host, pods, wait } = start({ pools: { worker: { nodes: 1 } } })
  wait(60)
  t.strictSame(
    host
      .storedObjects('minions')
      .value.map(({ metadata }) => metadata.name)
      .sort(),
    ['dead', first]
  )
  t.strictSame(
    pods()
      .filter(({ metadata }) => metadata.labels.app === 'web')
      .map(isReady),
    [true, true]
  )
})

t.test('a running pod gets no warning while its kubelet waits for the API', async t => {
  // The kubelet's rate limit spreads these lists over two seconds.
  const volumes = Array.from({ length: 200 }, (_, at) => ({
    name: `config-${at}`,
    configMap: { name: `config-${at}` }
  }))
  const exported = exportOf([node(first), pod('web', first, undefined, { spec: { volumes } })])
  const host = new SimulatedHost({ cluster: { stores: 1 }, export: exported }, { cast, seed: 1 })
  host.start()
  host.cluster.world.run(host.nowMs() + 30_000)
  t.strictSame(
    host.storedObjects('events').value.filter(({ type }) => type === 'Warning'),
    []
  )
})

function startWith(others: readonly object[]) {
  const host = new SimulatedHost({ cluster: { stores: 1 }, export: exportOf(others) }, { cast, seed: 1 })
  host.start()
  host.cluster.world.run(host.nowMs() + 60_000)
  const events = host.storedObjects('events').value.filter(({ reason }) => reason === 'InvalidAnnotation')
  return { host, warnings: events.map(({ type, count, message }) => `${type} ${count} ${message}`) }
}

t.test('a node warns once about an unknown condition in stuck-pressure, and reports the known ones', async t => {
  const annotated = node(first)
  annotated.metadata.annotations = { 'kabuki.dev/stuck-pressure': 'DiskPresure, PIDPressure' }
  const { host, warnings } = startWith([annotated])
  t.equal(conditionOf(host.storedObjects('minions').value[0], 'PIDPressure').status, 'True')
  t.equal(warnings.length, 1)
  t.match(warnings[0], /^Warning 1 .*stuck-pressure names "DiskPresure": write MemoryPressure, DiskPressure/)
})

t.test('stuck-claim takes true or false, and any other value gets a warning', async t => {
  const claims = ['true', 'false', 'maybe'].map(value => ({
    ...unprovisioned,
    metadata: {
      name: value,
      namespace: 'shop',
      annotations: { ...unprovisioned.metadata.annotations, 'kabuki.dev/stuck-claim': value }
    }
  }))
  const { host, warnings } = startWith([node(first), objects.find(({ kind }) => kind === 'StorageClass'), ...claims])
  t.strictSame(
    host.storedObjects('persistentvolumes').value.map(({ spec }) => spec.claimRef.name),
    ['false']
  )
  t.equal(warnings.length, 1)
  t.match(warnings[0], /^Warning .*stuck-claim is "maybe": write true or false/)
})
