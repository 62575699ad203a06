// `kabuki study FILE` runs an experiment for each variant and each seed, and prints how its measures are distributed.
// With a second file or `--without`, it also prints how the two sides differ.
//
// A failed check is a result, so the exit code is 0 unless a run had no verdict, the file is invalid or an output
// could not be written, which give 2.

import * as path from 'node:path'
import { writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { ExperimentError } from '../../../lib/tools/chaos/experiment/index.js'
import { readStudyFile } from '../../../lib/tools/chaos/runner/index.js'
import {
  firstSeedOf,
  joinSides,
  type RunSummary,
  type Study,
  type StudyReport,
  StudyResults,
  summarizeCrash,
  type Variant,
  withFirstSeed
} from '../../../lib/tools/study/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError } from '../../output.js'
import { Progress } from '../../progress.js'
import { createReader } from '../chaos/common-options.js'
import type { StudyHost } from './study-host.js'
import { type OutputOptions, writeResults } from './write-results.js'

interface StudyFiles {
  readonly file: string
  readonly other: string | undefined
}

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
/** A comparison keeps the times of each run's changes. */
const runsMax = { study: 1_000_000, comparison: 10_000 }
const noVerdictCode = 2

export async function study(files: StudyFiles, options: StudyOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  try {
    const { report, writeErrors } = await runStudy(files, options, signal, progress).finally(() => progress.end())
    const errors = [...writeErrors, ...(await writeResults(report, options))]
    for (const error of errors) printError(error)
    const lacksVerdict = report.isComplete && report.variants.some(({ results }) => results.includes('error'))
    if (lacksVerdict || errors.length > 0) process.exitCode = noVerdictCode
  } catch (error) {
    for (const line of describeError(error).split('\n')) printError(line)
    process.exitCode = noVerdictCode
  }
  exitWhenWritten() // Interrupted connections may keep the process alive.
}

function readFiles({ file, other }: StudyFiles, { without = [], seed }: StudyOptions): Study {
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

async function runStudy(
  files: StudyFiles,
  options: StudyOptions,
  signal: AbortSignal,
  progress: Progress
): Promise<Outcome> {
  const parsed = readFiles(files, options)
  const hostName = options.threads === true ? 'threads' : 'simulator'
  const seeds = countSeeds(parsed, options)
  const runCount = seeds * parsed.variants.length
  if (options.html !== undefined) clearPage(options.html, parsed)
  const host =
    hostName === 'threads'
      ? await (await import('./threads-host.js')).createThreadsHost(parsed, options, signal)
      : await (await import('./simulator-host.js')).createSimulatorHost(parsed, runCount, options.jobs)
  signal.addEventListener('abort', () => void host.stop())
  const results = new StudyResults(parsed)
  const startedMs = performance.now()
  const add = (variant: Variant, summary: RunSummary): void => {
    results.add(variant, summary)
    const done = results.runCount
    const leftMs = ((performance.now() - startedMs) / done) * (runCount - done)
    progress.update(`${done} of ${runCount} runs, about ${formatDuration(Math.max(1_000, leftMs))} left`)
  }
  try {
    progress.update(`0 of ${runCount} runs`)
    await runFirstSeed(host, parsed, signal, add)
    await runAll(host, runsOf(parsed, 1, seeds), signal, add)
  } finally {
    if (!signal.aborted) await host.stop()
  }
  const report = results.report({ host: hostName, seeds }, (variant, seed) => host.commandOf(variant, seed))
  return { report, writeErrors: host.writeErrors }
}

/** Fails early if the page cannot be written, and leaves no stale one behind. */
function clearPage(page: string, { variants }: Study): void {
  if (variants.some(({ source }) => path.resolve(page) === path.resolve(source.file)))
    throw new Error(`${page} is the study itself: choose another file`)
  writePrivateOutput(page, '')
}

/** Each seed runs in every variant before the next one does, so that an interrupted study can still be compared. */
function* runsOf({ variants }: Study, fromIndex: number, toIndex: number): Generator<Run> {
  for (let index = fromIndex; index < toIndex; index++)
    for (const variant of variants) yield { variant, seed: firstSeedOf(variant) + index }
}

type AddRun = (variant: Variant, summary: RunSummary) => void

/** If no variant can reach its first step, the file has a mistake, such as a target that does not exist. */
async function runFirstSeed(host: StudyHost, parsed: Study, signal: AbortSignal, add: AddRun): Promise<void> {
  const errors = new Map<number, string>()
  await runAll(host, runsOf(parsed, 0, 1), signal, (variant, summary) => {
    add(variant, summary)
    if (summary.isRejected) errors.set(variant.number, summary.failures.map(({ detail }) => detail).join('\n'))
  })
  if (errors.size < parsed.variants.length) return
  throw new ExperimentError(parsed.variants.length > 1 ? `${errors.get(1)}\nThis is variant 1` : errors.get(1))
}

async function runAll(host: StudyHost, runs: Iterator<Run>, signal: AbortSignal, add: AddRun): Promise<void> {
  const work = async (): Promise<void> => {
    for (let next = runs.next(); next.done !== true && !signal.aborted; next = runs.next()) {
      const { variant, seed } = next.value
      const summary = await host.run(variant, seed).catch(error => summarizeCrash(seed, describeError(error)))
      if (!signal.aborted) add(variant, summary)
    }
  }
  await Promise.all(Array.from({ length: host.jobs }, work))
}
