// Takes the measures of one run. A measure begins at the last fault, or at the start of the step that it names. That of
// a group begins with the group.
//
// Every measure has a result, also if its step has failed or has not run. A value that is not exact is left out.

import { formatDuration } from '../../../runtime/std/index.js'
import { type RunClock, toExactClusterMs } from '../probe/index.js'
import type { ExperimentApiClient } from './api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, runUntil, type Task } from './cluster-interface.js'
import type { ConditionObserver } from './condition-observer.js'
import { ConditionTracker } from './condition-tracker.js'
import { type ConditionResult, countPassing } from './expected-condition.js'
import {
  type ActionStep,
  type Counted,
  type ExperimentStep,
  type GroupStep,
  startsMeasures,
  unitOfMeasure
} from './experiment.js'
import { followLeader } from './leader-changes.js'
import { type ExperimentProber, failedCallsMax } from './prober.js'
import { WriteCounter } from './write-counter.js'

export interface MeasureResult {
  readonly name: string
  readonly unit: 'ms' | 'count'
  /** `failed` means that the step timed out or was refused. `skipped` means that it did not run, or is not exact. */
  readonly outcome: 'measured' | 'failed' | 'skipped'
  readonly value: number | null
  /** The condition already held when the measure began, so its value is 0. */
  readonly heldBefore?: true
}

type Taken = { readonly count: number } | { readonly startMs: number; readonly endMs: number } | 'failed'

/** How long a tracker may lag behind the poll that has seen its condition hold. */
const trackerLagMs = 1_000
const changesMax = 1_000_000

const notBegun = ({ path }: ExperimentStep): ExperimentRunError =>
  new ExperimentRunError('the step at which it begins has not run yet', `${path}.measure`)

export class Measurer {
  /** Why the value of a step's measure is not known. */
  readonly unknown = new Map<ActionStep, string>()
  readonly #client: ExperimentApiClient
  readonly #host: ExperimentHost
  readonly #observer: ConditionObserver
  readonly #probers: readonly ExperimentProber[]
  readonly #steps: readonly ExperimentStep[]
  readonly #trackers = new Map<ActionStep, ConditionTracker>()
  readonly #changeTimesMs = new Map<Counted, number[]>()
  readonly #writeCounters = new Map<Counted, WriteCounter>()
  readonly #taken = new Map<ExperimentStep, Taken>()
  readonly #stepStartsMs = new Map<string, number>()
  #lastFaultMs: number | undefined
  #lastRestoreMs: number | undefined

  constructor(
    host: ExperimentHost,
    client: ExperimentApiClient,
    observer: ConditionObserver,
    probers: readonly ExperimentProber[],
    steps: readonly ExperimentStep[]
  ) {
    this.#host = host
    this.#client = client
    this.#observer = observer
    this.#probers = probers
    this.#steps = steps.filter(({ measure }) => measure !== undefined)
  }

  /** Reads the initial states, and returns the tasks that follow their changes until `isFinished`. */
  *start(isFinished: () => boolean): Task<Task<boolean>[]> {
    const followers: Task<unknown>[] = []
    for (const step of this.#steps) {
      if (step.verb === 'count' && step.counted.type === 'writes') {
        const counter = new WriteCounter(this.#host, this.#client, step.counted.selection)
        this.#writeCounters.set(step.counted, counter)
        followers.push(yield* counter.start(this.#observer))
      }
      if (step.verb === 'count' && step.counted.type === 'leaderChanges')
        followers.push(yield* followLeader(this.#host, step.counted.role, this.#changeRecorderOf(step.counted)))
      if (step.verb !== 'wait') continue
      const tracker = new ConditionTracker(this.#host, this.#observer, step.condition)
      this.#trackers.set(step, tracker)
      followers.push(yield* tracker.start())
    }
    return followers.map(follower => runUntil(follower, isFinished))
  }

  #changeRecorderOf(counted: Counted): (atMs: number) => void {
    const timesMs: number[] = []
    this.#changeTimesMs.set(counted, timesMs)
    return atMs => {
      if (timesMs.length < changesMax) timesMs.push(atMs)
    }
  }

  /** Performs a step, and takes its measure if it has one. */
  *run(
    step: ActionStep,
    execute: (step: Exclude<ActionStep, { verb: 'count' }>) => Task<ConditionResult>
  ): Task<ConditionResult> {
    this.#mark(step, this.#host.nowMs())
    if (step.isOmitted === true) return { holds: true, text: 'this step is left out' }
    const since = step.measure?.since
    const startMs = since === undefined ? this.#lastFaultMs : this.#stepStartsMs.get(since)
    if (step.verb === 'count') return yield* this.#count(step, startMs ?? Number.NEGATIVE_INFINITY)
    if (step.measure !== undefined && startMs === undefined) throw notBegun(step)
    const result = yield* execute(step)
    if (result.injectedAtMs !== undefined) this.#mark(step, result.injectedAtMs)
    if (step.measure === undefined || startMs === undefined) return result
    this.#taken.set(step, 'failed')
    if (!result.holds) return result
    const endMs = yield* this.#findEndMs(step, result)
    if (result.unknownSince !== undefined) return this.#omit(step, result.unknownSince)
    // A restore changes the objects without an event, so its clients learn of them by a list too.
    if (this.#trackers.get(step)?.isFromRelist === true && this.#lastRestoreMs === undefined && endMs >= startMs)
      return this.#omit(step, 'its condition became true while no watch could be resumed')
    this.#taken.set(step, { startMs, endMs })
    const line = `${step.measure.name}: ${formatDuration(Math.max(0, endMs - startMs))}`
    return { holds: true, text: `${result.text}\n${line}`.trim() }
  }

  /** Call this when a group starts. The returned function takes its measure, and returns a line for the report. */
  startGroup(group: GroupStep): (hasPassed: boolean) => string {
    const { measure } = group
    this.#mark(group, this.#host.nowMs())
    const startMs = this.#stepStartsMs.get(measure?.since ?? group.name)
    if (startMs === undefined) throw notBegun(group)
    return hasPassed => {
      if (measure === undefined) return ''
      const endMs = this.#host.nowMs()
      this.#taken.set(group, hasPassed ? { startMs, endMs } : 'failed')
      return hasPassed ? `${measure.name}: ${formatDuration(endMs - startMs)}` : ''
    }
  }

  #mark(step: ExperimentStep, atMs: number): void {
    this.#stepStartsMs.set(step.name, atMs)
    if (startsMeasures(step)) this.#lastFaultMs = atMs
    if (step.verb === 'store' && step.operation.action === 'restore') this.#lastRestoreMs = atMs
  }

  #omit(step: ActionStep, reason: string): ConditionResult {
    this.#taken.delete(step)
    this.unknown.set(step, `"${step.measure?.name}" is not known, because ${reason}`)
    return { holds: true, text: '' }
  }

  /** The time of the poll remains if no change explains the result, as after a pause. */
  *#findEndMs(step: ActionStep, { sinceMs, failedAtMs = Number.NEGATIVE_INFINITY }: ConditionResult): Task<number> {
    const noticedMs = sinceMs ?? this.#host.nowMs()
    const tracker = this.#trackers.get(step)
    for (; tracker !== undefined && this.#host.nowMs() < noticedMs + trackerLagMs; yield)
      if (tracker.sinceMs !== undefined && tracker.sinceMs >= failedAtMs) return tracker.sinceMs
    return noticedMs
  }

  *#count(step: Extract<ActionStep, { verb: 'count' }>, fromMs: number): Task<ConditionResult> {
    const count = yield* this.#readCount(step.counted, fromMs)
    if (typeof count === 'string' && step.counted.type !== 'objects') return this.#omit(step, count)
    this.#taken.set(step, typeof count === 'string' ? 'failed' : { count })
    if (typeof count === 'string') return { holds: false, text: count }
    return {
      holds: true,
      text: `${step.measure?.name}: ${unitOfMeasure(step) === 'ms' ? formatDuration(count) : count}`
    }
  }

  /** Returns the reason if the count is not known. */
  *#readCount(counted: Counted, fromMs: number): Task<number | string> {
    const countFrom = (timesMs: readonly number[] = [], max: number): number | string =>
      timesMs.length < max ? timesMs.filter(atMs => atMs >= fromMs).length : `a run can count at most ${max}`
    if (counted.type === 'writes') return yield* (this.#writeCounters.get(counted) as WriteCounter).countSince(fromMs)
    if (counted.type === 'leaderChanges') return countFrom(this.#changeTimesMs.get(counted), changesMax)
    if ('probe' in counted) {
      const prober = this.#probers.find(({ probe }) => probe.name === counted.probe)
      if (counted.type === 'failedCalls') return countFrom(prober?.failureTimesMs, failedCallsMax)
      return Math.round((prober?.stats.report().longestOutageMs ?? 0) * (this.#host.timeScale ?? 1))
    }
    if (counted.type === 'flood') {
      const { faults, ended } = yield* awaitResult(this.#host.faults())
      const record = [...ended, ...faults].findLast(({ id }) => id === counted.id)
      return record?.flood?.[counted.of] ?? 0 // A comparison may leave the flood's step out.
    }
    const items = yield* this.#observer.select(counted.condition)
    return typeof items === 'string' ? items : countPassing(counted.condition, items)
  }

  /** The times are the cluster's. `startedMs` is the time of the first step. */
  results(startedMs: number, clock: RunClock): MeasureResult[] {
    return this.#steps.map((step): MeasureResult => {
      const head = { name: step.measure?.name ?? '', unit: unitOfMeasure(step) }
      const taken = this.#taken.get(step) ?? 'skipped'
      if (typeof taken === 'string') return { ...head, outcome: taken, value: null }
      if ('count' in taken) return { ...head, outcome: 'measured', value: taken.count }
      const { startMs, endMs } = taken
      if (endMs < startMs) return { ...head, outcome: 'measured', value: 0, heldBefore: true }
      const tookMs = toExactClusterMs(clock, endMs - startedMs) - toExactClusterMs(clock, startMs - startedMs)
      return { ...head, outcome: 'measured', value: Math.round(tookMs * 100) / 100 }
    })
  }
}
