// Tests that a seed generates the same faults whatever the cluster does, and that all of them are healed afterwards.

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { catalogue, readFault } from '../../../../../lib/faults/index.js'
import { findController } from '../../../../../lib/kubernetes/controllers/index.js'
import { LiveFaultInjector } from '../../../../../lib/tools/chaos/runner/fault-injector.js'
import {
  hasFaultTarget,
  liveFaultKinds,
  planLiveFaults,
  withGraceJump
} from '../../../../../lib/tools/chaos/runner/fault-plan.js'
import { faultTargetsOf } from '../../../../../lib/tools/chaos/runner/target-cluster.js'

const actor = (address, facts = {}) => ({
  address,
  actor: address.split('/')[1],
  thread: address,
  state: 'running',
  ...facts
})
const status = {
  machines: ['control-0', 'control-1', 'control-2', 'worker-1', 'worker-2'].map(name => ({ name })),
  actors: [
    ...[
      'control-0/apiserver',
      'control-0/controller-manager',
      'control-0/store',
      'control-1/store',
      'control-2/store',
      'root/fabric',
      'worker-1/kubelet'
    ].map(one => actor(one)),
    actor('worker-2/kubelet', { thread: 'root/kubelet-2-9' })
  ],
  leaders: { store: 'control-0/store' }
}
const planOf = (clusterStatus, seed, forMs = 60_000) =>
  planLiveFaults(seed, liveFaultKinds, faultTargetsOf(clusterStatus), { forMs, scale: 1 })

t.test('a seed generates the same faults regardless of the leader and of actors that started later', async t => {
  const newActors = [
    actor('control-0/job-controller', { actor: 'controller' }),
    actor('worker-1/c-1', { actor: 'container' })
  ]
  const later = { ...status, actors: [...newActors, ...status.actors], leaders: { store: 'control-1/store' } }
  t.strictSame(planOf(later, 5), planOf(status, 5))
  t.strictNotSame(planOf(status, 6), planOf(status, 5))
})

t.test('a long fault plan covers every fault kind and eligible target, without overlapping duplicates', async t => {
  const plan = planOf(status, 1, 3_600_000)
  for (const kind of liveFaultKinds) t.ok(plan.filter(fault => fault.kind === kind).length > 20, kind)
  const targetNames = new Set(plan.flatMap(({ fault }) => fault?.targets[0]?.split(',') ?? []))
  targetNames.delete('*')
  const controllers = [...targetNames].filter(name => findController(name.split('/')[1]) !== undefined)
  t.equal(controllers.length, 6, 'six existing controllers are targeted')
  t.strictSame(
    [...targetNames].filter(name => !controllers.includes(name)).sort(),
    [...status.machines.map(({ name }) => name), ...status.actors.map(({ address }) => address), 'root/kubelet-2-9']
      .filter(name => name !== 'root/fabric')
      .sort()
  )
  const timedFaults = plan.filter(({ lastsMs }) => lastsMs > 0)
  const faultKeyOf = ({ kind, fault }) => `${fault?.action ?? kind} ${fault?.targets[0]}`
  const overlaps = (first, other) =>
    other.atMs < first.atMs + first.lastsMs && other.pod === undefined && faultKeyOf(other) === faultKeyOf(first)
  t.strictSame(
    timedFaults.filter((one, at) => timedFaults.slice(at + 1, at + 20).some(other => overlaps(one, other))),
    []
  )
  const faults = plan.flatMap(({ fault, pod }) =>
    fault ? [readFault(pod === undefined ? fault : { ...fault, targets: ['pod/a'] })] : []
  )
  t.strictSame(
    [...new Set(faults.map(({ action }) => action))].sort(),
    catalogue.flatMap(({ name, endsFaults }) => (endsFaults ? [] : [name])).sort(),
    'every fault in the catalogue is generated in a valid form (required options must be declared in its catalogue entry)'
  )
  t.ok(
    timedFaults.every(
      ({ fault, clock, lastsMs }) => [lastsMs, lastsMs + 60_000].includes(fault?.forMs) || clock?.end !== undefined
    ),
    'every fault with a duration has an end'
  )
})

t.test('the clock jumps past the grace period as soon as a fault has silenced a node', async t => {
  const at = (atMs, text, lastsMs = 5_000) => {
    const [action, ...targets] = text.split(' ')
    return { atMs, kind: action, text, lastsMs, fault: { action, targets } }
  }
  const podFault = { ...at(0, 'crash'), pod: 0.5 }
  const rows = [
    ['a killed node', [at(0, 'kill worker-1')], 1],
    ['a paused kubelet', [at(0, 'pause worker-1/kubelet')], 1],
    ['the thread of a kubelet', [at(0, 'pause root/kubelet-2-9')], 1],
    ['an isolated node', [at(0, 'cut worker-2')], 1],
    ['only the first of two nodes', [at(0, 'kill worker-1'), at(9_000, 'kill worker-2')], 1],
    ['one cut link', [at(0, 'cut worker-1 worker-2')], -1],
    ['a slow node', [at(0, 'slow worker-1')], -1],
    ['a machine of the control plane', [at(0, 'kill control-0')], -1],
    ['a kubelet that restarts at once', [at(0, 'kill worker-1/kubelet', 0)], -1],
    ['a fault near the end', [at(31_000, 'kill worker-1')], -1],
    ['during a pod fault, and after it', [podFault, at(1_000, 'kill worker-1'), at(9_000, 'kill worker-2')], 3]
  ] as const
  for (const [title, faults, index] of rows) {
    const plan = withGraceJump(faults, faultTargetsOf(status), 60_000)
    const jumps = plan.flatMap(({ atMs, clock }, place) => (clock ? [[place, atMs, clock.begin]] : []))
    t.strictSame(jumps, index < 0 ? [] : [[index, faults[index - 1].atMs, { advanceMs: 60_000 }]], title)
    if (index > 0) t.equal(plan[index - 1].fault.forMs, 65_000, 'the fault does not expire during the jump')
  }
})

t.test('a plan has such a jump only if it may move the clock', async t => {
  const hasJump = kinds =>
    planLiveFaults(1, kinds, faultTargetsOf(status), { forMs: 600_000, scale: 1 }).some(
      ({ text }) => text === 'clock-jump by 60000 ms'
    )
  t.strictSame([hasJump(['kill-machine', 'clock-jump']), hasJump(['kill-machine'])], [true, false])
})

t.test('a fault that evicts pods needs a second node', async t => {
  const one = { ...status, actors: status.actors.filter(({ address }) => address !== 'worker-2/kubelet') }
  t.strictSame(
    [hasFaultTarget('exhaust', faultTargetsOf(status)), hasFaultTarget('exhaust', faultTargetsOf(one))],
    [true, false]
  )
})

/** A fake cluster that only tracks its list of faults. */
function fakeCluster(faults, onFault = () => undefined, hitsOf = _ => undefined) {
  const ended = []
  const calls = []
  const call = async ({ method, params }) => {
    if (method === 'faults') return { faults, ended }
    calls.push(
      `${params.action} ${params.action === 'heal' ? faults.find(({ id }) => id === params.targets[0])?.targets : params.targets}`
    )
    if (params.action !== 'heal') faults.push({ id: params.id, fault: params, targets: params.targets })
    else {
      const healed = faults.find(({ id }) => id === params.targets[0])
      ended.push({ ...healed, hits: hitsOf(healed.fault) })
      faults = faults.filter(record => record !== healed)
    }
    onFault()
    return {}
  }
  return { calls, call }
}
const plannedFault = (action, target) => ({
  atMs: 0,
  kind: action,
  text: action,
  lastsMs: 50_000,
  fault: { action, targets: [target] }
})

t.test('stopping a run during an injection heals that fault and starts no other', async t => {
  const stopping = new AbortController()
  const target = fakeCluster([], () => stopping.abort())
  await new LiveFaultInjector(target).run(
    [plannedFault('pause', 'worker-1'), plannedFault('pause', 'worker-2')],
    60_000,
    stopping.signal
  )
  t.strictSame(target.calls, ['pause worker-1', 'heal worker-1'])
})

t.test('a run adds its faults on top of existing ones, and heals only its own', async t => {
  const existingFault = (action, name) => ({ id: action, fault: { action, targets: [name] }, targets: [name] })
  const faults = [existingFault('cut', 'worker-1'), existingFault('pause', 'worker-2/kubelet')]
  const target = fakeCluster([...faults])
  await new LiveFaultInjector(target).run(
    [plannedFault('cut', 'worker-1'), plannedFault('kill', 'worker-2')],
    1,
    new AbortController().signal
  )
  t.strictSame(target.calls, ['cut worker-1', 'kill worker-2', 'heal worker-1', 'heal worker-2'])
  t.strictSame((await target.call({ method: 'faults', params: {} })).faults, faults)
})

t.test('a fault is healed only after a jump of the clock that began during it', async t => {
  const { calls, call } = fakeCluster([])
  const advanceClock = async byMs => calls.push(await sleep(20, `advance ${byMs}`))
  const jump = { atMs: 0, kind: 'clock-jump', text: '', lastsMs: 0, clock: { begin: { advanceMs: 60_000 } } }
  const plan = [plannedFault('kill', 'worker-1'), jump]
  await new LiveFaultInjector({ call, advanceClock }).run(plan, 1, new AbortController().signal)
  t.strictSame(calls, ['kill worker-1', 'advance 60000', 'heal worker-1'])
})

t.test('a fault that matched no request had no effect', async t => {
  const hits = { 'user/idle': 0, 'user/busy': 3 }
  const injector = new LiveFaultInjector(fakeCluster([], undefined, ({ targets }) => hits[targets[0]]))
  const plan = [
    plannedFault('reject', 'user/idle'),
    plannedFault('reject', 'user/busy'),
    plannedFault('cut', 'worker-1')
  ]
  await injector.run(plan, 1, new AbortController().signal)
  t.strictSame(injector.ineffective, [plan[0]])
})

t.test('a fault waits until a conflicting one has healed, but others do not', async t => {
  const planned = (action, atMs, key) => ({
    ...plannedFault(action, 'worker-1'),
    atMs,
    lastsMs: atMs === 0 ? 1 : 50_000,
    conflictKeys: [key]
  })
  const { calls, call } = fakeCluster([])
  let finishHealing: () => void
  const healing = new Promise<void>(resolve => (finishHealing = resolve))
  const callSlowly = async request => {
    if (request.params.action === 'heal') await healing
    if (request.params.action === 'pause') finishHealing()
    return call(request)
  }
  const plan = [planned('duplicate', 0, 'links'), planned('loss', 2, 'links'), planned('pause', 3, 'thread')]
  await new LiveFaultInjector({ call: callSlowly }).run(plan, 4, new AbortController().signal)
  t.strictSame(calls.slice(0, 4), ['duplicate worker-1', 'pause worker-1', 'heal worker-1', 'loss worker-1'])
})
