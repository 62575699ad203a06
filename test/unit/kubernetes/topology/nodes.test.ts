// Tests which nodes a cluster has after `kabuki node`, and how that changes its topology.

import t from 'tap'
import {
  buildTopology,
  defaultClusterConfig,
  type NodeChanges,
  nextNodeName,
  nodeIndexes,
  noNodeChanges,
  simulatedEnvironment,
  withNode,
  withoutNode
} from '../../../../lib/kubernetes/topology/index.js'

const node = (name: string) => ({ name, labels: {}, taints: [], capacity: {} })
const threeNodes = { nodes: 3, runtime: 'stand-in' } as const

t.test('added and removed nodes are applied on top of the configured node count', async t => {
  const changes = withoutNode(threeNodes, withNode(noNodeChanges, node('worker-5')), 'worker-2')
  t.strictSame(nodeIndexes(threeNodes, changes), [0, 2, 4])
  t.strictSame(nodeIndexes({ ...threeNodes, nodes: 1 }, changes), [0, 4])
  t.strictSame(nodeIndexes({ ...threeNodes, nodes: 6 }, changes), [0, 2, 3, 4, 5])
  t.strictSame(
    nodeIndexes(threeNodes, withNode(changes, node('worker-2'))),
    [0, 1, 2, 4],
    'the name of a removed node can be reused'
  )
  t.strictSame(
    withoutNode(threeNodes, changes, 'worker-5'),
    { added: [], removed: ['worker-2'] },
    'removing an added node cancels the addition'
  )
  t.strictSame(
    nodeIndexes(threeNodes, withNode(noNodeChanges, node('worker-300'))),
    [0, 1, 2],
    'a node beyond the address range of stand-ins is ignored'
  )
})

t.test('a new node gets the next number, or the lowest free one if the maximum is taken', async t => {
  const all = Array.from({ length: 254 }, (_, index) => `worker-${index + 1}`)
  const cases = [
    [[], 'worker-1'],
    [['worker-1', 'worker-3', 'other'], 'worker-4'],
    [['worker-1', 'worker-254'], 'worker-2'],
    [all, undefined]
  ] as const
  for (const [taken, name] of cases) t.equal(nextNodeName(threeNodes, taken), name)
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
    const [before, after] = [argsOf(noNodeChanges), argsOf({ added: [node('worker-13')], removed: ['worker-10'] })]
    const changed = [...after].filter(([address, text]) => before.has(address) && before.get(address) !== text)
    t.strictSame(
      changed.map(([address]) => address),
      ['root/fabric']
    )
    t.equal(JSON.parse(after.get('worker-13/kubelet')).thread, 'worker-13/kubelet')
  }
)
