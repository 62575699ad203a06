// Runs scenarios on threads. Each starts in an empty cluster, so that none inherits the back-offs or the data of
// another.

import { type JudgedReport, judgeExperiment, rejectedReport, resolvePrivateText } from '../experiment/index.js'
import { type ScenarioSettings, type SurveyResult, surveyApplication } from '../scenarios/index.js'
import { ClusterPool, type PoolOptions } from './cluster-pool.js'
import { type ClusterControls, controlsOf, runTask, withHost } from './host.js'
import { defaultJobLimit, type JobLimit, runJobs } from './job-limit.js'
import { observeRun, runAndJudge } from './run-observer.js'
import {
  emptyExperimentOf,
  experimentOf,
  type RunListener,
  type ScenarioHost,
  type ScenarioTask,
  type SurveyTask
} from './scenario-host.js'
import type { TargetCluster } from './target-cluster.js'

type OutputOption = Pick<ClusterControls, 'showsContainerOutput'>

export class ThreadsHost implements ScenarioHost {
  readonly #pool: ClusterPool
  readonly #signal: AbortSignal
  readonly #jobs: JobLimit
  readonly #output: OutputOption

  constructor(
    options: PoolOptions & OutputOption & { readonly settings: ScenarioSettings; readonly jobs: number | undefined }
  ) {
    this.#pool = new ClusterPool(options)
    this.#signal = options.signal
    this.#output = { showsContainerOutput: options.showsContainerOutput }
    this.#jobs =
      options.jobs === undefined ? defaultJobLimit(options.settings) : { min: options.jobs, max: options.jobs }
  }

  survey({ setup, folder, hasFallback }: SurveyTask): ReturnType<ScenarioHost['survey']> {
    const [pool, signal] = [this.#pool, this.#signal]
    const failure = (error: string): SurveyResult => ({ causes: [], warnings: [], error })
    return pool.use(emptyExperimentOf(setup), target =>
      observeRun(target, this.#output, async ({ findDisturbance, save }) => {
        const surveyed = withHost(controlsOf(target, signal), host => runTask(surveyApplication(host, setup), signal))
        const marked = (await surveyed.catch((error: Error) => failure(error.message))) ?? failure('interrupted')
        const plain = resolvePrivateText(this.#output, marked)
        const disturbance = await findDisturbance()
        if (signal.aborted || plain.application !== undefined) return plain
        const doubt = `the application did not start while ${disturbance}: run it again`
        const result = disturbance === undefined ? plain : failure([plain.error ?? [], doubt].flat().join('\n'))
        if (
          folder === undefined ||
          (hasFallback === true && result.failures?.some(({ blame }) => blame === 'stand-in'))
        )
          return result
        pool.offerToKeep(target)
        return { ...result, files: folder, warnings: [...result.warnings, ...(await save(folder))] }
      })
    )
  }

  async run(tasks: readonly ScenarioTask[], listener: RunListener): ReturnType<ScenarioHost['run']> {
    const [pool, signal] = [this.#pool, this.#signal]
    const reports = new Map<ScenarioTask, JudgedReport>()
    const run = async (task: ScenarioTask, mayRepeat: boolean): Promise<void> => {
      const [{ name, file, seed, folder }, experiment] = [task, experimentOf(task)]
      const onProgress = (text: string): void =>
        listener.onProgress(`${reports.size} of ${tasks.length} done; ${name}: ${text}`)
      const use = async (target: TargetCluster): Promise<void> => {
        const report = await runAndJudge(experiment, target, {
          ...controlsOf(target, signal),
          ...this.#output,
          ...task,
          onProgress
        })
        const repetition = mayRepeat
          ? []
          : [`${name}: this ran twice, because kabuki or this machine disturbed the first run`]
        reports.set(task, { ...report, warnings: [...report.warnings, ...repetition] })
        listener.onReport(report)
        const haveAllPassed = [...reports.values()].filter(({ result }) => result === 'passed').length === tasks.length
        if (
          folder !== undefined &&
          (haveAllPassed || (report.result !== 'passed' && !(mayRepeat && report.isDisturbed)))
        )
          pool.offerToKeep(target)
      }
      await pool.use(experiment, use).catch((error: Error) => {
        reports.set(task, judgeExperiment(rejectedReport({ file, host: 'threads', seed }, error.message), task))
      })
    }
    // A cluster whose clock skips minutes takes all cores for seconds, which would disturb the others.
    const alone = tasks.filter(task => experimentOf(task).steps.some(({ verb }) => verb === 'clock'))
    const waiting = tasks.filter(task => !alone.includes(task))
    listener.onProgress('starting the clusters')
    await pool.fill(waiting.slice(0, this.#jobs.min).map(experimentOf))
    await runJobs(
      waiting.map(task => async () => (signal.aborted ? undefined : run(task, true))),
      this.#jobs
    )
    for (const task of alone) if (!signal.aborted) await run(task, true)
    // The other scenarios may have caused the load, so these run again alone.
    for (const [task, { isDisturbed }] of [...reports])
      if (isDisturbed && !signal.aborted && reports.delete(task)) await run(task, false)
    return reports
  }

  stop(): Promise<void> {
    return this.#pool.stop()
  }
}
