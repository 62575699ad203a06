// Moves the clocks of all threads by one step, at a moment when the cluster is idle.
//
// No thread runs between the last check and the step, so no request that is being served can time out because of it.
// While a thread has work, or an actor waits for a program outside, no step is taken and only real time passes.

import { setImmediate as nextIteration, setTimeout as sleep } from 'node:timers/promises'
import type { Step } from '../../actor/index.js'
import type { ThreadHandle } from '../main/thread-handle.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import { type ClusterClock, machineMs } from './cluster-clock.js'
import type { IdleThread } from './step-status.js'

export interface SteppedCluster {
  readonly clock: ClusterClock
  readonly registry: ThreadRegistry
  /** Whether the main thread is in the middle of a change to the cluster. */
  isChanging(): boolean
  /** Is called when the advance begins, after each step, and when it ends. */
  onChange(isAdvancing: boolean): void
}

const pollMs = 1
/** Until then, the main thread is woken whenever a thread becomes idle. That would slow down a busy cluster. */
const eagerWaitMsMax = 20
/** Shared memory does not show what a socket or a stand-in's shell is about to do, so I/O must pause for this long. */
const quietMs = 4
/** Under a client's constant load, I/O never pauses. */
const quietWaitMsMax = 12

/** Makes the threads fire the timers that have become due, and resolves when all have done so. */
export async function fireDueTimers(threads: readonly ThreadHandle[]): Promise<void> {
  await Promise.all(threads.map(handle => handle.unlessPaused(thread => thread.clockMoved())))
}

export class ClockStepper {
  /** How far the steps have moved the cluster clock. */
  movedMs = 0
  readonly #cluster: SteppedCluster
  #portTurns: number | undefined
  #yieldedAtMs = 0
  #isAdvancing = false

  constructor(cluster: SteppedCluster) {
    this.#cluster = cluster
  }

  /** The time on the monotonic clock of `IdleThread`. */
  get monotonicMs(): number {
    return machineMs() + this.#cluster.clock.skippedMs
  }

  /**
   * Calls `act` at a moment when the cluster is idle, and keeps it so meanwhile. Resolves to false if `isOver` has
   * ended the wait.
   */
  async whenIdle(act: (threads: readonly IdleThread[]) => void, isOver: () => boolean): Promise<boolean> {
    const { clock } = this.#cluster
    const startMs = performance.now()
    if (startMs - this.#yieldedAtMs >= pollMs) await this.#yield()
    for (;;) {
      const { idleCount } = clock
      this.#wakeThreads()
      const waitedMs = performance.now() - startMs
      const outcome = clock.whileHeld(() => this.#actIfIdle(act, waitedMs < quietWaitMsMax))
      if (outcome === 'done') return true
      if (isOver()) return false
      if (outcome === 'not quiet') await sleep(quietMs)
      else if (waitedMs < eagerWaitMsMax) await clock.untilThreadIsIdle(idleCount, pollMs)
      else await sleep(pollMs)
    }
  }

  /** Call this inside `whenIdle`, unless only the time of day moves. */
  move({ moves, byMs }: Step): void {
    const { clock } = this.#cluster
    clock.set(clock.nowMs() + byMs, clock.scale)
    if (moves === 'allClocks') clock.skip(byMs)
    this.movedMs += byMs
    this.#cluster.onChange(true)
  }

  begin(): void {
    this.#isAdvancing = true
    this.#cluster.onChange(true)
  }

  /** Only the first call counts. */
  end(): void {
    if (this.#isAdvancing) this.#cluster.onChange(false)
    this.#isAdvancing = false
  }

  /** Makes each thread work out again when its next timer is due in real time. */
  async finish(): Promise<void> {
    const { threads } = this.#cluster.registry
    for (const { stepStatus } of threads) stepStatus.isObserved = false
    await fireDueTimers(threads)
  }

  /** The main thread must serve its own events even if the steps wake no thread. */
  async #yield(): Promise<void> {
    await nextIteration()
    this.#yieldedAtMs = performance.now()
  }

  get #running(): readonly ThreadHandle[] {
    return this.#cluster.registry.threads.filter(({ paused }) => !paused)
  }

  /** A thread sleeps through the steps that do not concern it, so its own timer would wake it too late. */
  #wakeThreads(): void {
    const { monotonicMs } = this
    const clusterMs = this.#cluster.clock.nowMs()
    for (const { stepStatus, remote } of this.#running) {
      if (!stepStatus.isObserved) stepStatus.isObserved = true
      else if (stepStatus.isDue(monotonicMs, clusterMs)) stepStatus.publishRunning()
      else continue
      void remote.wake()
    }
  }

  /** Messages are checked after the threads, because a thread may send one and become idle at any moment. */
  #actIfIdle(act: (threads: readonly IdleThread[]) => void, needsQuiet: boolean): 'done' | 'busy' | 'not quiet' {
    const handles = this.#running
    if (handles.some(({ ending, stepStatus }) => ending || !stepStatus.isIdle)) return 'busy'
    if (handles.some(({ hasIncoming }) => hasIncoming) || this.#cluster.isChanging()) return 'busy'
    const threads = handles.map(({ stepStatus }) => stepStatus.idle)
    if (threads.some(({ awaitsIo }) => awaitsIo)) return 'busy'
    const portTurns = threads.reduce((sum, thread) => sum + thread.portTurns, 0)
    const isQuiet = portTurns === (this.#portTurns ?? portTurns)
    this.#portTurns = portTurns
    if (needsQuiet && !isQuiet) return 'not quiet'
    act(threads)
    return 'done'
  }
}
