import * as fc from 'fast-check'
import t from 'tap'
import type { Node, Pod, PodDisruptionBudget } from '../../../../lib/kubernetes/kinds/index.js'
import {
  type BindDecision,
  Cluster,
  feasibleNodesToFind,
  Scheduler,
  type SchedulingDecision,
  SchedulingQueue,
  type UnschedulableDecision
} from '../../../../lib/kubernetes/scheduler/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { clusterOf, info, node, type PodOptions, pod, schedule } from './fixtures.js'

const newScheduler = (seed = 1): Scheduler => new Scheduler({ random: seededRandom(seed) })
const tainted = (name: string, key: string): Node =>
  node(name, { spec: { taints: [{ key, effect: 'NoSchedule', value: 'v' }] } })
const withPriority = (object: Pod, priority: number): Pod => ({ ...object, spec: { ...object.spec, priority } })

function expectUnschedulable(decision: SchedulingDecision | undefined): UnschedulableDecision {
  if (decision?.kind !== 'unschedulable') throw new Error(`not unschedulable: ${decision?.kind}`)
  return decision
}
function expectBind(decision: SchedulingDecision | undefined): BindDecision {
  if (decision?.kind !== 'bind')
    throw new Error(`not bound: ${decision === undefined ? 'nothing' : JSON.stringify(decision)}`)
  return decision
}

/** Returns the FailedScheduling message for a pod that fits no node. */
function messageOf(
  options: PodOptions,
  nodes: readonly Node[],
  on: Readonly<Record<string, readonly Pod[]>> = {}
): string {
  const scheduler = newScheduler()
  for (const item of nodes) scheduler.nodeSet(item, 0)
  for (const [name, placed] of Object.entries(on)) {
    for (const item of placed) scheduler.podSet({ ...item, spec: { ...item.spec, nodeName: name } }, 0)
  }
  scheduler.podSet(pod('new', options), 0)
  return expectUnschedulable(scheduler.next(0)).message
}

t.test('FailedScheduling messages match upstream', async t => {
  const big = pod('big', { requests: { cpu: '4' } })
  const postFilterMessage = (counts: string): string =>
    `no new claims to deallocate, preemption: 0/3 nodes are available: ${counts}.`
  const nodes = ['x', 'y', 'z'].map(name => node(name))
  const daemon = {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['x'] }] }]
        }
      }
    }
  }
  const impossible = structuredClone(daemon)
  impossible.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]?.matchFields.push(
    {
      key: 'metadata.name',
      operator: 'In',
      values: ['y']
    }
  )
  const rows: [string, string, string][] = [
    ['no nodes', messageOf({}, []), 'no nodes available to schedule pods'],
    [
      'reasons are counted and sorted as text',
      messageOf({ requests: { cpu: '1' } }, [node('x'), tainted('y', 'k'), tainted('z', 'k')], { x: [big] }),
      `0/3 nodes are available: 1 Insufficient cpu, 2 node(s) had untolerated taint(s). ${postFilterMessage(
        '1 No preemption victims found for incoming pod, 2 Preemption is not helpful for scheduling'
      )}`
    ],
    [
      "preemption does not help if the request exceeds every node's capacity",
      messageOf({ requests: { cpu: '5' } }, nodes),
      `0/3 nodes are available: 3 Insufficient cpu. ${postFilterMessage('3 Preemption is not helpful for scheduling')}`
    ],
    [
      'two reasons of one node count for both',
      messageOf({ requests: { cpu: '1', memory: '8Gi' } }, nodes, {
        x: [pod('p', { requests: { cpu: '4', memory: '1Gi' } })],
        y: [big],
        z: [pod('q', { requests: { memory: '1Gi' } })]
      }).split('. ')[0] ?? '',
      '0/3 nodes are available: 2 Insufficient cpu, 2 Insufficient memory'
    ],
    [
      'a PreFilter excludes some nodes',
      messageOf({ requests: { cpu: '1' }, spec: daemon }, nodes, { x: [big] }),
      `0/3 nodes are available: 1 Insufficient cpu, 2 node(s) didn't satisfy plugin(s) [NodeAffinity]. ${postFilterMessage(
        '1 No preemption victims found for incoming pod, 2 Preemption is not helpful for scheduling'
      )}`
    ],
    [
      'a PreFilter rejects all nodes',
      messageOf({ spec: impossible }, nodes),
      `0/3 nodes are available: pod affinity terms conflict. ${postFilterMessage('3 Preemption is not helpful for scheduling')}`
    ],
    [
      'a pod that never preempts',
      messageOf({ requests: { cpu: '1' }, spec: { preemptionPolicy: 'Never', priority: 5 } }, [node('x')], {
        x: [big]
      }),
      '0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: not eligible due to preemptionPolicy=Never.'
    ]
  ]
  for (const [title, found, expected] of rows) t.equal(found, expected, title)
})

t.test('the queue orders pods by priority and age, and handles back-off, events and gates', async t => {
  const queue = new SchedulingQueue()
  const names = (nowMs: number): string[] => {
    const found: string[] = []
    for (let next = queue.pop(nowMs); next !== undefined; next = queue.pop(nowMs))
      found.push(next.pod.pod.metadata.name as string)
    return found
  }
  const fitPlugin = new Set(['NodeResourcesFit'])
  queue.set(info(pod('a')), 0)
  queue.set(info(pod('b')), 0)
  queue.set(info(withPriority(pod('c'), 10)), 5)
  t.strictSame(names(5), ['c', 'a', 'b'])
  t.strictSame(queue.counts().taken, 3)

  queue.unschedulable('uid-a', fitPlugin, 100)
  queue.wake(() => false, 150)
  t.strictSame(names(150), [], 'an irrelevant event does not requeue the pod')
  queue.set(info(pod('a')), 160)
  t.strictSame(names(160), [], 'an update without changes does not requeue the pod')
  queue.wake(() => true, 200)
  t.equal(queue.counts().backOff, 1, 'a relevant event moves the pod into back-off')
  queue.set(info(pod('d')), 200)
  t.strictSame(names(200), ['d', 'a'], 'a pod in back-off is popped when no other pod is ready')

  queue.failed('uid-b', 1000)
  t.strictSame(names(1999), [], 'the back-off after an error is not cut short when no other pod is ready')
  t.equal(queue.dueMs(), 2000)
  t.ok(queue.hasNext(2000))
  t.strictSame(names(2000), ['b'])
  const delays: number[] = []
  for (let nowMs = 2000; delays.length < 5; nowMs = queue.dueMs()) {
    if (delays.length > 0) t.strictSame(names(nowMs), ['b'])
    queue.failed('uid-b', nowMs)
    delays.push(queue.dueMs() - nowMs)
  }
  t.strictSame(delays, [2000, 4000, 8000, 10_000, 10_000], 'the back-off doubles up to 10 s')

  queue.delete('uid-b')
  queue.unschedulable('uid-c', fitPlugin, 1_000_000)
  t.equal(queue.dueMs(), 1_300_000)
  t.strictSame(names(1_299_999), [])
  t.strictSame(names(1_300_000), ['c'], 'an unschedulable pod is retried after five minutes')

  queue.unschedulable('uid-c', fitPlugin, 1_300_000)
  queue.set(info(withPriority(pod('c', { spec: { tolerations: [{ operator: 'Exists' }] } }), 10)), 1_300_001)
  t.strictSame(names(1_310_000), ['c'], "a change of the pod's tolerations requeues it")
  queue.unschedulable('uid-c', new Set(), 1_310_000)
  queue.wake(() => false, 1_310_000)
  t.strictSame(names(1_310_000), ['c'], 'any event requeues a pod that no plugin rejected')

  queue.set(info(pod('g', { spec: { schedulingGates: [{ name: 'wait' }] } })), 2_000_000)
  queue.wake(() => true, 2_000_000)
  t.strictSame(names(2_000_000), [])
  t.equal(queue.counts().gated, 1)
  queue.set(info(pod('g')), 2_000_001)
  t.strictSame(names(2_000_001), ['g'])
})

t.test('a pod is assumed to be on its node while it is being bound, until the binding fails', async t => {
  const scheduler = newScheduler()
  scheduler.nodeSet(node('x', { allocatable: { cpu: '1' } }), 0)
  const [first, second] = [pod('p', { requests: { cpu: '1' } }), pod('q', { requests: { cpu: '1' } })]
  scheduler.podSet(first, 0)
  scheduler.podSet(second, 1)
  t.equal(expectBind(scheduler.next(2)).pod.key, 'default/p')
  t.match(expectUnschedulable(scheduler.next(2)).message, /1 Insufficient cpu/)
  scheduler.podSet(first, 3)
  t.equal(scheduler.next(3), undefined, 'a pod that is being bound is not scheduled again')
  scheduler.bindFailed('uid-p', 10)
  t.equal(scheduler.cluster.podCount, 0)
  t.equal(expectBind(scheduler.next(10)).pod.key, 'default/q', "a failed binding frees the node's capacity immediately")
  scheduler.bound('uid-q')
  scheduler.podSet(second, 11)
  t.equal(scheduler.next(11), undefined, 'a stale update of a bound pod is ignored')
  scheduler.podSet({ ...second, spec: { ...second.spec, nodeName: 'x' } }, 20)
  t.equal(scheduler.cluster.placement('uid-q')?.assumed, false)
  t.equal(scheduler.next(1010), undefined, 'a back-off ends at a whole second')
  t.match(
    expectUnschedulable(scheduler.next(2000)).message,
    /1 Insufficient cpu/,
    'the pod whose binding failed is retried after its back-off'
  )
  scheduler.podDeleted(second, 2000)
  t.equal(expectBind(scheduler.next(2000)).pod.key, 'default/p')
  scheduler.podSet({ ...first, spec: { ...first.spec, nodeName: 'x' }, status: { phase: 'Succeeded' } }, 3000)
  t.equal(scheduler.cluster.podCount, 0, 'a finished pod uses no resources')
  t.equal(scheduler.queue.size, 0)
})

t.test('a pod deleted while it is being bound is not tried again', async t => {
  const scheduler = newScheduler()
  scheduler.nodeSet(node('x'), 0)
  scheduler.podSet(pod('p'), 0)
  expectBind(scheduler.next(0))
  scheduler.podSet(pod('p', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }), 1)
  scheduler.bindFailed('uid-p', 2)
  t.equal(scheduler.next(100_000), undefined)
  t.equal(scheduler.queue.size, 0)
})

t.test('a volume that was reserved for a failed binding becomes available to other pods', async t => {
  const scheduler = newScheduler()
  const { storage } = scheduler.cluster
  const objectHead = (name: string, kind: string) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'default', uid: `uid-${name}` }
  })
  const common = { storageClassName: 'local', accessModes: ['ReadWriteOnce'] }
  storage.classes.set('local', {
    ...objectHead('local', 'StorageClass'),
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer'
  })
  storage.volumes.set('only', {
    ...objectHead('only', 'PersistentVolume'),
    spec: { ...common, capacity: { storage: '1Gi' } },
    status: { phase: 'Available' }
  })
  const using = (name: string): Pod =>
    pod(name, { spec: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: name } }] } })
  scheduler.nodeSet(node('x'), 0)
  for (const name of ['p', 'q']) {
    storage.claims.set(`default/${name}`, {
      ...objectHead(name, 'PersistentVolumeClaim'),
      spec: { ...common, resources: { requests: { storage: '1Gi' } } }
    })
    scheduler.podSet(using(name), 0)
  }
  t.equal(expectBind(scheduler.next(0)).volumes?.bind.length, 1)
  t.match(
    expectUnschedulable(scheduler.next(0)).message,
    /1 node\(s\) didn't find available persistent volumes to bind/
  )
  scheduler.podSet(
    { ...using('p'), metadata: { ...using('p').metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } },
    1
  )
  scheduler.bindFailed('uid-p', 2)
  t.equal(expectBind(scheduler.next(2)).pod.key, 'default/q')
})

t.test('the scheduler skips pods that are terminating, gated, assigned or meant for another scheduler', async t => {
  const scheduler = newScheduler()
  scheduler.nodeSet(node('x'), 0)
  scheduler.podSet(pod('other', { spec: { schedulerName: 'mine' } }), 0)
  scheduler.podSet(pod('dying', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }), 0)
  scheduler.podSet(pod('gated', { spec: { schedulingGates: [{ name: 'wait' }] } }), 0)
  scheduler.podSet(pod('placed', { spec: { nodeName: 'x' } }), 0)
  t.equal(scheduler.next(0), undefined)
})

t.test('a pod stays gated until its ResourceClaims exist', async t => {
  const scheduler = newScheduler()
  const claim = { name: 'c', resourceClaimTemplateName: 'x' }
  const waiting = pod('p', { spec: { resourceClaims: [claim, { name: 'd', resourceClaimName: 'shared' }] } })
  // A status entry without a claim name means that no claim was needed.
  const withClaimStatus = { ...waiting, status: { resourceClaimStatuses: [{ name: 'c' }] } }
  scheduler.nodeSet(node('x'), 0)
  scheduler.podSet(waiting, 0)
  t.equal(scheduler.next(0), undefined)
  scheduler.podSet(withClaimStatus, 1)
  t.equal(scheduler.next(1), undefined, 'the pod stays gated while the shared claim is missing')
  t.equal(scheduler.queue.counts().gated, 1)
  const shared = {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: { name: 'shared', namespace: 'default' },
    spec: {}
  } as const
  scheduler.cluster.devices.setClaim(shared)
  scheduler.handleEvent({ type: 'devicesUpdated' }, 2)
  t.equal(expectBind(scheduler.next(2)).nodeName, 'x')
})

t.test('a new node triggers a retry immediately, but a node heartbeat does not', async t => {
  const scheduler = newScheduler()
  scheduler.podSet(pod('p', { requests: { cpu: '6' } }), 0)
  expectUnschedulable(scheduler.next(0))
  scheduler.nodeSet(node('small'), 1000)
  t.match(expectUnschedulable(scheduler.next(1000)).message, /1 Insufficient cpu/)
  scheduler.nodeSet(node('small'), 2000)
  scheduler.nodeSet(
    {
      ...node('small'),
      metadata: { name: 'small', labels: { 'kubernetes.io/hostname': 'small' }, resourceVersion: '9' }
    },
    2000
  )
  t.equal(scheduler.next(2000), undefined)
  scheduler.nodeSet(node('large', { allocatable: { cpu: '8' } }), 2000)
  t.equal(expectBind(scheduler.next(2000)).nodeName, 'large')
})

t.test('preemption picks the least important victims and reserves the freed capacity for the preemptor', async t => {
  const scheduler = newScheduler()
  const on = (name: string, nodeName: string, priority: number, cpu: string, startTime: string): Pod => ({
    ...withPriority(pod(name, { requests: { cpu }, status: { startTime } }), priority),
    spec: { ...withPriority(pod(name, { requests: { cpu } }), priority).spec, nodeName }
  })
  for (const name of ['x', 'y', 'z']) scheduler.nodeSet(node(name), 0)
  const victims = [
    on('x1', 'x', 5, '4', '2026-01-01T00:00:00Z'),
    on('y1', 'y', 3, '2', '2026-01-01T00:00:00Z'),
    on('y2', 'y', 1, '2', '2026-01-01T00:00:00Z'),
    on('z1', 'z', 3, '2', '2026-01-01T00:00:00Z'),
    on('z2', 'z', 3, '2', '2026-01-02T00:00:00Z')
  ]
  for (const item of victims) scheduler.podSet(item, 0)
  scheduler.podSet(withPriority(pod('vip', { requests: { cpu: '2' } }), 100), 0)
  const decision = expectUnschedulable(scheduler.next(0))
  t.strictSame(
    [decision.nominatedNodeName, decision.victims.map(({ key }) => key)],
    ['y', ['default/y2']],
    'the victim with the lowest priority is chosen'
  )
  t.equal(
    decision.message,
    '0/3 nodes are available: 3 Insufficient cpu.',
    'a successful preemption adds nothing to the message'
  )
  t.equal(scheduler.cluster.podCount, 5, 'victims stay in the cache until they are deleted')

  scheduler.podDeleted(victims[2] as Pod, 1)
  scheduler.podSet(withPriority(pod('thief', { requests: { cpu: '2' } }), 0), 1)
  const order: string[] = []
  for (let next = scheduler.next(2000); next !== undefined; next = scheduler.next(2000)) {
    order.push(`${next.pod.key} ${next.kind === 'bind' ? next.nodeName : next.message.split('. ')[0]}`)
  }
  t.strictSame(order, ['default/vip y', 'default/thief 0/3 nodes are available: 3 Insufficient cpu'])

  // A low-priority pod arrives after the victim is gone, while the preemptor is still backing off.
  const again = newScheduler()
  again.nodeSet(node('x'), 0)
  again.podSet(on('x1', 'x', 1, '4', '2026-01-01T00:00:00Z'), 0)
  again.podSet(withPriority(pod('vip', { requests: { cpu: '4' } }), 100), 0)
  expectUnschedulable(again.next(0))
  again.podSet(pod('thief', { requests: { cpu: '4' } }), 0)
  again.podDeleted(on('x1', 'x', 1, '4', ''), 1)
  t.match(expectUnschedulable(again.next(1)).message, /1 Insufficient cpu/, 'nominated capacity counts as used')
  t.equal(expectBind(again.next(1)).pod.key, 'default/vip')
})

t.test('preemption respects PodDisruptionBudgets where possible', async t => {
  const budget = (
    name: string,
    app: string,
    disruptionsAllowed: number,
    disruptedPods: Record<string, string> = {}
  ): PodDisruptionBudget => ({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace: 'default' },
    spec: { selector: { matchLabels: app === '' ? {} : { app } } },
    status: { disruptionsAllowed, disruptedPods, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 }
  })
  // Each row lists the pods on each node in the form `app priority cpu`.
  const rows: [string, Record<string, string[]>, PodDisruptionBudget[], string, string][] = [
    ['without budgets, the lowest priority is preempted', { x: ['a 1 4'], y: ['b 2 4'] }, [], '4', 'x: x0'],
    [
      'a budget that allows no disruption protects its pod',
      { x: ['a 1 4'], y: ['b 2 4'] },
      [budget('a', 'a', 0)],
      '4',
      'y: y0'
    ],
    [
      'a budget that allows a disruption does not protect its pod',
      { x: ['a 1 4'], y: ['b 2 4'] },
      [budget('a', 'a', 1)],
      '4',
      'x: x0'
    ],
    [
      'a node whose victims exceed the budget is avoided',
      { x: ['a 1 2', 'a 1 2'], y: ['b 2 4'] },
      [budget('a', 'a', 1)],
      '4',
      'y: y0'
    ],
    [
      'a pod whose eviction was already granted is not protected',
      { x: ['a 1 4'], y: ['b 2 4'] },
      [budget('a', 'a', 0, { x0: '' })],
      '4',
      'x: x0'
    ],
    ['an empty selector selects none', { x: ['a 1 4'], y: ['b 2 4'] }, [budget('a', '', 0)], '4', 'x: x0'],
    ['a budget is violated if there is no alternative', { x: ['a 1 4'] }, [budget('a', 'a', 0)], '4', 'x: x0'],
    [
      'removeFinalizered pods on the node are preempted first',
      { x: ['a 1 2', 'b 3 2'] },
      [budget('a', 'a', 0)],
      '2',
      'x: x1'
    ],
    [
      'the node with the fewest violations is chosen',
      { x: ['a 1 2', 'a 1 2'], y: ['a 5 4'] },
      [budget('a', 'a', 0)],
      '4',
      'y: y0'
    ],
    ['the most important victim is listed first', { x: ['a 1 2', 'b 3 2'] }, [budget('a', 'a', 0)], '4', 'x: x1 x0']
  ]
  for (const [title, nodes, budgets, cpu, expected] of rows) {
    const scheduler = newScheduler()
    for (const [name, pods] of Object.entries(nodes)) {
      scheduler.nodeSet(node(name), 0)
      pods.forEach((text, index) => {
        const [app = '', priority, requested = ''] = text.split(' ')
        const object = pod(`${name}${index}`, {
          requests: { cpu: requested },
          metadata: { labels: { app } },
          spec: { nodeName: name }
        })
        scheduler.podSet(
          withPriority(
            { ...object, metadata: { ...object.metadata, name: `${name}${index}`, uid: `uid-${name}${index}` } },
            Number(priority)
          ),
          0
        )
      })
    }
    for (const item of budgets) scheduler.cluster.budgets.set(item)
    scheduler.podSet(withPriority(pod('vip', { requests: { cpu } }), 100), 0)
    const { nominatedNodeName, victims } = expectUnschedulable(scheduler.next(0))
    t.equal(`${nominatedNodeName}: ${victims.map(victim => victim.pod.metadata.name).join(' ')}`, expected, title)
    scheduler.queue.wake(() => true, 5000)
    const again = expectUnschedulable(scheduler.next(5000))
    t.strictSame(
      [again.victims, /terminating pod on the nominated node/.test(again.message)],
      [[], true],
      'no more pods are preempted while the victims terminate'
    )
  }
})

t.test('in a large cluster, each search stops once enough nodes fit, and the next one starts there', async t => {
  const rows: [number, number, number][] = [
    [10, 0, 10],
    [99, 0, 99],
    [100, 0, 100],
    [1000, 0, 420],
    [5000, 0, 500],
    [6000, 0, 300],
    [1000, 40, 400],
    [1000, 1, 100]
  ]
  for (const [nodes, percentage, expected] of rows)
    t.equal(feasibleNodesToFind(nodes, percentage), expected, `${percentage} % of ${nodes}`)
  const cluster = clusterOf(Array.from({ length: 1000 }, (_, i) => node(`n${i}`)))
  const seen = new Set<string>()
  const random = seededRandom(7)
  for (let start = 0, i = 0; i < 3; i++) {
    const { visited, node: chosen } = schedule(info(pod(`p${i}`)), cluster, { random, start })
    t.equal(visited, 420)
    const offset = (chosen?.index as number) - start
    t.ok((offset + 1000) % 1000 < 420, 'the chosen node is among those examined')
    start = (start + visited) % 1000
    seen.add(chosen?.name as string)
  }
  t.equal(seen.size, 3)
})

t.test('the node list alternates between zones', async t => {
  const zoned = (name: string, zone: string): Node => node(name, { labels: { 'topology.kubernetes.io/zone': zone } })
  const cluster = clusterOf([zoned('a1', 'a'), zoned('a2', 'a'), zoned('a3', 'a'), zoned('b1', 'b')])
  t.strictSame(
    cluster.nodes.map(({ name }) => name),
    ['a1', 'b1', 'a2', 'a3']
  )
  cluster.deleteNode('a1')
  t.strictSame(
    cluster.nodes.map(({ name, index }) => [name, index]),
    [
      ['a2', 0],
      ['b1', 1],
      ['a3', 2]
    ]
  )
})

t.test('ties between nodes are broken uniformly at random', async t => {
  const cluster = clusterOf(['x', 'y', 'z', 'w'].map(name => node(name)))
  const random = seededRandom(3)
  const counts = new Map<string, number>()
  for (let i = 0; i < 2000; i++) {
    const name = schedule(info(pod('p')), cluster, { random, start: i }).node?.name as string
    counts.set(name, (counts.get(name) ?? 0) + 1)
  }
  t.equal(counts.size, 4)
  for (const [name, count] of counts) t.ok(count > 400 && count < 600, `${name}: ${count}`)
})

t.test("after any sequence of changes, the cache's totals match a full recount", async t => {
  const names = fc.integer({ min: 0, max: 5 })
  const step = fc.oneof(
    fc.record({ kind: fc.constant('assume' as const), pod: names, node: names, cpu: fc.integer({ min: 0, max: 3 }) }),
    fc.record({ kind: fc.constant('set' as const), pod: names, node: names, cpu: fc.integer({ min: 0, max: 3 }) }),
    fc.record({ kind: fc.constant('forget' as const), pod: names }),
    fc.record({ kind: fc.constant('delete' as const), pod: names }),
    fc.record({ kind: fc.constant('node' as const), node: names, zone: fc.constantFrom('a', 'b') }),
    fc.record({ kind: fc.constant('noNode' as const), node: names })
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), steps => {
      const cluster = new Cluster()
      const model = new Map<string, { node: string; cpu: number; assumed: boolean }>()
      const nodes = new Set<string>()
      for (const item of steps) {
        // Querying the counts here makes the cache maintain them incrementally from now on.
        for (const group of cluster.groups.all()) cluster.groups.countsBy(group, 'zone')
        if (item.kind === 'assume' || item.kind === 'set') {
          const object = info(
            pod(`p${item.pod}`, { requests: { cpu: String(item.cpu) }, metadata: { labels: { l: String(item.cpu) } } })
          )
          if (item.kind === 'assume') cluster.assume(object, `n${item.node}`)
          else cluster.setPod(object, `n${item.node}`)
          model.set(object.uid, { node: `n${item.node}`, cpu: item.cpu, assumed: item.kind === 'assume' })
        } else if (item.kind === 'forget' || item.kind === 'delete') {
          const uid = `uid-p${item.pod}`
          if (item.kind === 'forget') cluster.forget(uid)
          else cluster.deletePod(uid)
          if (item.kind === 'delete' || model.get(uid)?.assumed === true) model.delete(uid)
        } else if (item.kind === 'node') {
          cluster.setNode(node(`n${item.node}`, { labels: { zone: item.zone } }))
          nodes.add(`n${item.node}`)
        } else {
          cluster.deleteNode(`n${item.node}`)
          nodes.delete(`n${item.node}`)
        }
      }
      t.equal(cluster.podCount, model.size)
      t.strictSame(cluster.nodes.map(({ name }) => name).sort(), [...nodes].sort())
      for (const { name, requested, pods } of cluster.nodes) {
        const podsOnNode = [...model.values()].filter(item => item.node === name)
        t.equal(requested.milliCpu, 1000 * podsOnNode.reduce((sum, { cpu }) => sum + cpu, 0))
        t.equal(pods.size, podsOnNode.length)
      }
      const grouped = [...cluster.groups.all()]
        .flatMap(({ nodes: at }) => [...at.values()])
        .reduce((sum, count) => sum + count, 0)
      t.equal(grouped, model.size)
      for (const group of cluster.groups.all()) {
        const counts = new Map<string, number>()
        for (const [{ facts }, pods] of group.nodes) {
          const zone = facts.labels.zone ?? ''
          counts.set(zone, (counts.get(zone) ?? 0) + pods)
        }
        const cached = [...cluster.groups.countsBy(group, 'zone')].filter(([, pods]) => pods > 0)
        t.strictSame(new Map(cached), counts)
      }
    }),
    { numRuns: 100, seed: 11 }
  )
})
