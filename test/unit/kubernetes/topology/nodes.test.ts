// Tests which nodes a cluster has, with pools, an export and after `kabuki node`, and how that changes its topology.

import t from 'tap'
import { upgradeNodeChanges } from '../../../../lib/hosts/threads/saved-nodes.js'
import { ConfigReader } from '../../../../lib/kubernetes/object/index.js'
import {
  addedNodesError,
  buildTopology,
  defaultClusterConfig,
  listNodes,
  listPools,
  type NodeChanges,
  nodeNameError,
  nodesError,
  noNodeChanges,
  planNode,
  readPools,
  simulatedEnvironment,
  withNode,
  withoutNode,
  withRangesRecorded
} from '../../../../lib/kubernetes/topology/index.js'

const zoneLabel = 'topology.kubernetes.io/zone'
const node = (name: string) => ({ name, pool: 'worker', labels: {}, taints: [], capacity: {} })
const configOf = (options = {}) => ({ ...defaultClusterConfig, ...options })
const threeNodes = configOf()
const rangesOf = (config, nodeChanges?) =>
  listNodes(config, { nodeChanges }).map(({ name, index }) => `${name}@${index}`)
const zonesOf = config => listNodes(config).map(({ name, zone }) => `${name}@${zone}`)
const add = (config, nodeChanges, name: string) => withNode(config, { nodeChanges }, node(name))
const remove = (config, nodeChanges, name: string) => withoutNode(config, { nodeChanges }, name)

const pools = {
  general: { nodes: 4, cpu: 4, memory: '16Gi', allocatable: '90%', zones: ['a', 'b', 'c'], bootTimeMs: 5_000 },
  gpu: { nodes: 1, cpu: 0.5, capacity: { 'nvidia.com/gpu': 2 }, taints: ['gpu=true:NoSchedule'] }
}

const exportedNode = (name: string, zone: string, more = {}) => ({
  name,
  pool: 'General_v2',
  zone,
  labels: { 'kubernetes.io/hostname': name, 'lvm.example.com/node': name, [zoneLabel]: zone, 'csi/zone': zone },
  taints: [],
  capacity: { cpu: '4' },
  allocatable: { cpu: '3920m' },
  ...more
})
const cordon = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }
const exportedNodes = [
  exportedNode('ip-1.internal', 'a'),
  exportedNode('ip-2.internal', 'a'),
  exportedNode('ip-3.internal', 'a'),
  exportedNode('ip-4.internal', 'b', { capacity: { cpu: '64' } }),
  exportedNode('ip-5.internal', 'b', { taints: [cordon] })
]
const resized = (pool: object) => configOf({ exportedNodes, pools: { General_v2: pool } })

t.test('added and removed nodes are applied on top of the configured ones, and all keep their ranges', async t => {
  const changes = remove(threeNodes, add(threeNodes, noNodeChanges, 'db.internal'), 'worker-2')
  t.strictSame(rangesOf(threeNodes, changes), ['worker-1@0', 'worker-3@2', 'db.internal@3'])
  t.strictSame(rangesOf(configOf({ nodes: 1 }), changes), ['worker-1@0', 'db.internal@3'])
  t.strictSame(rangesOf(configOf({ nodes: 4 }), changes), ['worker-1@0', 'worker-3@2', 'db.internal@3', 'worker-4@4'])
  t.equal(rangesOf(threeNodes, add(threeNodes, changes, 'worker-2'))[1], 'worker-2@1', 'a name gets its range back')
  const undone = remove(threeNodes, changes, 'db.internal')
  t.hasStrict(undone, { removed: ['worker-2'] })
  t.strictSame(undone.added, [], 'removing an added node cancels the addition')
  t.equal(rangesOf(threeNodes, add(threeNodes, undone, 'next')).at(-1), 'next@4', 'an unused range comes first')
})

t.test('a node takes the range of a removed one only when no other is left', async t => {
  const full = configOf({ nodes: 254 })
  t.throws(() => planNode(full, {}, {}, []), /addresses for 254 nodes/)
  const changes = add(full, remove(full, noNodeChanges, 'worker-7'), 'late')
  t.strictSame(rangesOf(full, changes).slice(5, 8), ['worker-6@5', 'late@6', 'worker-8@7'])
  t.equal(listNodes(full, { nodeChanges: add(full, noNodeChanges, 'extra') }).length, 254)
})

t.test('recorded ranges outlast a change in the sizes of the pools', async t => {
  const sized = (a: number) => configOf({ pools: { a: { nodes: a }, b: { nodes: 1 } } })
  const recorded = withRangesRecorded(sized(2), {})
  t.strictSame(rangesOf(sized(3), recorded), ['a-1@0', 'a-2@1', 'b-1@2', 'a-3@3'])
  t.strictSame(rangesOf(sized(1), recorded), ['a-1@0', 'b-1@2'])
})

t.test('the nodes that release 0.9 saved keep the ranges of their numbers', async t => {
  const added = [{ name: 'worker-6', labels: { [zoneLabel]: 'z' }, taints: [], capacity: { cpu: '2' } }]
  const nodeChanges = upgradeNodeChanges({ added, removed: ['worker-2'] })
  t.strictSame(rangesOf(threeNodes, nodeChanges), ['worker-1@0', 'worker-3@2', 'worker-6@5'])
  t.strictSame(rangesOf(configOf({ nodes: 7 }), nodeChanges).slice(-3), ['worker-5@4', 'worker-6@5', 'worker-7@6'])
  t.hasStrict(listNodes(threeNodes, { nodeChanges }).at(-1), { pool: 'worker', zone: 'z', capacity: { cpu: '2' } })
})

t.test('a pool gives its nodes their names, zones, labels, taints and resources', async t => {
  const config = configOf({ pools })
  t.strictSame(zonesOf(config), ['general-1@a', 'general-2@b', 'general-3@c', 'general-4@a', 'gpu-1@undefined'])
  const nodes = listNodes(config)
  t.strictSame(nodes[1].labels, { 'kabuki.dev/pool': 'general', [zoneLabel]: 'b' })
  t.strictSame(nodes[1].allocatable, { cpu: '3600m', memory: '15461882265' })
  t.strictSame(nodes[4].capacity, { 'nvidia.com/gpu': '2', cpu: '500m' })
  t.strictSame(nodes[4].taints, [{ key: 'gpu', value: 'true', effect: 'NoSchedule' }])
  t.strictSame(listNodes(configOf({ zones: ['a'] }))[0].labels, {}, 'the implicit pool adds no label')
  t.hasStrict(listPools(config, {}), [{ name: 'general', bootTimeMs: 5_000 }, { nodes: [{ name: 'gpu-1' }] }])
  t.strictSame(zonesOf(configOf({ pools: { control: { nodes: 1 } }, zones: ['z'] })), ['control-node-1@z'])
})

t.test('an exported pool grows by copies of its typical nodes, and shrinks evenly over the zones', async t => {
  t.strictSame(zonesOf(resized({ nodes: 3 })), ['ip-1.internal@a', 'ip-2.internal@a', 'ip-4.internal@b'])
  t.strictSame(zonesOf(resized({ nodes: 7 })).slice(5), ['general-v2-1@b', 'general-v2-2@a'])
  const { index: _, configured: __, ...copy } = listNodes(resized({ nodes: 6 }))[5]
  t.strictSame(copy, exportedNode('general-v2-1', 'b'))
  t.strictSame(listNodes(resized({ cpu: 8 }))[0].allocatable, { cpu: '7840m' }, 'a larger node keeps its share')
  const { machines } = buildTopology(resized({}), simulatedEnvironment)
  t.notOk(machines.some(({ isCloudInstance }) => isCloudInstance))
})

t.test('a new node is like its pool, and goes to the emptiest zone', async t => {
  const config = configOf({ pools })
  t.hasStrict(planNode(config, {}, { pool: 'general' }, ['general-8']), {
    name: 'general-9',
    zone: 'b',
    capacity: { cpu: '4' }
  })
  t.hasStrict(planNode(config, {}, {}, []), { name: 'worker-1', pool: 'worker' })
  t.equal(planNode(threeNodes, { member: 2 }, {}, []).name, 'm2-worker-4')
  const large = configOf({ nodeCapacity: { cpu: '32' } })
  t.strictSame(planNode(large, {}, {}, []).capacity, {})
  t.strictSame(planNode(large, {}, { pool: 'worker' }, []).capacity, { cpu: '32' })
  const rejected = [
    [config, { pool: 'gup' }, /there is no pool "gup": the pools are general, gpu/],
    [config, { pool: 'general', zone: 'd' }, /is not in the zone "d": it is in a, b, c/],
    [config, { name: 'gpu-1' }, /gpu-1 already exists/],
    [config, { name: 'Big_one' }, /not a valid node name/],
    [config, { name: 'control-4' }, /kabuki uses that name/],
    [config, { name: 'm1-worker-1' }, /reserved for a node of member 1/],
    [config, { name: `${'a'.repeat(60)}.internal` }, /at most 63 characters/],
    [configOf({ advertiseAddress: '192.0.2.1' }), { name: 'db' }, /only the names worker-N are reserved/]
  ] as const
  for (const [cluster, request, message] of rejected) t.throws(() => planNode(cluster, {}, request, []), message)
})

t.test('no node can have the name of an actor on the root machine', async t => {
  const environment = { ...simulatedEnvironment, page: { port: 1, token: '', controlSocket: '' } }
  const { children } = buildTopology(threeNodes, environment).machines.at(-1)
  t.ok(children.length >= 3)
  for (const { address } of children) t.match(nodeNameError(address.slice('root/'.length)), /kabuki uses that name/)
})

t.test('invalid pools are rejected with the field and the reason', async t => {
  const errorsOf = (pool: object): string => {
    const fields = new ConfigReader({ p: pool }, 'pools')
    readPools(fields)
    return fields.faults.join('\n')
  }
  const cases = [
    [{ nodes: -1 }, /^pools.p.nodes: must be a whole number/],
    [{ memory: '16GB' }, /^pools.p.memory: must be a quantity/],
    [{ pods: 1.5 }, /^pools.p.pods: must be a whole number/],
    [{ cpu: 1, capacity: { cpu: 2 } }, /^pools.p.cpu: is the same as capacity.cpu/],
    [{ allocatable: '101%' }, /^pools.p.allocatable: must be a share/],
    [{ labels: { [zoneLabel]: 'a' } }, /cannot be set: use zones/],
    [{ labels: { a: 'b c' } }, /^pools.p.labels.a: must be up to 63/],
    [{ taints: ['gpu=true:Never'] }, /^pools.p.taints\[0\]: must be key=value:effect/],
    [{ taints: ['a=1:NoSchedule', 'a=2:NoSchedule'] }, /an earlier taint/],
    [{ zones: [''] }, /^pools.p.zones: each must be/],
    [{ bootTime: 90 }, /^pools.p.bootTime: must be a duration/],
    [{ size: 3 }, /^pools.p.size: is not known; there are nodes, cpu/]
  ] as const
  for (const [pool, message] of cases) t.match(errorsOf(pool), message)
  const parsed = readPools(new ConfigReader({ ...pools, slow: { nodes: 1, bootTime: '1m', labels: { ssd: true } } }))
  t.strictSame(parsed.slow, { nodes: 1, labels: { ssd: 'true' }, bootTimeMs: 60_000 })
  t.strictSame(readPools(new ConfigReader(parsed)), parsed, 'the result is valid input')
})

t.test('pools that do not suit the cluster are rejected', async t => {
  const cases = [
    [{ pools: { a: {} } }, /the pool a needs its number of nodes$/],
    [{ exportedNodes, pools: { a: {} } }, /the export has only General_v2/],
    [{ exportedNodes, pools: { General_v2: { zones: ['c'] } } }, /its zones cannot change/],
    [{ exportedNodes: [exportedNode('root', 'a')] }, /a node cannot be called "root"/],
    [{ pools: { a: { nodes: 200 }, b: { nodes: 55 } } }, /255 nodes, and the limit is 254/],
    [{ pools: { a: { nodes: 1, pods: 251 } } }, /addresses for 250 pods/],
    [{ pools: { a: { nodes: 1, allocatable: { cpu: 9 } } } }, /allocatable cpu \(9\) is more than the capacity \(8\)/],
    [{ pools, advertiseAddress: '192.0.2.1' }, /has no pools/],
    [{ pools, controllerManagers: 0 }, /need a controller manager/]
  ] as const
  for (const [options, message] of cases) t.match(nodesError(configOf(options)), message)
  t.equal(nodesError(configOf({ pools })), undefined)
  const changes = add(threeNodes, noNodeChanges, 'db')
  t.match(addedNodesError(configOf({ advertiseAddress: '192.0.2.1' }), changes), /kabuki node remove db/)
  t.equal(addedNodesError(threeNodes, changes), undefined)
})

t.test(
  'when nodes are added or removed, the network actor `root/fabric` is the only existing actor whose spec changes',
  async t => {
    const argsOf = (nodeChanges: NodeChanges) =>
      new Map(
        buildTopology(
          { ...defaultClusterConfig, nodes: 12, zones: ['a', 'b'] },
          { ...simulatedEnvironment, hasThreads: true, nodeChanges }
        )
          .machines.flatMap(({ children }) => children)
          .map(child => [child.address, JSON.stringify(child)])
      )
    const [before, after] = [
      argsOf(noNodeChanges),
      argsOf({ added: [node('worker-13')], removed: ['worker-10'], rangeOwners: [] })
    ]
    const changed = [...after].filter(([address, text]) => before.has(address) && before.get(address) !== text)
    t.strictSame(
      changed.map(([address]) => address),
      ['root/fabric']
    )
    t.equal(JSON.parse(after.get('worker-13/kubelet')).thread, 'worker-13/kubelet')
  }
)
