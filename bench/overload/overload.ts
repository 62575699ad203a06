// The `prices` benchmark measures the price table on upstream's programs and rewrites it. The `overload` benchmark
// measures the prices in the same way, and then checks the simulator's predictions of mixed loads against upstream.

import { writeFileSync } from 'node:fs'
import { prices } from '../../lib/kubernetes/costs/index.js'
import type { Measurement, Scenario } from '../scenario.js'
import { type Calibration, calibrate, scalePrices } from './calibration.js'
import { describeLoad, generateLoads, type Load, type Machine, type Trial, trialTimes } from './loads.js'
import { predictCapacity, predictTrial } from './loads-in-simulator.js'
import { runOnUpstream, type UpstreamResult } from './loads-on-upstream.js'
import { formatPriceTable } from './price-table.js'

export interface Verdict {
  readonly load: Load
  /** The predicted capacity, divided by upstream's. */
  readonly ratio: number
  readonly hasCapacity: boolean
  readonly hasOutcomes: boolean
  readonly hasLatencies: boolean
}

const priceTableUrl = new URL('../../../lib/kubernetes/costs/prices.ts', import.meta.url)
const capacityTolerance = 0.25
const successShareMin = 0.9
const latencyTolerance = { factor: 2, ms: 20 }

export const measurePrices: Scenario = {
  name: 'prices',
  description: "the CPU time of each kind of work on upstream's programs; rewrites lib/kubernetes/costs/prices.ts",
  targets: [],
  async run() {
    const { prices: measured } = await calibrate()
    writeFileSync(priceTableUrl, formatPriceTable(measured))
    return Object.entries(measured).map(([name, [ms]]) => ({ name, unit: 'µs without its size', value: ms * 1000 }))
  }
}

const criteria = { capacity: 'hasCapacity', outcomes: 'hasOutcomes', 'bystander latencies': 'hasLatencies' } as const
const groups = { open: false, sealed: true }

export const overload: Scenario = {
  name: 'overload',
  description: "the simulator's predictions of 30 mixed loads, beside upstream's control plane",
  targets: Object.keys(groups).flatMap(group =>
    Object.keys(criteria).map(name => ({ measurement: `${name}, ${group}`, at: 'least' as const, value: 80 }))
  ),
  async run() {
    const calibration = await calibrate()
    const verdicts: Verdict[] = []
    for (const load of generateLoads()) verdicts.push(await judge(load, await runOnUpstream(load), calibration))
    return summarize(verdicts)
  }
}

/** Makes the next simulations of this process use the prices at the machine's speed, and returns its cores. */
export function imitate({ cpus, probeMs }: Machine, calibration: Calibration): number {
  Object.assign(prices, scalePrices(calibration.prices, probeMs / calibration.probeMs))
  return cpus
}

export async function judge(
  load: Load,
  { capacity, half, twice }: UpstreamResult,
  calibration: Calibration
): Promise<Verdict> {
  const ratio =
    (await predictCapacity(load, imitate(capacity, calibration), capacity.rate / 2, capacity.rate * 2)) / capacity.rate
  const trials = [
    ['half', await predictTrial(load, imitate(half, calibration), capacity.rate / 2, trialTimes.half), half],
    ['twice', await predictTrial(load, imitate(twice, calibration), capacity.rate * 2, trialTimes.twice), twice]
  ] as const
  console.log(`${load.name}: ${describeLoad(load)}`)
  console.log(`  capacity: ${Math.round(ratio * capacity.rate)} a second, upstream ${Math.round(capacity.rate)}`)
  for (const [name, ours, theirs] of trials) console.log(`  ${name}: ${describe(ours)}, upstream ${describe(theirs)}`)
  return {
    load,
    ratio,
    hasCapacity: Math.abs(ratio - 1) <= capacityTolerance,
    hasOutcomes: trials.every(([, ours, theirs]) => outcomeOf(ours) === outcomeOf(theirs)),
    hasLatencies: trials.every(([, ours, theirs]) => areClose(ours.bystanderMs, theirs.bystanderMs))
  }
}

/** Requests succeed if nine in ten do. Otherwise the most frequent failure is the outcome. */
function outcomeOf({ load: { succeeded, rejected, timedOut, failed } }: Trial): string {
  if (succeeded >= successShareMin * (succeeded + rejected + timedOut + failed)) return 'succeed'
  if (failed > Math.max(rejected, timedOut)) return 'fail'
  return rejected >= timedOut ? 'rejected' : 'time out'
}

const areClose = (aMs: number, bMs: number): boolean =>
  Math.abs(aMs - bMs) <= latencyTolerance.ms || Math.max(aMs, bMs) <= latencyTolerance.factor * Math.min(aMs, bMs)

function describe(trial: Trial): string {
  const { succeeded, rejected, timedOut } = trial.load
  return `${outcomeOf(trial)} (${succeeded}/${rejected}/${timedOut}), ${Math.round(trial.bystanderMs)} ms`
}

export const summarize = (verdicts: readonly Verdict[]): Measurement[] =>
  Object.entries(groups).flatMap(([group, isSealed]) => {
    const members = verdicts.filter(({ load }) => load.isSealed === isSealed)
    return Object.entries(criteria).map(([name, field]) => ({
      name: `${name}, ${group}`,
      unit: '% of loads',
      value: (100 * members.filter(verdict => verdict[field]).length) / members.length
    }))
  })
