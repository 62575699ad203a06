// Tests the step `store` in the simulator.

import t from 'tap'
import { SimulatedHost } from '../../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { ExperimentRun, readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { skipUnlessLong } from '../../../../support/long.js'

const read = (steps, cluster = {}) =>
  readExperiment('x.yaml', JSON.stringify({ cluster: { nodes: 0, ...cluster }, steps }), () => '')

function run(steps, cluster = {}) {
  const experiment = read(steps, cluster)
  const entries = []
  const onHistory = ({ entry }) => entries.push(entry)
  const host = new SimulatedHost(experiment, { cast: clusterActors, seed: 1, onHistory })
  host.start()
  const running = new ExperimentRun(experiment, host, 1)
  while (running.tick()) host.tick()
  const { report } = running
  const problems = [...report.errors, ...report.checks.filter(({ result }) => result !== 'passed')]
  return { report, problems, entries }
}

const write = name => ({ apply: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } }, within: '30s' })
const stateIs = (parts, state) => ({ wait: { parts, where: { state } } })

t.test('the API moves to new members, which faults can hit and from whose step a measure counts', async t => {
  const { report, problems, entries } = run([
    { store: { replace: ['control-0', 'control-1', 'control-2'] }, measure: 'replaced' },
    { ...write('moved'), measure: 'written' },
    { wait: { parts: 'store', where: { standing: 'removed', state: 'down' }, count: 3 } },
    { fault: { action: 'kill', targets: ['control-4'], power: true, for: '2s' } },
    stateIs('control-4/store', 'down'),
    stateIs('control-4/store', 'running')
  ])
  t.strictSame(problems, [])
  const [replaced, written] = report.measures
  t.ok(replaced.value > 0 && written.value > replaced.value)
  t.hasStrict(
    entries.filter(({ isOperation }) => isOperation),
    [
      { phase: 'began', id: 'store-replace-1', isInstant: true },
      { phase: 'ended', id: 'store-replace-1' }
    ]
  )
})

t.test('a change that the store rejects fails its step, and is recorded as failed', async t => {
  const { report, problems, entries } = run([{ store: { remove: 'control-9' } }], { stores: 1 })
  t.equal(report.result, 'failed')
  t.match(JSON.stringify(problems), /member not found/)
  t.hasStrict(entries.at(entries.findIndex(({ failure }) => failure)), { type: 'action', id: 'store-remove-1' })
})

t.test('the parser says what is wrong with a step', async t => {
  for (const [store, message] of [
    ['control-1', /store: needs exactly one of add, remove, replace/],
    [{ add: 'control-3', remove: 'control-1' }, /store: needs exactly one of/],
    [{ add: 3 }, /store.add: must be a member/],
    [{ remove: 'control-1', learner: true }, /learner/],
    [{ replace: [] }, /store.replace: needs a member to remove or to add/],
    [{ replace: { add: 8 } }, /store.replace.add/]
  ])
    t.throws(() => read([{ store }]), { message }, JSON.stringify(store))
})

t.test('a store of one member grows, and loses its founder', { skip: skipUnlessLong }, async t => {
  const steps = [
    { store: { add: 'control-1' } },
    write('two'),
    { store: { add: 'control-2', learner: true } },
    { store: { replace: { remove: 'control-0', add: 1 } } },
    write('moved'),
    { expect: { parts: 'store', where: { state: 'running' }, count: 2 } }
  ]
  t.strictSame(run(steps, { stores: 1 }).problems, [])
})

t.test('a replacement that cannot finish fails after `within`', { skip: skipUnlessLong }, async t => {
  const { problems } = run([
    { fault: { action: 'kill', targets: ['control-1'], stayDown: true } },
    { wait: '6s' },
    { store: { replace: 'control-2' }, within: '2s' }
  ])
  t.match(JSON.stringify(problems), /not finished after 2/)
})
