// A scenario is one benchmark together with its performance targets.
//
// A missed target does not fail any test or build, because machines differ and the noise on a shared machine exceeds
// most regressions. The results are printed for people to review. On a busy machine, compare the CPU time per
// operation.

import { type BenchmarkResult, median, runAlternating } from './measurement-rounds.js'

export interface Measurement {
  readonly name: string
  readonly unit: string
  readonly value: number
  /** The same measurement for the system that kabuki is compared with in this run, such as a bare server. */
  readonly peer?: number
  /** Set if lower values are better. The ratio is then the peer's value divided by ours. */
  readonly isCost?: true
  /**
   * Additional related numbers. `cpuUs` and `peerCpuUs` are the CPU time per operation, and appear as columns of the
   * table.
   */
  readonly also?: Readonly<Record<string, number>>
}

export interface PerformanceTarget {
  readonly measurement: string
  readonly at: 'least' | 'most'
  readonly value: number
  /** Set if the target applies to the ratio against the peer instead of the value itself. */
  readonly of?: 'ratio'
}

export interface BenchmarkSettings {
  /** Selects a longer run, such as ten minutes of full load instead of one. */
  readonly long: boolean
  /** The path of another checkout to compare with. It must already be built. */
  readonly against: string | undefined
}

export interface Scenario {
  readonly name: string
  readonly description: string
  /** Set if kabuki runs with `--timing quick`, and upstream's programs, if any, without their rate limits. */
  readonly liftsLimits?: true
  readonly targets: readonly PerformanceTarget[]
  readonly run: (settings: BenchmarkSettings) => Promise<readonly Measurement[]>
}

export function compareWithTargets(
  { targets }: Scenario,
  { name, unit, value, peer, isCost, also }: Measurement
): BenchmarkResult {
  const applicable = targets.filter(({ measurement }) => measurement === name)
  const ratio = peer === undefined ? undefined : isCost === true ? peer / value : value / peer
  const target = applicable
    .map(goal => `${goal.at === 'least' ? '>=' : '<='} ${goal.value}${goal.of === 'ratio' ? 'x' : ''}`)
    .join(', ')
  const verdicts = applicable.flatMap(goal => {
    const actual = goal.of === 'ratio' ? ratio : value
    return actual === undefined ? [] : [goal.at === 'least' ? actual >= goal.value : actual <= goal.value]
  })
  const reached = verdicts.length === 0 ? undefined : verdicts.every(Boolean)
  return { name, unit, ours: value, peer, ratio, target, reached, ...(also === undefined ? {} : { also }) }
}

type MeasureRound = (round: number) => Promise<readonly Measurement[]>

/** Measures both sides alternately. Each value is the median over the rounds that reported it. */
export async function measureInRounds(
  rounds: number,
  ours: MeasureRound,
  theirs: MeasureRound = async () => []
): Promise<Measurement[]> {
  const [ourMeasurements, peers]: [Measurement[], Measurement[]] = [[], []]
  for (let round = 0; round < rounds; round++) {
    const measurements = await runAlternating([ours, theirs], round, side => side(round))
    ourMeasurements.push(...measurements[0])
    peers.push(...measurements[1])
  }
  return [...new Set(ourMeasurements.map(({ name }) => name))].map(name => {
    const [measurement, peer] = [ourMeasurements, peers].map(all =>
      medianOf(all.filter(item => item.name === name))
    ) as [Measurement, Measurement | undefined]
    if (peer === undefined) return measurement
    const peerCpuUs = peer.also?.cpuUs
    return {
      ...measurement,
      peer: peer.value,
      also: { ...measurement.also, ...(peerCpuUs === undefined ? {} : { peerCpuUs }) }
    }
  })
}

function medianOf(measurements: readonly Measurement[]): Measurement | undefined {
  const [first] = measurements
  const names = new Set(measurements.flatMap(({ also = {} }) => Object.keys(also)))
  const also = Object.fromEntries(
    [...names].map(name => [name, median(measurements.flatMap(item => item.also?.[name] ?? []))])
  )
  return first && { ...first, value: median(measurements.map(({ value }) => value)), also }
}
