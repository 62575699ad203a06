// The result of a study. It has all that is needed to join it with the results of other seeds.

import type { Comparison } from './comparison.js'

export interface StudyReport {
  readonly file: string
  readonly question: string
  readonly host: 'simulator' | 'threads'
  readonly seeds: number
  readonly firstSeed: number
  /** The first and last seed of each range. Joined results and the two files of a comparison can have several. */
  readonly seedRanges: readonly (readonly [first: number, last: number])[]
  /** This is false if the study was interrupted. */
  readonly isComplete: boolean
  readonly variants: readonly VariantReport[]
  /** A study that compares two sides has what each side runs, and a comparison for each pair of variants. */
  readonly sides?: { readonly A: string; readonly B: string }
  readonly comparisons?: readonly Comparison[]
  /** What limits the results. */
  readonly warnings: readonly string[]
  /** The version of kabuki. */
  readonly version: string
  /** A hash of the study's files, which is the same on every machine. */
  readonly studyId: string
  /** A hash of all other fields, which reveals a damaged file. */
  readonly checksum: string
}

export interface VariantReport {
  readonly number: number
  /** The value of each varied field, by its path. In a comparison, it also has the `side`. */
  readonly vary: Readonly<Record<string, unknown>>
  /** The two files of a comparison can have different seeds. */
  readonly firstSeed: number
  /** The seed and the result of each finished run, in the order of the measures' `values`. */
  readonly seeds: readonly number[]
  /** `error` means that the run has no verdict, and `measured` that it has only values, because it checks nothing. */
  readonly results: readonly ('passed' | 'failed' | 'measured' | 'error')[]
  readonly measures: Readonly<Record<string, Distribution>>
  readonly series: Readonly<Record<string, SeriesReport>>
  /** The faults and other changes of the runs that have series. */
  readonly marks: readonly MarkReport[]
  readonly failures: readonly FailureReport[]
  readonly warnings: readonly WarningReport[]
}

export interface RunReference {
  readonly seed: number
  /** Opens the run in the playground. It is absent if no trace of a run on threads could be saved. */
  readonly command: string | undefined
}

export interface FailureReport extends RunReference {
  readonly name: string
  /** What the first such run observed. */
  readonly detail: string
  readonly seeds: readonly number[]
}

export interface WarningReport {
  readonly text: string
  readonly count: number
  /** The first run that had it. */
  readonly seed: number
}

export type Statistic = 'min' | 'median' | 'p90' | 'max'

/** A time has `minMs`, `medianMs`, `p90Ms` and `maxMs`. A count has the same fields without `Ms`. */
export interface Distribution extends Partial<Record<`${Statistic}${'' | 'Ms'}`, number | null>> {
  readonly unit: 'ms' | 'count'
  /** A run that timed out, or that did not reach the measure, has null. */
  readonly values: readonly (number | null)[]
  readonly timedOut: number
  readonly notReached: number
  /** The other counts, the statistics and the extremes leave these runs out. */
  readonly withoutVerdict: number
  readonly lowest: RunReference | undefined
  /** This is a run without a value, if there is one. */
  readonly highest: RunReference | undefined
}

/**
 * The value at the index i belongs to the time i * everyMs, from the first step. It is null in a gap. The statistics
 * align the runs at their marks.
 */
export interface SeriesReport {
  /** `value` is the unit of a gauge. It is absent if no component had the metric. */
  readonly unit?: 'count' | 'value' | 'perSecond' | 'seconds' | undefined
  readonly everyMs: number
  /** These have a value where at least half of the runs have one. */
  readonly p10: readonly (number | null)[]
  readonly median: readonly (number | null)[]
  readonly p90: readonly (number | null)[]
  /** The runs with a verdict. A large study keeps only those of its first seeds. */
  readonly runs: readonly {
    readonly seed: number
    readonly everyMs: number
    readonly values: readonly (number | null)[]
  }[]
}

/** The times are from the first step. Those outside `runs` are the medians. */
export interface MarkReport {
  /** The step's place in the file, such as `steps[2]`. */
  readonly path: string
  readonly name: string
  readonly atMs: number
  readonly untilMs: number
  readonly isFault: boolean
  readonly runs: readonly { readonly seed: number; readonly atMs: number; readonly untilMs: number }[]
}
