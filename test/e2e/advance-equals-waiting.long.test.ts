// Tests that durations have the same distribution whether the clock is advanced or the test waits. The waited runs are
// seeds of the simulator. They judge advances in the simulator, and on threads under a client's constant load.
//
// Chance cannot fail the test. The seeds are fixed, and on threads the tolerance exceeds a duration's whole spread.

import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { Cluster } from '../simulation/simulated-cluster.js'
import { skipUnlessLong } from '../support/long.js'
import { type Scenario, scenarios } from './advance-equals-waiting/scenarios.js'

type PassTime = (cluster: Cluster, seconds: number) => void

const seeds = [1, 2, 3, 4, 5, 6, 7]
const threadRuns = [1, 2, 3]
/** Timestamps count whole seconds. */
const quantileToleranceS = 1
/** On threads, work takes real time. The median leaves out one run that a busy machine delays by more. */
const workS = 3
const timeout = 1_800_000

const wait: PassTime = (cluster, seconds) => cluster.wait(seconds)

const advance: PassTime = ({ host, world }, seconds) => {
  const advanced = host.advanceClock(seconds * 1000)
  world.runUntil(() => advanced.done, Number.MAX_SAFE_INTEGER)
}

/** This imitates an advance whose monotonic clocks fall behind. */
const advanceInexactly: PassTime = (cluster, seconds) => {
  for (let second = 0; second < seconds; second++) {
    cluster.world.jumpTimeOfDay(700)
    cluster.wait(0.3)
  }
}

const sorted = (durationsS: readonly number[]): number[] => durationsS.toSorted((a, b) => a - b)
const medianOf = (durationsS: readonly number[]): number => sorted(durationsS)[durationsS.length >> 1]
const format = (durationsS: readonly number[]): string => durationsS.map(seconds => seconds.toFixed(1)).join(' ')

const haveSameQuantiles = (a: readonly number[], b: readonly number[]): boolean =>
  a.every((seconds, index) => Math.abs(seconds - b[index]) <= quantileToleranceS)

const haveNearMedians = ({ spreadS }: Scenario, a: readonly number[], b: readonly number[]): boolean =>
  Math.abs(medianOf(a) - medianOf(b)) <= spreadS + workS

async function measureInSimulator(scenario: Scenario, passTime: PassTime): Promise<number[]> {
  const durationsS = []
  for (const seed of seeds) {
    const cluster = new Cluster(scenario.cluster, seed)
    const seconds = await scenario.measure({
      request: async (method, path, body) => cluster.request(method, path, body),
      inject: async fault => cluster.resultOf(cluster.host.inject(fault as any)),
      pass: async seconds => passTime(cluster, seconds)
    })
    durationsS.push(seconds)
  }
  return sorted(durationsS)
}

async function measureOnThreads(scenario: Scenario): Promise<number> {
  const cluster = await startCluster({ ...scenario.cluster, timing: 'kubernetes', runtime: 'simulated' })
  const request = (method: string, path: string, body?: object) => cluster.client.request(method, path, body)
  async function pass(seconds: number): Promise<void> {
    let isAdvancing = true
    const advanced = cluster.clock.advance(seconds * 1000).finally(() => (isAdvancing = false))
    while (isAdvancing) await request('GET', '/api/v1/namespaces')
    await advanced
  }
  try {
    return await scenario.measure({ request, inject: fault => cluster.chaos.inject(fault as any), pass })
  } finally {
    await cluster.stop()
  }
}

t.setTimeout(timeout)

for (const scenario of scenarios)
  t.test(scenario.name, { skip: skipUnlessLong, timeout }, async t => {
    const waited = await measureInSimulator(scenario, wait)
    t.ok(waited.at(-1) - waited[0] <= scenario.spreadS, `the waited runs are within the spread: ${format(waited)}`)

    const advanced = await measureInSimulator(scenario, advance)
    t.ok(haveSameQuantiles(waited, advanced), `advanced runs in the simulator match: ${format(advanced)}`)

    if (scenario.needsAllClocks) {
      const inexact = await measureInSimulator(scenario, advanceInexactly)
      const isAccepted = haveSameQuantiles(waited, inexact) || haveNearMedians(scenario, waited, inexact)
      t.notOk(isAccepted, `both comparisons reject an inexact advance: ${format(inexact)}`)
    }

    if (!scenario.runsOnThreads) return
    const onThreads = []
    for (const _ of threadRuns) onThreads.push(await measureOnThreads(scenario))
    t.ok(haveNearMedians(scenario, waited, onThreads), `advanced runs on threads match: ${format(onThreads)}`)
  })
