// What happened when during an experiment: its faults, and the calls of its probes and workload. Times are the
// host's, and are measured from the first step.

import type { Operation } from './workload/history.js'

export interface Timeline {
  readonly faults: readonly FaultPeriod[]
  readonly series: readonly TimelineSeries[]
  /** Every read and write of the workload. */
  readonly operations: readonly Operation[]
}

/** A fault, or another step that can disrupt the application, such as a drain. */
export interface FaultPeriod {
  /** A noun phrase, such as `the partition of redis-0`. */
  readonly description: string
  readonly atMs: number
  readonly untilMs: number
  /** True for a step that injects no fault. */
  readonly isOtherStep?: boolean
  /** The machines that lost their power. This is present only for a power loss. */
  readonly unpowered?: readonly string[] | undefined
  /** True if the experiment relies on a failover during the fault, and none was seen. */
  readonly isFailoverMissing?: boolean
  /** The machines or pods that the fault cut off from all others. */
  readonly isolated?: readonly string[]
  /** The nodes or pods that the application has to do without. */
  readonly lost?: readonly string[] | undefined
}

export interface TimelineSeries {
  readonly name: string
  readonly samples: readonly Sample[]
}

export interface Sample {
  readonly atMs: number
  readonly tookMs: number
  readonly outcome: (typeof outcomes)[number]
  readonly detail: string
  /** The number of calls that this sample stands for. It describes the slowest of them. */
  readonly count: number
}

const samplesMax = 1_500
const samplesMin = 100
const outcomes = ['succeeded', 'failed', 'lost', 'nonlinearizable'] as const

/** Formats a time to a tenth of a second, such as `5.3s`, `5m50.0s` or `2h0m1.5s`. */
export function formatSeconds(ms: number): string {
  const tenths = Math.round(ms / 100)
  const minutes = Math.trunc(tenths / 600)
  const seconds = `${((tenths % 600) / 10).toFixed(1)}s`
  if (minutes === 0) return seconds
  return minutes < 60 ? `${minutes}m${seconds}` : `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`
}

/**
 * Keeps a bounded number of samples. It merges neighbours only if they have the same outcome, so no failure disappears.
 */
export class SampleRecorder {
  readonly #name: string
  readonly #samples = new Map<number, { -readonly [K in keyof Sample]: Sample[K] }>()
  readonly #samplesMax: number
  #bucketMs = 1

  /** `sharers` is the number of recorders that share the limit. */
  constructor(name: string, sharers = 1) {
    this.#name = name
    this.#samplesMax = Math.max(samplesMin, samplesMax / sharers)
  }

  get series(): TimelineSeries {
    return { name: this.#name, samples: [...this.#samples.values()] }
  }

  add(call: Omit<Sample, 'count'>): void {
    this.#merge(call, 1)
    while (this.#samples.size > this.#samplesMax) {
      const { samples } = this.series
      this.#samples.clear()
      this.#bucketMs *= 2
      for (const sample of samples) this.#merge(sample, sample.count)
    }
  }

  #merge({ atMs, tookMs, outcome, detail }: Omit<Sample, 'count'>, count: number): void {
    const key = Math.floor(atMs / this.#bucketMs) * outcomes.length + outcomes.indexOf(outcome)
    const other = this.#samples.get(key)
    if (other !== undefined && other.tookMs >= tookMs) other.count += count
    else this.#samples.set(key, { atMs, tookMs, outcome, detail, count: count + (other?.count ?? 0) })
  }
}
