// Checks that the machine kept up with a recording. If it did not, the pods got less CPU time than their limits allow.

import { busyPercentBetween, readClocks } from '../processor-load.js'
import type { LoadResult } from './load-generator.js'

export interface MachineLoad {
  /** The share of all processors that was in use, on average and in the busiest interval. */
  readonly busyPercent: number
  readonly busiestPercent: number
  /** The lateness of the generator that fared worst. */
  readonly lateP99Ms: number
  readonly lateMaxMs: number
}

const intervalMs = 10_000
const limits: MachineLoad = { busyPercent: 75, busiestPercent: 95, lateP99Ms: 100, lateMaxMs: 1000 }

/** Starts to watch the machine. The returned function ends that, and throws if the machine did not keep up. */
export function watchMachine(): (results: readonly LoadResult[]) => MachineLoad {
  const readings = [readClocks()]
  const timer = setInterval(() => readings.push(readClocks()), intervalMs).unref()
  return results => {
    clearInterval(timer)
    const load = {
      busyPercent: busyPercentBetween(readings[0], readClocks()),
      busiestPercent: Math.max(...readings.slice(1).map((to, index) => busyPercentBetween(readings[index], to))),
      lateP99Ms: Math.max(...results.map(({ latenessMs }) => latenessMs.p99)),
      lateMaxMs: Math.max(...results.map(({ latenessMs }) => latenessMs.max))
    }
    if (Object.keys(limits).some(name => load[name] > limits[name]))
      throw new Error(
        `the machine did not keep up, with ${JSON.stringify(load)}: record when it is idle, or lower --jobs`
      )
    return load
  }
}
