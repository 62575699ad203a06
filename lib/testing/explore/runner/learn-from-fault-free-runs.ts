// Learns the reference, which is the operator's behaviour without faults, by running the steps until enough runs agree.
// Problems with the operator or the steps show up here and are reported at once.

import { formatDuration } from '../../../runtime/std/index.js'
import { InClusterLoginUnavailable } from '../../index.js'
import {
  cannotSeeSteps,
  learnReference,
  mayHaveTicked,
  type RecordedRun,
  type Reference,
  type Schedule,
  stepsUser
} from '../analysis/index.js'
import type { ClusterPool } from './cluster-pool.js'
import { StepLimit } from './learning-budget.js'
import type { RunResult } from './operator-test-cluster.js'
import type { SearchOptions } from './options-progress-and-result.js'
import { hasActed, type RunSpec } from './run-recorder.js'
import { failureOf, neverWritesError, portInUse } from './startup-errors.js'
import { lateWritesMax } from './step-wait-durations.js'

export interface LearnedReference {
  readonly reference: Reference
  /** All runs, including outliers. */
  readonly runs: readonly RecordedRun[]
  /** How long a step had to be idle to count as over. */
  readonly quietMs: number
  /** How long an operator that follows the clock was left alone. */
  readonly idleMs?: number | undefined
  /** The first step that there was no time to learn. */
  readonly firstOmitted?: string | undefined
}

/** A write that the operator made in `step` after being idle for `silenceMs`. */
export interface LateWrite {
  readonly step: string
  readonly silenceMs: number
  /** True if the operator created an object with a varying name, as the tick of a schedule does. */
  readonly hasCreated: boolean
}

const firstRuns = 4
const extraRuns = 3
/** How long each step is watched for late writes when the runs disagree. */
const lateWriteWindowMs = 16_000
const probeIdleMs = 500
const firstWriteMsMin = 1_000
/** The longest wait for the first write. An operator that polls, or batches events, takes a while to act. */
const firstWriteMsMax = 11_000

/**
 * Does a quick run until the operator acts on a step, and repeats it if the operator does not connect or act. Resolves
 * to the fixed TCP ports that prevent parallel runs, and to how long the operator was idle before it acted.
 */
export async function probeOperator(
  pool: ClusterPool,
  options: SearchOptions,
  patienceMs: number,
  signal: AbortSignal
): Promise<{ readonly fixedPorts: readonly number[]; readonly silenceMs: number; readonly run: RecordedRun }> {
  const runFirst = (spec: RunSpec): Promise<RunResult> => pool.run(() => spec, 'first', signal)
  const isIdle = (result: RunResult): boolean => failureOf(result) === undefined && !result.run.steps.some(hasActed)
  const lastStep = options.steps.at(-1)?.name ?? 'start'
  const quickSpec = { patienceMs: probeIdleMs, firstWriteMs: Math.min(firstWriteMsMin, patienceMs), lastStep }
  let result = await runFirst(quickSpec)
  if (result.operatorRequests.length === 0 && options.program?.inCluster === undefined)
    result = await retryInCluster(pool, () => runFirst(quickSpec), result)
  const written = result.run.history.filter(({ user }) => user === stepsUser)
  if (isIdle(result) && !cannotSeeSteps(result.operatorRequests, written)) {
    const firstWriteMs = Math.min(firstWriteMsMax, patienceMs)
    const text = `The operator has changed nothing so far. Waiting ${formatDuration(firstWriteMs)} in case it polls.`
    options.onProgress?.({ type: 'notice', text })
    result = await runFirst({ patienceMs: probeIdleMs / 2, firstWriteMs })
  }
  const { steps } = result.run
  const error = isIdle(result) ? neverWritesError(result) : failureOf(result)
  // Two errors may not recur. An exit during a step may be a race, and an operator that writes at startup may be about
  // to install the kind that a step needs.
  const mayBeTransient =
    error?.reason === 'exited' ||
    (error?.reason === 'unknown-kind' && steps[0]?.requests.some(({ changed }) => changed))
  if (error !== undefined && !mayBeTransient) throw error
  return { fixedPorts: result.fixedPorts, silenceMs: steps.at(-1)?.silenceMs ?? 0, run: result.run }
}

/**
 * Repeats the run with in-cluster login, and uses that result if the operator then connects. In-cluster login is not
 * the default, because some clients prefer it to their kubeconfig and then call `kubernetes.default.svc`, and some
 * operators behave differently in a pod.
 */
async function retryInCluster(
  pool: ClusterPool,
  run: () => Promise<RunResult>,
  originalResult: RunResult
): Promise<RunResult> {
  await pool.setInClusterLogin(true)
  const result = await run().catch(error =>
    error instanceof InClusterLoginUnavailable ? originalResult : Promise.reject(error)
  )
  if (result.operatorRequests.length === 0) return originalResult
  pool.notice(
    'The operator does not use $KUBECONFIG, so it logs in as it does in a pod. --in-cluster skips the first attempt.'
  )
  return result
}

/**
 * Resolves to the reference, or to a late write if one explains why the runs disagree. Such a write comes from a timer,
 * which fires in one step or the next at random.
 */
export async function learnFromRuns(
  pool: ClusterPool,
  options: SearchOptions,
  quietMs: number,
  signal: AbortSignal,
  untilMs = Number.POSITIVE_INFINITY,
  schedule: Schedule | undefined = undefined
): Promise<LearnedReference | LateWrite> {
  const startedMs = performance.now()
  const limit = new StepLimit(
    () => (performance.now() - startedMs) * Math.ceil(firstRuns / pool.size) > untilMs - startedMs
  )
  const results: RunResult[] = []
  const runOne = async (): Promise<void> => {
    results.push(await pool.run(() => ({ patienceMs: quietMs, mayBegin: limit.mayBegin, schedule }), 'first', signal))
    options.onProgress?.({ type: 'learning', runs: results.length })
  }
  const runMore = (count: number): Promise<unknown> => Promise.all(Array.from({ length: count }, runOne))
  await runMore(firstRuns)
  // The probe misses some fixed ports, such as UDP ports and those that the operator opens late.
  if (pool.size > 1 && results.some(({ run }) => run.exits.length > 0 && portInUse.test(run.log))) {
    pool.runSerially('The operator needs a fixed port')
    results.length = 0
    await runMore(firstRuns)
  }
  const learn = (needsMajority: boolean): LearnedReference | undefined => {
    const failures = results.flatMap(result => failureOf(result) ?? [])
    if (2 * failures.length > results.length) throw failures[0]
    const runs = results.map(({ run }) => run)
    const reference = learnReference(runs, { ignore: options.ignore, needsMajority })
    return reference && { reference, runs, quietMs, firstOmitted: limit.firstOmitted }
  }
  const learned = learn(true)
  if (learned !== undefined) return learned
  options.onProgress?.({ type: 'notice', text: 'Runs without faults differ. Looking for the reason.' })
  const suspects = schedule === undefined && quietMs < lateWriteWindowMs ? options.steps.map(({ name }) => name) : []
  const [late] = await Promise.all([findLateWrite(pool, options, suspects, quietMs, signal), runMore(extraRuns)])
  return late ?? learn(true) ?? (learn(false) as LearnedReference)
}

async function findLateWrite(
  pool: ClusterPool,
  { patienceMs = lateWriteWindowMs }: SearchOptions,
  steps: readonly string[],
  quietMs: number,
  signal: AbortSignal
): Promise<LateWrite | undefined> {
  const lateWaitMs = Math.min(lateWriteWindowMs, patienceMs) - quietMs
  const results = await Promise.all(
    steps.map(lastStep => pool.run(() => ({ patienceMs: quietMs, lastStep, lateWaitMs }), 'first', signal))
  )
  const last = results.find(({ lateWrites }) => lateWrites > 0 && lateWrites < lateWritesMax)?.run.steps.at(-1)
  return last && { step: last.name, silenceMs: quietMs + last.silenceMs, hasCreated: mayHaveTicked(last) }
}
