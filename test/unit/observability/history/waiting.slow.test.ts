// Tests what `kabuki why` says about Pending pods and stuck rollouts, and that it stops saying so when they go on.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { apps, neverReady, templateOf, WorkloadCluster } from './workload-cluster.js'

const claims = `${inDefault}/persistentvolumeclaims`
const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
const usingClaim = claimName => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] })
const withAnnotations = annotations => ({ spec: { template: { metadata: { annotations } } } })
const reverted = withAnnotations({ 'kabuki.dev/failing-probes': null })

t.test("a Pending pod has the scheduler's diagnosis, and its binding names the change that made room", async t => {
  const cluster = new WorkloadCluster()
  cluster.createPod('picky', { nodeSelector: { disk: 'ssd' } })
  cluster.createPod('foreign', { schedulerName: 'other' })
  cluster.createPod('gated', { schedulingGates: [{ name: 'example.com/go' }] })
  cluster.wait(2)
  t.strictSame(cluster.waits('pod/picky'), [
    "scheduler cannot place the pod: 0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector."
  ])
  t.strictSame(cluster.waits('pod/foreign'), [
    'scheduler leaves the pod to a scheduler named other, because it only serves default-scheduler.'
  ])
  cluster.patch('/api/v1/nodes/worker-1', { metadata: { labels: { unrelated: 'yes' } } })
  cluster.patch('/api/v1/nodes/worker-2', { metadata: { labels: { disk: 'ssd' } } })
  t.strictSame(cluster.steps('pod/picky'), [
    'You created the pod.',
    'You changed the labels of worker-2.',
    'scheduler assigned the pod to NODE.'
  ])
  t.strictSame(cluster.waits('pod/picky'), [])
  cluster.patch(`${inDefault}/pods/gated`, { spec: { schedulingGates: null } })
  t.strictSame(cluster.steps('pod/gated'), [
    'You created the pod.',
    'You removed the scheduling gates of the pod.',
    'scheduler assigned the pod to NODE.'
  ])
})

t.test('a new leader of the schedulers publishes the reasons again', async t => {
  const cluster = new WorkloadCluster()
  cluster.createPod('picky', { nodeSelector: { disk: 'ssd' } })
  cluster.createPod('foreign', { schedulerName: 'other' })
  cluster.wait(2)
  const before = [cluster.waits('pod/picky'), cluster.waits('pod/foreign')]
  cluster.inject('kill', 'control-0/scheduler')
  cluster.wait(30)
  t.strictSame([cluster.waits('pod/picky'), cluster.waits('pod/foreign')], before)
})

t.test('a pod waits for its claim, which says why it is unbound', async t => {
  const cluster = new WorkloadCluster()
  cluster.request('POST', claims, { metadata: { name: 'fast' }, spec: { ...claimSpec, storageClassName: 'ssd' } })
  cluster.request('POST', claims, {
    metadata: { name: 'shared' },
    spec: { ...claimSpec, accessModes: ['ReadWriteMany'] }
  })
  cluster.createPod('a', usingClaim('fast'))
  cluster.createPod('b', usingClaim('shared'))
  cluster.wait(3)
  t.strictSame(cluster.waits('pod/a'), [
    'scheduler cannot place the pod: 0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims.',
    'persistent-volume-binder cannot bind PersistentVolumeClaim fast: storageclass.storage.k8s.io "ssd" not found.'
  ])
  t.strictSame(cluster.waits('pod/b'), [
    'scheduler places the pod on NODE once its claims are bound.',
    'local-path-provisioner cannot create a volume for PersistentVolumeClaim shared: NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) access modes.'
  ])
  cluster.request('POST', '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'ssd' },
    provisioner: 'rancher.io/local-path'
  })
  cluster.wait(8)
  t.strictSame(cluster.waits('pod/a'), [])
  t.strictSame(cluster.waits('pvc/fast'), [])
})

const attachments = '/apis/storage.k8s.io/v1/volumeattachments'

/** Creates the claim `data` with a volume that only one node can attach. */
function createDisk(cluster) {
  cluster.request('POST', '/apis/storage.k8s.io/v1/csidrivers', { metadata: { name: 'disk.example.com' }, spec: {} })
  const csi = { driver: 'disk.example.com', volumeHandle: 'one' }
  const spec = { accessModes: claimSpec.accessModes, capacity: { storage: '1Gi' }, csi }
  cluster.request('POST', '/api/v1/persistentvolumes', { metadata: { name: 'disk' }, spec })
  cluster.request('POST', claims, { metadata: { name: 'data' }, spec: { ...claimSpec, storageClassName: '' } })
}

t.test('a pod waits for a volume that another node has', async t => {
  const cluster = new WorkloadCluster()
  createDisk(cluster)
  cluster.createPod('first', { ...usingClaim('data'), nodeName: 'worker-1' })
  cluster.wait(3)
  cluster.createPod('second', { ...usingClaim('data'), nodeName: 'worker-2' })
  cluster.wait(3)
  t.strictSame(cluster.waits('pod/second'), [
    'attachdetach-controller cannot attach the volume disk for the pod, because pod first uses it on worker-1.'
  ])
  const [attachment] = cluster.get(attachments).items
  cluster.delete(`${inDefault}/pods/first`, { gracePeriodSeconds: 0 })
  t.equal(
    cluster.steps(`volumeattachment/${attachment.metadata.name}`).at(-1),
    'attachdetach-controller deleted the VolumeAttachment, because no pod on worker-1 needed the volume disk.'
  )
  t.strictSame(cluster.waits('pod/second'), [])
})

t.test('a volume on a dead node is detached by force, which leads to the fault', async t => {
  const cluster = new WorkloadCluster()
  createDisk(cluster)
  cluster.createPod('first', { ...usingClaim('data'), nodeName: 'worker-1' })
  cluster.wait(3)
  const [attachment] = cluster.get(attachments).items
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.patch(
    '/api/v1/nodes/worker-1/status',
    { status: { volumesInUse: ['kubernetes.io/csi/disk.example.com^one'] } },
    60
  )
  cluster.delete(`${inDefault}/pods/first`, { gracePeriodSeconds: 0 })
  cluster.createPod('second', { ...usingClaim('data'), nodeName: 'worker-2' })
  cluster.wait(3)
  t.strictSame(cluster.waits('pod/second'), [
    'attachdetach-controller cannot attach the volume disk for the pod, because worker-1 has not unmounted it. It is detached by force after 6 minutes.'
  ])
  cluster.advanceClock(360)
  cluster.wait(3)
  const target = `volumeattachment/${attachment.metadata.name}`
  t.equal(
    cluster.steps(target).at(-1),
    'attachdetach-controller deleted the VolumeAttachment, because worker-1 was not ready and had not unmounted the volume disk in 6 minutes.'
  )
  t.equal(cluster.why(target).faults.length, 1)
})

t.test('a stuck rollout leads to the pod that is not ready, to a quota, or to the pause', async t => {
  const cluster = new WorkloadCluster()
  const web = `${apps}/deployments/web`
  cluster.create('deployments', 'web', { replicas: 2, progressDeadlineSeconds: 10 })
  cluster.wait(3)
  t.strictSame(cluster.waits('deployment/web'), [])
  cluster.patch(web, withAnnotations(neverReady), 15)
  const failure = cluster.records.find(({ entry }) => entry.changes?.includes('Progressing'))
  t.equal(failure.entry.why.reason, 'it had made no progress for 10 s (progressDeadlineSeconds)')
  t.strictSame(cluster.waits('deployment/web'), [
    'deployment-controller replaces more pods of the Deployment only as those of ReplicaSet web-* become available (maxSurge 1, maxUnavailable 0).',
    'replicaset-controller waits until pod web-*-* is ready.'
  ])
  cluster.patch(web, { spec: { paused: true } })
  t.strictSame(cluster.waits('deployment/web'), [
    'deployment-controller does not roll out the Deployment, because it is paused.'
  ])
  cluster.patch(web, { spec: { ...reverted.spec, paused: false } }, 8)
  t.strictSame(cluster.waits('deployment/web'), [])
  cluster.request('POST', `${inDefault}/resourcequotas`, { metadata: { name: 'small' }, spec: { hard: { pods: '2' } } })
  cluster.wait(3)
  cluster.patch(web, { spec: { replicas: 3 } })
  t.strictSame(cluster.waits('deployment/web'), [
    'deployment-controller waits until all pods of ReplicaSet web-* are available.',
    'replicaset-controller cannot create pods for ReplicaSet web-*: exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2.'
  ])
  t.equal(
    cluster.records.filter(({ entry }) => entry.text?.includes('exceeded quota')).length,
    2,
    'the client and then the controller report the first failure, and retries add no records'
  )
  cluster.delete(`${inDefault}/resourcequotas/small`)
  cluster.wait(10)
  t.strictSame(cluster.waits('deployment/web'), [])
})

t.test('the strategy Recreate waits for an old pod', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  cluster.create('deployments', 'web', { strategy: { type: 'Recreate' } })
  cluster.inject('pause', 'worker-1/kubelet')
  cluster.patch(`${apps}/deployments/web`, withAnnotations({ version: '2' }))
  t.strictSame(cluster.waits('deployment/web'), [
    'deployment-controller creates no pods for the Deployment until its old ones are gone, because its strategy is Recreate.'
  ])
  cluster.inject('resume', 'worker-1/kubelet')
  cluster.wait(8)
  t.strictSame(cluster.waits('deployment/web'), [])
})

t.test('a healthy rollout publishes few holds', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web', { replicas: 40 })
  cluster.until('the pods are available', () => cluster.get(`${apps}/deployments/web`).status.availableReplicas === 40)
  const holds = cluster.records.filter(
    ({ entry }) => entry.type === 'hold' && /^(Deployment|ReplicaSet)/.test(entry.object)
  )
  t.ok(holds.length < 20, `there are ${holds.length} records`)
})

t.test('a StatefulSet waits for a pod, also after a revert, and for its partition', async t => {
  const cluster = new WorkloadCluster()
  const db = `${apps}/statefulsets/db`
  cluster.create('statefulsets', 'db', { replicas: 2 })
  cluster.wait(5)
  cluster.patch(db, withAnnotations(neverReady), 8)
  t.strictSame(cluster.waits('sts/db'), [
    'statefulset-controller does not go on with the StatefulSet until pod db-1 is ready.'
  ])
  cluster.patch(db, reverted)
  t.strictSame(cluster.waits('sts/db'), [
    'statefulset-controller does not go on with the StatefulSet until pod db-1 is ready. That pod has an earlier template, and gets the present one only if you delete it.'
  ])
  cluster.delete(`${inDefault}/pods/db-1`)
  cluster.wait(5)
  t.strictSame(cluster.waits('sts/db'), [])
  cluster.patch(
    db,
    { spec: { ...withAnnotations({ version: '2' }).spec, updateStrategy: { rollingUpdate: { partition: 1 } } } },
    8
  )
  t.strictSame(cluster.waits('sts/db'), [
    'statefulset-controller does not update the pods of the StatefulSet below its partition of 1.'
  ])
  cluster.patch(db, { spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } }, 8)
  t.strictSame(cluster.steps('pod/db-0'), [
    'You changed spec.template.metadata.annotations.version and spec.updateStrategy.rollingUpdate.partition of StatefulSet db.',
    'You set the update strategy of StatefulSet db to RollingUpdate with partition 0.',
    'statefulset-controller deleted the pod, because it had an old pod template of StatefulSet db.',
    'statefulset-controller created the pod, because the previous pod with this name was gone.',
    'scheduler assigned the pod to NODE.'
  ])
  t.strictSame(cluster.waits('sts/db'), [])
})

t.test('a DaemonSet waits for its updated pod, and for a missing ServiceAccount', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('daemonsets', 'agent', { template: templateOf('agent', {}, { serviceAccountName: 'agent' }) })
  t.strictSame(cluster.waits('ds/agent'), [
    'daemonset-controller cannot create pods for the DaemonSet: error looking up service account default/agent: serviceaccount "agent" not found.'
  ])
  cluster.request('POST', `${inDefault}/serviceaccounts`, { metadata: { name: 'agent' } })
  cluster.wait(10)
  t.strictSame(cluster.waits('ds/agent'), [])
  cluster.patch(`${apps}/daemonsets/agent`, withAnnotations(neverReady), 8)
  t.strictSame(cluster.waits('ds/agent'), [
    'daemonset-controller waits until pod agent-* is ready, before it updates more pods of the DaemonSet.'
  ])
})

t.test("a pod waits for its node's runtime, which is not named if the whole node is paused", async t => {
  const cluster = new WorkloadCluster()
  const runtimeWaits = () => cluster.waits('pod/web').filter(text => text.includes('containers'))
  cluster.inject('pause', 'worker-1/containers')
  cluster.wait(3)
  cluster.createPod('web', { nodeName: 'worker-1' })
  cluster.wait(3)
  t.strictSame(runtimeWaits(), ['worker-1/containers is paused.'])
  cluster.inject('pause', 'worker-1')
  t.strictSame(runtimeWaits(), [])
})
