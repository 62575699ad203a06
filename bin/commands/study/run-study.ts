// Runs an experiment for each variant and each seed, or joins the saved results of such runs. The command and `study()`
// both call this.

import * as path from 'node:path'
import { writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { ExperimentError } from '../../../lib/tools/chaos/experiment/index.js'
import { readStudyFile } from '../../../lib/tools/chaos/runner/index.js'
import {
  firstSeedOf,
  joinSides,
  plottedSeries,
  type RunSummary,
  runsMax,
  type Study,
  StudyResults,
  summarizeCrash,
  type Variant,
  withFirstSeed
} from '../../../lib/tools/study/index.js'
import type { StudyReport } from '../../../lib/tools/study/report/index.js'
import { flagOfOption } from '../../arguments.js'
import { describeError } from '../../output.js'
import { readVersion } from '../../version.js'
import { createReader } from '../chaos/common-options.js'
import { areSavedResults, joinFiles } from './saved-results.js'
import type { StudyHost } from './study-host.js'
import { type ProgressListener, ProgressTracker } from './study-progress.js'
import type { OutputOptions } from './write-results.js'

export interface StudyOptions extends OutputOptions {
  readonly without?: readonly string[]
  readonly seeds?: number
  readonly seed?: number
  readonly jobs?: number
  readonly threads?: boolean
  readonly allowHostAccess?: boolean
  readonly out?: string
}

interface Run {
  readonly variant: Variant
  readonly seed: number
}

interface Outcome {
  readonly report: StudyReport
  readonly writeErrors: readonly string[]
}

/** With fewer seeds than a comparison gets on threads, no difference can be told from luck. */
const seedsDefault = { simulator: { study: 100, comparison: 20 }, threads: { study: 5, comparison: 12 } }
const noSeriesMessage = 'this study has no `series`: add one, or use -o csv'
const runOptions = ['without', 'seeds', 'seed', 'jobs', 'threads', 'allowHostAccess', 'out'] as const

interface Controls {
  readonly signal: AbortSignal
  readonly onProgress: ProgressListener
}

export async function runOrJoin(files: readonly string[], options: StudyOptions, controls: Controls): Promise<Outcome> {
  if (options.html !== undefined && files.some(file => path.resolve(file) === path.resolve(options.html as string)))
    throw new Error(`${options.html} is the study itself: choose another file`)
  if (!areSavedResults(files)) return runStudy(files, options, controls)
  const option = runOptions.find(name => options[name] !== undefined)
  if (option !== undefined) throw new Error(`saved results are only joined: remove ${flagOfOption(option)}`)
  const report = joinFiles(files)
  if (options.output === 'series-csv' && plottedSeries(report).length === 0) throw new Error(noSeriesMessage)
  return { report, writeErrors: [] }
}

function readFiles([file = '', other, third]: readonly string[], { without = [], seed }: StudyOptions): Study {
  if (third !== undefined) throw new Error('a study compares only two sides: give at most two experiments')
  if (other !== undefined && without.length > 0)
    throw new Error('a study compares only two sides: remove either the second file or --without')
  const first = readStudyFile(file, createReader({}))
  const second = other === undefined ? first : readStudyFile(other, createReader({}))
  const joined = other === undefined && without.length === 0 ? first : joinSides(first, second, without)
  return seed === undefined ? joined : withFirstSeed(joined, seed)
}

function countSeeds({ variants }: Study, options: StudyOptions): number {
  const kind = variants[0].side === undefined ? 'study' : 'comparison'
  const { seeds = seedsDefault[options.threads === true ? 'threads' : 'simulator'][kind] } = options
  const runCount = seeds * variants.length
  if (runCount > runsMax[kind])
    throw new Error(`a ${kind} can have at most ${runsMax[kind]} runs, not ${runCount}: lower --seeds`)
  if (variants.some(variant => firstSeedOf(variant) + seeds > 2 ** 32))
    throw new Error(`the last seed must be below ${2 ** 32}: lower --seed`)
  return seeds
}

async function runStudy(files: readonly string[], options: StudyOptions, controls: Controls): Promise<Outcome> {
  const { signal, onProgress } = controls
  const parsed = readFiles(files, options)
  const hostName = options.threads === true ? 'threads' : 'simulator'
  const seeds = countSeeds(parsed, options)
  if (options.output === 'series-csv' && parsed.variants.every(({ experiment }) => experiment.series.length === 0))
    throw new Error(noSeriesMessage)
  const runCount = seeds * parsed.variants.length
  // This fails early if the page cannot be written, and leaves no stale one behind.
  if (options.html !== undefined) writePrivateOutput(options.html, '')
  const host =
    hostName === 'threads'
      ? await (await import('./threads-host.js')).createThreadsHost(parsed, options, signal)
      : await (await import('./simulator-host.js')).createSimulatorHost(parsed, runCount, options.jobs)
  signal.addEventListener('abort', () => void host.stop())
  const results = new StudyResults(parsed)
  const progress = new ProgressTracker(runCount, onProgress)
  const add = (variant: Variant, summary: RunSummary): void => results.add(variant, summary)
  try {
    await runFirstSeed({ host, signal, progress }, parsed, add)
    await runAll({ host, signal, progress }, runsOf(parsed, 1, seeds), add)
  } finally {
    progress.stop()
    if (!signal.aborted) await host.stop()
  }
  const head = { host: hostName, seeds, version: readVersion() } as const
  return {
    report: results.report(head, (variant, seed) => host.commandOf(variant, seed)),
    writeErrors: host.writeErrors
  }
}

/** Each seed runs in every variant before the next one does, so that an interrupted study can still be compared. */
function* runsOf({ variants }: Study, fromIndex: number, toIndex: number): Generator<Run> {
  for (let index = fromIndex; index < toIndex; index++)
    for (const variant of variants) yield { variant, seed: firstSeedOf(variant) + index }
}

interface Runner {
  readonly host: StudyHost
  readonly signal: AbortSignal
  readonly progress: ProgressTracker
}

type AddRun = (variant: Variant, summary: RunSummary) => void

/** If no variant can reach its first step, the file has a mistake, such as a target that does not exist. */
async function runFirstSeed(runner: Runner, parsed: Study, add: AddRun): Promise<void> {
  const errors = new Map<number, string>()
  await runAll(runner, runsOf(parsed, 0, 1), (variant, summary) => {
    add(variant, summary)
    if (summary.isRejected) errors.set(variant.number, summary.failures.map(({ detail }) => detail).join('\n'))
  })
  if (errors.size < parsed.variants.length) return
  throw new ExperimentError(parsed.variants.length > 1 ? `${errors.get(1)}\nThis is variant 1` : errors.get(1))
}

async function runAll({ host, signal, progress }: Runner, runs: Iterator<Run>, add: AddRun): Promise<void> {
  const work = async (): Promise<void> => {
    for (let next = runs.next(); next.done !== true && !signal.aborted; next = runs.next()) {
      const { variant, seed } = next.value
      const running = progress.track(onProgress => host.run(variant, seed, onProgress))
      const summary = await running.catch(error => summarizeCrash(seed, describeError(error)))
      if (!signal.aborted) add(variant, summary)
    }
  }
  await Promise.all(Array.from({ length: host.jobs }, work))
}
