// Which nodes a cluster has after `kabuki node`, and what that changes in its plan.

import t from 'tap'
import {
  defaultShape,
  type NodeChanges,
  nextNodeName,
  nodeIndexes,
  noNodeChanges,
  plan,
  simulatedGround,
  withNode,
  withoutNode
} from '../../lib/topology/index.js'

const node = (name: string) => ({ name, labels: {}, taints: [], capacity: {} })
const three = { nodes: 3, runtime: 'stand-in' } as const

t.test('changes count on top of the shape', async t => {
  const changes = withoutNode(three, withNode(noNodeChanges, node('worker-5')), 'worker-2')
  t.strictSame(nodeIndexes(three, changes), [0, 2, 4])
  t.strictSame(nodeIndexes({ ...three, nodes: 1 }, changes), [0, 4])
  t.strictSame(nodeIndexes({ ...three, nodes: 6 }, changes), [0, 2, 3, 4, 5])
  t.strictSame(nodeIndexes(three, withNode(changes, node('worker-2'))), [0, 1, 2, 4], 'a name is used again')
  t.strictSame(withoutNode(three, changes, 'worker-5'), { added: [], removed: ['worker-2'] }, 'what was added leaves no trace')
  t.strictSame(nodeIndexes(three, withNode(noNodeChanges, node('worker-300'))), [0, 1, 2], 'stand-ins have no addresses for it')
})

t.test('the next name', async t => {
  const all = Array.from({ length: 254 }, (_, at) => `worker-${at + 1}`)
  const cases = [
    [[], 'worker-1'],
    [['worker-1', 'worker-3', 'other'], 'worker-4'],
    [['worker-1', 'worker-254'], 'worker-2'],
    [all, undefined]
  ] as const
  for (const [taken, name] of cases) t.equal(nextNodeName(three, taken), name)
})

t.test('only the fabric learns of a change, so nothing else restarts', async t => {
  const argsOf = (nodeChanges: NodeChanges) =>
    new Map(
      plan({ ...defaultShape, nodes: 12, zones: ['a', 'b'] }, { ...simulatedGround, hasThreads: true, nodeChanges })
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
})
