// The main thread's handle for a worker or for itself. It pauses, resumes and kills the thread, and tracks the thread's
// actors and its exit.

import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { ActorInspection, ActorScrape } from '../../actor/index.js'
import { unknownCount } from '../../std/index.js'
import { StepStatus } from '../clocks/step-status.js'
import {
  controlBytes,
  exitReasonSlot,
  parkedSlot,
  pauseSlot,
  stepStatusOffset,
  type ThreadControl,
  type ThreadDirectory,
  type ThreadReport,
  threadExitReasons,
  turnCountSlot
} from '../control-protocol.js'
import { hasUnconsumedBatch, linkStateBytes } from '../links/link.js'
import { createRemoteProxy, expose, withTransferredPort } from '../remote-calls.js'
import type { HeapLimits } from '../runtime-options.js'
import { withoutPreloads } from '../strip-preload-options.js'
import type { WorkerSetup } from '../worker.js'

export interface HostedActor {
  readonly actor: string
  readonly parent: string
}

const mib = 1 << 20
const reportTimeoutMs = 1000
const pauseTimeoutMs = 1000
const exitTimeoutMs = 500
const budgetShare = 0.7

const unknownMetrics = { incarnation: 0, turns: unknownCount, busyMs: unknownCount, paused: false, facts: {} }
const unknownReport: ThreadReport = {
  actors: [],
  counters: { deadLetters: unknownCount, refused: unknownCount, expired: unknownCount, failures: unknownCount },
  heapUsedBytes: unknownCount,
  externalBytes: unknownCount
}

/** A thread can be paused by a fault or by the parent of its actor. It runs again only when both have released it. */
type PauseSource = 'fault' | 'parent'

export class ThreadHandle {
  readonly ordinal: number
  readonly name: string
  readonly control: SharedArrayBuffer
  readonly remote: ThreadControl
  readonly worker: Worker | undefined // This is undefined for the main thread.
  readonly actors = new Map<string, HostedActor>()
  /** This thread's end of each link, by the ordinal of the thread at the other end. */
  readonly links = new Map<number, { readonly state: Int32Array; readonly side: 0 | 1 }>()
  readonly stepStatus: StepStatus
  /** Resolves once the thread has exited and the exit callback has run. */
  readonly ended: Promise<void>
  reason: string | undefined // The reason for the thread's exit, once it is known.
  /** The report that the thread sent when it last paused. */
  reportWhenParked: ThreadReport | undefined
  readonly #controlWords: Int32Array
  readonly #pauseWaiters = new Set<() => void>() // The callbacks of callers that stop waiting if the thread is paused.
  /**
   * The calls that are waiting for a result. Using `Promise.race` with `ended` instead would retain every result until
   * the thread exits.
   */
  readonly #pendingCalls = new Set<() => void>()
  readonly #pauseSources = new Set<PauseSource>()
  #hasEnded = false

  constructor(
    ordinal: number,
    name: string,
    control: SharedArrayBuffer,
    remote: ThreadControl,
    worker?: Worker,
    ended?: Promise<void>
  ) {
    this.ordinal = ordinal
    this.name = name
    this.control = control
    this.#controlWords = new Int32Array(control)
    this.stepStatus = new StepStatus(control, stepStatusOffset)
    this.remote = remote
    this.worker = worker
    this.ended = ended ?? new Promise(() => undefined)
    void this.ended.then(() => {
      this.#hasEnded = true
      for (const settle of this.#pendingCalls) settle()
    })
  }

  /** Starts a worker. Its budget covers heap and off-heap memory. */
  static start(
    { heap, ...setup }: Omit<WorkerSetup, 'directory' | 'control' | 'heapBudgetBytes'> & { readonly heap: HeapLimits },
    workerUrl: string | URL,
    directory: ThreadDirectory,
    onExit: (handle: ThreadHandle) => void
  ): ThreadHandle {
    const control = new SharedArrayBuffer(controlBytes)
    const { port1, port2 } = new MessageChannel()
    const workerData: WorkerSetup = {
      ...setup,
      directory: port2,
      control,
      heapBudgetBytes: heap.budgetBytes * budgetShare
    }
    const worker = new Worker(new URL(workerUrl), {
      name: setup.name,
      workerData,
      transferList: [port2],
      ...withoutPreloads(),
      // V8's own limit lies well above the budget: a large allocation that exceeds it aborts the whole process.
      resourceLimits: {
        maxOldGenerationSizeMb: Math.ceil((heap.budgetBytes / mib) * 2),
        maxYoungGenerationSizeMb: Math.ceil(heap.youngBytes / mib)
      }
    })
    expose(directory, port1)
    const ended = new Promise<void>(resolve => {
      worker.on('error', (error: Error & { code?: string }) => {
        handle.reason ??= error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? 'memory' : `failed: ${error.message}`
      })
      worker.on('exit', () => {
        drainAndClosePort(port1)
        handle.reason ??= threadExitReasons[Atomics.load(handle.#controlWords, exitReasonSlot)] || 'ended'
        onExit(handle)
        resolve()
      })
    })
    const handle: ThreadHandle = new ThreadHandle(
      setup.ordinal,
      setup.name,
      control,
      createRemoteProxy<ThreadControl>(worker, ['wake']),
      worker,
      ended
    )
    return handle
  }

  /**
   * Whether the thread accepts no more actors: it is stopping, or has exited and the main thread has not been notified
   * yet.
   */
  get ending(): boolean {
    return this.reason !== undefined || Atomics.load(this.#controlWords, exitReasonSlot) !== 0
  }

  get paused(): boolean {
    return Atomics.load(this.#controlWords, pauseSlot) === 1
  }

  /** The number of turns begun so far, modulo 2^32. */
  get turns(): number {
    return Atomics.load(this.#controlWords, turnCountSlot)
  }

  /** Whether another thread has sent messages that this one has not handled yet. */
  get hasIncoming(): boolean {
    for (const { state, side } of this.links.values()) if (hasUnconsumedBatch(state, side)) return true
    return false
  }

  isPausedBy(source: PauseSource): boolean {
    return this.#pauseSources.has(source)
  }

  /**
   * Resolves once the thread is paused. Returns false if it is in a long turn, in which case it pauses after that turn.
   */
  async pause(source: PauseSource = 'fault'): Promise<boolean> {
    this.#pauseSources.add(source)
    Atomics.compareExchange(this.#controlWords, pauseSlot, 0, 1)
    for (const paused of this.#pauseWaiters) paused()
    // Wake the thread if it is idle. A busy thread sees the flag by itself.
    void this.remote.hold().catch(() => undefined)
    const untilMs = performance.now() + pauseTimeoutMs
    while (Atomics.load(this.#controlWords, parkedSlot) === 0 && !this.ending && performance.now() < untilMs) {
      await new Promise(resolve => setTimeout(resolve, 1))
    }
    return Atomics.load(this.#controlWords, parkedSlot) === 1
  }

  resume(source: PauseSource = 'fault'): void {
    this.#pauseSources.delete(source)
    if (this.#pauseSources.size > 0) return
    Atomics.compareExchange(this.#controlWords, pauseSlot, 1, 0)
    Atomics.notify(this.#controlWords, pauseSlot)
  }

  /** Returns the call's result, or undefined if the call fails or the thread exits first. */
  unlessEnded<V>(call: (thread: ThreadControl) => Promise<V>): Promise<V | undefined> {
    if (this.#hasEnded) return Promise.resolve(undefined)
    return new Promise(resolve => {
      const settle = (result?: V): void => {
        this.#pendingCalls.delete(settle)
        resolve(result)
      }
      this.#pendingCalls.add(settle)
      call(this.remote).then(settle, () => settle())
    })
  }

  /** Resolves when the thread responds, exits or is paused. A paused thread handles the call when it resumes. */
  async unlessPaused(call: (thread: ThreadControl) => Promise<unknown>): Promise<void> {
    const done = this.unlessEnded(call)
    if (this.paused) return
    await new Promise<void>(resolve => {
      const settle = (): void => {
        this.#pauseWaiters.delete(settle)
        resolve()
      }
      this.#pauseWaiters.add(settle)
      void done.then(settle)
    })
  }

  /**
   * Stops the thread before its next turn, or during a turn that takes too long. Terminating a worker while its HTTP/2
   * sessions are reading crashes the whole process: Node keeps parsing input and asserts on a stream that no code is
   * left to set up. A thread that exits by itself closes its sockets first (lib/io/network/listeners.ts).
   */
  async kill(reason: string): Promise<void> {
    this.reason ??= reason
    Atomics.store(this.#controlWords, pauseSlot, 2)
    Atomics.notify(this.#controlWords, pauseSlot)
    void this.remote.hold().catch(() => undefined) // Wake the thread if it is idle, so that it sees the flag.
    using _timer = setTimeout(() => void this.worker?.terminate(), exitTimeoutMs)
    await this.ended
  }

  /** Returns the thread's own report. If the thread is paused or stuck, it returns what is known without asking it. */
  async report(): Promise<ThreadReport> {
    return (await this.#unlessStuck(thread => thread.inspect())) ?? this.#lastKnownReport()
  }

  /** Returns what an actor is doing, or undefined if the thread is paused or stuck. */
  inspectActor(address: string, object?: string): Promise<ActorInspection | undefined> {
    return this.#unlessStuck(thread => thread.inspectActor(address, object))
  }

  /** If the thread is paused or stuck, its actors have no reading. */
  async scrape(names: readonly string[]): Promise<ActorScrape[]> {
    const scrapes = await this.#unlessStuck(thread => thread.scrape(names))
    return scrapes ?? [...this.actors].map(([address, { actor }]) => ({ address, actor }))
  }

  async #unlessStuck<V>(call: (thread: ThreadControl) => Promise<V>): Promise<V | undefined> {
    if (this.paused) return undefined
    const timeout = Promise.withResolvers<undefined>()
    using _timer = setTimeout(() => timeout.resolve(undefined), reportTimeoutMs)
    return await Promise.race([this.unlessEnded(call), timeout.promise])
  }

  /**
   * A parked thread's counters stand still. Its mailboxes are unknown, because new messages wait unread in its links.
   */
  #lastKnownReport(): ThreadReport {
    const isParked = Atomics.load(this.#controlWords, parkedSlot) === 1
    const report = (isParked ? this.reportWhenParked : undefined) ?? unknownReport
    const metricsByAddress = new Map(report.actors.map(metrics => [metrics.address, metrics]))
    const actors = [...this.actors].map(([address, { actor }]) => {
      const metrics = metricsByAddress.get(address) ?? { ...unknownMetrics, address, actor }
      return { ...metrics, mailbox: unknownCount }
    })
    return { ...report, actors }
  }
}

/** Creates a link between two threads and sends each its end. */
export function linkThreads(a: ThreadHandle, b: ThreadHandle): void {
  const { port1, port2 } = new MessageChannel()
  const state = new SharedArrayBuffer(linkStateBytes)
  for (const [from, to, port, side] of [
    [a, b, port1, 0],
    [b, a, port2, 1]
  ] as const) {
    from.links.set(to.ordinal, { state: new Int32Array(state), side })
    const link = { port, state, side }
    const sent =
      from.worker === undefined
        ? from.remote.link(to.ordinal, link)
        : from.remote.link(to.ordinal, withTransferredPort(link, port))
    void sent.catch(() => undefined)
  }
}

/** Handles the remaining messages from an exited thread, so that they are processed before its exit. */
function drainAndClosePort(port: MessagePort): void {
  for (let received = receiveMessageOnPort(port); received !== undefined; received = receiveMessageOnPort(port))
    port.emit('message', received.message)
  port.close()
}

/** Stops the children of `parents` that run in threads other than `except`. The parents have exited in that thread. */
export function stopChildren(
  threads: readonly ThreadHandle[],
  parents: ReadonlySet<string>,
  except: ThreadHandle
): void {
  for (const handle of threads.filter(other => other !== except)) {
    for (const [address, { parent }] of handle.actors) {
      if (!parents.has(parent)) continue
      void handle.remote.stop(address, `parent ${parent} ended`).catch(() => undefined)
      handle.resume('parent')
    }
  }
}
