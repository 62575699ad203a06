// Measures the work queues of one controller together, with the names and buckets of client-go's work queue metrics.

import type { QueueObserver } from '../../kubernetes/client/index.js'
import {
  counterFamily,
  DurationHistogram,
  exponentialBounds,
  gaugeFamily,
  histogramFamily,
  type MetricFamily
} from '../../runtime/std/index.js'

const boundsSeconds = exponentialBounds(1e-8, 10, 10)

/**
 * When each key of one queue was added, and when it was taken. A key that is added again while it is processed is in
 * both.
 */
interface KeyTimes {
  readonly waiting: Map<string, number>
  readonly processing: Map<string, number>
}

export class WorkQueueMeter {
  readonly #clock: { readonly nowMs: number }
  readonly #name: string
  readonly #queues: KeyTimes[] = []
  readonly #waits = new DurationHistogram(boundsSeconds)
  readonly #work = new DurationHistogram(boundsSeconds)
  #adds = 0
  #retries = 0

  constructor(clock: { readonly nowMs: number }, name: string) {
    this.#clock = clock
    this.#name = name
  }

  /** Returns the observer for one more queue. */
  createObserver(): QueueObserver {
    const waiting = new Map<string, number>()
    const processing = new Map<string, number>()
    this.#queues.push({ waiting, processing })
    return {
      added: key => {
        if (waiting.has(key)) return
        waiting.set(key, this.#clock.nowMs)
        this.#adds++
      },
      taken: key => {
        this.#endPhase(waiting, key, this.#waits)
        processing.set(key, this.#clock.nowMs)
      },
      done: key => this.#endPhase(processing, key, this.#work),
      delayed: () => {
        this.#retries++
      }
    }
  }

  families(): MetricFamily[] {
    const { nowMs } = this.#clock
    const labels = { name: this.#name }
    const single = (value: number) => [{ labels, value }]
    const depth = this.#queues.reduce((sum, { waiting }) => sum + waiting.size, 0)
    const runningSeconds = this.#queues.flatMap(({ processing }) =>
      [...processing.values()].map(startMs => (nowMs - startMs) / 1000)
    )
    const unfinishedSeconds = runningSeconds.reduce((sum, seconds) => sum + seconds, 0)
    const longestSeconds = runningSeconds.reduce((longest, seconds) => Math.max(longest, seconds), 0)
    return [
      gaugeFamily('workqueue_depth', 'Keys that wait for a worker.', single(depth)),
      counterFamily('workqueue_adds_total', 'Keys that were added.', single(this.#adds)),
      counterFamily(
        'workqueue_retries_total',
        'Keys that were added with a delay, as after a failure.',
        single(this.#retries)
      ),
      histogramFamily(
        'workqueue_queue_duration_seconds',
        'How long keys waited for a worker.',
        this.#waits.samples(labels)
      ),
      histogramFamily(
        'workqueue_work_duration_seconds',
        'How long it took to process keys.',
        this.#work.samples(labels)
      ),
      gaugeFamily(
        'workqueue_unfinished_work_seconds',
        'The total time spent on the keys in progress.',
        single(unfinishedSeconds)
      ),
      gaugeFamily(
        'workqueue_longest_running_processor_seconds',
        'The time spent on the oldest key in progress.',
        single(longestSeconds)
      )
    ]
  }

  #endPhase(startTimes: Map<string, number>, key: string, durations: DurationHistogram): void {
    const startMs = startTimes.get(key)
    if (startMs === undefined) return
    startTimes.delete(key)
    durations.observe(this.#clock.nowMs - startMs)
  }
}
