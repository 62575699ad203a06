// Tests the effects of pod and disk faults, and when they are rejected.

import t from 'tap'
import { type ComponentInfo, type PodInfo, volumeConditionOf } from '../../../lib/faults/index.js'
import { RecordingHost, topology } from './fake-cluster.js'

function withPod(change: Partial<PodInfo>): RecordingHost {
  const host = new RecordingHost()
  host.currentTopology = {
    ...topology,
    pods: topology.pods.map(pod => (pod.name === 'web-0' ? { ...pod, ...change } : pod))
  }
  return host
}

/** Builds a host with one store member per listed status. `down` means a follower that is not running. */
function withStore(statuses: string): RecordingHost {
  const host = new RecordingHost()
  const parts = statuses.split(' ').map((status, index): ComponentInfo => {
    const member = { address: `control-${index}/store`, role: 'store', thread: `control-${index}/store` }
    return status === 'down'
      ? { ...member, state: 'down', standing: 'follower' }
      : { ...member, state: 'running', standing: status }
  })
  host.currentTopology = { ...topology, parts }
  return host
}

t.test('a pod fault keeps a label selector, but resolves a glob to pod names', async t => {
  const host = new RecordingHost()
  host.inject({ action: 'crash', targets: ['pod/app=web'], exitCode: 3, container: 'c' })
  host.inject({ action: 'kill', targets: ['pod/web-*'], forMs: 1000 })
  host.inject({ action: 'fail-pull', targets: ['pod/shop/later'] })
  t.strictSame(host.conditions.pods, [
    {
      id: 'crash-1',
      effect: 'crash',
      exitCode: 3,
      pods: { namespace: 'default', selector: 'app=web' },
      container: 'c'
    },
    { id: 'kill-2', effect: 'crash', exitCode: 137, pods: { namespace: 'default', names: ['web-0', 'web-1'] } },
    { id: 'fail-pull-3', effect: 'pull', pods: { namespace: 'shop', names: ['later'] } }
  ])
  host.inject({ action: 'heal' })
  host.inject({ action: 'kill', targets: ['pod/web-0'] })
  const requests = host.performed.map(({ flow }) => flow().next().value)
  t.strictSame(
    requests.map(({ to, type, body }) => [to, type, body]),
    [['worker-1/kubelet', 'killPod', { namespace: 'default', name: 'web-0' }]]
  )
  t.strictSame([host.conditions.pods, host.ids], [[], []])
})

t.test('`resume` ends only the `pause` fault of a pod, while `heal` ends all its faults', async t => {
  const host = new RecordingHost()
  host.inject({ action: 'pause', targets: ['pod/web-*'], container: 'c' })
  host.inject({ action: 'fail-pull', targets: ['pod/web-0'] })
  host.inject({ action: 'resume', targets: ['pod/web-0'] })
  t.strictSame(host.conditions.pods, [
    { id: 'pause-1', effect: 'pause', pods: { namespace: 'default', names: ['web-1'] }, container: 'c' },
    { id: 'fail-pull-2', effect: 'pull', pods: { namespace: 'default', names: ['web-0'] } }
  ])
  host.inject({ action: 'heal', targets: ['pod/web-*'] })
  t.strictSame(host.ids, [])
})

t.test('a pod or disk fault that cannot take effect is rejected', async t => {
  const waiting = { name: 'c', probes: ['liveness'] as const, isInit: false, isRunning: false }
  const rows: [Partial<PodInfo>, object, RegExp][] = [
    [{}, { action: 'fail-probe' }, /^pod\/web-0 has no readiness probe: add one/],
    [
      { containers: [waiting] },
      { action: 'fail-probe', probe: 'startup' },
      /has no startup probe: use --probe liveness$/
    ],
    [{}, { action: 'crash', container: 'x' }, /^pod\/web-0 has no container "x": it has c$/],
    [{ hasEnded: true }, { action: 'crash' }, /has terminated/],
    [{ containers: [waiting] }, { action: 'kill' }, /^pod\/web-0 is not running/],
    [{ node: 'worker-4' }, { action: 'kill' }, /^the kubelet of worker-4 is not running/],
    [{ node: 'worker-4' }, { action: 'pause' }, /^the kubelet of worker-4 is not running, so it cannot pause/],
    [{}, { action: 'pause', targets: ['worker-1'], container: 'c' }, /^--container applies to pods/],
    [{}, { action: 'kill', power: true }, /has no power of its own/],
    [{}, { action: 'kill', stayDown: true }, /cannot be kept down/],
    [{}, { action: 'kill', targets: ['worker-1'], container: 'c' }, /^--container applies to pods/],
    [
      {},
      { action: 'fill-disk', targets: ['worker-1'] },
      /^worker-1 does not run a store member: name control-0, .*exhaust worker-1 disk/
    ]
  ]
  for (const [pod, fault, message] of rows)
    t.throws(() => withPod(pod).inject({ targets: ['pod/web-0'], ...fault }), message)
})

t.test('corrupt-disk requires a healthy majority of other members, or --accept-loss', async t => {
  const rows: [string, string, RegExp?][] = [
    ['leader follower follower', 'control-0'],
    ['leader follower follower removed', 'control-0'],
    ['leader follower follower', 'control-0,control-1', /1 of 3 members .*name fewer/],
    ['leader', 'control-0', /it is the only member: start a cluster with --stores 3, or add --accept-loss$/],
    ['leader follower', 'control-1', /1 of 2 members/],
    ...['down', 'recovering', 'rejoining', 'learner'].map((third): [string, string, RegExp] => [
      `leader follower ${third}`,
      'control-1',
      /wait until the others are running and voting/
    ])
  ]
  for (const [statuses, target, message] of rows) {
    const host = withStore(statuses)
    const fault = { action: 'corrupt-disk', targets: [target] }
    if (message !== undefined) t.throws(() => host.inject(fault), message)
    t.strictSame(host.performed, [])
    host.inject({ ...fault, acceptLoss: message !== undefined })
    t.hasStrict(host.performed, [{ act: 'corrupt' }, { act: 'kill' }])
  }
})

t.test('healing a replacement pod by name ends the fault that selects it by label', async t => {
  for (const action of ['crash', 'pause', 'cut']) {
    const host = new RecordingHost()
    host.inject({ action, targets: ['pod/app=web'] })
    host.currentTopology = withPod({ name: 'web-2' }).currentTopology
    t.throws(() => host.inject({ action: 'heal', targets: ['pod/shop/db-0'] }), /no fault is active/)
    host.inject({ action: 'heal', targets: ['pod/web-2'] })
    t.strictSame(host.ids, [], action)
  }
})

t.test('resuming a pod warns if its kubelet stays paused', async t => {
  const warningsOf = (healCommand: object) => {
    const host = new RecordingHost()
    for (const target of ['pod/web-0', 'worker-1/kubelet']) host.inject({ action: 'pause', targets: [target] })
    host.topology = () => {
      throw new Error('the cluster was queried')
    }
    return host.inject(healCommand).warnings
  }
  t.match(warningsOf({ action: 'resume', targets: ['pod/web-0'] }), [/web-0 cannot continue.*resume worker-1/])
  t.equal(warningsOf({ action: 'heal', all: true }), undefined)
})

t.test('disk faults combine on the faulty volumes of a pod, and are rejected for a pod without one', async t => {
  const host = new RecordingHost()
  const pods = topology.pods.filter(({ name }) => name === 'web-0')
  host.currentTopology = { ...topology, faultyVolumes: [{ machine: 'worker-1', pods, detectsSync: false }] }
  t.throws(() => host.inject({ action: 'fill-disk', targets: ['pod/web-1'] }), /has mounted no faulty volume/)
  t.throws(() => host.inject({ action: 'fill-disk', targets: ['worker-1'] }), /or name pod\/web-0/)
  t.match(host.inject({ action: 'slow-disk', targets: ['pod/app=web'] }), {
    warnings: [/no faulty volume: pod\/default\/web-1/]
  })
  for (const action of ['slow-disk', 'fill-disk']) host.inject({ action, targets: ['pod/web-0'] })
  t.strictSame(volumeConditionOf(host.conditions.volumes, topology.pods), { delayMs: 200, isFull: true })
  host.inject({ action: 'heal', targets: ['pod/web-0'] })
  t.strictSame(volumeConditionOf(host.conditions.volumes, pods), {})
  t.match(host.inject({ action: 'fail-disk', targets: ['pod/web-0'] }), { warnings: [/unlike on ext4/] })
  t.match(host.inject({ action: 'kill', targets: ['worker-1'], power: true }), {
    warnings: [/only claims/, /syncfs .* install perl/]
  })
})

t.test('a fault on the containers of a node names the target for real containers', async t => {
  const runtimeParts = ['containers', 'runc'].map(
    (role): ComponentInfo => ({ address: `worker-1/${role}`, thread: `worker-1/${role}`, role, state: 'running' })
  )
  for (const fault of [{ action: 'kill' }, { action: 'kill', stayDown: true }, { action: 'pause' }]) {
    const host = new RecordingHost()
    host.currentTopology = { ...topology, runtimes: ['stand-in', 'runc'], parts: runtimeParts }
    t.match(
      host.inject({ ...fault, targets: ['worker-1/containers'] }).done,
      /real containers keep running.*worker-1\/runc/
    )
    t.equal(host.inject({ ...fault, targets: ['worker-1/containers,worker-1/runc'] }).warnings, undefined)
  }
})

t.test('corrupt-disk damages the faulty volumes of a pod, and rejects options that would have no effect', async t => {
  const host = new RecordingHost()
  const pods = topology.pods.filter(({ name }) => name === 'web-0')
  host.currentTopology = { ...topology, faultyVolumes: [{ machine: 'worker-1', pods, detectsSync: true }] }
  const corrupt = (target: string, options = {}) =>
    host.inject({ action: 'corrupt-disk', targets: [target], ...options })
  t.throws(() => corrupt('pod/web-1'), /has mounted no faulty volume/)
  t.throws(() => corrupt('control-0', { truncate: true }), /--truncate applies only to a pod/)
  t.throws(() => corrupt('pod/web-0', { acceptLoss: true }), /only to a store member/)
  t.throws(() => corrupt('pod/web-0', { for: '1s' }), /remove --for/)
  t.throws(() => corrupt('pod/web-0', { truncate: true, bits: 2 }), /flips no bits/)
  corrupt('pod/web-0', { path: '*.db' })
  t.hasStrict(host.performed, [{ act: 'corruptFiles', pods, path: '*.db' }])
  t.strictSame(host.ids, [])
})
