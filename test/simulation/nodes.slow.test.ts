// Tests what becomes of a failed node, and of its pods, quotas and volumes.

import t from 'tap'
import { SimulatedHost } from '../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../lib/hosts/simulator/node/cluster-seed.js'
import { Cluster, conditionOf, inDefault, podOf } from './simulated-cluster.js'

const small = { nodes: 2, stores: 1 }

t.test('a terminating pod on a dead node loses its readiness, and its quota at the next recount', async t => {
  const cluster = new Cluster(small)
  const quota = `${inDefault}/resourcequotas/tight`
  const usedPods = () => cluster.get(quota).status?.used?.pods
  cluster.request('POST', `${inDefault}/resourcequotas`, { metadata: { name: 'tight' }, spec: { hard: { pods: '2' } } })
  cluster.until('the quota has a status', usedPods)
  for (const name of ['stuck', 'forced'])
    cluster.runPod(name, { nodeName: 'worker-1', terminationGracePeriodSeconds: 2 })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  for (const name of ['stuck', 'forced']) cluster.request('DELETE', `${inDefault}/pods/${name}`)
  cluster.until('the node is lost', () => cluster.nodeStatus('worker-1') === 'Unknown')
  cluster.wait(1)
  t.equal(conditionOf(cluster.get(`${inDefault}/pods/stuck`), 'Ready'), 'False')
  t.match(cluster.try('POST', `${inDefault}/pods`, podOf('early')).error.message, /exceeded quota/)

  cluster.advanceClock(300)
  cluster.until('the quota is free', () => usedPods() === '0', 5)
  cluster.createPod('replacement')
  cluster.request('DELETE', `${inDefault}/pods/forced?gracePeriodSeconds=0`)
  t.not(usedPods(), '0', 'a pod is not released twice')
  cluster.wait(1)
  t.equal(usedPods(), '1')
})

t.test('a stuck pod that is deleted before any recount frees its quota', async t => {
  const cluster = new Cluster(small)
  const usedPods = () => cluster.get(`${inDefault}/resourcequotas/tight`).status?.used?.pods
  cluster.request('POST', `${inDefault}/resourcequotas`, { metadata: { name: 'tight' }, spec: { hard: { pods: '1' } } })
  cluster.until('the quota has a status', usedPods)
  cluster.createPod('stuck', { nodeName: 'nowhere', terminationGracePeriodSeconds: 1 })
  cluster.request('DELETE', `${inDefault}/pods/stuck`)
  cluster.wait(5)
  t.equal(usedPods(), '1')
  cluster.request('DELETE', `${inDefault}/pods/stuck?gracePeriodSeconds=0`)
  cluster.wait(1)
  t.equal(usedPods(), '0')
})

t.test('a node whose clock steps back is Unknown after one grace period, and then recovers', async t => {
  const cluster = new Cluster(small)
  const statuses = new Set()
  cluster.wait(15)
  cluster.host.watch('/api/v1/nodes?watch=1&fieldSelector=metadata.name%3Dworker-1', 600_000, ({ object }) =>
    statuses.add(conditionOf(object, 'Ready'))
  )
  cluster.inject('skew', 'worker-1', { byMs: -3_600_000 })
  const seconds = cluster.until('the node is Unknown', () => statuses.has('Unknown'))
  t.ok(seconds >= 40 && seconds <= 60, `${seconds} s`)
  cluster.until('the node is Ready', () => cluster.nodeStatus('worker-1') === 'True', 65)
  statuses.clear()
  cluster.wait(70)
  t.notOk(statuses.has('Unknown'), 'it stays Ready with its wrong clock')
})

/**
 * Creates a node that has no kubelet, and is Ready for one grace period. Then force-deletes a pod whose volume is in
 * use there.
 */
function abandonVolume(cluster: Cluster): () => boolean {
  const storage = '/apis/storage.k8s.io/v1'
  const driver = 'disks.example.com'
  const volume = { accessModes: ['ReadWriteOnce'], storageClassName: 'manual' }
  const size = { storage: '1Gi' }
  const metadata = { name: 'db' }
  const status = { conditions: [{ type: 'Ready', status: 'True' }], volumesInUse: [`kubernetes.io/csi/${driver}^disk`] }
  const isAttached = (): boolean => cluster.get(`${storage}/volumeattachments`).items.length > 0
  cluster.request('POST', `${storage}/csidrivers`, { metadata: { name: driver }, spec: { attachRequired: true } })
  cluster.request('POST', '/api/v1/nodes', { metadata: { name: 'far' }, status })
  cluster.request('POST', '/api/v1/persistentvolumes', {
    metadata,
    spec: { ...volume, capacity: size, csi: { driver, volumeHandle: 'disk' } }
  })
  cluster.request('POST', `${inDefault}/persistentvolumeclaims`, {
    metadata,
    spec: { ...volume, volumeName: 'db', resources: { requests: size } }
  })
  cluster.createPod('db', { nodeName: 'far', volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db' } }] })
  cluster.until('the volume is attached', isAttached, 10)
  cluster.request('DELETE', `${inDefault}/pods/db?gracePeriodSeconds=0`)
  cluster.wait(1)
  return isAttached
}

t.test('a volume is detached from a dead node six minutes after its pod is deleted', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const isAttached = abandonVolume(cluster)
  t.equal(cluster.nodeStatus('far'), 'True', 'the pod is deleted before the node is lost')
  cluster.advanceClock(350)
  cluster.wait(1)
  t.ok(isAttached())
  cluster.wait(15)
  t.notOk(isAttached())
})

t.test('the out-of-service taint frees a volume whose pod is already gone', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const isAttached = abandonVolume(cluster)
  t.ok(isAttached())
  cluster.request('PATCH', '/api/v1/nodes/far', {
    spec: { taints: [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }] }
  })
  cluster.wait(1)
  t.notOk(isAttached())
})

t.test('a volume that was in use on a deleted node is detached only after the six minutes', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const isAttached = abandonVolume(cluster)
  cluster.request('DELETE', '/api/v1/nodes/far')
  cluster.wait(1)
  cluster.advanceClock(350)
  cluster.wait(1)
  t.ok(isAttached())
  cluster.wait(15)
  t.notOk(isAttached())
})

t.test('a node stops listing a volume when its detach begins, and lists it again if the detach fails', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const attachments = '/apis/storage.k8s.io/v1/volumeattachments'
  const listedVolumes = (): number => {
    cluster.wait(1)
    return cluster.get('/api/v1/nodes/far').status.volumesAttached?.length ?? 0
  }
  abandonVolume(cluster)
  const attachment = `${attachments}/${cluster.get(attachments).items[0].metadata.name}`
  cluster.request('PATCH', attachment, { metadata: { finalizers: ['example.com/attacher'] } })
  cluster.request('PATCH', `${attachment}/status`, { status: { attached: true } })
  t.equal(listedVolumes(), 1)
  cluster.request('PATCH', '/api/v1/nodes/far/status', { status: { volumesInUse: null } })
  t.equal(listedVolumes(), 0)
  cluster.request('PATCH', `${attachment}/status`, { status: { detachError: { message: 'the disk is busy' } } })
  t.equal(listedVolumes(), 1)
})

t.test('a Service gets a warning at each sync that skips a pod on a deleted node', async t => {
  const cluster = new Cluster(small)
  const warnings = () => cluster.get(`${inDefault}/events?fieldSelector=reason%3DFailedToUpdateEndpointSlices`).items
  const label = labels => cluster.request('PATCH', `${inDefault}/pods/web`, { metadata: { labels } })
  cluster.runPod('web', { nodeName: 'worker-1' })
  cluster.request('POST', `${inDefault}/services`, {
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] }
  })
  cluster.request('DELETE', '/api/v1/nodes/worker-1')
  cluster.wait(1)
  label({ app: 'web' })
  cluster.wait(10)
  const message =
    'Error updating Endpoint Slices for Service default/web: skipping Pod web for Service default/web: Node worker-1 Not Found'
  t.match(warnings(), [{ type: 'Warning', message, count: 4 }], 'the sync is retried after 1, 3 and 7 s')
})

t.test('a preemptor loses its nomination as soon as its node is Unknown', async t => {
  const cluster = new Cluster(small)
  const containers = [{ name: 'main', image: 'nginx', resources: { requests: { cpu: '6' } } }]
  const spec = { containers, nodeSelector: { 'kubernetes.io/hostname': 'worker-1' } }
  const nomination = () => cluster.get(`${inDefault}/pods/urgent`).status.nominatedNodeName
  cluster.runPod('victim', spec)
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.createPod('urgent', { ...spec, priorityClassName: 'system-cluster-critical' })
  cluster.until('the pod is nominated', nomination)
  cluster.until('the node is lost', () => cluster.nodeStatus('worker-1') === 'Unknown')
  cluster.wait(1)
  t.notOk(nomination())
})

for (const [kubernetesVersion, hits] of [
  ['1.34', 1],
  ['1.35', 0]
])
  t.test(
    `a restarted kubelet of ${kubernetesVersion} ${hits === 0 ? 'cannot' : 'can'} get an old list of pods`,
    async t => {
      const cluster = new Cluster({ nodes: 1, stores: 1, kubernetesVersion })
      cluster.runPod('old')
      const asOf = Number(cluster.get(`${inDefault}/pods/old`).metadata.resourceVersion)
      cluster.request('DELETE', `${inDefault}/pods/old?gracePeriodSeconds=0`)
      cluster.inject('api', 'worker-1/kubelet', { verb: 'list', resource: 'pods', asOf })
      cluster.inject('kill', 'worker-1/kubelet')
      cluster.wait(3)
      const { faults } = cluster.resultOf(cluster.host.faults())
      t.equal(faults.find(({ fault }) => fault.action === 'api').hits, hits)
    }
  )

for (const [kubernetesVersion, isMarked] of [
  ['1.34', true],
  ['1.37', false]
])
  t.test(
    `a controller manager of ${kubernetesVersion} whose Lease watch is silent ${isMarked ? 'marks a' : 'marks no'} healthy node`,
    async t => {
      const cluster = new Cluster({ ...small, kubernetesVersion })
      const statuses = new Set()
      cluster.wait(15)
      cluster.host.watch('/api/v1/nodes?watch=1', 600_000, ({ object }) => statuses.add(conditionOf(object, 'Ready')))
      cluster.inject('api', 'controller-manager', { resource: 'leases', watch: 'silence' })
      cluster.wait(70)
      t.equal(statuses.has('Unknown'), isMarked)
    }
  )

t.test('a controller manager that resumes after a long pause marks a healthy node unreachable', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  cluster.wait(10)
  cluster.inject('pause', 'control-0/controller-manager')
  cluster.wait(70)
  cluster.inject('resume', 'control-0/controller-manager')
  cluster.wait(15)
  const { items } = cluster.get('/api/v1/events?fieldSelector=reason%3DNodeNotReady')
  t.equal(items[0]?.involvedObject.name, 'worker-1')
  t.equal(cluster.nodeStatus('worker-1'), 'True')
})

t.test('hundreds of nodes that are killed at once all stay down', async t => {
  const host = new SimulatedHost({ cluster: { nodes: 400, stores: 1 } }, { cast: clusterActors, seed: 1 })
  const { world } = host.cluster
  const countKubelets = () => [...world.addresses()].filter(address => address.endsWith('/kubelet')).length
  world.run(200)
  t.equal(countKubelets(), 400)
  host.injectNow({ action: 'kill', targets: ['worker-*'], stayDown: true })
  world.run(8_000)
  t.equal(countKubelets(), 0)
})
