// The types of an exploration's options, progress events and result.

import type { CheckOptions, KubernetesObject, RunningCluster, RunOptions, StartOptions } from '../../index.js'
import type { ExplorationResult, Finding, Reference } from '../analysis/index.js'
import type { ReferenceCache } from './reference-cache.js'

export type WorkloadStep =
  | { readonly name: string; readonly objects: readonly KubernetesObject[] }
  /** `run` is retried after a transient API error, for example while a webhook is down. */
  | { readonly name: string; run(cluster: RunningCluster): unknown }

/** The path of a manifest file or folder, or a single step. */
export type ExploreStep =
  | string
  | { readonly name: string; readonly apply: string | KubernetesObject | readonly KubernetesObject[] }
  | { readonly name: string; run(cluster: RunningCluster): unknown }

/** See docs/reference/explore.md for details on each option. */
export interface ExploreOptions
  extends Pick<
      RunOptions,
      'crds' | 'rbac' | 'webhooks' | 'namespace' | 'env' | 'isolate' | 'inCluster' | 'clock' | 'deployment' | 'values'
    >,
    Pick<CheckOptions, 'always' | 'eventually'> {
  /** The command that starts the operator, in the form that `cluster.run` takes. */
  readonly command: readonly string[]
  /**
   * The command that starts the operator's old version. It adds plans in which `command` takes over from that version.
   */
  readonly upgradeFrom?: readonly string[]
  readonly steps: ExploreStep | readonly ExploreStep[]
  /** Creates whatever must exist before the operator starts. It is called once for each cluster. */
  setup?(cluster: RunningCluster): unknown
  readonly cluster?: StartOptions
  /** Patterns for differences to ignore. */
  readonly ignore?: readonly string[]
  /** The path of a file with the ids of accepted findings. */
  readonly accept?: string
  /** The folder for each finding's log and trace, and for coverage data. By default, none are written. */
  readonly out?: string
  /**
   * A folder that caches the reference (the runs without faults) for later explorations. It then contains Secret
   * values. By default, nothing is cached.
   */
  readonly cache?: string
  /** The ids of the plans to run, where `*` matches anything. Default: all plans. */
  readonly plans?: readonly string[]
  /**
   * Sets, changes and removes the fields of the custom objects, as their schemas allow, instead of injecting faults.
   */
  readonly fields?: boolean
  /** Adds steps that expand the volumes of the custom objects, and scale them up and down. */
  readonly resize?: boolean
  readonly forMs?: number
  readonly patienceMs?: number
  /** How much idle time a `rest` plan lets pass, for an operator that follows the cluster's clock. Default: a day. */
  readonly restMs?: number
  readonly jobs?: number
  /** Stops the exploration early. The report contains what was found so far. */
  readonly signal?: AbortSignal
}

/** The user's options, after the files that they name have been read. */
export interface SearchOptions
  extends Omit<ExploreOptions, keyof RunOptions | 'steps' | 'cache' | 'accept' | 'out' | 'resize'> {
  readonly steps: readonly WorkloadStep[]
  readonly program?: RunOptions
  /** Secrets that are not in the cluster, but whose values must be redacted too. */
  readonly secrets?: readonly KubernetesObject[]
  /** Whether each cluster runs in a single thread. */
  readonly usesMainThread?: boolean
  /** The ids of the accepted findings. */
  readonly accepted?: readonly string[]
  /** Learns and lists the plans, but runs none of them. */
  readonly isListOnly?: boolean
  readonly cache?: ReferenceCache | undefined
  onProgress?(progress: ExploreProgress): void
}

export type ExploreProgress =
  /** `why` is set when learning starts over. */
  | { readonly type: 'learning'; readonly runs: number; readonly why?: string }
  | { readonly type: 'notice'; readonly text: string }
  | { readonly type: 'planned'; readonly plans: number }
  | {
      readonly type: 'played'
      readonly done: number
      readonly plans: number
      readonly alarms: number
      readonly confirming: number
      /** The estimated time for all remaining work, even if the time limit comes first. */
      readonly leftMs: number
      /** The time remaining until the time limit. */
      readonly limitMs: number
    }
  | { readonly type: 'found'; readonly finding: Finding }

export type Exploration = ExplorationResult & { readonly reference: Reference | undefined }
