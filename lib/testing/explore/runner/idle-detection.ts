// Waits until the operator is done, has been idle long enough, or shows that it will never settle.
//
// Idle time counts only from a moment when the cluster was settled, so an operator starved of CPU is not mistaken for a
// finished one. Writes that only refresh a timestamp do not count as activity. If the operator follows the cluster's
// clock, idle time is skipped.

import { setTimeout as sleep } from 'node:timers/promises'
import type { RunningCluster } from '../../index.js'
import { findWaitEndMs, isBackgroundRequest, type RecordedStep } from '../analysis/index.js'
import type { ClusterRecorder, RecorderPosition } from './cluster-recorder.js'
import type { RunRecord } from './run-recorder.js'
import type { RunClock } from './skip-idle-time.js'

export interface RunState {
  readonly cluster: RunningCluster
  readonly recorder: ClusterRecorder
  readonly record: RunRecord
  readonly clock: RunClock
  readonly signal: AbortSignal
  /** Returns the state as text, with random values masked. */
  stateText(): string
  /** Performs any pending action, such as a kill, and returns whether there was one. */
  runPendingAction(): Promise<boolean>
}

export interface IdleWaitOptions {
  /** Called at each idle poll, with the current idle time and the earlier idle periods that the operator ended. */
  isOver(quietMs: number, idleGaps: readonly number[]): boolean
  readonly limitMs: number
  shouldAbort?(): boolean
  /** If set, any write or command counts as activity, even one that fails, changes nothing or is repeated. */
  readonly countsRequests?: boolean
  /** The same step in the reference, which sets the baseline for excessive activity. */
  readonly referenceStep?: RecordedStep | undefined
}

export interface IdleWaitResult {
  readonly isAtRest: boolean
  readonly idleGaps: readonly number[]
}

const settleQuietMs = 100
const settleTimeoutMs = 1_000
const pollMsMin = 100
const pollMsMax = 500
const skipMsMin = 500
const idleRequestsMin = 50
const updatesUnreadMax = 2
/** Shorter idle periods are just gaps in normal work. */
const idleGapMsMin = 500

export async function waitUntilQuiet(state: RunState, wait: IdleWaitOptions): Promise<IdleWaitResult> {
  const { recorder } = state
  const startedMs = recorder.nowMs
  const pause = createPollDelay(state, wait, startedMs)
  const activity = new ActivityTracker(state, wait.countsRequests === true)
  const idleGaps: number[] = []
  let quietSinceMs: number | undefined
  // The cluster stays settled while there are no requests or changes, so we only check it again just before the wait
  // ends.
  for (let isKnownQuiet = false; ;) {
    const polledMs = recorder.nowMs
    const isChecked: boolean = !isKnownQuiet
    const isSettled: boolean = isKnownQuiet || (await checkSettled(state))
    const before = recorder.position
    await recorder.pull()
    const hasReacted = await state.runPendingAction()
    const nowMs = recorder.nowMs
    if (activity.poll(nowMs) || hasReacted) {
      if (quietSinceMs !== undefined && !hasReacted && polledMs - quietSinceMs >= idleGapMsMin)
        idleGaps.push(nowMs - quietSinceMs)
      quietSinceMs = undefined
    }
    isKnownQuiet = !hasReacted && isSettled && (isChecked || recorder.position.changes === before.changes)
    if (isKnownQuiet || (!hasReacted && activity.isPolling)) {
      quietSinceMs ??= nowMs
      const isOver = wait.isOver(nowMs - quietSinceMs, idleGaps)
      if (isOver && isChecked) return { isAtRest: true, idleGaps }
      if (isOver) isKnownQuiet = false
      else await pause(nowMs - quietSinceMs, idleGaps)
    }
    if (nowMs - startedMs >= wait.limitMs || wait.shouldAbort?.() || activity.isEndless(wait.referenceStep))
      return { isAtRest: false, idleGaps }
  }
}

/**
 * Returns a function that lets time pass until the next poll. A step that is being applied runs in this process, in
 * real time.
 */
function createPollDelay({ clock, record, recorder, signal }: RunState, wait: IdleWaitOptions, startedMs: number) {
  let steps = 0
  return async (quietMs: number, idleGaps: readonly number[]): Promise<void> => {
    if (record.isApplying || !(await clock.check()))
      return sleep(Math.min(pollMsMax, pollMsMin + quietMs / 4), undefined, { signal })
    const skipMsMax = Math.min(skipMsMin + 2 * quietMs, startedMs + wait.limitMs - recorder.nowMs)
    const neededMs = findWaitEndMs(ms => wait.isOver(quietMs + ms, idleGaps), skipMsMax)
    const reply = await clock.skip(neededMs, { steps, stepMsMax: neededMs, untilRequest: true })
    steps = reply.steps
    await sleep(reply.skippedMs > 0 ? 0 : pollMsMin / 4, undefined, { signal })
  }
}

const checkSettled = ({ cluster, signal }: RunState): Promise<boolean> =>
  cluster.settled({ quietMs: settleQuietMs, timeoutMs: settleTimeoutMs, signal }).then(
    () => true,
    error => (error.name === 'TimeoutError' && !signal.aborted ? false : Promise.reject(error))
  )

/** Tracks whether anything relevant has changed since the last poll, and how much has changed since the first. */
class ActivityTracker {
  readonly #state: RunState
  readonly #countsRequests: boolean
  readonly #commands = new Set<string>()
  #seen: RecorderPosition
  /** Undefined if the state text has not been needed since the last activity. */
  #text: string | undefined
  #requestsAtLastActivity: number
  #lastActivityMs: number
  #busyMs = 0
  #writes = 0
  #updates = 0
  #hasNewRequests = false

  constructor(state: RunState, countsRequests: boolean) {
    this.#countsRequests = countsRequests
    this.#state = state
    this.#lastActivityMs = state.recorder.nowMs
    this.#seen = state.recorder.position
    this.#requestsAtLastActivity = this.#seen.operatorRequests
    if (state.record.hasRecurringObjects) this.#text = state.stateText()
  }

  /**
   * The operator keeps sending requests that change nothing. So it is not starved, although the cluster never settles.
   */
  get isPolling(): boolean {
    return this.#hasNewRequests && this.#seen.operatorRequests - this.#requestsAtLastActivity >= idleRequestsMin
  }

  poll(nowMs: number): boolean {
    const { recorder } = this.#state
    const { changes, commands, requests } = recorder.since(this.#seen)
    this.#hasNewRequests = recorder.operatorRequests
      .slice(this.#seen.operatorRequests)
      .some(entry => !isBackgroundRequest(entry))
    this.#seen = recorder.position
    const commandsBefore = this.#commands.size
    // A repeated command counts as polling, not as activity.
    for (const { name, command } of commands) this.#commands.add(`${name} ${command}`)
    const hasNewRequests = this.#countsRequests && requests.length + commands.length > 0
    const { hasRecurringObjects } = this.#state.record
    const isObviousActivity =
      hasNewRequests ||
      this.#commands.size > commandsBefore ||
      (!hasRecurringObjects && changes.some(({ type }) => type !== 'updated'))
    if (!isObviousActivity && changes.length === 0) return false
    // Rendering the state is the most expensive part of a poll, so we only do it when updates keep coming.
    const text =
      isObviousActivity || (!hasRecurringObjects && ++this.#updates < updatesUnreadMax)
        ? undefined
        : this.#state.stateText()
    if (text !== undefined && text === this.#text) return false
    this.#text = text
    this.#requestsAtLastActivity = this.#seen.operatorRequests
    this.#writes += requests.filter(({ changed }) => changed).length
    this.#busyMs += Math.min(nowMs - this.#lastActivityMs, 2 * settleTimeoutMs)
    this.#lastActivityMs = nowMs
    return true
  }

  /**
   * Returns whether the operator seems to be in an endless loop. Elapsed time alone does not show that, because a busy
   * machine is slow. The operator must also have written far more than usual.
   */
  isEndless(referenceStep: RecordedStep | undefined): boolean {
    if (referenceStep === undefined) return this.#writes > 1_000 || (this.#writes > 20 && this.#busyMs > 45_000)
    const writes = referenceStep.requests.filter(({ changed }) => changed).length
    return (
      (this.#writes > 10 * writes + 200 && this.#busyMs > 5_000) ||
      (this.#writes > 3 * writes + 10 && this.#busyMs > 20_000)
    )
  }
}
