import t from 'tap'
import { compileDeviceSelector } from '../../../../lib/kubernetes/cel/index.js'
import { planForClaim, planForPod } from '../../../../lib/kubernetes/controllers/dra/claim-plan.js'
import { parseDeviceCounts } from '../../../../lib/kubernetes/controllers/dra/simulated-device-publisher.js'
import { allocate, DevicePools } from '../../../../lib/kubernetes/devices/index.js'
import type {
  DeviceClass,
  ExactRequest,
  Pod,
  ResourceClaim,
  ResourceSlice
} from '../../../../lib/kubernetes/kinds/index.js'
import { claimDeviceVariables } from '../../../../lib/kubernetes/kubelet/inputs/device-env-variables.js'
import { pod } from '../scheduler/fixtures.js'

const driver = 'gpu.example.com'
const gpu = {
  attributes: {
    model: { string: 'A100' },
    index: { int: 3 },
    ready: { bool: true },
    version: { version: '1.2.3' },
    'other.com/x': { int: 1 }
  },
  capacity: { memory: { value: '80Gi' } }
}

t.test('a CEL device selector matches devices by driver, attributes and capacity', async t => {
  const own = `device.attributes['${driver}']`
  const rows: [string, boolean | string][] = [
    [`device.driver == '${driver}'`, true],
    [`${own}.model == 'A100' && ${own}.index < 4`, true],
    [`device.attributes['other.com'].x == 2`, false],
    [`${own}.version.isGreaterThan(semver('1.2.0'))`, true],
    [`device.capacity['${driver}'].memory.compareTo(quantity('40Gi')) > 0`, true],
    [`cel.bind(own, ${own}, own.ready && own.model.startsWith('A'))`, true],
    [`'nobody' in device.attributes`, false],
    [`has(device.attributes['nobody'].x)`, false],
    [`device.attributes['nobody'].x == 1`, 'no such key: x'],
    [`${own}.model`, 'CEL result could not be converted to bool'],
    [`'A'`, 'must evaluate to bool or the unknown type, not string'],
    [
      `device.name == 'a'`,
      "compilation failed: ERROR: <input>:1:7: undefined field 'name'\n | device.name == 'a'\n | ......^"
    ]
  ]
  for (const [expression, expected] of rows) {
    const result = compileDeviceSelector(expression)
    t.equal(result.ok ? result.selector.matches(driver, gpu) : result.error, expected, expression)
  }
})

// Allocation -----------------------------------------------------------------------------------------------

const slice = (name: string, models: readonly string[], spec: object = {}): ResourceSlice => ({
  apiVersion: 'resource.k8s.io/v1',
  kind: 'ResourceSlice',
  metadata: { name },
  spec: {
    driver,
    nodeName: 'n',
    pool: { name: 'n', generation: 1, resourceSliceCount: 1 },
    devices: models.map((model, i) => ({ name: `${name}${i}`, attributes: { model: { string: model } } })),
    ...spec
  }
})

const gpus = (more: ExactRequest = {}): ExactRequest => ({
  deviceClassName: 'gpu',
  allocationMode: 'ExactCount',
  count: 1,
  ...more
})
const model = (name: string): ExactRequest =>
  gpus({ selectors: [{ cel: { expression: `device.attributes['${driver}'].model == '${name}'` } }] })
const claim = (devices: ResourceClaim['spec']['devices'], name = 'c'): ResourceClaim => ({
  apiVersion: 'resource.k8s.io/v1',
  kind: 'ResourceClaim',
  metadata: { name, namespace: 'default', uid: name },
  spec: { devices: devices ?? {} }
})
const classes = new Map<string, DeviceClass>([
  [
    'gpu',
    {
      apiVersion: 'resource.k8s.io/v1',
      kind: 'DeviceClass',
      metadata: { name: 'gpu' },
      spec: {
        selectors: [{ cel: { expression: `device.driver == '${driver}'` } }],
        config: [{ opaque: { driver, parameters: { of: 'class' } } }]
      }
    }
  ]
])

t.test("the allocator assigns devices that satisfy each claim's requests and constraints", async t => {
  const mixed = [slice('a', ['x', 'y', 'y'])]
  const one = (exactly: ExactRequest) => claim({ requests: [{ name: 'r', exactly }] })
  const alternatives = (...models: string[]) =>
    claim({ requests: [{ name: 'r', firstAvailable: models.map(name => ({ name, ...model(name) })) }] })
  const sameModel = (...requests: string[]) =>
    claim({
      requests: ['r', 's'].map(name => ({ name, exactly: gpus() })),
      constraints: [{ matchAttribute: `${driver}/model`, requests }]
    })
  const rows: [string, readonly ResourceSlice[], readonly ResourceClaim[], string, string?][] = [
    ['a request gets the first matching device', mixed, [one(gpus())], 'r=a0'],
    ['a selector picks a device of the requested model', mixed, [one(model('y'))], 'r=a1'],
    ['a request for three devices gets all three', mixed, [one(gpus({ count: 3 }))], 'r=a0 r=a1 r=a2'],
    ['a request for more devices than exist gets none', mixed, [one(gpus({ count: 4 }))], 'none'],
    ['an allocated device is skipped', mixed, [one(gpus())], 'r=a1', `${driver}/n/a0`],
    ['all', mixed, [one(gpus({ allocationMode: 'All' }))], 'r=a0 r=a1 r=a2'],
    [
      'a request for all devices fails if one is allocated',
      mixed,
      [one(gpus({ allocationMode: 'All' }))],
      'none',
      `${driver}/n/a0`
    ],
    ['admin access can use an allocated device', mixed, [one(gpus({ adminAccess: true }))], 'r=a0', `${driver}/n/a0`],
    ['two claims get distinct devices', mixed, [one(gpus({ count: 2 })), one(model('y'))], 'r=a0 r=a1 | r=a2'],
    ['the allocator backtracks when the greedy choice fails', mixed, [one(gpus()), one(model('x'))], 'r=a1 | r=a0'],
    ['the second alternative is used if the first does not match', mixed, [alternatives('z', 'y')], 'r/y=a1'],
    ['a request fails if no alternative matches', mixed, [alternatives('z')], 'none'],
    ['matchAttribute picks devices of the same model', mixed, [sameModel()], 'r=a1 s=a2'],
    ['a constraint applies only to the requests that it lists', mixed, [sameModel('r')], 'r=a0 s=a1'],
    [
      'matchAttribute fails if devices lack the attribute',
      [slice('a', ['x', 'y'], { devices: [{ name: 'a' }, { name: 'b' }] })],
      [sameModel()],
      'none'
    ],
    ['devices on another node are not allocated', [slice('a', ['x'], { nodeName: 'm' })], [one(gpus())], 'none'],
    [
      'only the newest generation of a pool is used',
      [slice('a', ['x']), slice('b', ['x'], { pool: { name: 'n', generation: 2, resourceSliceCount: 1 } })],
      [one(gpus())],
      'r=b0'
    ],
    [
      'a request for all devices of an incomplete pool is an error',
      [slice('a', ['x'], { pool: { name: 'n', generation: 1, resourceSliceCount: 2 } })],
      [one(gpus({ allocationMode: 'All' }))],
      `claim default/c, request r: asks for all devices, but resource pool ${driver}/n is currently being updated`
    ],
    [
      'a duplicate device name makes the pool invalid',
      [slice('a', ['x'], { devices: [{ name: 'a' }, { name: 'a' }] })],
      [one(gpus())],
      `pool ${driver}/n is invalid: duplicate device name a`
    ],
    [
      'a CEL runtime error is reported',
      mixed,
      [one(gpus({ selectors: [{ cel: { expression: `device.attributes['${driver}'].none == 1` } }] }))],
      'claim default/c: selector #0: CEL runtime error: no such key: none'
    ],
    [
      'a missing device class is reported',
      mixed,
      [one(gpus({ deviceClassName: 'none' }))],
      'request r: device class none does not exist'
    ]
  ]
  for (const [title, slices, claims, expected, taken = ''] of rows) {
    const pools = new DevicePools()
    for (const one of slices) pools.set(one)
    const result = allocate({
      claims,
      classes,
      taken: new Set([taken]),
      pools: pools.within({ name: 'n', isSelected: () => false })
    })
    const text = (results: readonly { request?: string; device?: string }[] = []): string =>
      results.map(({ request, device }) => `${request}=${device}`).join(' ')
    const found =
      'error' in result
        ? result.error
        : (result.allocations?.map(({ devices }) => text(devices?.results)).join(' | ') ?? 'none')
    t.equal(found, expected, title)
  }
})

t.test('an allocation includes the node selector and the configuration of its class and claim', async t => {
  const pools = new DevicePools()
  const term = { matchExpressions: [{ key: 'zone', operator: 'In', values: ['a'] }] }
  pools.set(slice('a', ['x', 'x'], { nodeName: undefined, nodeSelector: { nodeSelectorTerms: [term] } }))
  const opaque = { driver, parameters: { of: 'claim' } }
  const requested = claim({
    requests: ['r', 's'].map(name => ({ name, exactly: gpus() })),
    config: [{ opaque }, { requests: ['s'], opaque }]
  })
  const result = allocate({
    claims: [requested],
    classes,
    taken: new Set(),
    pools: pools.within({ name: 'n', isSelected: () => true })
  })
  const [allocation] = 'error' in result ? [] : (result.allocations ?? [])
  t.strictSame(allocation?.nodeSelector, { nodeSelectorTerms: [term] })
  t.strictSame(allocation?.devices?.config, [
    { source: 'FromClass', requests: ['r', 's'], opaque: { driver, parameters: { of: 'class' } } },
    { source: 'FromClaim', opaque },
    { source: 'FromClaim', requests: ['s'], opaque }
  ])
  const own = { ...requested, status: { allocation: allocation as NonNullable<typeof allocation> } }
  t.strictSame(
    [claimDeviceVariables(own, undefined), claimDeviceVariables(own, 's')],
    [{ A0_DEVICE: 'a0', A1_DEVICE: 'a1' }, { A1_DEVICE: 'a1' }]
  )
})

// ResourceClaim controller ------------------------------------------------------------------------------------

t.test('the claim controller creates, reserves, releases and deletes the claims of pods', async t => {
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'uid-p', controller: true }
  const podClaims = [{ name: 'gpu', resourceClaimTemplateName: 't' }]
  const generated = {
    ...claim({}, 'made'),
    metadata: {
      ...claim({}, 'made').metadata,
      ownerReferences: [owner],
      annotations: { 'resource.kubernetes.io/pod-claim-name': 'gpu' }
    }
  }
  const claimStatus = { resourceClaimStatuses: [{ name: 'gpu', resourceClaimName: 'made' }] }
  const plan = (one: Pod, ownedClaims: readonly ResourceClaim[]): string => {
    const { toCreate, namesToRecord, toReserve } = planForPod(one, {
      getClaim: key => ownedClaims.find(({ metadata }) => metadata.name === key),
      ownedClaims
    })
    return [
      ...toCreate.map(it => `make ${it.name}`),
      ...Object.entries(namesToRecord).map(it => it.join('=')),
      ...toReserve.map(it => `reserve ${it.metadata.name}`)
    ].join(' ')
  }
  const spec = { resourceClaims: podClaims }
  const allocated = { ...generated, status: { allocation: {} } }
  t.equal(plan(pod('p', { spec }), []), 'make gpu')
  t.equal(plan(pod('p', { spec }), [generated]), 'gpu=made', "an existing claim is recorded in the pod's status")
  t.equal(plan(pod('p', { spec, status: claimStatus }), [generated]), '')
  t.equal(plan(pod('p', { spec, status: claimStatus }), []), 'make gpu', 'a deleted claim is created again')
  t.equal(
    plan(pod('p', { spec, status: { resourceClaimStatuses: [{ name: 'gpu' }] } }), []),
    '',
    'no claim is created if the status says that none is needed'
  )
  t.equal(plan(pod('p', { spec: { ...spec, nodeName: 'n' }, status: claimStatus }), [allocated]), 'reserve made')

  const reserved = {
    ...allocated,
    metadata: { ...generated.metadata, finalizers: ['resource.kubernetes.io/delete-protection'] },
    status: { allocation: {}, reservedFor: [{ resource: 'pods', name: 'p', uid: 'uid-p' }] }
  }
  const running = pod('p', { spec: { nodeName: 'n' }, status: { phase: 'Running' } })
  const finished = pod('p', { status: { phase: 'Succeeded' } })
  const rows: [string, ResourceClaim, Pod | undefined, object][] = [
    ['the claim of a running pod is kept', reserved, running, { removeFinalizer: false, remove: false }],
    [
      'the claim of a finished pod is released and deleted',
      reserved,
      finished,
      { status: {}, removeFinalizer: true, remove: true }
    ],
    [
      'the claim of a deleted pod is released',
      reserved,
      undefined,
      { status: {}, removeFinalizer: true, remove: false }
    ],
    [
      'a claim is deleted when its pod is replaced by one with the same name',
      reserved,
      pod('p', { metadata: { name: 'p', uid: 'q' } }),
      { status: {}, removeFinalizer: true, remove: true }
    ],
    [
      'a claim without the finalizer keeps its allocation',
      { ...reserved, metadata: generated.metadata },
      undefined,
      { status: { allocation: {} }, removeFinalizer: false, remove: false }
    ],
    [
      'an unreserved claim that is being deleted is deallocated',
      { ...reserved, metadata: { ...reserved.metadata, deletionTimestamp: 'now' }, status: { allocation: {} } },
      undefined,
      { status: {}, removeFinalizer: true, remove: false }
    ]
  ]
  for (const [title, one, ownerPod, expected] of rows)
    t.strictSame(
      planForClaim(one, () => ownerPod),
      expected,
      title
    )
})

t.test("a node's device annotation is parsed and validated", async t => {
  const rows: [string, string][] = [
    ['gpu.example.com=4, nic.example.com=1', 'gpu.example.com 4 nic.example.com 1'],
    ['', ''],
    ['GPU=1', '"GPU" is no name of a driver, such as gpu.example.com'],
    ['gpu=many', 'gpu needs a number of devices up to 128: gpu=4'],
    ['gpu=129', 'gpu needs a number of devices up to 128: gpu=4']
  ]
  for (const [text, expected] of rows) {
    const found = parseDeviceCounts(text)
    t.equal(typeof found === 'string' ? found : [...found].flat().join(' '), expected, text)
  }
})
