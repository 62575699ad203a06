// Waits until the operator is done, has been idle long enough, or shows that it will never settle.
//
// Idle time counts only from a moment when the cluster was settled, so an operator starved of CPU is not mistaken for a finished one.
// Writes that only refresh a timestamp do not count as activity. If the operator follows the cluster's clock, idle time is skipped.

import { setTimeout as sleep } from 'node:timers/promises'
import type { RunningCluster } from '../../testing/index.js'
import { firstMs, isBackground, type RecordedStep } from '../analysis/index.js'
import type { Position, Recorder } from './recorder.js'
import type { RunClock } from './run-clock.js'
import type { RunRecord } from './run-record.js'

export interface RunState {
  readonly cluster: RunningCluster
  readonly recorder: Recorder
  readonly record: RunRecord
  readonly clock: RunClock
  readonly signal: AbortSignal
  /** Returns the state as text, with random values masked. */
  stateText(): string
  /** Performs any pending action, such as a kill, and returns whether there was one. */
  react(): Promise<boolean>
}

export interface Wait {
  /** Called at each idle poll, with the current idle time and the earlier idle periods that the operator ended. */
  isOver(quietMs: number, silences: readonly number[]): boolean
  readonly limitMs: number
  isCutShort?(): boolean
  /** If set, any write or command counts as activity, even one that fails, changes nothing or is repeated. */
  readonly countsRequests?: boolean
  /** The same step in the reference, which sets the baseline for excessive activity. */
  readonly usual?: RecordedStep | undefined
}

export interface Waited {
  readonly isAtRest: boolean
  readonly silences: readonly number[]
}

const settleQuietMs = 100
const settleTimeoutMs = 1_000
const lookMsMin = 100
const lookMsMax = 500
const skipMsMin = 500
const idleRequestsMin = 50
const updatesUnreadMax = 2
/** Shorter idle periods are just gaps in normal work. */
const silenceMsMin = 500

export async function waitUntilQuiet(state: RunState, wait: Wait): Promise<Waited> {
  const { recorder } = state
  const beganMs = recorder.nowMs
  const pause = pauser(state, wait, beganMs)
  const movement = new Movement(state, wait.countsRequests === true)
  const silences: number[] = []
  let quietSinceMs: number | undefined
  // The cluster stays settled while there are no requests or changes, so we only check it again just before the wait ends.
  for (let isKnownQuiet = false; ; ) {
    const lookedMs = recorder.nowMs
    const isChecked: boolean = !isKnownQuiet
    const isSettled: boolean = isKnownQuiet || (await settled(state))
    const before = recorder.position
    await recorder.pull()
    const hasReacted = await state.react()
    const nowMs = recorder.nowMs
    if (movement.look(nowMs) || hasReacted) {
      if (quietSinceMs !== undefined && !hasReacted && lookedMs - quietSinceMs >= silenceMsMin) silences.push(nowMs - quietSinceMs)
      quietSinceMs = undefined
    }
    isKnownQuiet = !hasReacted && isSettled && (isChecked || recorder.position.changes === before.changes)
    if (isKnownQuiet || (!hasReacted && movement.isPolling)) {
      quietSinceMs ??= nowMs
      const isOver = wait.isOver(nowMs - quietSinceMs, silences)
      if (isOver && isChecked) return { isAtRest: true, silences }
      if (isOver) isKnownQuiet = false
      else await pause(nowMs - quietSinceMs, silences)
    }
    if (nowMs - beganMs >= wait.limitMs || wait.isCutShort?.() || movement.isEndless(wait.usual)) return { isAtRest: false, silences }
  }
}

/** Returns a function that lets time pass until the next poll. A step that is being applied runs in this process, in real time. */
function pauser({ clock, record, recorder, signal }: RunState, wait: Wait, beganMs: number) {
  let steps = 0
  return async (quietMs: number, silences: readonly number[]): Promise<void> => {
    if (record.isApplying || !(await clock.check())) return sleep(Math.min(lookMsMax, lookMsMin + quietMs / 4), undefined, { signal })
    const mostMs = Math.min(skipMsMin + 2 * quietMs, beganMs + wait.limitMs - recorder.nowMs)
    const neededMs = firstMs(ms => wait.isOver(quietMs + ms, silences), mostMs)
    const reply = await clock.skip(neededMs, { steps, stepMsMax: neededMs, untilRequest: true })
    steps = reply.steps
    await sleep(reply.skippedMs > 0 ? 0 : lookMsMin / 4, undefined, { signal })
  }
}

const settled = ({ cluster, signal }: RunState): Promise<boolean> =>
  cluster.settled({ quietMs: settleQuietMs, timeoutMs: settleTimeoutMs, signal }).then(
    () => true,
    error => (error.name === 'TimeoutError' && !signal.aborted ? false : Promise.reject(error))
  )

/** Tracks whether anything relevant has changed since the last poll, and how much has changed since the first. */
class Movement {
  readonly #state: RunState
  readonly #countsRequests: boolean
  readonly #commands = new Set<string>()
  #seen: Position
  /** Undefined if the state text has not been needed since the last activity. */
  #text: string | undefined
  #askedAtMove: number
  #movedMs: number
  #busyMs = 0
  #writes = 0
  #updates = 0
  #hasAsked = false

  constructor(state: RunState, countsRequests: boolean) {
    this.#countsRequests = countsRequests
    this.#state = state
    this.#movedMs = state.recorder.nowMs
    this.#seen = state.recorder.position
    this.#askedAtMove = this.#seen.asked
  }

  /** The operator keeps sending requests that change nothing. So it is not starved, although the cluster never settles. */
  get isPolling(): boolean {
    return this.#hasAsked && this.#seen.asked - this.#askedAtMove >= idleRequestsMin
  }

  look(nowMs: number): boolean {
    const { recorder } = this.#state
    const { changes, commands, requests } = recorder.since(this.#seen)
    this.#hasAsked = recorder.asked.slice(this.#seen.asked).some(entry => !isBackground(entry))
    this.#seen = recorder.position
    const known = this.#commands.size
    // A repeated command counts as polling, not as activity.
    for (const { name, command } of commands) this.#commands.add(`${name} ${command}`)
    const isAsking = this.#countsRequests && requests.length + commands.length > 0
    const isPlain = isAsking || this.#commands.size > known || changes.some(({ type }) => type !== 'updated')
    if (!isPlain && changes.length === 0) return false
    // Rendering the state is the most expensive part of a poll, so we only do it when updates keep coming.
    const text = isPlain || ++this.#updates < updatesUnreadMax ? undefined : this.#state.stateText()
    if (text !== undefined && text === this.#text) return false
    this.#text = text
    this.#askedAtMove = this.#seen.asked
    this.#writes += requests.filter(({ changed }) => changed).length
    this.#busyMs += Math.min(nowMs - this.#movedMs, 2 * settleTimeoutMs)
    this.#movedMs = nowMs
    return true
  }

  /**
   * Returns whether the operator seems to be in an endless loop. Elapsed time alone does not show that, because a busy
   * machine is slow. The operator must also have written far more than usual.
   */
  isEndless(usual: RecordedStep | undefined): boolean {
    if (usual === undefined) return this.#writes > 1_000 || (this.#writes > 20 && this.#busyMs > 45_000)
    const writes = usual.requests.filter(({ changed }) => changed).length
    return (this.#writes > 10 * writes + 200 && this.#busyMs > 5_000) || (this.#writes > 3 * writes + 10 && this.#busyMs > 20_000)
  }
}
