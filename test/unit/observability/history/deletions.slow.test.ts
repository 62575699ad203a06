// Tests what `kabuki why` says about objects that are collected, preempted or evicted, or that stay Terminating.

import t from 'tap'
import { inDefault, podOf } from '../../../simulation/simulated-cluster.js'
import { apps, WorkloadCluster } from './workload-cluster.js'

const configMaps = `${inDefault}/configmaps`
const withFinalizer = { metadata: { finalizers: ['example.com/keep'] } }
const withoutFinalizers = { metadata: { finalizers: null } }

t.test('the garbage collector says what became of the owner', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web')
  const [pod] = cluster.pods('web')
  cluster.delete(`${apps}/deployments/web`)
  t.strictSame(cluster.steps(`pod/${pod}`), [
    'You deleted Deployment web.',
    'garbage-collector deleted ReplicaSet web-*, because its owner Deployment web was gone.',
    'garbage-collector deleted the pod, because its owner ReplicaSet web-* was gone.'
  ])
  const createDependent = (name, owner, uid) => {
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: owner, uid }]
    cluster.request('POST', configMaps, { metadata: { name, ownerReferences } })
  }
  const far = cluster.request('POST', '/api/v1/namespaces/kube-public/configmaps', { metadata: { name: 'far' } })
  createDependent('stray', 'far', far.metadata.uid)
  const { uid } = cluster.request('POST', configMaps, { metadata: { name: 'twice' } }).metadata
  cluster.delete(`${configMaps}/twice`)
  cluster.request('POST', configMaps, { metadata: { name: 'twice' } })
  createDependent('restored', 'twice', uid)
  cluster.wait(5)
  t.strictSame(cluster.steps('cm/stray'), [
    'You created the ConfigMap.',
    'garbage-collector deleted the ConfigMap, because its owner ConfigMap far was in the namespace kube-public, and an owner must be in the same one.'
  ])
  t.strictSame(cluster.steps('cm/restored'), [
    'You deleted ConfigMap twice.',
    'garbage-collector deleted the ConfigMap, because the UID in its owner reference was not that of the present ConfigMap twice.'
  ])
})

t.test('a foreground deletion waits for the dependent that stays', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web')
  const [pod] = cluster.pods('web')
  cluster.patch(`${inDefault}/pods/${pod}`, withFinalizer)
  cluster.delete(`${apps}/deployments/web`, { propagationPolicy: 'Foreground' })
  cluster.wait(3)
  t.strictSame(cluster.steps(`pod/${pod}`), [
    'You deleted Deployment web.',
    'garbage-collector deleted ReplicaSet web-*, because its owner Deployment web was being deleted in the foreground.',
    'garbage-collector deleted the pod, because its owner ReplicaSet web-* was being deleted in the foreground.'
  ])
  t.strictSame(cluster.waits('deployment/web'), [
    'The Deployment stays Terminating until its finalizer foregroundDeletion is removed.',
    'garbage-collector deletes the dependents of the Deployment first, and waits until ReplicaSet web-* is gone.',
    'ReplicaSet web-* stays Terminating until its finalizer foregroundDeletion is removed.',
    'garbage-collector deletes the dependents of ReplicaSet web-* first, and waits until pod web-*-* is gone.',
    'Pod web-*-* stays Terminating until its finalizer example.com/keep is removed. No built-in controller does that: the one that added it must.'
  ])
  cluster.patch(`${inDefault}/pods/${pod}`, withoutFinalizers)
  t.strictSame(cluster.waits('deployment/web'), [])
})

t.test('a namespace explains the deletion of its content, and waits for what remains', async t => {
  const cluster = new WorkloadCluster()
  const shop = '/api/v1/namespaces/shop'
  cluster.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })
  cluster.request('POST', `${shop}/configmaps`, { metadata: { name: 'kept', ...withFinalizer.metadata } })
  cluster.delete(shop)
  t.match(cluster.waits('ns/shop').join(' '), /namespace-controller waits 5.0s before it empties the Namespace/)
  cluster.wait(3)
  t.strictSame(cluster.steps('cm/kept', 'shop'), [
    'You deleted Namespace shop.',
    'namespace-controller deleted the ConfigMap, because the namespace shop was being deleted.'
  ])
  t.strictSame(cluster.waits('ns/shop'), [
    'The Namespace stays Terminating until it is empty.',
    'namespace-controller waits for the remaining configmaps in the Namespace to go.',
    'ConfigMap shop/kept stays Terminating until its finalizer example.com/keep is removed. No built-in controller does that: the one that added it must.'
  ])
  cluster.patch(`${shop}/configmaps/kept`, withoutFinalizers, 10)
  t.strictSame(cluster.steps('ns/shop'), [
    'You deleted the Namespace.',
    'namespace-controller removed the Namespace, because it was empty.'
  ])
  t.strictSame(cluster.waits('ns/shop'), [])
})

t.test('a volume waits for its claim, which waits for its pod', async t => {
  const cluster = new WorkloadCluster()
  const claims = `${inDefault}/persistentvolumeclaims`
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  cluster.request('POST', claims, { metadata: { name: 'data' }, spec })
  cluster.runPod('user', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] })
  const volume = cluster.get(`${claims}/data`).spec.volumeName
  cluster.delete(`/api/v1/persistentvolumes/${volume}`)
  cluster.delete(`${claims}/data`)
  t.strictSame(cluster.waits(`pv/${volume}`), [
    'The PersistentVolume stays Terminating until its finalizer kubernetes.io/pv-protection is removed.',
    'storage-protection-controller keeps the PersistentVolume while it is bound to PersistentVolumeClaim data.',
    'PersistentVolumeClaim data stays Terminating until its finalizer kubernetes.io/pvc-protection is removed.',
    'storage-protection-controller keeps PersistentVolumeClaim data while pod user uses it.'
  ])
  cluster.delete(`${inDefault}/pods/user`)
  t.strictSame(cluster.waits(`pv/${volume}`), [])
})

t.test('the pod garbage collector names the node that is gone or out of service', async t => {
  const cluster = new WorkloadCluster({ nodes: 3 })
  cluster.runPod('stranded', { nodeName: 'worker-1' })
  cluster.runPod('orphan', { nodeName: 'worker-2' })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.inject('kill', 'worker-2', { stayDown: true })
  cluster.delete('/api/v1/nodes/worker-2')
  cluster.until('worker-1 is unreachable', () => cluster.get('/api/v1/nodes/worker-1').spec.taints?.length === 2)
  const { taints } = cluster.get('/api/v1/nodes/worker-1').spec
  const outOfService = { key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }
  cluster.patch('/api/v1/nodes/worker-1', { spec: { taints: [...taints, outOfService] } }, 30)
  t.strictSame(cluster.steps('pod/orphan').slice(0, 2), [
    'You deleted worker-2.',
    'pod-garbage-collector deleted the pod, because its node worker-2 no longer existed.'
  ])
  t.equal(
    cluster.steps('pod/stranded').at(-1),
    'pod-garbage-collector removed the pod, because it was Terminating, and worker-1 was out of service.'
  )
  t.equal(cluster.why('pod/stranded').faults.length, 1)
})

t.test('a victim of preemption names the preemptor, whose binding follows from the deletion', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  const containers = [{ name: 'main', image: 'nginx', ports: [{ containerPort: 80, hostPort: 8080 }] }]
  cluster.request('POST', '/apis/scheduling.k8s.io/v1/priorityclasses', { metadata: { name: 'high' }, value: 1000 })
  cluster.runPod('victim', { containers })
  cluster.patch(`${inDefault}/pods/victim`, withFinalizer)
  cluster.inject('pause', 'worker-1/kubelet')
  cluster.request('POST', `${inDefault}/pods`, podOf('urgent', { containers, priorityClassName: 'high' }))
  cluster.wait(2)
  t.strictSame(cluster.steps('pod/victim'), [
    'You created PriorityClass high.',
    'You created pod urgent.',
    'scheduler deleted the pod, because pod urgent needed its place on worker-1 and had a higher priority, 1000 against 0, from PriorityClass high.'
  ])
  t.equal(
    cluster.waits('pod/urgent')[0],
    'scheduler places the pod on NODE once the pods that it preempts there are gone.'
  )
  cluster.inject('resume', 'worker-1/kubelet')
  cluster.wait(8)
  t.strictSame(cluster.steps('pod/urgent'), [
    'You created PriorityClass high.',
    'You created the pod.',
    'scheduler deleted pod victim, because pod urgent needed its place on worker-1 and had a higher priority, 1000 against 0, from PriorityClass high.',
    'scheduler assigned the pod to NODE.'
  ])
  t.strictSame(cluster.waits('pod/urgent'), [])
})

t.test('the eviction for a tainted device names the rule', async t => {
  const cluster = new WorkloadCluster({ nodes: 1, kubernetesVersion: '1.37' })
  const dra = '/apis/resource.k8s.io/v1'
  cluster.patch('/api/v1/nodes/worker-1', { metadata: { annotations: { 'kabuki.dev/devices': 'gpu.example.com=1' } } })
  cluster.try('POST', `${dra}/deviceclasses`, { metadata: { name: 'gpu.example.com' }, spec: {} })
  const devices = { requests: [{ name: 'gpu', exactly: { deviceClassName: 'gpu.example.com' } }] }
  cluster.createPod('trainer', { resourceClaims: [{ name: 'gpu', resourceClaimName: 'gpu' }] })
  cluster.wait(2)
  t.strictSame(cluster.waits('pod/trainer'), ['scheduler does not place the pod until its ResourceClaims exist.'])
  cluster.request('POST', `${dra}/namespaces/default/resourceclaims`, { metadata: { name: 'gpu' }, spec: { devices } })
  cluster.wait(5)
  t.strictSame(cluster.waits('pod/trainer'), [])
  const spec = {
    deviceSelector: { driver: 'gpu.example.com' },
    taint: { key: 'example.com/broken', effect: 'NoExecute' }
  }
  cluster.request('POST', `${dra}/devicetaintrules`, { metadata: { name: 'broken' }, spec })
  cluster.wait(5)
  t.strictSame(cluster.steps('pod/trainer'), [
    'You created DeviceTaintRule broken.',
    'device-taint-eviction-controller deleted the pod, because DeviceTaintRule broken tainted its device with example.com/broken:NoExecute, which it did not tolerate.'
  ])
})

t.test('a refused eviction is recorded once a minute, with the numbers of its budget', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web', { replicas: 2 })
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets'
  cluster.request('POST', budgets, {
    metadata: { name: 'web' },
    spec: { minAvailable: 2, selector: { matchLabels: { app: 'web' } } }
  })
  cluster.wait(3)
  const [name] = cluster.pods('web')
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
  const evict = () => cluster.send('POST', `${inDefault}/pods/${name}/eviction`, eviction).status
  const countRefusals = () => cluster.records.filter(({ entry }) => entry.action === 'refused to evict {}').length
  t.strictSame([evict(), evict(), evict()], [429, 429, 429])
  t.equal(countRefusals(), 1)
  t.strictSame(cluster.steps(`pod/${name}`).slice(-2), [
    'You created PodDisruptionBudget web.',
    'apiserver refused to evict the pod, because PodDisruptionBudget web needed 2 healthy pods and had 2.'
  ])
  const { nodeName } = cluster.get(`${inDefault}/pods/${name}`).spec
  cluster.patch(`/api/v1/nodes/${nodeName}`, { spec: { unschedulable: true } })
  cluster.wait(61)
  evict()
  t.equal(countRefusals(), 2)
  t.match(
    cluster.waits(`node/${nodeName}`),
    [/^apiserver refused to evict pod web-/],
    'the cordoned node names the refusal'
  )
  cluster.patch(`${budgets}/web`, { spec: { minAvailable: 1 } })
  t.equal(evict(), 201)
  t.strictSame(cluster.steps(`pod/${name}`), ['You evicted the pod.'])
})

t.test('a finalizer that is removed although a pod still refers to the object says which pods count', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  cluster.request('POST', `${inDefault}/persistentvolumeclaims`, { metadata: { name: 'data' }, spec })
  const { uid } = cluster.request('POST', `${inDefault}/configmaps`, { metadata: { name: 'owner' } }).metadata
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }]
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }]
  cluster.request('POST', `${inDefault}/pods`, {
    ...podOf('waiting', { volumes, nodeSelector: { disk: 'none' } }),
    metadata: { name: 'waiting', ownerReferences, ...withFinalizer.metadata }
  })
  cluster.wait(3)
  cluster.delete(`${inDefault}/persistentvolumeclaims/data`)
  t.match(cluster.steps('pvc/data').at(-1), 'because only pods without a node used it')
  cluster.delete(`${inDefault}/configmaps/owner`, { propagationPolicy: 'Foreground' })
  t.match(cluster.steps('configmap/owner').at(-1), 'because no dependent with blockOwnerDeletion was left')
})
