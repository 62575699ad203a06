// Models the cores of a machine for one component on it, so that work takes the time that it has been given as a price.
//
// There are two levels, as for a Go program on Linux. The kernel shares the cores fairly among the components. Within a
// component, all runnable work waits in one queue, and runs for one time slice before it queues again. That queue is
// served in order, so the end of a slice is known when it is queued, and a flow simply sleeps until then. Long
// work also yields whenever it writes, so short work waits for only the beginning of each long slice.
//
// A busy component tells the others on its machine how many cores it uses. A report expires, so a component that is
// dead or paused uses none. An idle component sends no message and sets no timer.

import { LinkedQueue } from '../std/index.js'
import type { Context, Flow, Ref } from './actor-definition.js'
import { machineOf } from './envelope.js'
import { sleep } from './operations-generators-wait-for.js'

export interface CpuOptions {
  /** The cores of the machine. The number can be fractional. */
  readonly cpus: number
  /** The names of the other components on the machine. Each must accept `CpuProtocol`. */
  readonly neighbours: readonly string[]
}

export interface CpuProtocol {
  cpuUsed(usage: { readonly cores: number }): void
}

/** The progress of one request through the queue. It stays valid if the flow that spends is cancelled. */
export class CpuTask {
  /** When the last queued slice ends. A slice runs even if its flow has been cancelled meanwhile. */
  dueMs = 0
  /** The work that has not been queued yet. */
  remainingMs = 0
  /** How long the slices have waited for a core, or will have by `dueMs`. */
  waitedMs = 0
  /** No further slice is queued after this time. */
  deadlineMs = Number.POSITIVE_INFINITY
}

/** Go preempts a goroutine after this time (runtime/proc.go, forcePreemptNS). */
const sliceMs = 10
/** Work up to this length waits only this long for each slice ahead of it. The value was fitted to upstream. */
const shortWorkMs = 1.5
/** Work that ends within this time does not delay its flow, although it occupies its core. That saves a timer. */
export const unnoticedWorkMs = 1
const reportEveryMs = 100
const reportLifetimeMs = 300
/** A component that uses fewer cores does not report them. */
const reportedCoresMin = 0.02

interface LongSlice {
  readonly endMs: number
  /** The part of the queue's delay that short work is spared. */
  readonly yieldedMs: number
  next: LongSlice | undefined
}

type CpuContext = Pick<Context<unknown>, 'nowMs' | 'tell'> & { readonly self: string }

export class Cpu {
  /** All work that has been queued so far. */
  totalMs = 0
  readonly #ctx: CpuContext
  readonly #options: CpuOptions
  /** When each thread becomes free. Go starts one for each core or part of one. */
  readonly #threadsFreeMs: number[]
  readonly #reports = new Map<string, { readonly cores: number; readonly expiresMs: number }>()
  readonly #longSlices = new LinkedQueue<LongSlice>()
  #yieldedMs = 0
  /** The fraction of a core at which the last queued slice runs. */
  #speed = 1
  #reportedAtMs: number
  #reportedWorkMs = 0

  constructor(ctx: CpuContext, options: CpuOptions) {
    this.#ctx = ctx
    this.#options = options
    this.#threadsFreeMs = new Array(Math.ceil(options.cpus)).fill(Number.NEGATIVE_INFINITY)
    this.#reportedAtMs = ctx.nowMs
  }

  /** The actor must call this for each message `cpuUsed`. */
  handleReport(from: string, cores: number): void {
    this.#reports.set(from, { cores, expiresMs: this.#ctx.nowMs + reportLifetimeMs })
  }

  /** Queues work as one slice, and returns the time until it is done. Without work, that is the wait for a core. */
  charge(workMs: number): number {
    const { nowMs } = this.#ctx
    this.#reportIfDue(nowMs)
    const threads = this.#threadsFreeMs
    let first = 0
    for (let index = 1; index < threads.length; index++)
      if ((threads[index] as number) < (threads[first] as number)) first = index
    const startMs = Math.max(nowMs, threads[first] as number)
    let running = 1
    for (let index = 0; index < threads.length; index++)
      if (index !== first && (threads[index] as number) > nowMs) running++
    this.#speed = Math.min(1, this.#availableCores(nowMs) / running)
    const endMs = startMs + workMs / this.#speed
    threads[first] = endMs
    this.totalMs += workMs
    const sparedMs = Math.min(startMs - nowMs, this.#sparedMs(nowMs, workMs))
    if (workMs > shortWorkMs) {
      const yieldedMs = (workMs - shortWorkMs) / this.#speed / threads.length
      this.#longSlices.push({ endMs, yieldedMs, next: undefined })
      this.#yieldedMs += yieldedMs
    }
    return endMs - nowMs - sparedMs
  }

  /**
   * Does work on one core at a time. It waits in the queue once for each slice, and at least `wakeUps` times. Returns
   * false if the task's deadline has passed.
   */
  *spend(workMs: number, task = new CpuTask(), wakeUps = 1): Flow<boolean> {
    task.remainingMs = workMs
    for (let slices = 0; slices < wakeUps || task.remainingMs > 0; slices++) {
      const slice = Math.min(sliceMs, task.remainingMs)
      const delayMs = this.charge(slice)
      task.remainingMs -= slice
      task.waitedMs += delayMs - slice
      task.dueMs = this.#ctx.nowMs + delayMs
      // The remaining wake-ups would find the same short queue.
      if (delayMs <= unnoticedWorkMs && task.remainingMs === 0) break
      if (delayMs <= unnoticedWorkMs) continue
      yield* sleep('monotonic', delayMs)
      this.#reportIfDue(this.#ctx.nowMs)
      if (this.#ctx.nowMs >= task.deadlineMs) return false
    }
    return true
  }

  /** Returns how much of the queue this work overtakes. That falls with its length, to nothing for a whole slice. */
  #sparedMs(nowMs: number, workMs: number): number {
    const slices = this.#longSlices
    while (slices.first !== undefined && slices.first.endMs <= nowMs) this.#yieldedMs -= slices.shift()?.yieldedMs ?? 0
    if (slices.first === undefined || workMs >= sliceMs) return 0
    return this.#yieldedMs * Math.min(1, (sliceMs - workMs) / (sliceMs - shortWorkMs))
  }

  /** Each neighbour keeps what it uses, up to an equal share of what the more modest ones leave. */
  #availableCores(nowMs: number): number {
    let cores = this.#options.cpus
    if (this.#reports.size === 0) return cores
    const usages: number[] = []
    for (const [from, report] of this.#reports) {
      if (report.expiresMs > nowMs) usages.push(report.cores)
      else this.#reports.delete(from)
    }
    let sharers = usages.length + 1
    for (const usage of usages.sort((a, b) => a - b)) {
      cores -= Math.min(usage, cores / sharers)
      sharers--
    }
    return cores
  }

  #reportIfDue(nowMs: number): void {
    const elapsedMs = nowMs - this.#reportedAtMs
    if (elapsedMs < reportEveryMs) return
    let doneMs = this.totalMs
    for (const freeMs of this.#threadsFreeMs) doneMs -= Math.max(0, freeMs - nowMs) * this.#speed
    const cores = (doneMs - this.#reportedWorkMs) / elapsedMs
    this.#reportedAtMs = nowMs
    this.#reportedWorkMs = doneMs
    if (cores < reportedCoresMin) return
    const machine = machineOf(this.#ctx.self)
    for (const name of this.#options.neighbours)
      this.#ctx.tell(`${machine}/${name}` as Ref<CpuProtocol>, 'cpuUsed', { cores })
  }
}
