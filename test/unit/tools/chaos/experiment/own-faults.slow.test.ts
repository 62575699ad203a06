// Tests that an experiment ends only its own faults, and has no verdict if someone else ends one.

import t from 'tap'
import { SimulatedHost } from '../../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { ExperimentRun, readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'

const partition = { action: 'partition', targets: ['worker-1'] }
const cut = { ...partition, id: 'cut' }
const pause = { action: 'pause', targets: ['worker-1/kubelet'] }
const hold = { action: 'api', targets: [], user: 'system:node:worker-1', hold: 'before' }

/** A user injects `before` ahead of the run, and `during` while the run is in the step `meanwhile`. */
function run(steps, { before = [], during = [] }) {
  const document = {
    cluster: { nodes: 2, stores: 1 },
    probes: [{ call: 'api/read', answered: { atLeast: '1%' } }],
    steps
  }
  const experiment = readExperiment('x.yaml', JSON.stringify(document), () => '')
  const host = new SimulatedHost(experiment, { cast: clusterActors, seed: 1 })
  const inject = fault => {
    const pending = host.injectNow(fault)
    while (!pending.done) host.tick()
    if (!pending.value.ok) throw new Error(pending.value.text)
  }
  host.start()
  for (const fault of before) inject(fault)
  const running = new ExperimentRun(experiment, host, 1)
  const remaining = [...during]
  while (running.tick()) {
    if (running.activity === 'meanwhile') for (const fault of remaining.splice(0)) inject(fault)
    host.tick()
  }
  const active = host.cluster.activeFaults.map(({ id }) => id)
  return { ...running.report, active }
}

const meanwhile = { name: 'meanwhile', wait: '1s' }

t.test("no step of an experiment ends another's fault", async t => {
  for (const [theirs, ending] of [
    [cut, { action: 'heal' }],
    [cut, { action: 'heal', all: true }],
    [cut, { action: 'heal', targets: ['worker-1'] }],
    [{ ...pause, id: 'cut' }, { action: 'resume' }],
    [
      { ...pause, id: 'cut' },
      { action: 'resume', targets: pause.targets }
    ]
  ]) {
    const { id: _, ...own } = theirs
    const steps = [{ fault: own }, { fault: ending }, meanwhile]
    const { result, active } = run(steps, { before: [theirs] })
    t.strictSame([result, active], ['passed', ['cut']], JSON.stringify(ending))
  }
})

t.test("an experiment does not adopt another's fault that has the same id", async t => {
  const { errors, active } = run([{ fault: cut }], { before: [cut] })
  t.match(errors, [/another active fault has the id cut/])
  t.strictSame(active, ['cut'])
})

t.test("an experiment leaves another's fault alone that reuses the id of one that has ended", async t => {
  const steps = [{ fault: { ...cut, for: '100ms' } }, { wait: '1s' }, meanwhile]
  const { result, active } = run(steps, { during: [cut] })
  t.strictSame([result, active], ['passed', ['cut']])
})

t.test('an experiment has no verdict if someone else ends all or a part of one of its faults', async t => {
  for (const [own, ending] of [
    [cut, { action: 'heal', targets: ['cut'] }],
    [cut, { action: 'heal', all: true }],
    [cut, { action: 'heal', targets: ['worker-1', 'worker-2'] }],
    [pause, { action: 'resume' }],
    [hold, { action: 'release' }]
  ]) {
    const report = run([{ fault: own }, meanwhile], { during: [ending] })
    t.match(report, { result: 'error', errors: [/from outside this experiment.*run it again/] }, JSON.stringify(ending))
  }
})

t.test('an experiment passes if someone else heals only other faults', async t => {
  const theirs = { action: 'partition', targets: ['worker-2'], id: 'theirs' }
  const during = [theirs, { action: 'heal', targets: ['theirs'] }, { action: 'resume' }, { action: 'release' }]
  t.equal(run([{ fault: cut }, meanwhile], { during }).result, 'passed')
})
