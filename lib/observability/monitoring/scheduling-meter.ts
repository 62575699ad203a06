// Measures the scheduler's attempts and its queue, with the names, labels and buckets of pkg/scheduler/metrics.

import type {
  AttemptObserver,
  PodInfo,
  QueuedPod,
  SchedulingDecision,
  SchedulingQueue
} from '../../kubernetes/scheduler/index.js'
import {
  CounterVector,
  counterFamily,
  DurationHistogram,
  exponentialBounds,
  gaugeFamily,
  HistogramVector,
  histogramFamily,
  type MetricFamily
} from '../../runtime/std/index.js'

interface Attempt {
  readonly startMs: number
  readonly firstAttemptMs: number
  readonly number: number
}

const attemptBoundsSeconds = exponentialBounds(0.001, 2, 15)
const attemptsLabelMax = 15

export class SchedulingMeter implements AttemptObserver {
  readonly #clock: { readonly nowMs: number }
  readonly #queue: Pick<SchedulingQueue, 'get' | 'counts'>
  readonly #latestAttempts = new WeakMap<QueuedPod, Attempt>()
  /** The attempts that have a decision but no result yet. A pod may leave the queue before its binding is confirmed. */
  readonly #unfinished = new WeakMap<PodInfo, Attempt>()
  readonly #attempts = new CounterVector()
  readonly #attemptDurations = new HistogramVector(attemptBoundsSeconds)
  readonly #algorithmDurations = new DurationHistogram(attemptBoundsSeconds)
  readonly #podDurations = new HistogramVector(exponentialBounds(0.01, 2, 20))
  #searchStartMs = 0

  constructor(clock: { readonly nowMs: number }, queue: Pick<SchedulingQueue, 'get' | 'counts'>) {
    this.#clock = clock
    this.#queue = queue
  }

  searching(): void {
    this.#searchStartMs = this.#clock.nowMs
  }

  decided({ kind, pod }: SchedulingDecision): void {
    const attempt = this.#attemptOf(pod)
    // The attempt waits for an extender.
    if (attempt === undefined || kind === 'whichNode' || kind === 'whichVictims') return
    this.#algorithmDurations.observe(this.#clock.nowMs - attempt.startMs)
    this.#unfinished.set(pod, attempt)
    if (kind === 'unschedulable') this.#finish(pod, 'unschedulable')
  }

  bound(pod: PodInfo): void {
    const attempt = this.#finish(pod, 'scheduled')
    if (attempt === undefined) return
    const attempts = attempt.number >= attemptsLabelMax ? `${attemptsLabelMax}+` : String(attempt.number)
    this.#podDurations.observe({ attempts }, this.#clock.nowMs - attempt.firstAttemptMs)
  }

  failed(pod: PodInfo): void {
    this.#finish(pod, 'error')
  }

  families(): MetricFamily[] {
    const { ready, backOff, errorBackOff, unschedulable, gated } = this.#queue.counts()
    const byQueue = { active: ready, backoff: backOff + errorBackOff, gated, unschedulable }
    const pending = Object.entries(byQueue).map(([queue, value]) => ({ labels: { queue }, value }))
    return [
      gaugeFamily('scheduler_pending_pods', 'Pods that wait for a node, by their queue.', pending),
      counterFamily(
        'scheduler_schedule_attempts_total',
        'Attempts to schedule a pod, by their result.',
        this.#attempts.samples()
      ),
      histogramFamily(
        'scheduler_scheduling_attempt_duration_seconds',
        'How long attempts took, including the binding.',
        this.#attemptDurations.samples()
      ),
      histogramFamily(
        'scheduler_scheduling_algorithm_duration_seconds',
        'How long it took to choose a node.',
        this.#algorithmDurations.samples({})
      ),
      histogramFamily(
        'scheduler_pod_scheduling_sli_duration_seconds',
        'The time from the first attempt for a pod to its binding.',
        this.#podDurations.samples()
      )
    ]
  }

  /** Returns the pod's current attempt. One that asks extenders has several decisions. */
  #attemptOf({ uid }: PodInfo): Attempt | undefined {
    const queued = this.#queue.get(uid)
    if (queued === undefined) return undefined
    const latest = this.#latestAttempts.get(queued)
    if (latest?.number === queued.attempts) return latest
    const startMs = this.#searchStartMs
    const attempt = { startMs, firstAttemptMs: latest?.firstAttemptMs ?? startMs, number: queued.attempts }
    this.#latestAttempts.set(queued, attempt)
    return attempt
  }

  #finish(pod: PodInfo, result: 'scheduled' | 'unschedulable' | 'error'): Attempt | undefined {
    const attempt = this.#unfinished.get(pod)
    if (attempt === undefined) return undefined
    this.#unfinished.delete(pod)
    const labels = { profile: pod.pod.spec.schedulerName ?? 'default-scheduler', result }
    this.#attempts.add(labels)
    this.#attemptDurations.observe(labels, this.#clock.nowMs - attempt.startMs)
    return attempt
  }
}
