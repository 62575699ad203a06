// Records the series of one run, once in each second of the host's time. It only observes, so a simulated run is the
// same with and without its series.
//
// A series that names something unknown has no values, and a warning says why.

import { awaitResult, ExperimentRunError, type Task } from '../cluster-interface.js'
import type { ExperimentCondition } from '../expected-condition.js'
import type { Series } from '../experiment.js'
import type { SpellingCheck } from '../spelling/spelling-check.js'
import { MetricReader, type SeriesUnit } from './metric-reader.js'
import { type CounterContext, countItems } from './object-counter.js'
import { PointRecorder, type Points, sampleEveryMs } from './points.js'

export interface SeriesResult extends Points {
  readonly name: string
  /** This is absent if no component had the metric. */
  readonly unit?: SeriesUnit | undefined
}

/** A fault, or another step that changes the cluster. The times are the host's, from the first step. */
export interface SeriesMark {
  /** The step's place in the file, such as `steps[2]`. */
  readonly path: string
  readonly name: string
  readonly atMs: number
  readonly untilMs: number
  readonly isFault: boolean
}

interface RunState {
  readonly startedMs: number
  isFinished(): boolean
  isSkippingTime(): boolean
}

interface RecorderContext extends CounterContext {
  readonly spelling: SpellingCheck
}

interface Recording {
  readonly series: Series
  readonly recorder: PointRecorder
  readonly source: MetricReader | ExperimentCondition
  /** Why the last count has failed. */
  error?: string
}

export class SeriesRecorder {
  readonly #context: RecorderContext
  readonly #recordings: readonly Recording[]
  readonly #readers: readonly MetricReader[]
  /** The scrapes are read in order, although a later one can return sooner on threads. */
  #scrapesRead = 0
  #scrapesBegun = 0

  constructor(context: RecorderContext, series: readonly Series[]) {
    this.#context = context
    this.#recordings = series.map(each => ({
      series: each,
      recorder: new PointRecorder(),
      source: 'metric' in each ? new MetricReader(each) : each.condition
    }))
    this.#readers = this.#recordings.flatMap(({ source }) => (source instanceof MetricReader ? source : []))
  }

  /** A slow sample does not delay the next one. */
  *run({ startedMs, isFinished, isSkippingTime }: RunState): Task<boolean> {
    const samples = new Set<Task<void>>()
    let hasSkipped = false
    for (let dueMs = 0; this.#recordings.length > 0; yield) {
      const elapsedMs = this.#context.host.nowMs() - startedMs
      hasSkipped ||= isSkippingTime()
      // The tolerance is for the rounding of virtual time.
      if (elapsedMs >= dueMs - 1) {
        const atMs = Math.max(dueMs, Math.floor(elapsedMs / sampleEveryMs) * sampleEveryMs)
        for (const sample of this.#sample(atMs, elapsedMs, hasSkipped)) samples.add(sample)
        dueMs = atMs + sampleEveryMs
        hasSkipped = false
      }
      for (const sample of samples) if (sample.next().done === true) samples.delete(sample)
      if (isFinished()) break
    }
    for (const sample of samples) yield* sample
    return true
  }

  get results(): SeriesResult[] {
    return this.#recordings.map(recording => {
      const { series, recorder, source } = recording
      const { everyMs, values } = recorder.points
      const unit = source instanceof MetricReader ? source.unit : 'count'
      const isMistaken = this.#findMistake(recording) !== undefined
      return { name: series.name, unit, everyMs, values: isMistaken ? values.map(() => null) : values }
    })
  }

  get warnings(): string[] {
    return this.#recordings.flatMap(recording => {
      const { series, recorder, source } = recording
      if (recorder.points.values.length === 0) return []
      const mistake = this.#findMistake(recording)
      if (mistake !== undefined) return `the series "${series.name}" is empty, because ${mistake}`
      const unmatched = source instanceof MetricReader ? source.findUnmatched() : undefined
      return unmatched === undefined ? [] : `the series "${series.name}" counted nothing, because ${unmatched}`
    })
  }

  #findMistake({ series, recorder, source, error }: Recording): string | undefined {
    if (source instanceof MetricReader) return source.findMistake()
    const isEmpty = recorder.points.values.every(value => value === null)
    return (isEmpty ? error : undefined) ?? this.#context.spelling.findMistake(series)?.text
  }

  /** `atMs` is the whole second to which the values belong. */
  #sample(atMs: number, elapsedMs: number, hasSkipped: boolean): Task<void>[] {
    const counts = this.#recordings.flatMap(recording =>
      recording.source instanceof MetricReader ? [] : [this.#count(recording, recording.source, atMs)]
    )
    return this.#readers.length === 0 ? counts : [...counts, this.#scrape(atMs, elapsedMs, hasSkipped)]
  }

  *#count(recording: Recording, condition: ExperimentCondition, atMs: number): Task<void> {
    try {
      recording.recorder.add(atMs, yield* countItems(this.#context, condition))
    } catch (error) {
      if (!(error instanceof ExperimentRunError)) throw error
      recording.error = error.message
      recording.recorder.add(atMs, null)
    }
  }

  /** The work of time that a `clock` step has skipped gives no rate. */
  *#scrape(atMs: number, elapsedMs: number, hasSkipped: boolean): Task<void> {
    const turn = this.#scrapesBegun++
    const names = this.#readers.flatMap(({ familyNames }) => familyNames)
    const scrapes = yield* awaitResult(this.#context.host.scrape(names), 'series')
    while (this.#scrapesRead < turn) yield
    for (const { source, recorder } of this.#recordings) {
      if (!(source instanceof MetricReader)) continue
      if (hasSkipped) source.restart()
      recorder.add(atMs, source.read(scrapes, elapsedMs))
    }
    this.#scrapesRead++
  }
}
