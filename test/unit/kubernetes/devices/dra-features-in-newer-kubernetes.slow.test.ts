// Tests the DRA features that became enabled by default in 1.35 to 1.37, each in a complete simulated cluster.

import t from 'tap'
import { clusterActors } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { clusterPorts } from '../../../../lib/io/simulated/index.js'
import { ApiClient, type ApiRef, type ApiResult, resources } from '../../../../lib/kubernetes/client/index.js'
import type { KubernetesVersion } from '../../../../lib/kubernetes/feature-gates/index.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'

type Plural = keyof typeof resources
const driver = 'gpu.example.com'
const gpu = (more: object = {}) => ({ deviceClassName: 'gpu', ...more })

function start(kubernetesVersion: KubernetesVersion = '1.37') {
  const world = new World({ seed: 1, ports: clusterPorts(clusterActors.resources), messagePassing: clusterActors })
  const machines = clusterActors.topology({ nodes: 2, stores: 1, runtime: 'simulated', kubernetesVersion } as never)
  for (const { name, children } of machines)
    world.start(`root/${name}`, clusterActors.supervisor, { children }, 'root/main')
  const apiservers = machines.flatMap(({ children }) =>
    children.filter(item => item.actor === 'apiserver').map(item => item.address as unknown as ApiRef)
  )
  const advance = (ms = 2000) => world.run(world.nowMs + ms)
  const call = (work: (client: ApiClient) => Flow<ApiResult<any>>): any => {
    const pending = world.client.run(ctx => work(new ApiClient(ctx, { apiservers })))
    world.runUntil(() => pending.done, world.nowMs + 60_000)
    const result = pending.value as ApiResult<any>
    if (!result.ok && result.error.reason !== 'NotFound') throw new Error(result.error.message)
    return result.ok ? result.value : undefined
  }
  const keyOf = (kind: Plural, name: string) => ({ name, ...(resources[kind].namespaced && { namespace: 'default' }) })
  const create = (kind: Plural, name: string, spec: object) =>
    call(client => client.create<any>(resources[kind], { metadata: keyOf(kind, name), spec }))
  const get = (kind: Plural, name: string) => call(client => client.get<any>(resources[kind], keyOf(kind, name)))
  const patch = (kind: Plural, name: string, change: object) => {
    call(client =>
      client.patch<any>(resources[kind], keyOf(kind, name), change, 'status' in change ? { subresource: 'status' } : {})
    )
    advance()
  }
  const remove = (kind: Plural, name: string) => call(client => client.delete<any>(resources[kind], keyOf(kind, name)))
  const slice = (name: string, spec: object, resourceSliceCount = 1, pool = 'p') =>
    create('resourceSlices', name, { driver, pool: { name: pool, resourceSliceCount }, ...spec })
  const results = (name: string): any[] => get('resourceClaims', name).status.allocation?.devices.results ?? []
  /** Creates a pod and its claim, and returns the names of the allocated devices. */
  const use = (name: string, request: object = { exactly: gpu() }, more: object = {}): string => {
    create('resourceClaims', name, { devices: { requests: [{ name: 'r', ...request }], ...more } })
    create('pods', name, {
      containers: [{ name: 'c', image: 'i' }],
      terminationGracePeriodSeconds: 1,
      resourceClaims: [{ name: 'c', resourceClaimName: name }]
    })
    advance()
    return results(name)
      .map(({ device }) => device)
      .join()
  }
  advance(4000)
  create('deviceClasses', 'gpu', { extendedResourceName: 'example.com/gpu' })
  return { advance, call, create, get, patch, remove, slice, results, use }
}

t.test('a device taint blocks claims and evicts a pod when its toleration expires', async t => {
  const { slice, use, advance, get } = start('1.36')
  slice('s', { allNodes: true, devices: [{ name: 'a', taints: [{ key: 'hot', effect: 'NoExecute' }] }] })
  t.equal(use('strict'), '')
  t.equal(
    use('patient', { exactly: gpu({ tolerations: [{ key: 'hot', effect: 'NoExecute', tolerationSeconds: 10 }] }) }),
    'a'
  )
  t.equal(get('pods', 'patient').status.phase, 'Running')
  advance(10_000)
  t.equal(get('pods', 'patient'), undefined)
})

t.test('a DeviceTaintRule previews its evictions with effect None and performs them with NoExecute', async t => {
  const { slice, use, advance, get, create, patch, remove, results } = start()
  slice('s', { allNodes: true, devices: [{ name: 'a' }, { name: 'b' }] })
  t.strictSame([use('one'), use('two')], ['a', 'b'])
  const { timeAdded } = create('deviceTaintRules', 'r', {
    deviceSelector: { device: 'a' },
    taint: { key: 'k', effect: 'None' }
  }).spec.taint
  advance()
  const condition = () => get('deviceTaintRules', 'r').status.conditions[0]
  t.match(
    condition().message,
    '1 published device selected. 1 allocated device selected. 1 pod would be evicted in 1 namespace'
  )
  patch('deviceTaintRules', 'r', { spec: { taint: { effect: 'NoExecute' } } })
  t.ok(get('deviceTaintRules', 'r').spec.taint.timeAdded > timeAdded)
  advance(11_000)
  t.match(condition(), {
    status: 'False',
    reason: 'Completed',
    message: '1 pod evicted since starting the controller.'
  })
  t.strictSame([get('pods', 'one'), get('pods', 'two').status.phase, use('three')], [undefined, 'Running', ''])
  remove('deviceTaintRules', 'r')
  advance()
  t.equal(results('three')[0].device, 'a')
})

t.test('device partitions on different nodes are allocated within the limit of their shared counters', async t => {
  const { slice, use, get, advance } = start()
  const partition = (name: string, nodeName: string, value: string) => ({
    name,
    nodeName,
    consumesCounters: [{ counterSet: 'card', counters: { memory: { value } } }]
  })
  slice(
    's',
    {
      perDeviceNodeSelection: true,
      devices: [partition('a', 'worker-1', '4'), partition('whole', 'worker-1', '8'), partition('b', 'worker-2', '4')]
    },
    2
  )
  t.equal(use('one'), '')
  slice(
    'counters',
    { perDeviceNodeSelection: true, sharedCounters: [{ name: 'card', counters: { memory: { value: '8' } } }] },
    2
  )
  advance()
  const second = use('two')
  t.strictSame(
    ['one', 'two'].map(name => get('pods', name).spec.nodeName),
    second === 'b' ? ['worker-1', 'worker-2'] : ['worker-2', 'worker-1']
  )
  t.equal(use('three'), '')
})

t.test('claims share a device until their rounded-up requests use up its capacity', async t => {
  const { slice, use, results } = start()
  const capacity = {
    memory: { value: '8Gi', requestPolicy: { default: '2Gi', validRange: { min: '2Gi', step: '2Gi' } } }
  }
  slice('s', {
    allNodes: true,
    devices: [0, 0, 1].map((int, index) => ({
      name: `d${index}`,
      allowMultipleAllocations: true,
      capacity,
      attributes: { bus: { int } }
    }))
  })
  const requestMemory = (memory: string) => ({ exactly: gpu({ capacity: { requests: { memory } } }) })
  t.strictSame(
    [use('a', requestMemory('5Gi')), use('b', requestMemory('3Gi')), use('c'), use('d', requestMemory('9Gi'))],
    ['d0', 'd1', 'd0', '']
  )
  t.strictSame(results('a')[0].consumedCapacity, { memory: '6Gi' })
  t.not(results('a')[0].shareID, results('c')[0].shareID)
  t.equal(use('e', { exactly: gpu({ count: 2 }) }, { constraints: [{ distinctAttribute: `${driver}/bus` }] }), 'd1,d2')
})

t.test('a pod is bound to its nominated node only once its device is ready', async t => {
  const { slice, use, get, patch, advance } = start()
  slice('s', {
    allNodes: true,
    devices: [{ name: 'a', bindsToNode: true, bindingConditions: ['Ready'], bindingFailureConditions: ['Broken'] }]
  })
  t.equal(use('one'), 'a')
  const report = (type: string) => {
    const conditions = [
      { type, status: 'True', reason: 'Test', message: '', lastTransitionTime: '2020-01-01T00:00:00Z' }
    ]
    patch('resourceClaims', 'one', { status: { devices: [{ driver, pool: 'p', device: 'a', conditions }] } })
  }
  const { allocationTimestamp } = get('resourceClaims', 'one').status.allocation
  report('Broken')
  advance(5000)
  t.ok(get('resourceClaims', 'one').status.allocation.allocationTimestamp > allocationTimestamp)
  const { spec, status } = get('pods', 'one')
  t.equal(spec.nodeName, undefined)
  t.match(status.nominatedNodeName, /^worker/)
  report('Ready')
  t.strictSame(
    [get('pods', 'one').spec.nodeName, get('pods', 'one').status.nominatedNodeName],
    [status.nominatedNodeName, undefined]
  )
})

t.test('a request for an extended resource gets a ResourceClaim and counts only once against a quota', async t => {
  const { slice, use, get, create, remove, advance, results, call } = start()
  create('resourceQuotas', 'q', {
    hard: { 'requests.example.com/gpu': '3', 'requests.deviceclass.resource.kubernetes.io/gpu': '9' }
  })
  advance()
  const used = () => Object.values(get('resourceQuotas', 'q').status.used).join()
  const container = (name: string, count: string) => ({
    name,
    image: 'i',
    resources: { limits: { 'example.com/gpu': count } }
  })
  const { uid } = create('pods', 'p', {
    initContainers: [container('i', '2')],
    containers: [container('c', '1')]
  }).metadata
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid, controller: true }]
  const metadata = {
    namespace: 'default',
    name: 'left',
    ownerReferences,
    annotations: { 'resource.kubernetes.io/extended-resource-claim': 'true' }
  }
  call(client => client.create(resources.resourceClaims, { metadata, spec: {} }))
  advance()
  slice('s', { nodeName: 'worker-2', devices: [{ name: 'a' }, { name: 'b' }, { name: 'c' }] })
  advance(10_000)
  t.equal(get('resourceClaims', 'left'), undefined, 'a claim that is left over from an earlier attempt is deleted')
  const { phase, extendedResourceClaimStatus: claim } = get('pods', 'p').status
  t.strictSame(
    claim.requestMappings.map((item: any) => `${item.containerName} ${item.requestName}`),
    ['c container-1-request-0', 'i container-1-request-0', 'i container-0-request-0']
  )
  t.strictSame([phase, results(claim.resourceClaimName).length, used()], ['Running', 2, '2,2'])
  t.strictSame([use('one'), used()], ['c', '3,3'])
  t.throws(() => use('two'), /exceeded quota/)
  remove('pods', 'p')
  advance(10_000)
  t.strictSame([get('resourceClaims', claim.resourceClaimName), used()], [undefined, '1,1'])
})

t.test("the scheduler prefers the node that satisfies a request's first alternative", async t => {
  const { slice, use } = start('1.35')
  slice('few', { nodeName: 'worker-1', devices: [{ name: 'x' }] }, 1, 'few')
  slice('many', { nodeName: 'worker-2', devices: [...'abcd'].map(name => ({ name })) })
  const request = { firstAvailable: [gpu({ name: 'two', count: 2 }), gpu({ name: 'one' })] }
  t.strictSame(
    ['p', 'q', 'r'].map(name => use(name, request)),
    ['a,b', 'c,d', 'x']
  )
})
