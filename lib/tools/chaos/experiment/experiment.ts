// An experiment as validated plain data: a cluster, the steps to run, and what must hold
// (docs/reference/experiments.md).

import type { Fault } from '../../../faults/index.js'
import type { ClusterConfig, NewController } from '../../../kubernetes/topology/index.js'
import type { StoreOperation } from '../../../store/operations/index.js'
import type { ClusterExport } from '../../exports/index.js'
import type { Manifest as ParsedManifest } from '../../manifests/index.js'
import type { Probe, percentiles } from '../probe/index.js'
import type { ExperimentCondition, ObjectSelection } from './expected-condition.js'

export interface Experiment {
  readonly file: string
  readonly question: string
  readonly answer: string
  readonly seed: number | undefined
  /** If undefined, the experiment can run in any cluster, including a running one. */
  readonly cluster: ExperimentClusterConfig | undefined
  /** The export that `cluster.from` names. */
  readonly export?: ClusterExport | undefined
  /**
   * A note for the report. It is present if the experiment runs in an existing cluster although it specifies `cluster`
   * (see `reuse-dashboard-cluster.ts`).
   */
  readonly sharedClusterNote?: string
  /** If this is present, the experiment runs only in the simulator. */
  readonly simulator?: SimulatorModel | undefined
  /** If true, the report has a `timeline` for the HTML page and the history. */
  readonly recordsTimeline?: boolean
  /** If true, the report has the cluster's `history`, so that the run can be compared with others. */
  readonly recordsHistory?: boolean
  /** If true, the run is one of a study, and ends with its last step unless a check needs more time. */
  readonly isStudy?: boolean
  readonly manifests: readonly Manifest[]
  /** The user's own controllers, which start once the manifests are applied. */
  readonly controllers: readonly ExperimentController[]
  /** How long each workload of the manifests may take to become healthy. */
  readonly readyWithinMs: number
  /** What else must hold before the first step, such as that an operator has started its pods. */
  readonly ready: readonly ExperimentAssertion[]
  /** If true, the run names the causes of failed calls, and fails if the manifests could avoid one. */
  readonly diagnose: boolean
  /** If true, the run reports what each workload has lost after the last step, instead of awaiting its recovery. */
  readonly reportsLosses?: boolean
  /** If true, the checks have a verdict whatever the export lacks. */
  readonly ignoresGaps?: boolean
  readonly probes: readonly ProbeWithBounds[]
  readonly workload: DataWorkload | undefined
  readonly series: readonly Series[]
  readonly always: readonly ExperimentAssertion[]
  readonly steps: readonly ExperimentStep[]
  readonly eventually: readonly (ExperimentAssertion & { readonly withinMs: number })[]
  /** The line of the field at that path, or of the nearest enclosing field. */
  lineOf(path: string): number
}

export interface SimulatorModel {
  /** If this is undefined, containers listen at once, and nothing says that the real ones do. */
  readonly listenAfterMs: number | undefined
  readonly hasCloudDisks: boolean
  /** If true, a pod listens on every target port, even if it does not declare it. */
  readonly assumesPorts: boolean
}

/**
 * The cluster options in the file. They can also include the options of `cluster-options.ts` that only the CLI reads,
 * such as `crds`.
 */
export interface ExperimentClusterConfig extends Partial<ClusterConfig> {
  readonly seed?: number
  readonly from?: string | readonly string[]
}

/** An element of the file: its path, such as `steps[2].together[0]`, and its name in the report. */
export interface ExperimentElement {
  readonly path: string
  readonly name: string
}

export interface Manifest extends ParsedManifest {
  /** The field of the experiment that names it. */
  readonly path: string
}

export interface ExperimentController {
  /** The field of the experiment that names its file. */
  readonly path: string
  readonly definition: NewController
}

export interface ExperimentAssertion extends ExperimentElement {
  readonly condition: ExperimentCondition
}

export interface Bounds {
  readonly atLeast: number | undefined
  readonly atMost: number | undefined
}

export interface ProbeWithBounds extends ExperimentElement {
  readonly call: Probe | 'api/read' | 'api/write'
  readonly everyMs: number
  readonly timeoutMs: number
  readonly latencyMs: readonly { readonly percentile: keyof typeof percentiles; readonly bounds: Bounds }[]
  /** The bounds on the fraction of calls that succeed, from 0 to 1. */
  readonly answered: Bounds
  readonly longestOutageMs: Bounds
}

/** Clients that write and read during the run, and whose history is checked. */
export interface DataWorkload extends ExperimentElement {
  readonly image: string
  readonly check: 'set' | 'register'
  /** The anomalies that do not fail the check. If this is undefined, the check's default applies. */
  readonly tolerate: readonly string[] | undefined
  readonly longestOutageMs: Bounds
  /** The command that starts a long-lived client. Either this is empty, or `write` and `read` are. */
  readonly client: string
  /** The text of the files in the clients' working directory, by name. */
  readonly files: Readonly<Record<string, string>>
  readonly write: string
  readonly read: string
  /** A command that must succeed once before the first write, or an empty string. */
  readonly setup: string
  /** If undefined, there is a client on each node. */
  readonly clients: number | undefined
  readonly everyMs: number
  /** How often each node reads the whole set during the run. */
  readonly readEveryMs: number
  readonly timeoutMs: number
  /**
   * How long to retry the commands that must succeed: those before the first step, the search for a target, and the
   * final read.
   */
  readonly withinMs: number
  /** How long a value must stay missing from a set to count as lost. */
  readonly settleMs: number
  /** True if a read removes the values that it prints, as from a queue. */
  readonly consumes: boolean
  readonly namespace: string
  readonly labels: Readonly<Record<string, string>>
  readonly env: readonly object[]
}

/**
 * A command that prints a pod, or a selection of pods. That pod, or its node, replaces the placeholder at `index` in a
 * fault's targets.
 */
export interface TargetCommand {
  readonly path: string
  readonly index: number
  readonly hits: 'pod' | 'node'
  readonly command: string
  /**
   * If this is present, there is no command. It selects pods or a Service, and `index` counts their running pods by
   * name.
   */
  readonly selection?: ObjectSelection & { readonly index: number }
}

/** What a `count` step counts. Writes, failed calls and leaders are counted from the start of its measure. */
export type Counted =
  | { readonly type: 'objects'; readonly condition: ExperimentCondition }
  | { readonly type: 'writes'; readonly selection: ObjectSelection }
  | { readonly type: 'failedCalls' | 'longestOutage'; readonly probe: string }
  | { readonly type: 'leaderChanges'; readonly role: string }
  | { readonly type: 'flood'; readonly id: string; readonly of: (typeof floodCounts)[number] }

export const floodCounts = ['sent', 'succeeded', 'rejected', 'timedOut', 'failed', 'retries'] as const

/** What is recorded once a second. */
export type Series = ExperimentElement & ({ readonly condition: ExperimentCondition } | MetricQuery)

export interface MetricQuery {
  readonly metric: string
  /** The role or the address of the components to read. If it is empty, all are read. */
  readonly parts: string
  /** For each label, the patterns of which its value must match one. */
  readonly labels: readonly (readonly [name: string, patterns: readonly string[]])[]
  /** Without this, a histogram gives its mean. */
  readonly quantile: number | undefined
}

export const recordsMetrics = ({ series }: Experiment): boolean => series.some(each => 'metric' in each)

export interface Measure {
  readonly name: string
  /**
   * The name of the step at whose start the measure begins. The default is the last fault or `store` step,
   * and for a group its own start.
   */
  readonly since: string | undefined
}

export type StepAction =
  | {
      readonly verb: 'fault'
      readonly fault: Fault
      readonly targetCommands: readonly TargetCommand[]
      /** If true, the checks have a verdict whatever the fault misses. */
      readonly ignoresMisses?: boolean
    }
  | {
      readonly verb: 'awaitWrites' | 'awaitCalls' | 'awaitFailedCalls'
      readonly count: number
      readonly withinMs: number
    }
  | { readonly verb: 'awaitFailover'; readonly withinMs: number }
  /** The default limit depends on the number of nodes. */
  | { readonly verb: 'awaitSettling'; readonly withinMs: number | undefined }
  /** The seed chooses how much of `jitterMs` is added. */
  | { readonly verb: 'sleep'; readonly forMs: number; readonly jitterMs: number }
  | { readonly verb: 'wait'; readonly condition: ExperimentCondition; readonly withinMs: number }
  | { readonly verb: 'expect'; readonly condition: ExperimentCondition; readonly forMs: number }
  | { readonly verb: 'awaitWatchers'; readonly object: ObjectSelection; readonly withinMs: number }
  | { readonly verb: 'count'; readonly counted: Counted }
  | { readonly verb: 'clock'; readonly byMs: number }
  | { readonly verb: 'apply'; readonly manifests: readonly Manifest[]; readonly withinMs: number }
  | { readonly verb: 'patch'; readonly object: ObjectSelection; readonly patch: object; readonly withinMs: number }
  | { readonly verb: 'delete'; readonly object: ObjectSelection; readonly withinMs: number }
  | {
      readonly verb: 'drain'
      readonly node: string
      readonly withinMs: number
      readonly continues?: boolean
      /** If this is not empty, only the pods of these are evicted. A name is such as `deployment/web`. */
      readonly workloads?: readonly string[]
    }
  | { readonly verb: 'uncordon'; readonly node: string }
  | {
      readonly verb: 'addNodes'
      /** `like` names a node, whose pool and zone the new ones get. */
      readonly place: { readonly pool: string; readonly zone: string | undefined } | { readonly like: string }
      readonly count: number
      /** If this is undefined, the pool's boot time applies. */
      readonly bootTimeMs: number | undefined
      readonly withinMs: number
    }
  | { readonly verb: 'removeNode'; readonly node: string; readonly withinMs: number }
  | { readonly verb: 'store'; readonly operation: StoreOperation; readonly withinMs: number }
  /** The answer must have each text of `contains`. */
  | { readonly verb: 'why'; readonly target: string; readonly namespace: string; readonly contains: readonly string[] }
  | { readonly verb: 'run'; readonly command: string; readonly exitCode: number; readonly withinMs: number }

interface StepOptions {
  readonly measure?: Measure
  /** The step does nothing, but still marks the moment at which later measures begin. */
  readonly isOmitted?: boolean
  /**
   * Returns the step for one node of an `each`. This is present if the step has the placeholder `$node`, in whose place
   * its own fields have `placeholderNode`.
   */
  readonly forNode?: (node: string) => ActionStep
}

export const placeholderNode = 'NODE'

export type ActionStep = ExperimentElement & StepAction & StepOptions

interface StepGroup extends ExperimentElement {
  readonly steps: readonly ExperimentStep[]
  readonly measure?: Measure
}

export type EachStep = StepGroup & { readonly verb: 'each'; readonly pool: string; readonly atOnce: number }
export type GroupStep = EachStep | (StepGroup & { readonly verb: 'together' | 'steps' })
export type ExperimentStep = ActionStep | GroupStep

export const unitOfMeasure = (step: ExperimentStep): 'ms' | 'count' =>
  step.verb === 'count' && step.counted.type !== 'longestOutage' ? 'count' : 'ms'

/** Whether later measures begin at this step, unless they name another. */
export const startsMeasures = (step: ExperimentStep): boolean =>
  step.verb === 'fault' || (step.verb === 'store' && step.operation.action !== 'save')

/** Flattens nested groups of steps into their single steps, in file order. */
export const flattenSteps = (steps: readonly ExperimentStep[]): readonly ActionStep[] =>
  steps.flatMap(step => ('steps' in step ? flattenSteps(step.steps) : [step]))

/** Returns the groups and the single steps, in file order. */
export const withNestedSteps = (steps: readonly ExperimentStep[]): readonly ExperimentStep[] =>
  steps.flatMap(step => ('steps' in step ? [step, ...withNestedSteps(step.steps)] : [step]))

/** Returns every object that the experiment applies, at first or in a step. */
export const manifestsOf = ({ manifests, steps }: Experiment): Manifest[] => [
  ...manifests,
  ...flattenSteps(steps).flatMap(step => (step.verb === 'apply' ? step.manifests : []))
]

/**
 * Thrown if the experiment cannot be run as it is written. Each line of the message is one problem, with its file, line
 * and path.
 */
export class ExperimentError extends Error {}

export const formatProblemAt = (
  { file, lineOf }: Pick<Experiment, 'file' | 'lineOf'>,
  path: string,
  message: string
): string => `${file}:${lineOf(path)}: ${path}: ${message}`

/** The size limit for the experiment file. */
export const fileBytesMax = 1 << 20
export const stepsMax = 1_000
/** The limit on the number of steps that one `each` runs. */
export const repetitionsMax = 10_000
export const depthMax = 4
export const objectsMax = 1_000
export const measuresMax = 20
export const seriesMax = 10
export const probesMax = 200
/** The limit on the number of conditions in each of `always` and `eventually`. */
export const assertionsMax = 20
export const durationMsMax = 3_600_000
export const withinMsDefault = 60_000
