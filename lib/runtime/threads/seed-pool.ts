// Runs simulations in parallel on worker threads, with one task per seed. Tasks must be pure computation. They cannot
// host actors on monotonic clocks, because piscina blocks an idle worker in `Atomics.wait`, which also stops its
// timers.
//
// A task names a module by URL, which each worker imports once. The module exports `runSeed`, which takes a seed and
// the task's parameters and returns plain data. If the caller listens to its progress, a third argument reports that.

import { availableParallelism } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { parentPort } from 'node:worker_threads'
import { Piscina } from 'piscina'
import { withoutPreloads } from './strip-preload-options.js'

export interface SeedPoolOptions {
  /** The number of workers. The default is one per core. */
  readonly threads?: number
  /** The memory that a run is expected to need. The pool starts only as many workers as fit, but at least one. */
  readonly runMb?: number
  /** The URL from which workers load this module. It must be set when the module is bundled. */
  readonly worker?: string
}

export interface SeedTask {
  /** URL of the module that exports `runSeed(seed: number, order: unknown)`. */
  readonly module: string
  readonly seed: number
  /** The parameters that are passed to `runSeed` with the seed. They must be plain data. */
  readonly order?: unknown
}

interface PostedTask extends SeedTask {
  /** This is present if the caller listens to the task's progress. */
  readonly listenerId?: number
}

interface ProgressMessage {
  readonly listenerId: number
  readonly progress: never
}

export interface SeedFailure {
  readonly task: SeedTask
  readonly error: string
}

/** A worker's heap may grow to this size, or to a multiple of what its run is expected to need. */
const heapMbMin = 1024
const heapReserveFactor = 2
/**
 * A run keeps most of its objects until its history is checked. With V8's default of 48 MB, copying them repeatedly
 * would take a seventh of the run time.
 */
const youngHeapMbMax = 192

/** V8 applies this option to every thread, whatever limit the thread asks for. */
function heapMbOfProcess(): number | undefined {
  const options = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ')
  const last = [...options.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)
  return Number(last?.[1]) || undefined
}

export class SeedPool {
  readonly threads: number
  readonly #pool: Piscina
  readonly #listeners = new Map<number, (progress: never) => void>()
  readonly #heapMbMax: number
  #taskCount = 0

  constructor(options: SeedPoolOptions = {}) {
    const { threads = availableParallelism(), runMb = 1 } = options
    this.threads = Math.max(1, Math.min(threads, Math.floor(process.availableMemory() / 2 ** 20 / runMb)))
    this.#heapMbMax = heapMbOfProcess() ?? Math.max(heapMbMin, Math.ceil(heapReserveFactor * runMb))
    this.#pool = new Piscina({
      filename: options.worker ?? import.meta.url,
      minThreads: this.threads,
      maxThreads: this.threads,
      ...withoutPreloads(),
      resourceLimits: { maxOldGenerationSizeMb: this.#heapMbMax, maxYoungGenerationSizeMb: youngHeapMbMax }
    })
    this.#pool.on('message', ({ listenerId, progress }: ProgressMessage) => this.#listeners.get(listenerId)?.(progress))
  }

  /** A run that has the machine to itself gets at least as much heap as Node gives to the main thread. */
  static forOneRun(worker: string, expectedMb = 0): SeedPool {
    const runMb = Math.max(expectedMb, getHeapStatistics().heap_size_limit / 2 ** 20 / heapReserveFactor)
    return new SeedPool({ threads: 1, runMb, worker })
  }

  /** Rejects if the run throws or its worker dies. */
  async run<R>(task: SeedTask, onProgress?: (progress: never) => void): Promise<R> {
    const listenerId = this.#taskCount++
    if (onProgress !== undefined) this.#listeners.set(listenerId, onProgress)
    try {
      return (await this.#pool.run({ ...task, ...(onProgress && { listenerId }) } satisfies PostedTask)) as R
    } catch (error) {
      if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
      throw new Error(
        `the simulation ran out of memory (${this.#heapMbMax} MB): make it shorter or smaller, or look for a loop that does not end in your code`
      )
    } finally {
      this.#listeners.delete(listenerId)
    }
  }

  /** Calls `onResult` as each run finishes, in any order. Returns the tasks that threw or whose worker died. */
  async runAll<R>(
    tasks: Iterable<SeedTask>,
    onResult: (result: R, task: SeedTask) => void
  ): Promise<readonly SeedFailure[]> {
    const failures: SeedFailure[] = []
    const remaining = tasks[Symbol.iterator]()
    // One loop per thread pulls tasks, so the queue stays bounded however many seeds there are.
    const runTasks = async (): Promise<void> => {
      for (let next = remaining.next(); next.done !== true; next = remaining.next()) {
        try {
          onResult(await this.run<R>(next.value), next.value)
        } catch (error) {
          failures.push({
            task: next.value,
            error: error instanceof Error ? (error.stack ?? error.message) : String(error)
          })
        }
      }
    }
    await Promise.all(Array.from({ length: this.threads }, runTasks))
    return failures
  }

  async close(): Promise<void> {
    await this.#pool.destroy()
  }
}

/** The entry point that piscina calls in a worker. */
export default async function runTask({ module, seed, order, listenerId }: PostedTask): Promise<unknown> {
  const { runSeed } = (await import(module)) as Readonly<Record<string, unknown>>
  if (typeof runSeed !== 'function') throw new TypeError(`${module} exports no function runSeed`)
  if (listenerId === undefined) return runSeed(seed, order)
  const result = await runSeed(seed, order, (progress: unknown) => parentPort?.postMessage({ listenerId, progress }))
  // What users' code has printed reaches the main thread only while this one is not idle.
  for (const stream of [process.stdout, process.stderr]) await new Promise(resolve => stream.write('', resolve))
  return result
}
