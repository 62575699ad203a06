// Tests a user's system under faults: saved state survives, shrinking only removes faults, and a link reproduces the
// run.

import t from 'tap'
import { supervisorOf } from '../../../../actors/supervisor.js'
import { SimulatedCluster } from '../../../../lib/faults/sim/index.js'
import { isFault } from '../../../../lib/tools/dashboard/actions/index.js'
import { formatLink, type PlaygroundLink, readLink } from '../../../../lib/tools/dashboard/playground/index.js'
import { createSimulatedActors, faultNames, generateFaultSchedule } from '../../../../lib/tools/user-actors/index.js'
import { actorsImport, loadSource, registerSource, simulateSeed } from './fixture-run-user-files.js'

const seeds = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1)
const crashes = ['kill', 'fail-disk', 'fill-disk', 'slow-disk']

t.test('a simulation with crashes passes if the actor saves its state, and fails on some seeds otherwise', async t => {
  const failing = async (saves: boolean): Promise<number[]> => {
    const system = await loadSource(registerSource({ saves, faults: crashes, padding: 20_000 }))
    return seeds(12).filter(seed => simulateSeed(system, seed).verdict.failure !== undefined)
  }
  t.strictSame(await failing(true), [])
  t.not((await failing(false)).length, 0)
})

t.test('shortening a run or removing faults leaves the remaining faults unchanged', async t => {
  const system = await loadSource(registerSource({ saves: true, faults: faultNames }))
  for (const seed of seeds(5)) {
    const all = generateFaultSchedule(system, seed, { forMs: 20_000 })
    t.strictSame(generateFaultSchedule(system, seed, { forMs: 10_000, strikes: [1, 3] }).slice(0, -1), [all[0], all[2]])
  }
})

t.test('every kind of fault is injected, and a playground link reproduces the same run', async t => {
  const system = await loadSource(registerSource({ saves: true, faults: faultNames }))
  for (const action of faultNames) {
    const { strikes, endUs, traceHash } = simulateSeed(system, 2, { faults: [action] })
    t.equal(strikes[0].deed.action, action)
    const { seed, deeds } = readLink(formatLink({ seed: 2, deeds: strikes })) as PlaygroundLink
    const cluster = new SimulatedCluster({
      cast: createSimulatedActors(system, supervisorOf, () => {}),
      seed,
      observer: { record() {} }
    })
    for (const planned of deeds) {
      if ('atUs' in planned) cluster.world.run(planned.atUs / 1000)
      if (isFault(planned.deed)) cluster.inject(planned.deed)
    }
    cluster.world.run(endUs / 1000)
    t.equal(cluster.world.trace.hash, traceHash, action)
    t.match(cluster.inject({ action: 'shutdown', targets: ['a'] }).value, {
      ok: false,
      text: /^shutdown needs Kubernetes/
    })
  }
})

t.test('a kill of a restarting actor cannot land after the heal, and leave the run undecided', async t => {
  const system = await loadSource(`${actorsImport}
    export default defineSystem({
      machines: { a: { one: start({ init: ctx => ctx.show({ isUp: true }), on: {} }) } },
      faults: ['kill'], eventually: { up: facts => facts['a/one']?.isUp === true }
    })`)
  const seeds = Array.from({ length: 40 }, (_, seed) => seed)
  t.strictSame(
    seeds.filter(seed => simulateSeed(system, seed).verdict.unknown !== undefined),
    []
  )
})
