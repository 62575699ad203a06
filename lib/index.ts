// The entry point of the package. It exports `startCluster` with its client and checks, `explore` and `study`.

import type { ExploreOptions, ExploreReport } from './testing/explore/runner/index.js'

export type { Fault, FaultList, FaultRecord, Injected } from './faults/index.js'
export type { Plugin as SchedulerPlugin } from './kubernetes/scheduler/index.js'
export type { ExploreOptions, ExploreReport, ExploreStep } from './testing/explore/runner/index.js'
export {
  ApiError,
  type CheckOptions,
  Client,
  type ExecAnswer,
  type HistoryEntry,
  type HistoryOptions,
  type KubernetesObject,
  type ListOptions,
  type Moment,
  type NodeOptions,
  type ObjectReference,
  type Program,
  type Promised,
  type ResetOptions,
  type RuleHandle,
  type RunningCluster,
  type RunOptions,
  type SettledOptions,
  type StartOptions,
  type StudyOptions,
  type StudyProgress,
  startCluster,
  study,
  type Verdict,
  type Violation,
  type WatchEvent,
  type WatchOptions,
  type WhyAnswer
} from './testing/index.js'
export type { StudyReport } from './tools/study/report/index.js'

/**
 * Injects faults to find bugs in an operator, like `kabuki explore`. Check the result with
 * `assert.ok(report.ok, report.text)`.
 */
export const explore = async (options: ExploreOptions): Promise<ExploreReport> =>
  (await import('./testing/explore/runner/index.js')).explore(options)
