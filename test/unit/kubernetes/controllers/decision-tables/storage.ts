// Tests how claims are bound to volumes, and how volumes are provisioned, attached and reclaimed.

import t from 'tap'
import { planAttachments } from '../../../../../lib/kubernetes/controllers/storage/attach-plan.js'
import { type ClaimPlan, planClaim } from '../../../../../lib/kubernetes/controllers/storage/claim-plan.js'
import { planVolume } from '../../../../../lib/kubernetes/controllers/storage/volume-plan.js'
import type {
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  StorageClass,
  VolumeAttachment
} from '../../../../../lib/kubernetes/kinds/index.js'
import { StorageCache } from '../../../../../lib/kubernetes/scheduler/volumes/storage-cache.js'
import { clusterOf, node, pod } from '../../scheduler/fixtures.js'

const bindCompleted = { 'pv.kubernetes.io/bind-completed': 'yes' }
const rwo = ['ReadWriteOnce']

const claim = (
  spec: PersistentVolumeClaim['spec'] = {},
  annotations = {},
  phase = 'Pending'
): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { namespace: 'shop', name: 'data', uid: 'u1', annotations },
  spec: { accessModes: rwo, resources: { requests: { storage: '5Gi' } }, storageClassName: 'c', ...spec },
  status: { phase }
})

const volume = (
  name: string,
  spec: Partial<PersistentVolume['spec']> = {},
  phase = 'Available',
  annotations = {}
): PersistentVolume => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name, annotations },
  spec: {
    accessModes: rwo,
    capacity: { storage: '5Gi' },
    storageClassName: 'c',
    persistentVolumeReclaimPolicy: 'Delete',
    ...spec
  },
  status: { phase }
})

const storageClass = (volumeBindingMode: string, provisioner = 'p', annotations = {}): StorageClass => ({
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'c', annotations },
  provisioner,
  volumeBindingMode
})

const ref = (uid = 'u1', name = 'data') => ({ claimRef: { namespace: 'shop', name, uid } })
const summary = (plan: ClaimPlan): string => {
  const note = 'event' in plan && plan.event !== undefined ? ` ${plan.event.reason}` : ''
  return plan.step + (plan.step === 'bind' ? ` ${plan.volume.metadata.name}` : '') + note
}

t.test('a claim is bound to the best matching volume, or is provisioned, left waiting or marked lost', async t => {
  const immediate = storageClass('Immediate')
  const delayedBindingClass = storageClass('WaitForFirstConsumer', 'ours')
  const rows: [string, PersistentVolumeClaim, PersistentVolume[], StorageClass | undefined, string][] = [
    [
      'the smallest sufficient volume is chosen',
      claim(),
      [volume('a', { capacity: { storage: '9Gi' } }), volume('b', { capacity: { storage: '6Gi' } })],
      immediate,
      'bind b'
    ],
    [
      'the volume with the fewest access modes is chosen',
      claim(),
      [volume('a', { accessModes: [...rwo, 'ReadWriteMany'] }), volume('b')],
      immediate,
      'bind b'
    ],
    [
      'a volume that is too small is skipped',
      claim(),
      [volume('a', { capacity: { storage: '4Gi' } })],
      immediate,
      'provision ExternalProvisioning'
    ],
    [
      'a volume of another class is skipped',
      claim(),
      [volume('a', { storageClassName: 'd' })],
      immediate,
      'provision ExternalProvisioning'
    ],
    [
      'a volume with another volume mode is skipped',
      claim({ volumeMode: 'Block' }),
      [volume('a')],
      immediate,
      'provision ExternalProvisioning'
    ],
    [
      'a volume that is bound to another claim is skipped',
      claim(),
      [volume('a', ref('u2', 'other'))],
      immediate,
      'provision ExternalProvisioning'
    ],
    [
      'a released volume is skipped',
      claim(),
      [volume('a', {}, 'Released')],
      immediate,
      'provision ExternalProvisioning'
    ],
    [
      'a volume that is reserved for the claim is chosen',
      claim(),
      [volume('a'), volume('b', { ...ref(''), capacity: { storage: '50Gi' } })],
      delayedBindingClass,
      'bind b'
    ],
    [
      'delayed binding waits for the first consumer',
      claim(),
      [volume('a')],
      delayedBindingClass,
      'wait WaitForFirstConsumer'
    ],
    [
      'a built-in provisioner creates the volume once a node is selected',
      claim({}, { 'volume.kubernetes.io/selected-node': 'n' }),
      [],
      delayedBindingClass,
      'provision'
    ],
    [
      'a claim without a class waits for a volume',
      claim({ storageClassName: '' }),
      [],
      undefined,
      'wait FailedBinding'
    ],
    ['an unknown class', claim(), [], undefined, 'wait ProvisioningFailed'],
    [
      'the class has no provisioner',
      claim(),
      [],
      storageClass('Immediate', 'kubernetes.io/no-provisioner'),
      'wait ProvisioningFailed'
    ],
    ['the volume in volumeName is bound', claim({ volumeName: 'a' }), [volume('a')], immediate, 'bind a'],
    ['the volume in volumeName does not exist', claim({ volumeName: 'a' }), [], immediate, 'wait'],
    [
      'the volume in volumeName is too small',
      claim({ volumeName: 'a' }),
      [volume('a', { capacity: { storage: '1Gi' } })],
      immediate,
      'wait VolumeMismatch'
    ],
    [
      'the volume in volumeName is bound to another claim',
      claim({ volumeName: 'a' }),
      [volume('a', ref('u2'))],
      immediate,
      'wait FailedBinding'
    ],
    [
      'a bound claim keeps its volume',
      claim({ volumeName: 'a' }, bindCompleted),
      [volume('a', ref())],
      immediate,
      'bind a'
    ],
    [
      'a bound claim is lost if its volume is deleted',
      claim({ volumeName: 'a' }, bindCompleted),
      [],
      immediate,
      'lose ClaimLost'
    ],
    ['a bound claim is lost if it has no volumeName', claim({}, bindCompleted), [], immediate, 'lose ClaimLost'],
    [
      'a bound claim is lost if another claim has its volume',
      claim({ volumeName: 'a' }, bindCompleted),
      [volume('a', ref('u2'))],
      immediate,
      'lose ClaimMisbound'
    ]
  ]
  for (const [title, object, volumes, input, want] of rows) {
    const storage = {
      volumes: new Map(volumes.map(item => [item.metadata.name ?? '', item])),
      classes: new Map(input === undefined ? [] : [['c', input]]),
      waitingPods: []
    }
    t.equal(summary(planClaim(object, storage, new Set(['ours']))), want, title)
  }
  const defaultClass = storageClass('Immediate', 'p', { 'storageclass.kubernetes.io/is-default-class': 'true' })
  const { storageClassName: _none, ...specWithoutClass } = claim().spec
  const classPlan = planClaim(
    { ...claim(), spec: specWithoutClass },
    { volumes: new Map(), classes: new Map([['c', defaultClass]]), waitingPods: [] },
    new Set()
  )
  t.strictSame(
    classPlan,
    { step: 'class', name: 'c' },
    'a claim that predates the default class is assigned that class'
  )
})

t.test('a volume changes phase or is reclaimed according to the state of its claim', async t => {
  const provisionedBy = { 'pv.kubernetes.io/provisioned-by': 'p' }
  const bound = claim({ volumeName: 'a' })
  const rows: [string, PersistentVolume, PersistentVolumeClaim | undefined, string][] = [
    ['an unclaimed volume becomes Available', volume('a', {}, 'Pending'), undefined, 'phase Available'],
    ['an Available volume needs no change', volume('a'), undefined, 'none'],
    [
      'a volume that is reserved for a claim becomes Available',
      volume('a', ref(''), 'Pending'),
      claim(),
      'phase Available'
    ],
    ['the claim is synced if it is not bound yet', volume('a', ref()), claim(), 'claim'],
    ['a volume with a bound claim becomes Bound', volume('a', ref()), bound, 'phase Bound'],
    ['a volume is released when its claim is deleted', volume('a', ref(), 'Bound'), undefined, 'phase Released'],
    ['a volume is released when its claim is recreated', volume('a', ref('old'), 'Bound'), bound, 'phase Released'],
    [
      'the Retain policy keeps a released volume',
      volume('a', { ...ref(), persistentVolumeReclaimPolicy: 'Retain' }, 'Released'),
      undefined,
      'none'
    ],
    [
      'a provisioned volume is left for its provisioner to delete',
      volume('a', ref(), 'Released', provisionedBy),
      undefined,
      'none'
    ],
    [
      'a hostPath volume under /tmp is deleted',
      volume('a', { ...ref(), hostPath: { path: '/tmp/x' } }, 'Released'),
      undefined,
      'delete'
    ],
    [
      'a hostPath volume outside /tmp cannot be deleted',
      volume('a', { ...ref(), hostPath: { path: '/data' } }, 'Released'),
      undefined,
      'fail VolumeFailedDelete'
    ],
    [
      'the Recycle policy is not supported',
      volume('a', { ...ref(), persistentVolumeReclaimPolicy: 'Recycle' }, 'Released'),
      undefined,
      'fail VolumeFailedRecycle'
    ],
    ['a volume is unbound if its claim is bound to another volume', volume('b', ref(), 'Bound'), bound, 'unbind'],
    [
      'a provisioned volume is released if its claim is bound to another volume',
      volume('b', ref(), 'Bound', provisionedBy),
      bound,
      'phase Released'
    ]
  ]
  for (const [title, object, of, want] of rows) {
    const plan = planVolume(object, of)
    t.equal(
      [plan.step, 'phase' in plan ? plan.phase : 'reason' in plan ? plan.reason : ''].join(' ').trim(),
      want,
      title
    )
  }
})

t.test('the scheduler accepts only nodes on which the volumes of a pod are available', async t => {
  const onNode = (name: string) => ({
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [name] }] }]
      }
    }
  })
  const nodes = clusterOf([node('n1'), node('n2')]).nodes
  const consumerPod = pod('p', {
    metadata: { namespace: 'shop', name: 'p' },
    spec: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] }
  })
  const affinityMismatch = "node(s) didn't match PersistentVolume's node affinity"
  const noVolumeFound = "node(s) didn't find available persistent volumes to bind"
  const local = storageClass('WaitForFirstConsumer', 'kubernetes.io/no-provisioner')
  const rows: [
    string,
    PersistentVolumeClaim | undefined,
    PersistentVolume[],
    StorageClass,
    string | [string, string]
  ][] = [
    ['the claim does not exist', undefined, [], local, 'persistentvolumeclaim "data" not found'],
    [
      'the claim has lost its volume',
      claim({ volumeName: 'a' }, bindCompleted, 'Lost'),
      [],
      local,
      'persistentvolumeclaim "data" bound to non-existent persistentvolume "a"'
    ],
    [
      'an immediate claim is not bound yet',
      claim(),
      [],
      storageClass('Immediate'),
      'pod has unbound immediate PersistentVolumeClaims'
    ],
    [
      'the bound volume is restricted to one node',
      claim({ volumeName: 'a' }, bindCompleted),
      [volume('a', onNode('n2'))],
      local,
      [affinityMismatch, 'ready']
    ],
    ['a free volume exists on only one node', claim(), [volume('a', onNode('n1'))], local, ['bind a', noVolumeFound]],
    [
      'a volume is provisioned for a node that has none',
      claim(),
      [volume('a', onNode('n1'))],
      storageClass('WaitForFirstConsumer'),
      ['bind a', 'provision']
    ]
  ]
  for (const [title, object, volumes, input, want] of rows) {
    const storage = new StorageCache()
    if (object !== undefined) storage.claims.set('shop/data', object)
    for (const item of volumes) storage.volumes.set(item.metadata.name ?? '', item)
    storage.classes.set('c', input)
    const claims = storage.claimsOf(consumerPod)
    const actual = nodes.map(({ facts }) => {
      const choice = typeof claims === 'string' ? claims : storage.choose(claims, facts)
      if (typeof choice === 'string') return choice
      const [first] = choice.bind
      return first === undefined
        ? choice.provision.length > 0
          ? 'provision'
          : 'ready'
        : `bind ${first.volume.metadata.name}`
    })
    t.strictSame(typeof claims === 'string' ? claims : actual, want, title)
  }
  const storage = new StorageCache()
  storage.claims.set('shop/data', claim())
  storage.volumes.set('a', volume('a'))
  storage.classes.set('c', local)
  storage.promise('somebody', { bind: [{ volume: volume('a'), claim: claim() }], provision: [] })
  const claims = storage.claimsOf(consumerPod)
  const choose = (): unknown =>
    typeof claims !== 'string' && nodes[0] !== undefined && storage.choose(claims, nodes[0].facts)
  t.equal(choose(), noVolumeFound, 'a volume that is reserved for another pod is unavailable')
  storage.release('somebody')
  t.hasStrict(choose(), { bind: [{}] })
})

t.test('a CSI volume is attached to the nodes that need it, and detached when that is safe', async t => {
  const [inUse, taints] = ['kubernetes.io/csi/d^h', [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }]]
  const silent = { type: 'Ready', status: 'Unknown', lastTransitionTime: '2025-01-01T00:00:00Z' }
  const ready = { type: 'Ready', status: 'True' }
  const of = (name: string, status: Node['status'], spec = {}): Node => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name },
    spec,
    status
  })
  const nodes = [
    of('x', {}),
    of('y', {}),
    of('busy', { volumesInUse: [inUse], conditions: [ready] }),
    of('silent', { volumesInUse: [inUse], conditions: [silent] }),
    of('out', { volumesInUse: [inUse], conditions: [silent] }, { taints })
  ]
  const onNode = (nodeName: string, isTerminating = false): VolumeAttachment => ({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'VolumeAttachment',
    metadata: { name: nodeName, ...(isTerminating && { deletionTimestamp: '2026-01-01T00:00:00Z' }) },
    spec: { nodeName }
  })
  const podOnNode = (namespace: string, name: string, nodeName: string): Pod => {
    const basePod = pod(name, { spec: { nodeName } })
    return { ...basePod, metadata: { ...basePod.metadata, namespace } }
  }
  const a = podOnNode('shop', 'a', 'x')
  const multiAttachError = 'Multi-Attach error for volume "v" Volume is already'
  const rows: [string, string[], Pod[], VolumeAttachment[], minutes: number, string][] = [
    ['the volume is attached to the node of its pod', rwo, [a], [], 0, 'attach x'],
    ['an attached volume needs no change', rwo, [a], [onNode('x')], 0, ''],
    ['an unused volume is detached', rwo, [], [onNode('x')], 0, 'detach x'],
    ['a volume that is being detached needs no change', rwo, [], [onNode('x', true)], 0, ''],
    ['the volume is detached from a deleted node', rwo, [], [onNode('gone')], 0, 'detach gone'],
    ['the volume is not attached to a deleted node', rwo, [podOnNode('shop', 'a', 'gone')], [], 0, ''],
    ['a mounted volume is not detached', rwo, [], [onNode('busy')], 60, ''],
    ['detaching from an unreachable node waits', rwo, [], [onNode('silent')], 5, 'again 1'],
    ['detaching from an unreachable node is forced after six minutes', rwo, [], [onNode('silent')], 6, 'detach silent'],
    ['detaching from an out-of-service node is immediate', rwo, [], [onNode('out')], 0, 'detach out'],
    [
      'a ReadWriteOnce volume is attached to only one node',
      rwo,
      [a, podOnNode('shop', 'b', 'y')],
      [onNode('x')],
      0,
      `${multiAttachError} used by pod(s) a`
    ],
    [
      'the Multi-Attach error does not name pods in other namespaces',
      rwo,
      [a, podOnNode('own', 'b', 'y')],
      [onNode('x')],
      0,
      `${multiAttachError} used by 1 pod(s) in different namespaces`
    ],
    [
      'a ReadWriteOnce volume must be detached before it is attached elsewhere',
      rwo,
      [a],
      [onNode('y')],
      0,
      `detach y, ${multiAttachError} exclusively attached to one node and can't be attached to another`
    ],
    [
      'a ReadWriteMany volume is attached to several nodes',
      ['ReadWriteMany'],
      [a, podOnNode('shop', 'b', 'y')],
      [],
      0,
      'attach x, attach y'
    ]
  ]
  for (const [title, accessModes, pods, attachments, minutes, expected] of rows) {
    const input = volume('v', { accessModes, csi: { driver: 'd', volumeHandle: 'h' } })
    const startMs = Date.parse('2026-01-01T00:00:00Z')
    const nowMs = startMs + minutes * 60_000
    const node = (name: string) => nodes.find(({ metadata }) => metadata.name === name)
    const { unneededSinceMs } = planAttachments({
      volume: input,
      pods,
      attachments,
      node,
      unneededSinceMs: new Map(),
      nowMs: startMs
    })
    const plan = planAttachments({ volume: input, pods, attachments, node, unneededSinceMs, nowMs })
    const actual = [
      ...plan.attach.map(item => `attach ${item.node}`),
      ...plan.detach.map(({ spec }) => `detach ${spec.nodeName}`),
      ...plan.blockedPods.map(({ message }) => message),
      ...(plan.recheckAtMs === undefined ? [] : [`again ${(plan.recheckAtMs - nowMs) / 60_000}`])
    ]
    t.equal(actual.join(', '), expected, title)
  }
})

t.test('a driver that tracks capacity provisions a volume only where it reports enough capacity', async t => {
  const { storage } = clusterOf([])
  const { capacities } = storage
  const delayedBindingClass = storageClass('WaitForFirstConsumer')
  storage.classes.set('c', delayedBindingClass)
  const hasCapacity = (labels: Record<string, string>) => capacities.hasRoom(claim(), delayedBindingClass, labels)
  const driver = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: 'p' },
    spec: { storageCapacity: true }
  }
  t.ok(hasCapacity({}), 'capacity is assumed if the driver does not track it')
  capacities.drivers.set('p', driver)
  t.notOk(hasCapacity({}), 'there is no capacity without a CSIStorageCapacity object')
  const addCapacity = (zone: string, capacity: string, overrides = {}) => {
    const nodeTopology = { matchLabels: { zone } }
    const metadata = { name: zone, namespace: 'd' }
    const storageCapacity = {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSIStorageCapacity',
      metadata,
      storageClassName: 'c',
      nodeTopology,
      capacity,
      ...overrides
    }
    capacities.known.set(zone, storageCapacity)
  }
  addCapacity('a', '5Gi')
  addCapacity('b', '4Gi')
  addCapacity('c', '9Gi', { maximumVolumeSize: '1Gi' })
  addCapacity('d', '9Gi', { storageClassName: 'other' })
  t.strictSame(
    ['a', 'b', 'c', 'd', 'e'].map(zone => hasCapacity({ zone })),
    [true, false, false, false, false]
  )
})
