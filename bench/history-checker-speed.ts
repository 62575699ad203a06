// The `check` benchmark measures the CPU time that the checker needs, on one core, for a large history of store
// operations in which some responses were lost.

import { checkStore, type StoreCheckInput, sampleHistory, shrinkHistory } from '../lib/tools/checkers/index.js'
import { median } from './measurement-rounds.js'
import type { Measurement, Scenario } from './scenario.js'

const rounds = 3
const historyOptions = { operations: 100_000, clients: 50, keys: 1000, lostShare: 0.01 }

export const check: Scenario = {
  name: 'check',
  description: '100,000 operations of 50 clients over 1,000 keys, of which one in a hundred lost its answer',
  targets: [
    { measurement: 'verdict, nobody watched', at: 'most', value: 10 },
    { measurement: 'verdict, three watched it all', at: 'most', value: 10 }
  ],
  async run() {
    const measurements: Measurement[] = []
    for (const [name, watches] of [
      ['verdict, nobody watched', 0] as const,
      ['verdict, three watched it all', 3] as const
    ]) {
      const seconds: number[] = []
      let doubtsResolved = 0
      for (let round = 0; round < rounds; round++) {
        const input = createCheckInput(round + 1, watches)
        const timing = measureCpuSeconds(() => checkStore(input))
        if (timing.value.violations.length > 0 || timing.value.unknown !== undefined)
          throw new Error(`seed ${round + 1} did not pass`)
        doubtsResolved = timing.value.indeterminateResolved
        seconds.push(timing.seconds)
      }
      measurements.push({ name, unit: 's of processor', value: median(seconds), also: { doubtsResolved } })
    }
    measurements.push({
      name: 'smallest history of a stale read',
      unit: 's of processor',
      value: measureShrinkSeconds()
    })
    return measurements
  }
}

const createCheckInput = (seed: number, watches: number): StoreCheckInput => ({
  history: sampleHistory({ ...historyOptions, seed, watches }),
  coversAllKeys: () => true,
  compactedMax: 0,
  isSettled: true
})

/**
 * Makes the last successful `revision` request of a history return a stale revision, and measures the CPU time to
 * shrink that history.
 */
function measureShrinkSeconds(): number {
  const input = createCheckInput(1, 1)
  const last = input.history.operations.findLast(({ kind, outcome }) => kind === 'revision' && outcome?.ok === true)
  if (last?.kind !== 'revision') throw new Error('nobody asked for the revision')
  last.outcome = { ok: true, value: { revision: 2 } }
  const [violation] = checkStore(input).violations
  if (violation === undefined) throw new Error('a stale read was not found')
  const { value, seconds } = measureCpuSeconds(() => shrinkHistory(input, violation))
  if (value.operations.length + value.watches.length !== 2)
    throw new Error(`the smallest history has ${value.operations.length} operations`)
  return seconds
}

function measureCpuSeconds<V>(work: () => V): { value: V; seconds: number } {
  const { user, system } = process.cpuUsage()
  const value = work()
  const used = process.cpuUsage({ user, system })
  return { value, seconds: (used.user + used.system) / 1e6 }
}
