// What the standard scenarios need from the place where they run: clusters on threads, or the simulator.

import type { ClusterExport } from '../../exports/index.js'
import type { Manifest } from '../../manifests/index.js'
import { type Experiment, type JudgedReport, type JudgeOptions, readExperiment } from '../experiment/index.js'
import { clusterFields, type Setup, type SurveyResult } from '../scenarios/index.js'

/** One run of a scenario, as plain data. */
export interface ScenarioTask extends JudgeOptions {
  readonly name: string
  readonly file: string
  readonly text: string
  readonly seed: number
  readonly manifests: readonly Manifest[]
  /** The export that its text refers to. */
  readonly export?: ClusterExport
  /**
   * Where a run that does not pass leaves its debug files. A trial of patches has none, and its cluster is never kept.
   */
  readonly folder: string | undefined
  /** The folder for the workload's history, whatever the result. */
  readonly history?: string | undefined
}

export interface SurveyTask {
  readonly setup: Setup
  readonly folder: string | undefined
  /**
   * True if something else will be tried when a stand-in cannot start its pod, so that this cluster is of no use then.
   */
  readonly hasFallback?: boolean
}

export interface RunListener {
  onProgress(text: string): void
  onReport(report: JudgedReport): void
}

export interface ScenarioHost {
  survey(task: SurveyTask): Promise<SurveyResult & { readonly files?: string }>
  /** Starts the tasks in their order. After an interruption, some reports are missing. */
  run(tasks: readonly ScenarioTask[], listener: RunListener): Promise<ReadonlyMap<ScenarioTask, JudgedReport>>
  stop(): Promise<void>
}

export const experimentOf = ({ file, text, manifests, export: cluster }: ScenarioTask): Experiment =>
  readExperiment(file, text, () => manifests, undefined, undefined, cluster && (() => cluster))

/** Returns an experiment that only describes the cluster. */
export const emptyExperimentOf = ({ plan, settings }: Setup): Experiment =>
  readExperiment('options', JSON.stringify({ ...clusterFields(plan, settings), steps: [{ wait: '1s' }] }), String)
