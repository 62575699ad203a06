// Tests the built-in admission plugins that depend on other objects or on the user, such as limit ranges, classes and
// owner references.

import t from 'tap'
import { controller } from '../../../../../actors/controller.js'
import { AdmissionChain } from '../../../../../lib/kubernetes/apiserver/admission/chain.js'
import { plugins } from '../../../../../lib/kubernetes/apiserver/admission/plugins.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())

const pathOf = (namespace: string, plural: string): string => `/api/v1/namespaces/${namespace}/${plural}`
const pod = (name: string, spec: object = {}): object => ({
  metadata: { name },
  spec: { containers: [{ name: 'c', image: 'nginx' }], ...spec }
})
const outcomeOf = ({ status, body }: TestResponse): string =>
  status < 300 ? 'ok' : body.message.replace(/^.* is forbidden: /, '')

async function namespace(name: string, labels: object = {}): Promise<string> {
  await cluster.post('/api/v1/namespaces', { metadata: { name, labels } })
  await cluster.post(pathOf(name, 'serviceaccounts'), { metadata: { name: 'default' } })
  return pathOf(name, 'pods')
}

async function create(path: string, object: object): Promise<any> {
  const { status, body } = await cluster.post(path, object)
  t.equal(status, 201, body.message)
  return body
}

t.test('a pod gets the priority of its class or of the single default class', async t => {
  const [pods, classes] = [await namespace('priorities'), '/apis/scheduling.k8s.io/v1/priorityclasses']
  t.strictSame(
    (await cluster.get(classes)).body.items.map(({ metadata, value }: any) => [metadata.name, value]),
    [
      ['system-cluster-critical', 2_000_000_000],
      ['system-node-critical', 2_000_001_000]
    ]
  )
  await create(classes, { metadata: { name: 'calm' }, value: 5, preemptionPolicy: 'Never' })
  const calm = { priorityClassName: 'calm', priority: 5, preemptionPolicy: 'Never' }
  t.hasStrict(await create(pods, pod('calm', { priorityClassName: 'calm' })), { spec: calm })
  await create(classes, { metadata: { name: 'usual' }, value: 7, globalDefault: true })
  t.hasStrict(await create(pods, pod('usual')), { spec: { priorityClassName: 'usual', priority: 7 } })
  const second = { metadata: { name: 'second' }, value: 8, globalDefault: true }
  t.equal(
    outcomeOf(await cluster.post(classes, second)),
    'PriorityClass usual is already marked as default. Only one default can exist'
  )
  const system = `${classes}/system-node-critical`
  t.equal(outcomeOf(await cluster.remove(system)), 'this is a system priority class and cannot be deleted')
})

t.test('a LimitRange sets defaults and enforces limits for pods and claims', async t => {
  const pods = await namespace('ranges')
  const limits = [
    {
      type: 'Container',
      default: { cpu: '1' },
      defaultRequest: { cpu: '100m', memory: '64Mi' },
      max: { cpu: '2' },
      min: { cpu: '50m' }
    },
    { type: 'Pod', max: { memory: '1Gi' }, maxLimitRequestRatio: { cpu: '20' } },
    { type: 'PersistentVolumeClaim', min: { storage: '1Gi' }, max: { storage: '4Gi' } }
  ]
  await create(pathOf('ranges', 'limitranges'), { metadata: { name: 'l' }, spec: { limits } })
  const specWith = (limits: object, requests: object = {}): object => ({
    containers: [{ name: 'c', image: 'nginx', resources: { limits, requests } }]
  })
  t.hasStrict(await create(pods, pod('a', specWith({ memory: '64Mi' }))), {
    metadata: {
      annotations: {
        'kubernetes.io/limit-ranger': 'LimitRanger plugin set: cpu request for container c; cpu limit for container c'
      }
    },
    spec: {
      containers: [{ resources: { limits: { cpu: '1', memory: '64Mi' }, requests: { cpu: '100m', memory: '64Mi' } } }]
    }
  })
  const rows: readonly (readonly [object, string])[] = [
    [{}, 'maximum memory usage per Pod is 1Gi.  No limit is specified'],
    [specWith({ cpu: '3', memory: '2Gi' }, { cpu: '3' }), 'maximum cpu usage per Container is 2, but limit is 3'],
    [specWith({ cpu: '20m', memory: '64Mi' }), 'minimum cpu usage per Container is 50m, but request is 20m'],
    [
      specWith({ cpu: '2', memory: '64Mi' }, { cpu: '50m' }),
      'cpu max limit to request ratio per Pod is 20, but provided ratio is 40.000000'
    ]
  ]
  for (const [spec, message] of rows) t.match(outcomeOf(await cluster.post(pods, pod('b', spec))), message)
  const claim = (storage: string): object => ({
    metadata: { name: storage.toLowerCase() },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } }
  })
  const claims = pathOf('ranges', 'persistentvolumeclaims')
  t.equal(
    outcomeOf(await cluster.post(claims, claim('500Mi'))),
    'minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 500Mi'
  )
  t.equal(
    outcomeOf(await cluster.post(claims, claim('5Gi'))),
    'maximum storage usage per PersistentVolumeClaim is 4Gi, but request is 5Gi'
  )
  t.equal(outcomeOf(await cluster.post(claims, claim('2Gi'))), 'ok')
})

t.test('a pod gets the overhead and scheduling constraints of its RuntimeClass', async t => {
  const pods = await namespace('runtimes')
  const toleration = { key: 'vm', operator: 'Exists', effect: 'NoSchedule' }
  await create('/apis/node.k8s.io/v1/runtimeclasses', {
    metadata: { name: 'vm' },
    handler: 'vm',
    overhead: { podFixed: { cpu: '250m' } },
    scheduling: { nodeSelector: { vm: 'yes' }, tolerations: [toleration] }
  })
  const { spec } = await create(pods, pod('a', { runtimeClassName: 'vm', nodeSelector: { disk: 'ssd' } }))
  t.hasStrict(spec, { overhead: { cpu: '250m' }, nodeSelector: { disk: 'ssd', vm: 'yes' } })
  t.ok(spec.tolerations.some(({ key }: any) => key === 'vm'))
  const rows: readonly (readonly [object, string])[] = [
    [{ overhead: { cpu: '1' } }, "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"],
    [
      { nodeSelector: { vm: 'no' } },
      'conflict: runtimeClass.scheduling.nodeSelector[vm] = yes; pod.spec.nodeSelector[vm] = no'
    ]
  ]
  for (const [overrides, message] of rows)
    t.equal(outcomeOf(await cluster.post(pods, pod('b', { runtimeClassName: 'vm', ...overrides }))), message)
})

t.test('claims and Ingresses get the default class, and a claim only grows if its class allows it', async t => {
  await namespace('classes')
  const marked = (name: string, annotation: string): object => ({ name, annotations: { [annotation]: 'true' } })
  const storage = '/apis/storage.k8s.io/v1/storageclasses'
  const claims = pathOf('classes', 'persistentvolumeclaims')
  const claim = (name: string, spec: object = {}): object => ({
    metadata: { name },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...spec }
  })
  // The standard class would otherwise be the default.
  await cluster.patch(`${storage}/standard`, 'merge-patch+json', { metadata: { annotations: null } })
  t.equal((await create(claims, claim('early'))).spec.storageClassName, undefined)
  await create(storage, { metadata: { name: 'slow' }, provisioner: 'x.io/y' })
  await create(storage, {
    metadata: marked('fast', 'storageclass.kubernetes.io/is-default-class'),
    provisioner: 'x.io/y',
    allowVolumeExpansion: true
  })
  t.equal((await create(claims, claim('late'))).spec.storageClassName, 'fast')
  t.equal((await create(claims, claim('none', { storageClassName: '' }))).spec.storageClassName, '')
  const grow = (name: string): Promise<TestResponse> =>
    cluster.patch(`${claims}/${name}`, 'merge-patch+json', { spec: { resources: { requests: { storage: '2Gi' } } } })
  await create(claims, claim('stiff', { storageClassName: 'slow', volumeName: 'v' }))
  t.match(
    outcomeOf(await grow('late')),
    /spec is immutable after creation except resources.requests/,
    'an unbound claim cannot be resized'
  )
  for (const name of ['late', 'stiff'])
    await cluster.patch(`${claims}/${name}/status`, 'merge-patch+json', { status: { phase: 'Bound' } })
  const notResizableMessage =
    'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize'
  t.equal(outcomeOf(await grow('stiff')), notResizableMessage)
  t.equal(outcomeOf(await grow('late')), 'ok')

  await create('/apis/networking.k8s.io/v1/ingressclasses', {
    metadata: marked('door', 'ingressclass.kubernetes.io/is-default-class'),
    spec: { controller: 'x.io/y' }
  })
  const spec = { defaultBackend: { service: { name: 'web', port: { number: 80 } } } }
  const ingress = await create('/apis/networking.k8s.io/v1/namespaces/classes/ingresses', {
    metadata: { name: 'i' },
    spec
  })
  t.equal(ingress.spec.ingressClassName, 'door')
})

t.test('storage objects are not deleted while they are in use', async t => {
  const pods = await namespace('volumes')
  const claims = pathOf('volumes', 'persistentvolumeclaims')
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName: '', resources: { requests: { storage: '1Gi' } } }
  const claim = await create(claims, { metadata: { name: 'data' }, spec })
  t.strictSame(claim.metadata.finalizers, ['kubernetes.io/pvc-protection'])
  const hostPath = { path: '/data' }
  const volume = {
    metadata: { name: 'v' },
    spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, hostPath }
  }
  t.strictSame((await create('/api/v1/persistentvolumes', volume)).metadata.finalizers, ['kubernetes.io/pv-protection'])
  await create(
    pods,
    pod('user', { nodeName: 'n1', volumes: [{ name: 'd', persistentVolumeClaim: { claimName: 'data' } }] })
  )
  const classes = '/apis/storage.k8s.io/v1/volumeattributesclasses'
  const fast = { metadata: { name: 'fast' }, driverName: 'disk.example.com', parameters: { speed: '1' } }
  t.strictSame((await create(classes, fast)).metadata.finalizers, ['kubernetes.io/vac-protection'])
  await create(claims, { metadata: { name: 'classy' }, spec: { ...spec, volumeAttributesClassName: 'fast' } })
  const address = 'control-0/storage-protection-controller'
  cluster.host.start(address, controller, {
    name: 'storage-protection-controller',
    apiservers: ['control-0/apiserver']
  })
  await cluster.remove(`${claims}/data`)
  await cluster.remove('/api/v1/persistentvolumes/v')
  await cluster.remove(`${classes}/fast`)
  await cluster.until(
    'the volume is gone',
    async () => (await cluster.get('/api/v1/persistentvolumes/v')).status === 404
  )
  t.equal((await cluster.get(`${claims}/data`)).status, 200, 'a claim that a pod uses still exists')
  t.equal((await cluster.get(`${classes}/fast`)).status, 200, 'a class that a claim references still exists')
  await cluster.remove(`${claims}/classy`)
  await cluster.until('the class is gone', async () => (await cluster.get(`${classes}/fast`)).status === 404)
  await cluster.remove(`${pods}/user`, { gracePeriodSeconds: 0 })
  await cluster.until('the claim is gone', async () => (await cluster.get(`${claims}/data`)).status === 404)
})

t.test('a new node is tainted unless it registers as ready', async t => {
  const taint = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }
  t.strictSame((await create('/api/v1/nodes', { metadata: { name: 'new' } })).spec.taints, [taint])
  const ready = { metadata: { name: 'ready' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } }
  t.equal((await create('/api/v1/nodes', ready)).spec.taints, undefined)
})

t.test("setting blockOwnerDeletion requires permission on the owner's finalizers", async t => {
  const strict = await TestCluster.start()
  t.teardown(() => strict.close())
  const name = 'OwnerReferencesPermissionEnforcement'
  const { registry, pluginContext } = strict.servers[0].components
  Object.assign(registry, { admission: new AdmissionChain(plugins, pluginContext, { enabled: [name] }) })
  // This user may update and delete pods, but has no permissions on Nodes.
  const user = 'control-0/replicaset-controller'
  const pods = pathOf('default', 'pods')
  await strict.createDefaultServiceAccount()
  t.equal((await strict.post(pods, pod('p'))).status, 201)
  const owner = { apiVersion: 'v1', kind: 'Node', name: 'n', uid: 'u' }
  const setOwner = (overrides: object): Promise<TestResponse> =>
    strict.patch(`${pods}/p`, 'merge-patch+json', { metadata: { ownerReferences: [{ ...owner, ...overrides }] } }, user)
  t.match(
    outcomeOf(await setOwner({ blockOwnerDeletion: true })),
    /^cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on: /
  )
  t.match(
    outcomeOf(await setOwner({ blockOwnerDeletion: true, kind: 'Nothing' })),
    /cannot find RESTMapping for APIVersion v1 Kind Nothing/
  )
  t.equal(outcomeOf(await setOwner({})), 'ok')
})

/** A request for membership in the group `system:masters`. */
const mastersCsr = [
  '-----BEGIN CERTIFICATE REQUEST-----',
  'MIHvMIGXAgEAMDUxDTALBgNVBAoMBHRlYW0xFzAVBgNVBAoMDnN5c3RlbTptYXN0ZXJzMQswCQYDVQQDDAJtZTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IA',
  'BJq1ft6rtZ23BCq7/etk5iY49Ze9JvCM0CoggykUNMDMyMD28vdGXJmLmNBBA60OKMmXT4k5QfYqs70bxu6iV72gADAKBggqhkjOPQQDAgNHADBEAiB/s5L3',
  'HaSVgRZQvebP/JiMZfZ/PK1uTRVR/ODCmHR58wIgERRSdpVECK3tdlM9OkOXiULJS2qHHPOFRRZQiNbut3E=',
  '-----END CERTIFICATE REQUEST-----'
].join('\n')

t.test(
  'a CSR records its requester and approval time, and cannot request an API client certificate for system:masters',
  async t => {
    const path = '/apis/certificates.k8s.io/v1/certificatesigningrequests'
    const request = (name: string, signerName: string): object => ({
      metadata: { name },
      spec: {
        request: Buffer.from(mastersCsr).toString('base64'),
        signerName,
        usages: ['client auth'],
        username: 'somebody',
        groups: ['else']
      }
    })
    const forbiddenMessage =
      'use of kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed'
    t.equal(outcomeOf(await cluster.post(path, request('a', 'kubernetes.io/kube-apiserver-client'))), forbiddenMessage)
    const created = await create(path, request('a', 'x.io/y'))
    t.hasStrict(created.spec, { username: 'system:root', groups: ['system:masters', 'system:authenticated'] })
    const conditions = [{ type: 'Approved', status: 'True', reason: 'Mine' }]
    const approve = (from?: string): Promise<TestResponse> =>
      cluster.put(`${path}/a/approval`, { ...created, status: { conditions } }, from)
    const { body } = await approve()
    t.match(body.status.conditions, [{ type: 'Approved', lastUpdateTime: /Z$/, lastTransitionTime: /Z$/ }])
  }
)
