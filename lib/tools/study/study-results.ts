// Collects the runs of a study, and builds the report that `-o json` prints. The report does not depend on the order in
// which the runs finish.

import { unitOfMeasure, withNestedSteps } from '../chaos/experiment/index.js'
import { compareVariants } from './comparison/comparison.js'
import { SideRuns } from './comparison/side-runs.js'
import { describeSide } from './comparison/sides.js'
import { studyIdOf, withChecksum } from './hashes.js'
import type { Comparison, StudyReport, VariantReport } from './report/index.js'
import type { RunSummary } from './run-summary.js'
import { shownValueOf } from './secret-values.js'
import { recordedRunsMax, withoutSeries } from './series-report.js'
import { firstSeedOf, type Study, type Variant } from './study.js'
import { describeWarnings, reportVariant } from './variant-report.js'

type ReportHead = Pick<StudyReport, 'host' | 'seeds' | 'version'>
type CommandOf = (variant: Variant, seed: number) => string | undefined

/** A comparison keeps the times of each run's changes. */
export const runsMax = { study: 1_000_000, comparison: 10_000 }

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
    return this.#runs.values().reduce((sum, runs) => sum + runs.length, 0)
  }

  add(variant: Variant, run: RunSummary): void {
    this.#sides.get(variant)?.add(run)
    const keptRunCount = recordedRunsMax(this.#study.variants.length, variant.experiment.series.length)
    const kept = run.seed < firstSeedOf(variant) + keptRunCount ? run : withoutSeries(run)
    this.#runs.get(variant)?.push({ ...kept, history: undefined })
  }

  /** Returns the seeds of a variant that the report would offer to open. */
  notableSeeds(variant: Variant): Set<number> {
    const seeds = new Set(this.#sides.get(variant)?.exampleSeeds)
    this.#reportOf(variant, (_, seed) => void seeds.add(seed))
    return seeds
  }

  report({ host, seeds, version }: ReportHead, commandOf: CommandOf): StudyReport {
    const { variants } = this.#study
    const [first, second] = variants
    const isComparison = second?.side !== undefined
    const comparisons = this.#comparisons(commandOf)
    const reports = variants.map(variant => this.#reportOf(variant, commandOf))
    return withChecksum({
      file: first.source.file,
      question: first.experiment.question,
      host,
      seeds,
      firstSeed: firstSeedOf(first),
      seedRanges: [...new Set(variants.map(firstSeedOf))].map(seed => [seed, seed + seeds - 1]),
      isComplete: this.runCount === variants.length * seeds,
      variants: reports,
      ...(isComparison && { sides: { A: describeSide(first), B: describeSide(second) }, comparisons }),
      warnings: [...new Set(comparisons.flatMap(({ warnings }) => warnings)), ...describeWarnings(reports)],
      version,
      studyId: studyIdOf(this.#study)
    })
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
    const { number, experiment, assignments, source, side } = variant
    const measures = withNestedSteps(experiment.steps).flatMap(step =>
      step.measure === undefined ? [] : { name: step.measure.name, unit: unitOfMeasure(step) }
    )
    const vary = {
      ...Object.fromEntries(assignments.map(each => [each.path, shownValueOf(source, each)])),
      ...(side !== undefined && { side })
    }
    const seriesNames = experiment.series.map(({ name }) => name)
    const outline = { number, vary, firstSeed: firstSeedOf(variant), measures, seriesNames }
    return reportVariant(outline, this.#runsOf(variant), seed => commandOf(variant, seed))
  }
}
