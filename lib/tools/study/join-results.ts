// Joins the saved results of one study. The report is the one that a single start with all their seeds gives, because
// each result is turned back into its runs, and these are summed up by the same code.

import { isMap } from '../../kubernetes/object/index.js'
import type { MeasureResult } from '../chaos/experiment/index.js'
import { isIntact, withChecksum } from './hashes.js'
import type { StudyReport, VariantReport } from './report/index.js'
import type { RunSummary } from './run-summary.js'
import { recordedRunsMax, withoutSeries } from './series-report.js'
import { runsMax } from './study-results.js'
import { describeWarnings, reportVariant } from './variant-report.js'

export interface SavedResults {
  readonly file: string
  readonly report: StudyReport
}

type RestoredRun = RunSummary & {
  readonly [K in 'measures' | 'series' | 'marks' | 'failures' | 'warnings']: NonNullable<RunSummary[K]>[number][]
}

/** No experiment has the field with which every report begins. This needs only the start of the text. */
export const looksLikeResults = (text: string): boolean => /^\s*\{\s*"file"\s*:/.test(text)

/** Throws an error that names the file if it cannot be joined. */
export function parseResults(file: string, text: string): SavedResults {
  const advice = 'save it again with `kabuki study FILE -o json`'
  if (text.trim() === '') throw new Error(`${file} is empty: ${advice}`)
  const parsed = parseJson(text)
  if (parsed === undefined && looksLikeResults(text))
    throw new Error(`${file} is damaged, because it is not complete JSON: ${advice}`)
  if (!isMap(parsed) || !Array.isArray(parsed.variants))
    throw new Error(`${file} is not the result of a study: join only what \`kabuki study FILE -o json\` has printed`)
  const report = parsed as unknown as StudyReport
  if (report.checksum === undefined && report.studyId === undefined)
    throw new Error(`${file} is from an older kabuki, and does not identify its study: ${advice}`)
  if (!isIntact(report)) throw new Error(`${file} is damaged or edited, because its checksum does not match: ${advice}`)
  if (report.sides !== undefined)
    throw new Error(`${file} is a comparison, whose histories are not saved: run all of its seeds on one machine`)
  return { file, report }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Throws an error if the results are of different studies, or share a seed. */
export function joinResults(saved: readonly SavedResults[]): StudyReport {
  const [given] = saved as [SavedResults]
  for (const other of saved) rejectOtherStudy(given, other)
  const seedRanges = mergeRanges(saved.flatMap(({ report }) => report.seedRanges))
  const seeds = seedRanges.reduce((sum, [first, last]) => sum + last - first + 1, 0)
  const runCount = seeds * given.report.variants.length
  if (runCount > runsMax.study)
    throw new Error(`a study can have at most ${runsMax.study} runs, not ${runCount}: join fewer files`)
  const sorted = saved.toSorted((a, b) => a.report.firstSeed - b.report.firstSeed)
  const [{ report: first }] = sorted as [SavedResults]
  const variants = first.variants.map((_, index) => joinVariant(sorted, index))
  const { checksum: _, ...head } = first
  const isComplete = variants.every(variant => variant.seeds.length === seeds)
  return withChecksum({ ...head, seeds, seedRanges, isComplete, variants, warnings: describeWarnings(variants) })
}

function rejectOtherStudy(a: SavedResults, b: SavedResults): void {
  const both = `${a.file} and ${b.file}`
  if (a.report.version !== b.report.version)
    throw new Error(
      `${both} are from kabuki ${a.report.version} and ${b.report.version}: use one version for all seeds`
    )
  if (a.report.studyId !== b.report.studyId)
    throw new Error(`${both} are results of different studies: run the same files, unchanged, on every machine`)
  if (a.report.host !== b.report.host)
    throw new Error(`only one of ${both} ran on threads: give --threads on every machine, or on none`)
}

function mergeRanges(ranges: StudyReport['seedRanges']): StudyReport['seedRanges'] {
  const merged: [number, number][] = []
  for (const [first, last] of ranges.toSorted(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous === undefined || first > previous[1] + 1) merged.push([first, last])
    else previous[1] = Math.max(previous[1], last)
  }
  return merged
}

function joinVariant(saved: readonly SavedResults[], index: number): VariantReport {
  const parts = saved.map(({ file, report }) => ({ file, variant: report.variants[index] as VariantReport }))
  const files = new Map<number, string>()
  for (const { file, variant } of parts)
    for (const seed of variant.seeds) {
      if (files.has(seed))
        throw new Error(`${files.get(seed)} and ${file} both have the seed ${seed}: give each machine its own --seed`)
      files.set(seed, file)
    }
  const variants = parts.map(({ variant }) => variant)
  const [{ number, vary, firstSeed, measures, series }] = variants as [VariantReport]
  const seriesNames = Object.keys(series)
  const keptRunCount = recordedRunsMax(saved[0]?.report.variants.length ?? 1, seriesNames.length)
  const runs = variants
    .flatMap(restoreRuns)
    .sort((a, b) => a.seed - b.seed)
    .map((run, position) => (position < keptRunCount ? run : withoutSeries(run)))
  const commands = new Map(variants.flatMap(commandsOf))
  const units = Object.entries(measures).map(([name, { unit }]) => ({ name, unit }))
  return reportVariant({ number, vary, firstSeed, measures: units, seriesNames }, runs, seed => commands.get(seed))
}

/** An extreme or a first failure of the joined runs is also one in its own file. */
function commandsOf({ measures, failures }: VariantReport): [number, string | undefined][] {
  const extremes = Object.values(measures).flatMap(({ lowest, highest }) => [lowest ?? [], highest ?? []].flat())
  return [...extremes, ...failures].map(({ seed, command }) => [seed, command])
}

/** Where a report only counts, as with timeouts and warnings, the first possible runs take the whole count. */
function restoreRuns(variant: VariantReport): RunSummary[] {
  const runs = variant.seeds.map((seed, index): RestoredRun => {
    const lists = { measures: [], series: [], marks: [], failures: [], warnings: [], probes: [] }
    return { seed, result: variant.results[index] ?? 'error', isRejected: false, ...lists }
  })
  const bySeed = new Map(runs.map(run => [run.seed, run]))
  for (const [name, { unit, values, timedOut }] of Object.entries(variant.measures)) {
    let timeoutsLeft = timedOut
    for (const [index, run] of runs.entries()) {
      const value = values[index] ?? null
      const hasTimedOut = value === null && run.result !== 'error' && timeoutsLeft-- > 0
      run.measures.push({ name, unit, value, outcome: outcomeOf(value, hasTimedOut) })
    }
  }
  for (const [name, { unit, runs: recorded }] of Object.entries(variant.series))
    for (const { seed, ...points } of recorded) bySeed.get(seed)?.series.push({ name, unit, ...points })
  for (const { path, name, isFault, runs: marked } of variant.marks)
    for (const { seed, ...times } of marked) bySeed.get(seed)?.marks.push({ path, name, isFault, ...times })
  for (const { name, detail, seeds } of variant.failures)
    for (const seed of seeds) bySeed.get(seed)?.failures.push({ name, detail })
  for (const { text, count, seed } of variant.warnings)
    for (let added = 0; added < count; added++) bySeed.get(seed)?.warnings.push(text)
  return runs
}

function outcomeOf(value: number | null, hasTimedOut: boolean): MeasureResult['outcome'] {
  if (value !== null) return 'measured'
  return hasTimedOut ? 'failed' : 'skipped'
}
