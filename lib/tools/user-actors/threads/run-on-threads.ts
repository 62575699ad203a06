// Starts a system with one thread per machine, injects the scheduled faults, and passes all events to the checker. A
// run is not reproducible: the seed determines the faults, but not the order of messages.
//
// Guarantee: the run stops at the first failure, and leaves no threads or files behind.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { setEnvironmentData } from 'node:worker_threads'
import { type Fault, FaultError, faultKindOf, formatFault, Injector } from '../../../faults/index.js'
import { runSteps, ThreadsHost } from '../../../faults/threads/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { skipSyncsIn } from '../../../runtime/platform/index.js'
import { HistoryReader, Runtime, TraceMerger } from '../../../runtime/threads/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import {
  type LoadedSystem,
  RunChecker,
  type RunVerdict,
  restartPolicy,
  turnTimeoutMessage,
  turnTimeoutMs
} from '../index.js'
import { type LoggedRunEvent, RunEventLog } from './event-log.js'
import { allocateCallsMemory, readCurrentCall } from './track-running-handlers.js'
import { type SystemWorkerConfig, workerConfigKey } from './worker-config.js'

export interface ThreadsRunOptions {
  readonly system: LoadedSystem
  /** The compiled source of the system, which each thread evaluates separately. */
  readonly compiled: string
  /** The URL of the actor catalog module that provides the supervisor. */
  readonly catalogUrl: string
  readonly seed: number
  /** The faults to inject, ending with `heal --all`. Times are relative to the moment when all actors have started. */
  readonly schedule: readonly { readonly atUs: number; readonly deed: Fault }[]
  /** How long the run continues after the end of the schedule. */
  readonly settleMs: number
  /** Aborting this signal ends the run early. */
  readonly signal: AbortSignal
  readonly onEvent: (event: LoggedRunEvent) => void
  /** Receives the trace records. If this is omitted, the run is not traced. */
  readonly record?: ((record: TraceRecord) => void) | undefined
}

export interface ThreadsRunResult {
  readonly verdict: RunVerdict
  readonly endUs: number
  /** How many faults were injected. */
  readonly faults: number
  /** The reason why the run ended early, if that was not a failure. */
  readonly cutShort?: string
}

const pollIntervalMs = 20
const startMsMax = 60_000
const eventLogBytesMax = 256 << 20 // The log is limited because the checker keeps all operations in memory.
const recordsPerBatchMax = 10_000
const traceFlushMs = 50 // The trace lags behind the run, so we wait this long for its last records.
const outOfMemoryMessage = 'its machine has run out of memory; look for a state that only grows'

export async function runOnThreads(options: ThreadsRunOptions): Promise<ThreadsRunResult> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-run-'))
  const remove = (): void => rmSync(dataDir, { recursive: true, force: true, maxRetries: 3 })
  process.once('exit', remove) // This also cleans up when a second Ctrl-C exits the process immediately.
  const restoreSyncs = skipSyncsIn(dataDir)
  const run = new Run(options, dataDir)
  try {
    return await run.run()
  } finally {
    await run.stop()
    restoreSyncs()
    remove()
    process.off('exit', remove)
  }
}

/**
 * Builds the exit reason for a hung thread. The runtime terminates all actors on the thread, so we look up which one
 * was running.
 */
function hungReasonOf({ addresses }: LoadedSystem, calls: SharedArrayBuffer, address: string): string {
  const machine = machineOf(address)
  const callLabel = addresses
    .map((item, at) => (machineOf(item) === machine ? readCurrentCall(calls, at) : ''))
    .find(Boolean)
  return `failed: ${turnTimeoutMessage(callLabel ?? `an actor on ${machine}`)}`
}

class Run {
  readonly #options: ThreadsRunOptions
  readonly #runtime: Runtime
  readonly #eventLog: RunEventLog
  readonly #host: ThreadsHost
  readonly #injector: Injector
  readonly #checker: RunChecker
  readonly #traceReader = new TraceMerger()
  readonly #historyReader: HistoryReader | undefined
  readonly #unstarted: Set<string>
  #faults = 0

  constructor(options: ThreadsRunOptions, dataDir: string) {
    const { system, compiled, catalogUrl, seed, record } = options
    const ports = { portsOf: () => ({}), memoryBytes: 0, workerUrl: new URL('./system-worker.js', import.meta.url) }
    const isTraced = record !== undefined
    const runtime = new Runtime(
      { dataDir, catalogUrl, seed, hungAfterMs: turnTimeoutMs, isTraced, keepsHistory: isTraced },
      ports
    )
    const logOptions = { file: join(dataDir, 'sightings.jsonl'), beganMs: runtime.beganMs }
    const calls = allocateCallsMemory(system.addresses.length)
    setEnvironmentData(workerConfigKey, { compiled, place: logOptions, calls } satisfies SystemWorkerConfig)
    this.#options = options
    this.#runtime = runtime
    this.#historyReader = runtime.historyMemory && new HistoryReader(runtime.historyMemory)
    this.#eventLog = new RunEventLog(logOptions)
    this.#checker = new RunChecker(system)
    this.#unstarted = new Set(system.addresses)
    this.#host = new ThreadsHost({
      runtime,
      machines: system.machines.map(({ name }) => name),
      components: system.machines.flatMap(({ children }) => children),
      supervisorOf: machine => `root/${machine}`
    })
    this.#injector = new Injector(this.#host)
    this.#injector.listen(
      ({ type, record: { text } }) => type === 'ended' && this.#eventLog.append({ what: 'fault', stage: 'over', text })
    )
    // A thread normally logs the exits of its own actors, but it cannot do so after a power loss or when it is
    // terminated during a turn.
    runtime.facts.listenToEnds((address, reason) => {
      if (!system.actors.has(address)) return
      this.#eventLog.append({
        what: 'down',
        address,
        reason: reason === 'hung' ? hungReasonOf(system, calls, address) : reason
      })
    })
  }

  async run(): Promise<ThreadsRunResult> {
    const { system, schedule, settleMs } = this.#options
    await this.#runtime.open()
    for (const { name, children } of system.machines)
      await this.#runtime.startActor(`root/${name}`, 'supervisor', { children, policy: restartPolicy })
    await this.#waitUntil(startMsMax * 1000, () => this.#unstarted.size === 0)
    if (this.#unstarted.size > 0 && !this.#isOver)
      throw new Error(`${[...this.#unstarted][0]} has not started in ${startMsMax / 1000} s`)
    const startedUs = this.#eventLog.nowUs
    for (const { atUs, deed: fault } of schedule) {
      await this.#waitUntil(startedUs + atUs)
      if (!this.#isOver) await this.#inject(fault)
    }
    await this.#waitUntil(this.#eventLog.nowUs + settleMs * 1000)
    return this.#end()
  }

  async stop(): Promise<void> {
    this.#host.stop()
    await this.#runtime.stop()
    this.#eventLog.close()
  }

  get #stopReason(): string | undefined {
    if (this.#options.signal.aborted) return 'it was interrupted'
    return this.#eventLog.bytesRead > eventLogBytesMax
      ? `its actors have shown and logged ${eventLogBytesMax >> 20} MiB`
      : undefined
  }

  get #isOver(): boolean {
    return this.#checker.failure !== undefined || this.#stopReason !== undefined
  }

  async #waitUntil(us: number, isDone = (): boolean => false): Promise<void> {
    for (;;) {
      const hasMore = this.#processEvents() !== undefined
      await this.#collectTrace()
      const remainingMs = (us - this.#eventLog.nowUs) / 1000
      if (remainingMs <= 0 || this.#isOver || isDone()) return
      await sleep(hasMore ? 0 : Math.min(pollIntervalMs, remainingMs))
    }
  }

  /**
   * Processes the next batch of logged events. Returns the time of the last one, 0 if only part of a line was read, or
   * undefined at the end of the log.
   */
  #processEvents(): number | undefined {
    const events = this.#eventLog.read()
    for (const item of events ?? []) {
      if (this.#checker.failure !== undefined) break
      const event =
        item.what === 'down' && item.reason === 'memory'
          ? { ...item, reason: `failed: ${item.address}: ${outOfMemoryMessage}` }
          : item
      this.#options.onEvent(event)
      if (event.what === 'started') this.#unstarted.delete(event.address)
      else if (event.what !== 'logged' && event.what !== 'fault') this.#checker.handleEvent(event)
    }
    return events && (events.at(-1)?.atUs ?? 0)
  }

  async #inject(fault: Fault): Promise<void> {
    const eventLog = this.#eventLog
    const text = formatFault(fault)
    const isDisruptive = faultKindOf(fault).endsFaults !== true
    try {
      if (isDisruptive) {
        // We resolve the targets first, so that the fault is logged before its effects, and only if it can be injected.
        await runSteps(this.#injector.resolve(fault))
        eventLog.append({ what: 'fault', stage: 'begins', text })
        eventLog.append({ what: 'struck' })
        this.#faults++
      }
      await runSteps(this.#injector.inject(fault))
      if (!isDisruptive) eventLog.append({ what: 'healed' })
    } catch (error) {
      if (!(error instanceof FaultError)) throw error
      eventLog.append({
        what: 'fault',
        stage: 'skipped',
        text: `${text}: ${error.message.replace(/[:;] `kabuki .*/, '')}`
      })
    }
  }

  async #collectTrace(): Promise<void> {
    const { record } = this.#options
    if (record === undefined) return
    for (const entry of this.#historyReader?.read() ?? []) record(entry)
    this.#traceReader.poll(await this.#runtime.recollect(this.#traceReader.progress), true)
    while (!this.#traceReader.isDrained)
      for (const item of this.#traceReader.takeRecords(recordsPerBatchMax)) record(item)
  }

  async #end(): Promise<ThreadsRunResult> {
    const stopReason = this.#stopReason
    const untilUs = this.#eventLog.nowUs
    while ((this.#processEvents() ?? untilUs) < untilUs);
    const endUs = this.#eventLog.nowUs
    const verdict = this.#checker.verdict(endUs)
    const { record } = this.#options
    if (record !== undefined) {
      await sleep(traceFlushMs)
      await this.#collectTrace()
      if (verdict.failure !== undefined) record({ what: 'verdict', ...verdict.failure })
    }
    return { verdict, endUs, faults: this.#faults, ...(stopReason !== undefined && { cutShort: stopReason }) }
  }
}
