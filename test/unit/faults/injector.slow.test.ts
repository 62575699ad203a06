// Tests which faults the injector keeps active after each step, and what it asks the host to do.

import t from 'tap'
import { emptyConditions } from '../../../lib/faults/index.js'
import { RecordingHost, runSync, topology } from './fake-cluster.js'

const cutsOf = ({ conditions: { links } }: RecordingHost): string[] =>
  Object.keys(links).filter(linkKey => links[linkKey].cut === true)

t.test('a timed fault expires without ending other faults on the same link', async t => {
  const host = new RecordingHost()
  const cut = { action: 'cut', targets: ['leader', 'worker-1'] }
  t.strictSame(host.inject({ ...cut, for: '1s' }), {
    done: 'cut control-1 off from worker-1 for 1.0s',
    id: 'cut-1',
    targets: ['control-1', 'worker-1']
  })
  host.inject({ action: 'slow', targets: ['leader', 'worker-1'] })
  t.match(host.inject({ ...cut, oneWay: true, for: '3s' }).done, /\nalso active on this target: cut-1;/)
  host.advance(1_000)
  t.strictSame(cutsOf(host), ['control-1>worker-1'])
  host.advance(2_000)
  t.strictSame(cutsOf(host), [])
  t.hasStrict(host.conditions.links, { 'control-1>worker-1': { delayMs: 50 } }, 'a fault of another kind stays')
  t.hasStrict(runSync(host.injector.list()), {
    faults: [{ id: 'slow-2' }],
    ended: [{ id: 'cut-1', endedMs: 1_000 }, { id: 'cut-3' }]
  })
})

t.test('two faults on one target combine, and one keeps its effect when the other ends', async t => {
  const linkKey = 'control-0>worker-1'
  const link = { targets: ['control-0', 'worker-1'], oneWay: true }
  const machine = { targets: ['control-0'] }
  const table: [object, object, object, object][] = [
    [
      { ...link, action: 'slow', by: '100ms', jitter: '5ms' },
      { by: '30ms' },
      { links: { [linkKey]: { delayMs: 130, jitterMs: 10 } } },
      { links: { [linkKey]: { delayMs: 100, jitterMs: 5 } } }
    ],
    [
      { ...link, action: 'lose', share: 0.5 },
      { share: 0.2 },
      { links: { [linkKey]: { loss: 0.6 } } },
      { links: { [linkKey]: { loss: 0.5 } } }
    ],
    [
      { ...machine, action: 'skew', by: '1m' },
      { by: '-3m' },
      { clocks: { 'control-0': { skewMs: -120_000 } } },
      { clocks: { 'control-0': { skewMs: 60_000 } } }
    ],
    [
      { ...machine, action: 'drift', rate: 2 },
      { rate: 3 },
      { clocks: { 'control-0': { rate: 6 } } },
      { clocks: { 'control-0': { rate: 2 } } }
    ],
    [
      { ...machine, action: 'drift', rate: 5 },
      {},
      { clocks: { 'control-0': { rate: 10 } } },
      { clocks: { 'control-0': { rate: 5 } } }
    ],
    [
      { ...machine, action: 'slow-disk', by: '6s' },
      {},
      { disks: { 'control-0': { delayMs: 10_000 } } },
      { disks: { 'control-0': { delayMs: 6_000 } } }
    ],
    [
      { ...machine, action: 'fail-disk', share: 0.5 },
      {},
      { disks: { 'control-0': { failShare: 0.75 } } },
      { disks: { 'control-0': { failShare: 0.5 } } }
    ],
    [
      { action: 'exhaust', targets: ['worker-1', 'disk'] },
      {},
      { exhausted: { 'worker-1': ['disk'] } },
      { exhausted: { 'worker-1': ['disk'] } }
    ]
  ]
  for (const [longFault, change, combined, remaining] of table) {
    const host = new RecordingHost()
    host.inject(longFault)
    host.inject({ ...longFault, ...change, for: '1s' })
    t.strictSame(host.conditions, { ...emptyConditions(), ...combined }, JSON.stringify(longFault))
    host.advance(1_000)
    t.strictSame(host.conditions, { ...emptyConditions(), ...remaining })
  }
})

t.test('the duration of a shutdown counts separately for each node, from when it turns off', async t => {
  const host = new RecordingHost()
  const stateOf = () => [Object.keys(host.conditions.shuttingDown), Object.keys(host.conditions.parts), host.ids]
  host.inject({ action: 'shutdown', targets: ['worker-1,worker-2'], for: '2s' })
  runSync(host.injector.powerOff('worker-1'))
  t.strictSame(stateOf(), [['worker-2'], ['worker-1/kubelet'], ['shutdown-1']])
  host.advance(1_000)
  runSync(host.injector.powerOff('worker-2'))
  host.advance(1_000)
  t.strictSame(stateOf(), [[], ['worker-2/kubelet'], ['shutdown-1']])
  host.advance(1_000)
  t.strictSame(stateOf(), [[], [], []])
})

t.test('a partly resumed fault lists only the targets that are still paused', async t => {
  const host = new RecordingHost()
  host.inject({ action: 'pause', targets: ['control-0'] })
  t.throws(
    () => host.inject({ action: 'resume', targets: ['control-0/job-controller'] }),
    /resume control-0\/controller-manager/
  )
  host.inject({ action: 'resume', targets: ['control-0/store,control-0/scheduler'] })
  t.strictSame(host.injector.activeFaults[0].targets, ['control-0/apiserver', 'control-0/controller-manager'])
})

t.test('each form of `heal` and `resume` ends exactly the faults that it matches', async t => {
  const table: [object, string[]][] = [
    [{ action: 'heal', all: true }, []],
    [{ action: 'heal' }, ['pause-4', 'kill-5']],
    [{ action: 'resume' }, ['cut-1', 'exhaust-2', 'exhaust-3']],
    [{ action: 'heal', targets: ['kill-5'] }, ['cut-1', 'exhaust-2', 'exhaust-3', 'pause-4']],
    [{ action: 'heal', targets: ['worker-1'] }, ['exhaust-3', 'pause-4', 'kill-5']],
    [{ action: 'heal', targets: ['worker-2', 'worker-1'] }, ['cut-1', 'exhaust-2', 'exhaust-3', 'pause-4', 'kill-5']],
    [{ action: 'resume', targets: ['worker-2'] }, ['cut-1', 'exhaust-2', 'exhaust-3', 'kill-5']],
    [{ action: 'resume', targets: ['store:leader'] }, ['cut-1', 'exhaust-2', 'exhaust-3', 'pause-4']]
  ]
  for (const [healCommand, remaining] of table) {
    const host = new RecordingHost()
    host.inject({ action: 'cut', targets: ['worker-1'] })
    host.inject({ action: 'exhaust', targets: ['worker-1', 'disk'] })
    host.inject({ action: 'exhaust', targets: ['zone/a', 'memory'] })
    host.inject({ action: 'pause', targets: ['worker-2/kubelet'] })
    host.inject({ action: 'kill', targets: ['store:leader'], stayDown: true })
    host.currentTopology = {
      ...topology,
      parts: topology.parts.map(part => ({
        ...part,
        leads: part.address === 'control-2/store',
        isElected: part.address === 'control-2/store'
      }))
    }
    host.inject(healCommand)
    t.strictSame(host.ids, remaining, JSON.stringify(healCommand))
    t.strictSame(host.conditions, host.injector.conditions, 'the host has the same conditions as the injector')
  }
})

t.test('healing one link of a fault leaves its other links cut', async t => {
  const host = new RecordingHost()
  host.inject({ action: 'cut', targets: ['worker-1', 'control-0,control-1'] })
  t.equal(host.inject({ action: 'heal', targets: ['control-0', 'worker-1'] }).done, 'healed control-0 and worker-1')
  t.strictSame(cutsOf(host), ['worker-1>control-1', 'control-1>worker-1'])
  t.equal(host.inject({ action: 'heal', targets: ['cut-1'] }).done, 'ended cut-1: cut worker-1 control-0,control-1')
  t.equal(host.inject({ action: 'heal', targets: ['cut-1'] }).done, 'cut-1 has already ended')
  t.throws(() => host.inject({ action: 'heal', targets: ['cut-2'] }), /there is no fault cut-2/)
})

t.test('healing a paused component by name reports that its `pause` fault is still active', async t => {
  const host = new RecordingHost()
  host.inject({ action: 'pause', targets: ['scheduler'] })
  t.match(
    host.inject({ action: 'heal', targets: ['scheduler'] }).done,
    /\nstill active: pause-1; `kabuki chaos heal pause-1` ends it$/
  )
  t.equal(host.inject({ action: 'heal', targets: ['worker-1'] }).done, 'healed worker-1 and all others')
})

t.test('a fault that is rejected for one target affects none of its targets', async t => {
  const host = new RecordingHost()
  t.throws(() => host.inject({ action: 'pause', targets: ['worker-1/kubelet,root/fabric'] }), /cannot be paused/)
  t.strictSame([host.performed, host.ids], [[], []])
})

t.test('a fault that is healed during its injection does not stay active', async t => {
  const host = new RecordingHost()
  const steps = host.injector.inject({ action: 'pause', targets: ['worker-1'] })
  let step = steps.next()
  while (host.performed.length === 0) step = steps.next(step.value as unknown[])
  host.inject({ action: 'heal', all: true })
  while (step.done !== true) step = steps.next(step.value)
  t.strictSame([host.conditions, host.ids], [emptyConditions(), []])
})

t.test('injecting a fault with a client-chosen id is idempotent', async t => {
  const host = new RecordingHost()
  const fault = { action: 'pause', targets: ['worker-1'], id: 'mine' }
  host.inject(fault)
  t.match(host.inject(fault).done, /already active/)
  t.equal(host.performed.length, 1)
  t.throws(() => host.inject({ ...fault, targets: ['worker-2'] }), /another active fault has the id mine/)
})

t.test('at the limit of active faults, new faults are rejected but healing works', async t => {
  const host = new RecordingHost()
  for (let index = 0; index < 1_000; index++) host.inject({ action: 'pause', targets: ['worker-1'] })
  t.throws(() => host.inject({ action: 'pause', targets: ['worker-1'] }), /1000 faults are active/)
  host.inject({ action: 'heal', all: true })
  t.strictSame([host.ids, host.conditions], [[], emptyConditions()])
})

t.test('a link drops packets silently while any of its overlapping faults is a `partition`', async t => {
  const [partition, cut] = ['partition worker-1 control-0', 'cut worker-1 control-0']
  const silent = { cut: true, silent: true }
  const rows: [string[], object][] = [
    [[partition], silent],
    [[partition, cut], silent],
    [[cut, partition], silent],
    [[partition, cut, 'heal partition-1'], { cut: true }],
    [['partition worker-1', partition], { ...silent, isolates: ['worker-1'] }],
    [['partition worker-1', 'partition control-0'], { ...silent, isolates: ['worker-1', 'control-0'] }]
  ]
  for (const [faults, expected] of rows) {
    const host = new RecordingHost()
    for (const [action, ...targets] of faults.map(text => text.split(' '))) host.inject({ action, targets })
    t.strictSame(host.conditions.links['worker-1>control-0'], expected, faults.join('; '))
  }
})

t.test('a link fault without a duration names the command that ends it', async t => {
  for (const action of ['partition', 'cut', 'slow', 'lose'])
    t.match(
      new RecordingHost().inject({ action, targets: ['worker-1'] }).done,
      `until \`kabuki chaos heal ${action}-1\``
    )
})

t.test('floods are limited in number, and healing their machine ends them after its API rules', async t => {
  const host = new RecordingHost()
  const flood = { action: 'flood', targets: ['control-0/apiserver'], request: 'list pods', rate: 1 }
  for (let count = 0; count < 16; count++) host.inject(flood)
  t.throws(() => host.inject(flood), /16 floods are active: heal one first/)
  host.inject({ action: 'api', targets: ['control-0/scheduler'], fail: 500 })
  t.match(host.inject({ action: 'heal', targets: ['control-0'] }).done, /\nended api-17: .*\nended flood-1: /)
  t.strictSame(host.ids, [])
})
