// Runs the standard scenarios. Each starts in an empty cluster, so that none inherits the back-offs or the data of another.

import { availableParallelism, freemem } from 'node:os'
import * as path from 'node:path'
import { type Experiment, type ExperimentReport, readExperiment, rejectedReport } from '../../../lib/chaos/experiment/index.js'
import { runOnThreads, runTaskOnThreads } from '../../../lib/chaos/runner/index.js'
import {
  clusterFor,
  mayBeOverloaded,
  type ScenarioResult,
  type ScenarioSettings,
  type SurveyResult,
  scenarioResultOf,
  scenarios,
  surveyApplication
} from '../../../lib/chaos/scenarios/index.js'
import type { ApiObject } from '../../../lib/kubernetes/object/index.js'
import { describeError } from '../../output.js'
import type { ClusterPool } from './cluster-pool.js'
import { controlsOf } from './target-cluster.js'

/** This many scenarios take long. The others fit in after them. */
const standInJobsMax = 5
const clusterBytes = 500 << 20

/** Stand-ins mostly wait, so memory is their limit. Real programs also need a core for each cluster. */
export function defaultJobs({ runtime }: ScenarioSettings): number {
  const freeBytes = Math.min(freemem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  const jobs =
    runtime === 'runc'
      ? Math.min(availableParallelism(), freeBytes / (4 * clusterBytes))
      : Math.min(standInJobsMax, freeBytes / clusterBytes)
  return Math.max(1, Math.floor(jobs))
}

export function survey(manifests: readonly ApiObject[], settings: ScenarioSettings, { pool, signal }: RunContext): Promise<SurveyResult> {
  const text = JSON.stringify({ cluster: clusterFor(manifests, settings), steps: [{ wait: '1s' }] })
  return pool.use(readExperiment('options', text, String), target =>
    runTaskOnThreads(host => surveyApplication(host, manifests, settings), controlsOf(target, signal))
  )
}

interface RunContext {
  readonly pool: ClusterPool
  readonly jobs: number
  readonly seed: number
  readonly signal: AbortSignal
  onProgress(text: string): void
}

/** Returns the results in the order of `experiments`. After an interruption, those that had not begun are missing. */
export async function runScenarioExperiments(experiments: ReadonlyMap<string, Experiment>, context: RunContext): Promise<ScenarioResult[]> {
  const { pool, jobs, seed, signal } = context
  const reports = new Map<Experiment, ExperimentReport>()
  const run = (experiment: Experiment): Promise<ExperimentReport> => {
    const onProgress = (text: string): void =>
      context.onProgress(`${reports.size} of ${experiments.size} done; ${nameOf(experiment)}: ${text}`)
    return pool
      .use(experiment, target => runOnThreads(experiment, { ...controlsOf(target, signal), seed, onProgress }))
      .catch(error => rejectedReport({ file: experiment.file, host: 'threads', seed }, describeError(error)))
  }
  const waiting = scenarios
    .toSorted((a, b) => Number(a.isShort === true) - Number(b.isShort === true))
    .flatMap(({ name }) => experiments.get(name) ?? [])
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined && !signal.aborted; next = waiting.shift()) reports.set(next, await run(next))
  }
  context.onProgress('starting the clusters')
  await pool.fill(waiting.slice(0, jobs))
  await Promise.all(Array.from({ length: jobs }, work))
  for (const [experiment] of [...reports].filter(([, report]) => mayBeOverloaded(report))) {
    reports.delete(experiment)
    if (!signal.aborted) reports.set(experiment, asRepetition(await run(experiment)))
  }
  return [...experiments].flatMap(([name, experiment]) =>
    [reports.get(experiment) ?? []].flat().map(report => scenarioResultOf(name, report))
  )
}

const nameOf = ({ file }: { readonly file: string }): string => path.basename(file, '.yaml')

const asRepetition = (report: ExperimentReport): ExperimentReport =>
  mayBeOverloaded(report)
    ? {
        ...report,
        result: 'error',
        errors: ['calls timed out twice while this machine was too busy: run it again when the machine is idle']
      }
    : { ...report, warnings: [...report.warnings, `${nameOf(report)}: this ran twice, because of timeouts while the machine was too busy`] }
