// Collects the runs of a study, and builds the report that `-o json` prints. The report does not depend on the order in
// which the runs finish.

import { flattenSteps, type MeasureResult } from '../chaos/experiment/index.js'
import { type Comparison, compareVariants } from './comparison/comparison.js'
import { SideRuns } from './comparison/side-runs.js'
import { describeSide } from './comparison/sides.js'
import type { RunSummary } from './run-summary.js'
import { shownValueOf } from './secret-values.js'
import { quantileOf, type Value } from './statistics.js'
import { firstSeedOf, type Study, type Variant } from './study.js'

export interface StudyReport {
  readonly file: string
  readonly question: string
  readonly host: 'simulator' | 'threads'
  readonly firstSeed: number
  readonly seeds: number
  /** This is false if the study was interrupted. */
  readonly isComplete: boolean
  readonly variants: readonly VariantReport[]
  /** A study that compares two sides has what each side runs, and a comparison for each pair of variants. */
  readonly sides?: { readonly A: string; readonly B: string }
  readonly comparisons?: readonly Comparison[]
  /** What limits the results. */
  readonly warnings: readonly string[]
}

export interface VariantReport {
  readonly number: number
  /** The value of each varied field, by its path. In a comparison, it also has the `side`. */
  readonly vary: Readonly<Record<string, unknown>>
  /** The two files of a comparison can have different seeds. */
  readonly firstSeed: number
  /** The seed and the result of each finished run, in the order of the measures' `values`. */
  readonly seeds: readonly number[]
  readonly results: readonly RunSummary['result'][]
  readonly measures: Readonly<Record<string, Distribution>>
  readonly failures: readonly FailureReport[]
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

/** A time has `minMs`, `medianMs`, `p90Ms` and `maxMs`. A count has the same fields without `Ms`. */
export interface Distribution extends Partial<Record<`${Statistic}${'' | 'Ms'}`, Value>> {
  readonly unit: MeasureResult['unit']
  /** A run that timed out, or that did not reach the measure, has null. */
  readonly values: readonly Value[]
  readonly timedOut: number
  readonly notReached: number
  /** The other counts, the statistics and the extremes leave these runs out. */
  readonly withoutVerdict: number
  readonly lowest: RunReference | undefined
  /** This is a run without a value, if there is one. */
  readonly highest: RunReference | undefined
}

export const statistics = { min: 0, median: 0.5, p90: 0.9, max: 1 } as const
export type Statistic = keyof typeof statistics

export const statisticOf = (distribution: Distribution, name: Statistic): Value =>
  distribution[distribution.unit === 'ms' ? (`${name}Ms` as const) : name] ?? null

type ReportHead = Pick<StudyReport, 'host' | 'seeds'>
type CommandOf = (variant: Variant, seed: number) => string | undefined

interface Extremes {
  lowest: RunSummary
  highest: RunSummary
}

const warningsMax = 10
const resultOf = ({ measures }: RunSummary, name: string): MeasureResult | undefined =>
  measures.find(measure => measure.name === name)
const rankOf = (run: RunSummary, name: string): number => resultOf(run, name)?.value ?? Number.MAX_VALUE

export class StudyResults {
  readonly #study: Study
  readonly #runs = new Map<Variant, RunSummary[]>()
  readonly #sides = new Map<Variant, SideRuns>()

  constructor(study: Study) {
    this.#study = study
    for (const variant of study.variants) {
      this.#runs.set(variant, [])
      if (variant.side !== undefined) this.#sides.set(variant, new SideRuns())
    }
  }

  get runCount(): number {
    return [...this.#runs.values()].reduce((sum, runs) => sum + runs.length, 0)
  }

  add(variant: Variant, run: RunSummary): void {
    this.#sides.get(variant)?.add(run)
    this.#runs.get(variant)?.push({ ...run, history: undefined })
  }

  /** Returns the seeds of a variant that the report would offer to open. */
  notableSeeds(variant: Variant): Set<number> {
    const seeds = new Set(this.#sides.get(variant)?.exampleSeeds)
    this.#reportOf(variant, (_, seed) => void seeds.add(seed))
    return seeds
  }

  report(head: ReportHead, commandOf: CommandOf): StudyReport {
    const { variants } = this.#study
    const [first, second] = variants
    const isComparison = second?.side !== undefined
    const comparisons = this.#comparisons(commandOf)
    return {
      file: first.source.file,
      question: first.experiment.question,
      ...head,
      firstSeed: firstSeedOf(first),
      isComplete: this.runCount === variants.length * head.seeds,
      variants: variants.map(variant => this.#reportOf(variant, commandOf)),
      ...(isComparison && { sides: { A: describeSide(first), B: describeSide(second) }, comparisons }),
      warnings: [...new Set(comparisons.flatMap(({ warnings }) => warnings)), ...this.#warnings()]
    }
  }

  #comparisons(commandOf: CommandOf): Comparison[] {
    const { variants } = this.#study
    return variants.flatMap((A, index) => {
      if (A.side !== 'A') return []
      const pair = { A, B: variants[index + 1] as Variant }
      const comparison = compareVariants({
        variants: { A: A.number, B: pair.B.number },
        sides: { A: this.#sides.get(A) as SideRuns, B: this.#sides.get(pair.B) as SideRuns },
        commandOf: (side, seed) => commandOf(pair[side], seed)
      })
      return comparison ?? []
    })
  }

  #runsOf(variant: Variant): RunSummary[] {
    return (this.#runs.get(variant) ?? []).sort((a, b) => a.seed - b.seed)
  }

  #reportOf(variant: Variant, commandOf: CommandOf): VariantReport {
    const runs = this.#runsOf(variant)
    const referenceOf = ({ seed }: RunSummary): RunReference => ({ seed, command: commandOf(variant, seed) })
    const measures = flattenSteps(variant.experiment.steps).flatMap(({ measure, verb }) =>
      measure === undefined
        ? []
        : [[measure.name, distributionOf(runs, measure.name, verb === 'count' ? 'count' : 'ms', referenceOf)]]
    )
    return {
      number: variant.number,
      vary: {
        ...Object.fromEntries(variant.assignments.map(each => [each.path, shownValueOf(variant.source, each)])),
        ...(variant.side !== undefined && { side: variant.side })
      },
      firstSeed: firstSeedOf(variant),
      seeds: runs.map(({ seed }) => seed),
      results: runs.map(({ result }) => result),
      measures: Object.fromEntries(measures),
      failures: failuresOf(runs, referenceOf)
    }
  }

  #warnings(): string[] {
    const runs = this.#study.variants.flatMap(variant => this.#runsOf(variant))
    const counts = new Map<string, number>()
    for (const warning of runs.flatMap(warningsOf)) counts.set(warning, (counts.get(warning) ?? 0) + 1)
    const warnings = [...counts]
      .sort(([, a], [, b]) => b - a)
      .map(([text, count]) => (count === runs.length ? text : `in ${count} of ${runs.length} runs, ${text}`))
    const omitted = warnings.length - warningsMax
    return omitted > 0 ? [...warnings.slice(0, warningsMax), `there are ${omitted} rarer warnings`] : warnings
  }
}

function warningsOf({ measures, warnings }: RunSummary): string[] {
  const ofMeasures = measures
    .filter(({ heldBefore }) => heldBefore === true)
    .map(({ name }) => `"${name}" is 0, because its condition held before the measure began`)
  return [...ofMeasures, ...warnings]
}

function distributionOf(
  runs: readonly RunSummary[],
  name: string,
  unit: Distribution['unit'],
  referenceOf: (run: RunSummary) => RunReference
): Distribution {
  const measuredIn = (run: RunSummary): Value => resultOf(run, name)?.value ?? null
  const judged = runs.filter(({ result }) => result !== 'error')
  const values = judged.map(measuredIn)
  const timedOut = judged.filter(run => resultOf(run, name)?.outcome === 'failed').length
  const extremes = findExtremes(judged, name)
  const quantiles = Object.entries(statistics).map(([statistic, share]) => [
    unit === 'ms' ? `${statistic}Ms` : statistic,
    quantileOf(values, share)
  ])
  return {
    unit,
    ...Object.fromEntries(quantiles),
    timedOut,
    notReached: values.filter(value => value === null).length - timedOut,
    withoutVerdict: runs.length - judged.length,
    lowest: extremes && referenceOf(extremes.lowest),
    highest: extremes && referenceOf(extremes.highest),
    values: runs.map(measuredIn)
  }
}

function findExtremes(runs: readonly RunSummary[], name: string): Extremes | undefined {
  const [first] = runs
  if (first === undefined) return undefined
  const extremes = { lowest: first, highest: first }
  for (const run of runs) {
    if (rankOf(run, name) < rankOf(extremes.lowest, name)) extremes.lowest = run
    if (rankOf(run, name) > rankOf(extremes.highest, name)) extremes.highest = run
  }
  return extremes
}

function failuresOf(runs: readonly RunSummary[], referenceOf: (run: RunSummary) => RunReference): FailureReport[] {
  const failures = new Map<string, FailureReport & { readonly seeds: number[] }>()
  for (const run of runs)
    for (const { name, detail } of run.failures) {
      const failure = failures.get(name) ?? { name, detail, ...referenceOf(run), seeds: [] }
      failures.set(name, failure)
      failure.seeds.push(run.seed)
    }
  return [...failures.values()]
}
