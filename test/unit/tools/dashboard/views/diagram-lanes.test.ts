// Tests that the diagram's lanes are grouped by machine, keep a stable order and never exceed the limit.

import t from 'tap'
import {
  assignLanes,
  formatOthersLane,
  formatSharedLane,
  othersKey
} from '../../../../../lib/tools/dashboard/views/index.js'

function messageCounts(pairs) {
  const counts = new Map()
  for (const [pair, count] of Object.entries(pairs))
    for (const actor of pair.split(' ')) counts.set(actor, (counts.get(actor) ?? 0) + count)
  return counts
}
const keysOf = (pairs, lanesMax = 20, pinned = []) =>
  assignLanes(messageCounts(pairs), new Set(pinned), lanesMax).map(({ key }) => key)

const cluster = {
  'c0/store c1/store': 100,
  'c0/store c2/store': 100,
  'c0/store c0/api': 50,
  'c0/api w1/kubelet': 20,
  'c0/api w2/kubelet': 20,
  'c0/api c0/scheduler': 9
}

const order = [
  'root/you',
  'a/client',
  'a/lock',
  'worker-2/kubelet',
  'worker-10/kubelet',
  'control-0/deployment-controller',
  'control-0/scheduler',
  'control-0/apiserver',
  'control-0/store',
  'control-1/store'
]

t.test('lanes are ordered along the request path, regardless of traffic and the previous order', async t => {
  for (let mask = 1; mask < 2 ** order.length; mask += 37) {
    const subset = order.filter((_, index) => mask & (1 << index))
    const counts = new Map(subset.toReversed().map((actor, index) => [actor, 1 + ((index * mask) % 50)]))
    t.strictSame(
      assignLanes(counts, new Set(), 20, order.toReversed()).map(({ key }) => key),
      subset
    )
  }
})

t.test('when lanes run short, the least active actors are merged per machine and then across machines', async t => {
  const lanes = assignLanes(messageCounts({ ...cluster, 'c0/api c0/one': 2, 'c0/api c0/two': 1 }), new Set(), 7)
  t.equal(lanes.length, 7)
  t.hasStrict(
    lanes.find(({ key }) => key === 'c0'),
    { actors: ['c0/two', 'c0/one', 'c0/scheduler'] }
  )
  const many = Object.fromEntries(
    Array.from({ length: 1000 }, (_, index) => [`c0/api w${index}/kubelet`, index < 997 ? 1 + (index % 10) : index])
  )
  const few = assignLanes(messageCounts(many), new Set(['w5/kubelet']), 6)
  t.equal(few.length, 6)
  t.ok(
    few.some(({ key }) => key === 'w5/kubelet'),
    'a pinned actor keeps its own lane'
  )
  t.ok(
    few.some(({ key }) => key === 'w999/kubelet'),
    'the busiest actors keep their own lanes'
  )
  t.equal(few.find(({ key }) => key === othersKey).actors.length, 996)
})

t.test('a thousand kubelets share one lane, except those that are pinned or unusually busy', async t => {
  const kubelets = Object.fromEntries(
    Array.from({ length: 1000 }, (_, index) => [`c0/api w${index}/kubelet`, 30 + (index % 7)])
  )
  const lanes = assignLanes(
    messageCounts({ ...kubelets, 'c0/api c0/scheduler': 2, 'c0/api w7/kubelet': 900 }),
    new Set(['w5/kubelet']),
    12
  )
  t.strictSame(lanes.map(({ key }) => key).sort(), ['c0/api', 'c0/scheduler', othersKey, 'w5/kubelet', 'w7/kubelet'])
  t.equal(formatOthersLane(lanes.find(({ key }) => key === othersKey)), '998 kubelets')
  const bursts = Object.fromEntries(
    Array.from({ length: 1000 }, (_, index) => [`c0/api w${index}/kubelet`, index % 50 === 0 ? 60 : 1])
  )
  t.strictSame(
    assignLanes(messageCounts({ ...bursts, 'c0/api c0/scheduler': 2 }), new Set(), 12)
      .map(({ key }) => key)
      .sort(),
    ['c0/api', 'c0/scheduler', othersKey],
    'a periodic burst does not give an actor its own lane'
  )
})

t.test('without messages, only pinned actors have lanes', async t => {
  t.strictSame(keysOf({}), [])
  t.strictSame(keysOf({}, 20, ['c0/store']), ['c0/store'])
})

t.test('the label of a shared lane does not depend on which actor is busiest', async t => {
  const actors = ['w1/kube-proxy', 'w1/kubelet', 'w1/containers']
  for (const order of [actors, actors.toReversed()])
    t.equal(formatSharedLane({ key: 'w1', machine: 'w1', actors: order }), 'kubelet, containers, kube-proxy')
})
