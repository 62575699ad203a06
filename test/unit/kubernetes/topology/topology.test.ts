// Tests the assignment of actors to threads in small and large clusters, their memory limits, and the progress messages
// at startup.

import t from 'tap'
import { heapLimitsOf, storeQuotaOf } from '../../../../lib/hosts/threads/heap-limits.js'
import { ClusterReadiness } from '../../../../lib/hosts/threads/start/readiness.js'
import {
  buildTopology,
  type ClusterConfig,
  defaultClusterConfig,
  simulatedEnvironment
} from '../../../../lib/kubernetes/topology/index.js'
import type { ActorFacts } from '../../../../lib/runtime/actor/index.js'

const topologyFor = (config: Partial<ClusterConfig>, hasThreads = true) =>
  buildTopology(
    { ...defaultClusterConfig, ...config },
    { ...simulatedEnvironment, ...(hasThreads && { hasThreads: true }) }
  )

t.test('nodes share threads depending on the cluster size and the thread options', async t => {
  const threadOf = (config: Partial<ClusterConfig>, address: string, hasThreads = true): string | undefined =>
    topologyFor(config, hasThreads)
      .machines.flatMap(({ children }) => children)
      .find(child => child.address === address)?.thread
  const cases: [shape: Partial<ClusterConfig>, address: string, thread: string][] = [
    [{ nodes: 3 }, 'worker-3/kubelet', 'worker-3/kubelet'],
    [{ nodes: 3 }, 'worker-1/kube-proxy', 'worker-1/kube-proxy'],
    [{ nodes: 3, threads: 'one' }, 'worker-1/kubelet', 'worker-1/kubelet'],
    [{ nodes: 20 }, 'worker-8/kubelet', 'worker-8/kubelet'],
    [{ nodes: 20 }, 'worker-8/kube-proxy', 'worker-8/kube-proxy'],
    [{ nodes: 1200, runtime: 'simulated' }, 'worker-8/kubelet', 'worker-8/kubelet'],
    [{ nodes: 3, nodeThreads: 'one' }, 'worker-3/kubelet', 'root/nodes-1-3'],
    [{ nodes: 3, nodeThreads: 'one' }, 'worker-1/kube-proxy', 'root/nodes-1-3'],
    [{ nodes: 20, nodeThreads: 'one' }, 'worker-8/kubelet', 'root/nodes-1-8'],
    [{ nodes: 20, nodeThreads: 'one' }, 'worker-9/kubelet', 'root/kubelet-9-20'],
    [{ nodes: 20 }, 'worker-9/kubelet', 'root/kubelet-9-20'],
    [{ nodes: 20 }, 'worker-20/kubelet', 'root/kubelet-9-20'],
    [{ nodes: 20 }, 'worker-20/kube-proxy', 'root/kube-proxy-9-20'],
    [{ nodes: 254 }, 'worker-201/kube-proxy', 'root/kube-proxy-109-208'],
    [{ nodes: 20 }, 'worker-20/containers', 'worker-20/shim'],
    [{ nodes: 20, runtime: 'simulated' }, 'worker-20/containers', 'root/shims'],
    [{ nodes: 100, runtime: 'simulated' }, 'worker-9/kubelet', 'root/kubelet-9-100'],
    [{ nodes: 1200, runtime: 'simulated' }, 'worker-1008/kubelet', 'root/kubelet-9-1008'],
    [{ nodes: 1200, runtime: 'simulated' }, 'worker-1009/kubelet', 'root/kubelet-1009-1200'],
    [{ nodes: 254 }, 'worker-109/kubelet', 'root/kubelet-109-208']
  ]
  for (const [config, address, thread] of cases)
    t.equal(threadOf(config, address), thread, `the thread of ${address} with ${config.nodes} nodes`)
  t.equal(
    threadOf({ nodes: 20 }, 'worker-20/kubelet', false),
    'worker-20/kubelet',
    'the simulator gives every node its own thread'
  )
})

t.test('the heap limits of a thread depend on its actor and the cluster size', async t => {
  const large = { nodes: 101, runtime: 'simulated' }
  const cases = [
    [{}, 'apiserver', ['budgetBytes', 'youngBytes']],
    [{}, 'store', ['budgetBytes']],
    [{ threads: 'one' }, 'store', ['budgetBytes', 'youngBytes']],
    [{ threads: 'one', nodes: 0 }, 'store', ['budgetBytes']],
    [{ threads: 'one' }, 'kubelet', ['budgetBytes']],
    [{}, 'kubelet', ['budgetBytes']],
    [{ nodes: 101 }, 'kubelet', ['budgetBytes']],
    [{ threadMemoryBytes: 2 ** 29 }, 'containers', ['budgetBytes']],
    [large, 'store', ['budgetBytes', 'youngBytes']],
    [large, 'kubelet', ['budgetBytes', 'youngBytes']],
    [large, 'containers', []]
  ]
  for (const [config, actor, limitNames] of cases)
    t.strictSame(
      Object.keys(heapLimitsOf({ ...defaultClusterConfig, ...config }, actor)),
      limitNames,
      `the limits of ${actor} with ${JSON.stringify(config)}`
    )
})

t.test('the store quota and the heap budget are sized to fit each other', async t => {
  const [mib, gib] = [2 ** 20, 2 ** 30]
  const cases: [shape: Partial<ClusterConfig>, memoryGib: number, quotaMib: number, budgetMib: number][] = [
    [{}, 16, 2048, 7424],
    [{}, 8, 1433, 5271.5],
    [{ stores: 1 }, 8, 2048, 7424],
    [{}, 1, 64, 4096],
    [{ storeQuotaBytes: 8 * gib }, 8, 8192, 28_928],
    [{ threadMemoryBytes: gib }, 16, 219, 1024],
    [{ threadMemoryBytes: gib, threads: 'one' }, 16, 109, 1024],
    [{ threadMemoryBytes: 64 * gib }, 128, 2048, 65_536]
  ]
  for (const [overrides, memoryGib, ...expected] of cases) {
    const config = { ...defaultClusterConfig, ...overrides }
    const storeQuotaBytes = storeQuotaOf(config, memoryGib * gib)
    const { budgetBytes = 0 } = heapLimitsOf({ ...config, storeQuotaBytes }, 'store')
    t.strictSame(
      [storeQuotaBytes / mib, budgetBytes / mib],
      expected,
      `${JSON.stringify(overrides)} in ${memoryGib} GiB`
    )
  }
  const tooSmall = { ...defaultClusterConfig, storeQuotaBytes: gib, threadMemoryBytes: gib }
  t.throws(() => storeQuotaOf(tooSmall, 16 * gib), /needs --thread-memory-bytes 4026531840 or more/)
})

t.test('startup reports each ready component, and summarizes the nodes of a large cluster', async t => {
  const start = (nodes: number) => {
    const facts = new Map<string, ActorFacts>()
    const readiness = new ClusterReadiness(
      topologyFor({ nodes, stores: 1, runtime: 'simulated' }),
      address => facts.get(address),
      () => ['control-0/store']
    )
    const publish = (address: string, published: ActorFacts): readonly string[] => {
      facts.set(address, published)
      readiness.handleFactsChange(address)
      return readiness.takeNewMilestones()
    }
    const ready = (from: number, to: number): string[] =>
      Array.from({ length: to - from + 1 }, (_, at) => publish(`worker-${from + at}/kubelet`, { ready: true })).flat()
    return { readiness, show: publish, ready, facts }
  }
  const few = start(2)
  t.strictSame(few.show('control-0/store', { role: 'leader' }), ['the store has a leader'])
  t.strictSame(few.ready(1, 2), ['worker-1/kubelet is ready', 'worker-2/kubelet is ready'])
  t.match(few.readiness.missing, 'not yet: control-0/apiserver is ready, not yet: the controller-manager leads')
  few.show('control-0/apiserver', { ready: true })
  few.show('control-0/controller-manager', { leader: true })
  t.notOk(few.readiness.isClusterReady)
  t.strictSame(few.show('control-0/scheduler', { leader: true }), ['the scheduler leads'])
  t.ok(few.readiness.isClusterReady)
  few.facts.delete('worker-1/kubelet')
  t.notOk(few.readiness.isClusterReady, 'startup waits again for a node that has died')

  const many = start(1000)
  t.strictSame(many.ready(1, 99), [])
  t.strictSame(many.ready(100, 250), ['100 of 1000 nodes are ready', '200 of 1000 nodes are ready'])
  t.match(many.readiness.missing, /not yet: worker-260\/kubelet is ready, and 740 more nodes$/)
  t.equal(many.ready(251, 1000).at(-1), '1000 of 1000 nodes are ready')
})

t.test('loading a large store counts as startup progress', async t => {
  let loadedBytes = 0
  const readiness = new ClusterReadiness(
    topologyFor({ stores: 1 }),
    () => ({ loadedBytes }),
    () => ['control-0/store']
  )
  for (const address of ['control-0/store', 'control-0/apiserver']) {
    const progress = [0, 1, 2, 2, 1, 2, 3].map(bytes => {
      loadedBytes = bytes
      return readiness.handleFactsChange(address)
    })
    t.strictSame(progress, [false, true, true, false, false, false, true], address)
  }
})

t.test('the leader election options reach the controller manager and the scheduler', async t => {
  const electionsOf = (config: Partial<ClusterConfig>) =>
    topologyFor(config)
      .machines.flatMap(({ children }) => children)
      .filter(({ actor }) => actor === 'controller-manager' || actor === 'scheduler')
      .map(({ args }) => args.election)
  const election = { leaseDurationMs: 60_000, renewDeadlineMs: 10_000 }
  t.strictSame(electionsOf({ leaderElectLeaseDurationMs: 60_000 }), [election, election])
  t.strictSame(electionsOf({}), [undefined, undefined])
})
