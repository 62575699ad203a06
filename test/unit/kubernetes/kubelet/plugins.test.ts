// Tests DRA drivers, CSI drivers and device plugins as they register with the kubelet, prepare resources for pods, fail
// and restart.

import t from 'tap'
import type { FoldersProtocol } from '../../../../lib/io/driver-directories/index.js'
import type { LocalGrpcProtocol } from '../../../../lib/io/local-grpc/index.js'
import type { TextFile, TextFilesProtocol } from '../../../../lib/io/text-files/index.js'
import type { GateConfig } from '../../../../lib/kubernetes/feature-gates/index.js'
import type { CSINode, PersistentVolume, PersistentVolumeClaim } from '../../../../lib/kubernetes/kinds/index.js'
import { csiCodec, csiMethods } from '../../../../lib/kubernetes/kubelet/plugins/csi/messages.js'
import { DevicePool } from '../../../../lib/kubernetes/kubelet/plugins/device-plugins/pool.js'
import {
  type ClaimName,
  driverCodec,
  driverMethods,
  methodOf
} from '../../../../lib/kubernetes/kubelet/plugins/dra/messages.js'
import { cdiEnvironment } from '../../../../lib/kubernetes/kubelet/plugins/env-variables-from-cdi-specs.js'
import { attachmentName } from '../../../../lib/kubernetes/volumes/index.js'
import { type Actor, type AnyActor, type Rejection, reject } from '../../../../lib/runtime/actor/index.js'
import { simulatedPorts } from './fake-network-and-shell.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

const driver = 'fpga.example.com'
const socket = '/root/plugins_registry/fpga.sock'
const devices = [{ name: 'zero', containerEdits: { env: ['CARD=0'] } }]
const card: TextFile = { file: 'a', text: JSON.stringify({ kind: 'example.com/fpga', devices }) }

/** A fake DRA driver and the CDI files that it writes. */
class FakeDraDriver {
  sockets: readonly string[] = [socket]
  incarnation = 1 // Each incarnation creates a new socket file.
  type = 'DRAPlugin'
  service = 'v1.DRAPlugin'
  error = ''
  readonly calls: string[] = []
  readonly files: TextFile[] = []

  respond(method: string, message: Uint8Array): Uint8Array {
    const rpc = Object.values(driverMethods).find(candidate => methodOf(candidate, this.service).path === method)
    if (rpc === undefined) throw new Error(method)
    const request = driverCodec.decode<{ readonly claims?: readonly ClaimName[]; readonly error?: string }>(
      rpc.request,
      message
    )
    const name = method.slice(method.lastIndexOf('/') + 1)
    this.calls.push(
      [name, ...(request.claims ?? []).map(claim => claim.name), ...(request.error ? [request.error] : [])].join(' ')
    )
    if (name === 'GetInfo') {
      return driverCodec.encode(rpc.response, {
        type: this.type,
        name: driver,
        endpoint: '/fpga.sock',
        supportedVersions: [this.service]
      })
    }
    const devices = [
      { requestNames: ['one'], poolName: 'p', deviceName: 'fpga-0', cdiDeviceIds: ['example.com/fpga=zero'] }
    ]
    const result = name === 'NodePrepareResources' && this.error === '' ? { devices } : { error: this.error }
    return driverCodec.encode(rpc.response, {
      claims: (request.claims ?? []).map(({ uid }) => ({ key: uid, value: result }))
    })
  }
}

const filesOf = ({ sockets, incarnation }: Pick<FakeDraDriver, 'sockets' | 'incarnation'>) =>
  sockets.map(path => ({ path, file: String(incarnation) }))

function clusterWith(fake: FakeDraDriver, more: object = {}): Cluster {
  const local: Actor<LocalGrpcProtocol> = {
    name: 'local-grpc',
    init: () => undefined,
    on: {
      sockets: (_ctx, _state, { directory }) =>
        directory === '/root/plugins_registry' ? filesOf(fake) : reject('not found', directory),
      call: (ctx, _state, { socket, method, message }) =>
        socket.endsWith('stale.sock') ? ctx.defer() : fake.respond(method, message),
      follow: ctx => {
        const sink = ctx.stream()
        const devices = [
          { device: { poolName: 'p', deviceName: 'fpga-0' }, health: 2, timeoutSeconds: 20, message: 'too hot' }
        ]
        sink.push(driverCodec.encode('HealthReport', { devices }))
        return sink
      }
    }
  }
  const files: Actor<TextFilesProtocol> = { name: 'manifests', init: () => undefined, on: { read: () => fake.files } }
  const ports = { ...simulatedPorts().ports, 'local-grpc': () => local as AnyActor, manifests: () => files as AnyActor }
  return new Cluster({ ports, args: { root: '/root', ...more } })
}

function claim(cluster: Cluster, pod: string): void {
  const results = [{ driver, pool: 'p', device: 'fpga-0', request: 'one' }]
  const status = {
    allocation: { devices: { results } },
    reservedFor: [{ resource: 'pods', name: pod, uid: `uid-${pod}` }]
  }
  const claimed = {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: { name: 'card', namespace: 'default' },
    status
  }
  cluster.call('POST', '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims', claimed)
  const container = {
    name: 'app',
    image: 'busybox',
    command: ['sh', '-c', 'sleep 1000'],
    resources: { claims: [{ name: 'c' }] }
  }
  cluster.create(
    pod,
    { resourceClaims: [{ name: 'c', resourceClaimName: 'card' }], containers: [container] },
    { uid: `uid-${pod}` }
  )
}

t.test("the device health that a driver reports appears in the pod's status until it expires", async t => {
  const fake = new FakeDraDriver()
  fake.files.push(card)
  const cluster = clusterWith(fake, { gates: { kubernetesVersion: '1.36' } })
  cluster.until('the driver is registered', () => fake.calls.includes('NotifyRegistrationStatus'))
  claim(cluster, 'web')
  cluster.until('the pod runs', () => cluster.pod('web')?.status?.phase === 'Running')
  const resourceStatus = () => cluster.pod('web')?.status?.containerStatuses?.[0]?.allocatedResourcesStatus
  const resourceID = 'example.com/fpga=zero'
  t.strictSame(resourceStatus(), [
    { name: 'claim:c', resources: [{ resourceID, health: 'Unhealthy', message: 'too hot' }] }
  ])
  cluster.advance(25_000)
  t.strictSame(resourceStatus()?.[0]?.resources, [{ resourceID, health: 'Unknown' }])
})

t.test('a pod starts only after its devices are prepared, and is removed only after they are unprepared', async t => {
  const fake = new FakeDraDriver()
  fake.service = 'v1beta1.DRAPlugin' // Drivers used this service before 1.34.
  fake.sockets = []
  fake.files.push(card)
  const cluster = clusterWith(fake)
  claim(cluster, 'web')
  const hasEvent = (text: string) => () =>
    cluster.events('web').includes(`FailedPrepareDynamicResources: Failed to prepare dynamic resources: ${text}`)
  cluster.until(
    'the missing driver is reported',
    hasEvent(`prepare dynamic resources: DRA driver ${driver} is not registered`)
  )
  fake.error = 'no power'
  fake.sockets = [socket]
  cluster.until(
    "the driver's error is reported",
    hasEvent('prepare dynamic resources: NodePrepareResources failed for ResourceClaim card: no power')
  )
  t.strictSame(fake.calls.slice(0, 3), ['GetInfo', 'NotifyRegistrationStatus', 'NodePrepareResources card'])
  fake.error = ''
  cluster.until('the pod runs', () => cluster.pod('web')?.status?.phase === 'Running')
  fake.calls.length = 0
  const outcome = cluster.world.client.call(kubeletAddress, 5_000, 'exec', {
    namespace: 'default',
    pod: 'web',
    container: 'app',
    argv: ['sh', '-c', 'env CARD'],
    timeoutMs: 1_000
  })
  t.equal(
    outcome.ok && new TextDecoder().decode(outcome.value.stdout),
    '0\n',
    "the container has the variable from the driver's CDI file"
  )
  cluster.world.killThread(kubeletAddress)
  cluster.until('the restarted kubelet prepares the claim again', () =>
    fake.calls.includes('NodePrepareResources card')
  )
  fake.error = 'busy'
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', {})
  cluster.until('the driver is asked to unprepare the claim', () => fake.calls.includes('NodeUnprepareResources card'))
  cluster.advance(2_000)
  t.ok(cluster.pod('web'), 'the pod is not removed while it holds devices')
  fake.error = ''
  cluster.until('the pod is gone', () => cluster.pod('web') === undefined)
})

t.test('a force-deleted pod holds its devices until they are unprepared', async t => {
  const fake = new FakeDraDriver()
  fake.files.push(card)
  const cluster = clusterWith(fake)
  claim(cluster, 'web')
  cluster.until('the pod runs', () => cluster.pod('web')?.status?.phase === 'Running')
  fake.error = 'busy'
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', { gracePeriodSeconds: 0 })
  cluster.call('DELETE', '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/card', {})
  t.notOk(cluster.pod('web'))
  claim(cluster, 'next')
  const waitingEvent =
    /^FailedPrepareDynamicResources: .*: old ResourceClaim with same name card and different UID .* still exists/
  cluster.until('another claim of that name waits', () =>
    cluster.events('next').some(event => waitingEvent.test(event))
  )
  fake.error = ''
  cluster.until('the next pod runs', () => cluster.pod('next')?.status?.phase === 'Running')
})

t.test('the kubelet rejects a plugin of an unknown type and does not retry its registration', async t => {
  const fake = new FakeDraDriver()
  fake.type = 'OtherPlugin'
  const cluster = clusterWith(fake)
  cluster.advance(5_000)
  const error = `RegisterPlugin error -- no handler registered for plugin type: OtherPlugin at socket ${socket}`
  t.strictSame(fake.calls, ['GetInfo', `NotifyRegistrationStatus ${error}`])
})

t.test(
  'a driver that restarts between two polls is registered again, and an unresponsive driver does not block others',
  async t => {
    const fake = new FakeDraDriver()
    fake.service = 'v0.Wrong'
    fake.sockets = ['/root/plugins_registry/stale.sock', socket]
    const cluster = clusterWith(fake)
    cluster.advance(3_000)
    t.match(fake.calls.splice(0).join(), /^GetInfo,NotifyRegistrationStatus plugin .* offers v0.Wrong[^,]*$/)
    fake.service = 'v1.DRAPlugin'
    for (const incarnation of [2, 3]) {
      fake.incarnation = incarnation
      cluster.advance(3_000)
      t.strictSame(fake.calls.splice(0), ['GetInfo', 'NotifyRegistrationStatus'])
    }
  }
)

t.test('CDI device IDs resolve to environment variables', async t => {
  const files = [
    {
      kind: 'a.com/x',
      containerEdits: { env: ['ALL=1', 'N=0'] },
      devices: [{ name: 'one', containerEdits: { env: ['N=1', 'URL=a=b', 'odd'] } }]
    },
    { kind: 'a.com/y', devices: [{ name: 'one' }] }
  ]
  const cases: [ids: readonly string[], expected: unknown][] = [
    [[], {}],
    [['a.com/x=one'], { ALL: '1', N: '1', URL: 'a=b' }],
    [['a.com/y=one'], {}],
    [['a.com/x=two'], 'unresolvable CDI devices a.com/x=two'],
    [['a.com/z=one'], 'unresolvable CDI devices a.com/z=one']
  ]
  for (const [ids, expected] of cases) t.strictSame(cdiEnvironment(ids, files), expected, ids.join())
})

/** A fake CSI driver, including the files in the directory that it shares with the kubelet. */
class FakeCsiDriver {
  sockets: readonly string[] = ['/root/plugins_registry/csi.sock']
  incarnation = 1
  error = ''
  readonly calls: string[] = []
  readonly files = new Map<string, string>()
  published: object = {}
  volumesMax = 0

  respond(path: string, message: Uint8Array): Uint8Array | Rejection {
    const name = path.slice(path.lastIndexOf('/') + 1)
    if (name === 'GetInfo')
      return driverCodec.encode('PluginInfo', {
        type: 'CSIPlugin',
        name: 'd.io',
        endpoint: '/d.sock',
        supportedVersions: ['1.5.0']
      })
    if (name === 'NotifyRegistrationStatus') return new Uint8Array()
    const rpc = Object.values(csiMethods).find(method => method.path === path)
    if (rpc === undefined) throw new Error(path)
    const request = csiCodec.decode<{ readonly volumeId?: string; readonly targetPath?: string }>(rpc.request, message)
    const { volumeId } = request
    if (volumeId !== undefined) this.calls.push(name)
    if (name === 'NodePublishVolume') this.published = request
    if (volumeId !== undefined && this.error !== '') return reject('rpc', this.error)
    const responses = {
      NodeGetInfo: { nodeId: 'me', maxVolumesPerNode: this.volumesMax },
      NodeGetCapabilities: { capabilities: [{ rpc: { type: 1 } }, { rpc: { type: 3 } }] }
    }
    return csiCodec.encode(rpc.response, responses[name as keyof typeof responses] ?? {})
  }

  cluster(gates: GateConfig = {}): Cluster {
    const local: Actor<LocalGrpcProtocol> = {
      name: 'local-grpc',
      init: () => undefined,
      on: { sockets: () => filesOf(this), call: (_ctx, _state, { method, message }) => this.respond(method, message) }
    }
    const folders: Actor<FoldersProtocol> = {
      name: 'folders',
      init: () => undefined,
      on: {
        make: () => undefined,
        remove: () => true,
        write: (_ctx, _state, { path, text }) => void this.files.set(path, text),
        read: (_ctx, _state, { path }) => this.files.get(path) ?? null
      }
    }
    const ports = {
      ...simulatedPorts().ports,
      'local-grpc': () => local as AnyActor,
      folders: () => folders as AnyActor
    }
    const cluster = new Cluster({ ports, args: { root: '/root', gates } })
    const spec = {
      claimRef: { namespace: 'default', name: 'data', uid: 'c' },
      csi: { driver: 'd.io', volumeHandle: 'h' }
    }
    const done = { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } }
    cluster.call('POST', '/apis/storage.k8s.io/v1/csidrivers', {
      metadata: { name: 'd.io' },
      spec: { attachRequired: false, volumeLifecycleModes: ['Persistent'] }
    })
    cluster.call('POST', '/api/v1/persistentvolumes', { metadata: { name: 'pv' }, spec })
    const claim = { metadata: { name: 'data', namespace: 'default', uid: 'c', ...done }, spec: { volumeName: 'pv' } }
    cluster.call('POST', '/api/v1/namespaces/default/persistentvolumeclaims', claim)
    return cluster
  }

  use(cluster: Cluster, name: string, volume: object = { persistentVolumeClaim: { claimName: 'data' } }): void {
    const containers = [{ name: 'app', image: 'busybox', command: ['sh', '-c', 'sleep 1000'] }]
    cluster.create(name, { volumes: [{ name: 'v', ...volume }], containers }, { uid: `uid-${name}` })
  }
}

t.test('a CSI volume is staged once per node and is released even after a kubelet restart', async t => {
  const driver = new FakeCsiDriver()
  driver.error = 'rpc error: code = Internal desc = no disk'
  const cluster = driver.cluster()
  driver.use(cluster, 'web')
  const hasEvent = (name: string, text: string) => () => cluster.events(name).includes(`FailedMount: ${text}`)
  cluster.until(
    'the mount failure is reported',
    hasEvent('web', `MountVolume.MountDevice failed for volume "pv" : ${driver.error}`)
  )
  driver.error = ''
  cluster.until('the pod runs', () => cluster.pod('web')?.status?.phase === 'Running')
  driver.calls.length = 0
  driver.use(cluster, 'second')
  cluster.until('a second pod runs with the same volume', () => cluster.pod('second')?.status?.phase === 'Running')
  t.strictSame(driver.calls, ['NodePublishVolume'])
  const claimPath = '/api/v1/namespaces/default/persistentvolumeclaims/data'
  cluster.call('PATCH', `${claimPath}/status`, { status: { capacity: { storage: '1Gi' } } })
  cluster.call('PATCH', '/api/v1/persistentvolumes/pv', { spec: { capacity: { storage: '2Gi' } } })
  cluster.until(
    'the volume is expanded',
    () => cluster.get<PersistentVolumeClaim>(claimPath)?.status?.capacity?.storage === '2Gi'
  )
  t.ok(driver.calls.includes('NodeExpandVolume'))
  driver.use(cluster, 'own', { csi: { driver: 'd.io' } })
  const mode = 'volume mode "Ephemeral" not supported by driver d.io (only supports ["Persistent"])'
  const error = `kubernetes.io/csi: mounter.SetupAt failed to check volume lifecycle mode: ${mode}`
  cluster.until('an inline volume is rejected', hasEvent('own', `MountVolume.SetUp failed for volume "v" : ${error}`))
  cluster.call('PATCH', '/api/v1/persistentvolumes/pv', { spec: { volumeMode: 'Block' } })
  const raw = { name: 'app', image: 'busybox', volumeMounts: [{ name: 'v', mountPath: '/v' }] }
  cluster.create(
    'raw',
    { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }], containers: [raw] },
    { uid: 'uid-raw' }
  )
  const block = 'volume v has volumeMode Block, but is specified in volumeMounts'
  const unprocessed =
    'Unable to attach or mount volumes: unmounted volumes=[v], unattached volumes=[], failed to process volumes=[v]'
  cluster.until('a block volume in volumeMounts is rejected', hasEvent('raw', `${unprocessed}: ${block}`))
  const deviceContainer = { name: 'app', image: 'busybox', volumeDevices: [{ name: 'v', devicePath: '/dev/v' }] }
  cluster.create(
    'drill',
    { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }], containers: [deviceContainer] },
    { uid: 'uid-drill' }
  )
  const target = '/root/plugins/kubernetes.io/csi/volumeDevices/publish/pv/uid-drill'
  cluster.until(
    'the block volume is published as a device',
    () => (driver.published as { targetPath?: string }).targetPath === target
  )
  t.hasStrict(driver.published, { volumeCapability: { block: {} } })
  for (const name of ['raw', 'own', 'drill'])
    cluster.call('DELETE', `/api/v1/namespaces/default/pods/${name}`, { gracePeriodSeconds: 0 })
  cluster.call('PATCH', '/api/v1/persistentvolumes/pv', { spec: { volumeMode: 'Filesystem' } })
  cluster.world.killThread(kubeletAddress)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/second', { gracePeriodSeconds: 0 })
  driver.calls.length = 0
  cluster.until("the deleted pod's volume is unpublished", () => driver.calls.includes('NodeUnpublishVolume'))
  t.notOk(driver.calls.includes('NodeUnstageVolume'), 'the volume stays staged while another pod uses it')
  cluster.until('the restarted kubelet publishes the volume again', () => driver.calls.includes('NodePublishVolume'))
  driver.error = 'rpc error: code = Internal desc = busy'
  driver.calls.length = 0
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', {})
  cluster.until('the driver is asked to unpublish the volume', () => driver.calls.includes('NodeUnpublishVolume'))
  cluster.advance(2_000)
  t.ok(cluster.pod('web'), 'the pod is not removed while it has published volumes')
  driver.error = ''
  cluster.until('the pod is gone', () => cluster.pod('web') === undefined)
  t.equal(driver.calls.at(-1), 'NodeUnstageVolume')
  cluster.until('no volume is left', () => driver.files.get('/root/volumes.json') === '[]')
})

const emptyResponse = { envs: [], mounts: [], cdiDevices: [] }

t.test('a CSI driver that restarts immediately stays in the CSINode', async t => {
  const driver = new FakeCsiDriver()
  const cluster = driver.cluster()
  const names = () =>
    cluster.get<CSINode>('/apis/storage.k8s.io/v1/csinodes/worker-1')?.spec.drivers?.map(({ name }) => name)
  cluster.until('the driver is registered', () => names()?.length === 1)
  driver.incarnation++
  cluster.advance(5_000)
  t.strictSame(names(), ['d.io'])
})

t.test("since 1.35 a CSI driver can receive tokens as secrets and change the node's volume limit", async t => {
  const driver = new FakeCsiDriver()
  const cluster = driver.cluster({ kubernetesVersion: '1.35' })
  const storage = '/apis/storage.k8s.io/v1'
  const count = () => cluster.get<CSINode>(`${storage}/csinodes/worker-1`)?.spec.drivers?.[0]?.allocatable?.count
  const spec = {
    tokenRequests: [{ audience: 'a' }],
    serviceAccountTokenInSecrets: true,
    nodeAllocatableUpdatePeriodSeconds: 10
  }
  cluster.call('PATCH', `${storage}/csidrivers/d.io`, { spec })
  driver.use(cluster, 'web')
  cluster.until('the pod runs', () => cluster.pod('web')?.status?.phase === 'Running')
  const { secrets, volumeContext } = driver.published as Record<string, { key: string }[]>
  t.strictSame([secrets?.map(({ key }) => key), volumeContext], [['csi.storage.k8s.io/serviceAccount.tokens'], []])
  driver.volumesMax = 3
  cluster.until('the driver is asked again', () => count() === 3)

  driver.volumesMax = 1
  cluster.call('PATCH', `${storage}/csidrivers/d.io`, { spec: { attachRequired: true } })
  const name = attachmentName(cluster.get('/api/v1/persistentvolumes/pv') as PersistentVolume, 'worker-1')
  const status = { attached: false, attachError: { errorCode: 8 } }
  cluster.call('POST', `${storage}/volumeattachments`, { metadata: { name }, spec: { attacher: 'd.io' }, status })
  driver.use(cluster, 'late')
  cluster.until('the node is full', () => cluster.pod('late')?.status?.phase === 'Failed')
  t.strictSame([cluster.pod('late')?.status?.reason, count()], ['VolumeAttachmentLimitExceeded', 1])
})

t.test('the device pool offers only healthy devices that are free or reusable', async t => {
  const pool = new DevicePool()
  const resource = 'example.com/dongle'
  pool.devices.set(
    resource,
    new Map([
      ['a', true],
      ['b', false],
      ['c', true],
      ['d', true]
    ])
  )
  pool.given = [{ pod: 'other', container: 'app', resource, devices: ['a'], gifts: emptyResponse }]
  const unavailablePrefix = `requested number of devices unavailable for ${resource}. Requested: `
  const rows: [count: number, reusable: string[], expected: unknown][] = [
    [1, [], { free: ['c', 'd'], required: [] }],
    [2, ['c'], { free: ['c', 'd'], required: ['c'] }],
    [3, [], `${unavailablePrefix}3, Available: 2`],
    [1, ['b'], { free: ['c', 'd'], required: [] }] // The reusable device has become unhealthy.
  ]
  for (const [count, reusable, expected] of rows)
    t.strictSame(pool.candidates(resource, count, reusable), expected, `${count} ${reusable}`)
  t.strictSame([...pool.counts], [[resource, { capacity: 4, allocatable: 3 }]])
  const requested = (limits: Record<string, string>) => pool.requestedBy({ name: 'app', resources: { limits } })
  t.strictSame(
    [requested({ [resource]: '2', cpu: '1' }), requested({ 'example.com/other': '1' })],
    [[[resource, 2]], []]
  )
  t.ok(pool.release('other'))
  t.strictSame(
    new DevicePool(pool.state).counts.get(resource),
    { capacity: 0, allocatable: 0 },
    'a restored resource has no devices until its plugin reconnects'
  )
})
