// Runs a study on threads, each run in a new cluster. Such a run cannot be repeated, so its trace is kept
// for as long as the run is an extreme, or the first with a kind of failure or of change.

import { mkdtempSync, rmdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { ignoreFolder, makeStateFolder } from '../../../lib/runtime/platform/index.js'
import type { StartOptions } from '../../../lib/testing/index.js'
import { type ExperimentCheck, experimentName, rejectHostAccess } from '../../../lib/tools/chaos/experiment/index.js'
import { controlsOf, runAndJudge, type TargetCluster } from '../../../lib/tools/chaos/runner/index.js'
import {
  describeActivity,
  type RunProgress,
  type RunSummary,
  rejectIgnoredOptions,
  type Study,
  StudyResults,
  summarizeCrash,
  summarizeRun,
  type Variant
} from '../../../lib/tools/study/index.js'
import { describeError } from '../../output.js'
import { startExperimentCluster, validateCluster } from '../chaos/experiment-cluster.js'
import { downloadTrace } from '../trace.js'
import { findOverridingFlag } from '../up/start-cluster-options.js'
import type { StudyHost } from './study-host.js'

interface ThreadsOptions {
  readonly out?: string
  readonly allowHostAccess?: boolean
}

interface Crashes {
  readonly count: number
  readonly latest: string
}

export async function createThreadsHost(
  study: Study,
  options: ThreadsOptions,
  signal: AbortSignal
): Promise<StudyHost> {
  for (const { experiment } of study.variants) {
    if (options.allowHostAccess !== true)
      rejectHostAccess(experiment, 'if you trust the file, pass --allow-host-access')
    await validateCluster(experiment)
  }
  rejectIgnoredOptions(study, (name, { cluster }) => {
    const flag = findOverridingFlag(name, (cluster as StartOptions).flags ?? [])
    return flag && `${flag} in \`flags\` overrides it: remove that flag`
  })
  const name = experimentName(study.variants[0].source.file).replace(/^\.*$/, 'study')
  return new ThreadsHost(study, createTraceFolder(options.out ?? path.join('.kabuki', 'study'), name), signal)
}

/** Each start of a study gets a new folder, so that it never replaces the traces of another. */
function createTraceFolder(parent: string, name: string): string {
  makeStateFolder(parent)
  return mkdtempSync(path.join(parent, `${name}-`))
}

class ThreadsHost implements StudyHost {
  /** Two clusters at once would slow each other down, and so change what is measured. */
  readonly jobs = 1
  readonly writeErrors: string[] = []
  readonly #folder: string
  readonly #signal: AbortSignal
  readonly #results: StudyResults
  /** The seeds that have a trace, by the number of their variant. */
  readonly #saved = new Map<number, Set<number>>()

  constructor(study: Study, folder: string, signal: AbortSignal) {
    this.#folder = folder
    this.#signal = signal
    this.#results = new StudyResults(study)
  }

  async run(variant: Variant, seed: number, listener: (progress: RunProgress) => void): Promise<RunSummary> {
    const { experiment } = variant
    const signal = AbortSignal.any([this.#signal]) // The cluster's listeners are then collected with it.
    const target = await startExperimentCluster(experiment, { seed, signal })
    try {
      const directory = path.dirname(experiment.file)
      const onProgress = (activity: string, checks: readonly ExperimentCheck[]): void =>
        listener({ activity: describeActivity(activity, checks) })
      const options = { ...controlsOf(target, this.#signal), directory, seed, onProgress }
      const report = await runAndJudge(experiment, target, {
        ...options,
        acceptedIds: [],
        replay: '',
        folder: undefined
      })
      const crashes = (await target.call({ method: 'crashes', params: {} })) as Crashes
      const summary =
        crashes.count > 0
          ? summarizeCrash(seed, `a component of kabuki crashed (${crashes.latest})`)
          : summarizeRun(report)
      if (!this.#signal.aborted) await this.#updateTraces(variant, summary, target)
      return summary
    } finally {
      await target.stop()
    }
  }

  commandOf({ number }: Variant, seed: number): string | undefined {
    if (this.#saved.get(number)?.has(seed) !== true) return undefined
    return `kabuki playground ${quoteShellArg(this.#fileOf(number, seed))}`
  }

  async stop(): Promise<void> {
    try {
      rmdirSync(this.#folder)
    } catch {
      // The folder has traces, and so stays.
    }
  }

  #fileOf(variant: number, seed: number): string {
    return path.join(this.#folder, `variant-${variant}-seed-${seed}.trace.gz`)
  }

  async #updateTraces(variant: Variant, run: RunSummary, target: TargetCluster): Promise<void> {
    this.#results.add(variant, run)
    const notable = this.#results.notableSeeds(variant)
    const saved = this.#saved.getOrInsertComputed(variant.number, () => new Set())
    for (const seed of saved)
      if (!notable.has(seed) && saved.delete(seed)) rmSync(this.#fileOf(variant.number, seed), { force: true })
    if (!notable.has(run.seed)) return
    try {
      const { page } = (await target.call({ method: 'page', params: {} })) as { page: string }
      ignoreFolder(this.#folder)
      await downloadTrace(page, this.#fileOf(variant.number, run.seed), 0)
      saved.add(run.seed)
    } catch (error) {
      this.writeErrors.push(
        `the trace of seed ${run.seed} of variant ${variant.number} was not saved: ${describeError(error)}`
      )
    }
  }
}
