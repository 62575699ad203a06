// Tests that a fault warns about the parts of its target that it cannot affect.

import t from 'tap'
import { RecordingHost, topology } from './fake-cluster.js'

const [first, second] = topology.pods
const withSecondPod = change => ({ pods: [first, { ...second, ...change }] })
const container = change => ({ containers: [{ ...second.containers[0], ...change }] })
const skew = { action: 'skew', targets: ['worker-1'], by: '1h' }
const web = { targets: ['pod/app=web'] }

const twoHops = 'if faults hit both hops of a NodePort call, real containers see only one'
const firstPacket = 'the fault misses the first packet of each connection from real containers to the outside'

const cases: [string, object, object, ...string[]][] = [
  ['skew gives no warning for stand-ins', skew, { runtimes: ['stand-in'] }],
  [
    'skew gives no warning for a control plane machine, which has no containers',
    { ...skew, targets: ['control-0'] },
    { runtimes: ['runc'] }
  ],
  [
    "skew warns that programs which read the kernel's clock are not affected",
    skew,
    { runtimes: ['runc', 'program', 'module'] },
    'the clock and timers of real containers, JS modules and your own programs keep the true time'
  ],
  [
    'a power loss warns that the volumes of real containers are not affected',
    { action: 'kill', targets: ['worker-1'], power: true },
    { runtimes: ['runc'] },
    'the volumes of real containers lose no unsynced data',
    'to test that loss, use claims of the StorageClass faulty'
  ],
  [
    'a power loss of only the container runtime also warns about volumes',
    { action: 'kill', targets: ['worker-1/runc'], power: true },
    {
      runtimes: ['runc'],
      parts: [{ address: 'worker-1/runc', thread: 'worker-1/runc', role: 'runc', state: 'running' }]
    },
    'the volumes of real containers lose no unsynced data',
    'to test that loss, use claims of the StorageClass faulty'
  ],
  [
    'slow warns about what the kernel skips',
    { action: 'slow', targets: ['worker-1'] },
    { runtimes: ['runc'] },
    twoHops,
    firstPacket
  ],
  ['a pod has no NodePort', { action: 'reorder', ...web }, { runtimes: ['runc'] }, firstPacket],
  [
    'a link between pods does not lead outside',
    { action: 'slow', targets: ['pod/web-0', 'pod/web-1'] },
    { runtimes: ['runc'] }
  ],
  ['lose hits the first packet', { action: 'lose', targets: ['worker-1'] }, { runtimes: ['runc'] }, twoHops],
  ['a total loss cannot add up', { action: 'lose', targets: ['worker-1'], share: 1 }, { runtimes: ['runc'] }],
  [
    'kill names the pods that are not running',
    { action: 'kill', ...web, container: 'c' },
    withSecondPod(container({ isRunning: false })),
    'the fault misses pods that do not run the container c: pod/default/web-1'
  ],
  [
    'crash names the pods that lack the container',
    { action: 'crash', ...web, container: 'c' },
    withSecondPod(container({ name: 'd' })),
    'the fault misses pods that have no container c: pod/default/web-1'
  ],
  [
    'fail-probe names the pods that lack the probe',
    { action: 'fail-probe', ...web },
    withSecondPod(container({ probes: ['readiness'] })),
    'the fault misses pods that have no readiness probe: pod/default/web-0'
  ],
  [
    'a fault on a label selector warns that pods on real nodes are not affected',
    { action: 'crash', ...web },
    withSecondPod({ isExternal: true }),
    'the fault misses pods that run outside this process: pod/default/web-1'
  ]
]

for (const [title, fault, cluster, ...expected] of cases)
  t.test(title, async t => {
    const host = new RecordingHost()
    host.currentTopology = { ...topology, ...cluster }
    const records = []
    host.injector.listen(({ record }) => records.push(record))
    const { done, warnings } = host.inject(fault)
    t.strictSame(warnings, expected.length === 0 ? undefined : expected)
    t.strictSame(records[0].warnings, warnings)
    t.equal(/^warning: (.*)$/m.exec(done)?.[1], expected[0])
  })

t.test("a fault warns if it keeps a kubelet from ending a pod's pause in time", async t => {
  const warningsOf = (fault: object) => {
    const host = new RecordingHost()
    host.inject({ action: 'pause', targets: ['pod/web-0'], for: '10s' })
    return host.inject({ targets: ['worker-1/kubelet'], ...fault }).warnings
  }
  for (const fault of [{ action: 'pause' }, { action: 'kill', stayDown: true }, { action: 'kill', for: '11s' }])
    t.strictSame(warningsOf(fault), ['pause-1 may end late: only the kubelet can resume pod/default/web-0'])
  for (const fault of [{ action: 'kill' }, { action: 'pause', for: '9s' }, { action: 'pause', targets: ['worker-1'] }])
    t.equal(warningsOf(fault), undefined)
})
