// One advance of the clocks. It lets time pass as the simulator does: it waits until the cluster is idle, and then
// moves the cluster clock and the monotonic clocks by one step.
//
// No thread runs between the last check and the step, so no request that is being served can time out because of it.
// The cluster may stay busy, or wait for a program outside. Then only the cluster clock moves, and the result says so.

import { setImmediate as nextIteration, setTimeout as sleep } from 'node:timers/promises'
import type { ThreadHandle } from '../main/thread-handle.js'
import type { ActorPlacement, ThreadRegistry } from '../main/thread-registry.js'
import { type ClusterClock, machineMs } from './cluster-clock.js'
import { type Obstruction, Patience } from './patience.js'
import { type Step, StepSizer } from './step-size.js'
import type { IdleThread } from './step-status.js'

export interface AdvanceOptions {
  /** The longest step. Timers that are due within one step fire together. */
  readonly stepMs: number
  /** If set, only the cluster clock moves. */
  readonly keepsTimeouts: boolean
  /** It is set if this call continues an advance. */
  readonly progress: AdvanceProgress | undefined
}

/** What a call passes on to the next one of the same advance. */
export interface AdvanceProgress {
  readonly calmMs: number
  readonly disturbedMs: number
  readonly slowIoMs: number
}

export interface AdvanceOutcome {
  readonly stalls: readonly Stall[]
  readonly progress: AdvanceProgress | undefined
}

/** A part of an advance in which the monotonic clocks could not move. */
export interface Stall {
  readonly reason: Obstruction['reason']
  /** The actor that waited for I/O, or the thread that was busy. */
  readonly name: string
  readonly ms: number
}

export interface AdvanceHost {
  readonly clock: ClusterClock
  readonly registry: ThreadRegistry
  /** Whether the main thread is in the middle of a change to the cluster. */
  isChanging(): boolean
  onMoved(): void
}

interface Obstacle extends Obstruction {
  readonly thread: ThreadHandle | undefined
}

const pollMs = 1
/** Shared memory does not show what a socket or a stand-in's shell is about to do, so I/O must pause for this long. */
const quietMs = 4
const quietWaitMsMax = 50

/** Makes the threads fire the timers that have become due, and resolves when all have done so. */
export async function fireDueTimers(threads: readonly ThreadHandle[]): Promise<void> {
  await Promise.all(threads.map(handle => handle.unlessPaused(thread => thread.clockMoved())))
}

export class Advance {
  readonly #host: AdvanceHost
  readonly #options: AdvanceOptions
  readonly #sizer: StepSizer
  readonly #stalls: Stall[] = []
  readonly #patience: Patience
  #portTurns: number | undefined
  #parts: readonly ActorPlacement[]
  #movedMs = 0

  constructor(host: AdvanceHost, options: AdvanceOptions) {
    this.#host = host
    this.#options = options
    this.#parts = host.registry.parts
    this.#patience = new Patience(options.keepsTimeouts, options.progress?.slowIoMs)
    this.#sizer = new StepSizer(options.stepMs, options.progress?.calmMs ?? 0, options.progress?.disturbedMs)
  }

  /** How far the cluster clock has moved so far. */
  get movedMs(): number {
    return this.#movedMs
  }

  /** Resolves when the consequences of the last step have finished. */
  async run(byMs: number): Promise<AdvanceOutcome> {
    try {
      for (let remainingMs = byMs; remainingMs > 0; ) {
        remainingMs -= await (this.#options.keepsTimeouts
          ? this.#stepClusterClock(remainingMs)
          : this.#step(remainingMs))
        this.#host.onMoved()
        // At the end, each thread has to work out again when its next timer is due in real time.
        await fireDueTimers(
          remainingMs > 0 ? this.#running.filter(handle => this.#mayBeDue(handle)) : this.#host.registry.threads
        )
      }
      await this.#whenIdle(() => undefined)
      this.#noticeRestarts()
      const { calmMs, disturbedMs } = this.#sizer
      return { stalls: this.#stalls, progress: { calmMs, disturbedMs, slowIoMs: this.#patience.slowIoMs } }
    } finally {
      for (const { stepStatus } of this.#host.registry.threads) stepStatus.isObserved = false
    }
  }

  get #running(): readonly ThreadHandle[] {
    return this.#host.registry.threads.filter(({ paused }) => !paused)
  }

  get #monotonicMs(): number {
    return machineMs() + this.#host.clock.skippedMs
  }

  /** Takes a step, and returns how far the cluster clock has moved. */
  async #step(remainingMs: number): Promise<number> {
    let clusterMs = Math.min(remainingMs, this.#options.stepMs)
    const obstacle = await this.#whenIdle(threads => {
      const step = this.#sizeStep(remainingMs, threads)
      clusterMs = step.clusterMs
      this.#move(step)
    })
    if (obstacle === undefined) return clusterMs
    const name = obstacle.reason === 'io' ? await obstacle.thread?.awaitingIo() : undefined
    this.#stalls.push({ reason: obstacle.reason, name: name ?? obstacle.thread?.name ?? 'root/main', ms: clusterMs })
    this.#move({ clusterMs, monotonicMs: 0 })
    return clusterMs
  }

  async #stepClusterClock(remainingMs: number): Promise<number> {
    if (this.#running.some(({ stepStatus }) => stepStatus.isObserved)) await this.#whenIdle(() => undefined)
    for (const { stepStatus } of this.#running) stepStatus.isObserved ||= true
    const clusterMs = Math.min(remainingMs, this.#options.stepMs)
    this.#move({ clusterMs, monotonicMs: 0 })
    return clusterMs
  }

  #sizeStep(remainingMs: number, threads: readonly IdleThread[]): Step {
    this.#noticeRestarts()
    const nowMs = this.#monotonicMs
    return this.#sizer.next(remainingMs, {
      exactInMs: Math.min(...threads.map(({ exactDueMs }) => exactDueMs)) - nowMs,
      briefInMs: Math.min(...threads.map(({ briefDueMs }) => briefDueMs)) - nowMs,
      waitInMs: Math.min(...threads.map(({ monotonicDueMs }) => monotonicDueMs)) - nowMs,
      timerInMs: Math.min(...threads.map(({ clusterDueMs }) => clusterDueMs)) - this.#host.clock.nowMs(),
      isDisturbed: threads.some(({ isDisturbed }) => isDisturbed)
    })
  }

  /** An actor that keeps exiting is restarted after a back-off, which must not be late. */
  #noticeRestarts(): void {
    const { parts } = this.#host.registry
    if (parts !== this.#parts) this.#sizer.endCalm()
    this.#parts = parts
  }

  #move({ clusterMs, monotonicMs }: Step): void {
    const { clock } = this.#host
    clock.set(clock.nowMs() + clusterMs, clock.scale)
    clock.skip(monotonicMs)
    this.#movedMs += clusterMs
  }

  #mayBeDue({ stepStatus: { idle } }: ThreadHandle): boolean {
    return (
      idle === undefined ||
      idle.clusterDueMs <= this.#host.clock.nowMs() ||
      idle.monotonicDueMs <= this.#monotonicMs + pollMs
    )
  }

  /**
   * Calls `act` at a moment when the cluster is idle, and keeps it so meanwhile. Returns the obstacle if it gives up.
   */
  async #whenIdle(act: (threads: readonly IdleThread[]) => void): Promise<Obstacle | undefined> {
    const { clock, registry } = this.#host
    const startMs = performance.now()
    const turnsBefore = registry.turns
    await nextIteration() // The main thread must serve its own events even if the last step woke no thread.
    for (;;) {
      const unobserved = this.#running.filter(({ stepStatus }) => !stepStatus.isObserved)
      for (const { stepStatus } of unobserved) stepStatus.isObserved = true
      if (unobserved.length > 0) await Promise.race([fireDueTimers(unobserved), sleep(quietMs)])
      const waitedMs = performance.now() - startMs
      const outcome = clock.whileHeld(() => this.#actIfIdle(act, waitedMs < quietWaitMsMax))
      if (outcome === 'not quiet') await sleep(quietMs)
      else if (this.#patience.keepsWaiting(outcome, waitedMs, registry.turns - turnsBefore)) await sleep(pollMs)
      else return outcome
    }
  }

  /** Messages are checked after the threads, because a thread may send one and become idle at any moment. */
  #actIfIdle(act: (threads: readonly IdleThread[]) => void, needsQuiet: boolean): Obstacle | 'not quiet' | undefined {
    const handles = this.#running
    const threads = handles.map(({ ending, stepStatus }) => (ending ? undefined : stepStatus.idle))
    const busy = handles.find((handle, index) => threads[index] === undefined || handle.hasIncoming)
    if (busy !== undefined || this.#host.isChanging()) return { reason: 'busy', thread: busy }
    const idle = threads as readonly IdleThread[]
    const ioSinceMs = Math.min(...idle.map(thread => thread.ioSinceMs))
    const waiting = handles.find((_, index) => idle[index]?.ioSinceMs === ioSinceMs)
    if (Number.isFinite(ioSinceMs)) return { reason: 'io', thread: waiting, ioAgeMs: this.#monotonicMs - ioSinceMs }
    const portTurns = idle.reduce((sum, thread) => sum + thread.portTurns, 0)
    const isQuiet = portTurns === (this.#portTurns ?? portTurns)
    this.#portTurns = portTurns
    if (needsQuiet && !isQuiet) return 'not quiet'
    act(idle)
    return undefined
  }
}
