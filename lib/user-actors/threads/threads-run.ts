// Starts a system with one thread per machine, injects the scheduled faults, and passes all events to the checker. A run is not
// reproducible: the seed determines the faults, but not the order of messages.
//
// Guarantee: the run stops at the first failure, and leaves no threads or files behind.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { setEnvironmentData } from 'node:worker_threads'
import { type Fault, FaultError, formatFault, Injector, kindOf, sentenceOf } from '../../faults/index.js'
import { runSteps, ThreadsHost } from '../../faults/threads/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { Recall, Runtime } from '../../runtime/threads/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { hungAfterMs, hungText, Judge, type LoadedSystem, restartPolicy, type Verdict } from '../index.js'
import { callOf, callsMemoryFor } from './calls.js'
import { type Sighting, Sightings } from './sightings.js'
import { type WorkerOrder, workerOrderName } from './worker-order.js'

export interface ThreadsRunOptions {
  readonly system: LoadedSystem
  /** The compiled source of the system, which each thread evaluates separately. */
  readonly compiled: string
  /** The URL of the actor catalog module that provides the supervisor. */
  readonly rosterUrl: string
  readonly seed: number
  /** The faults to inject, ending with `heal --all`. Times are relative to the moment when all actors have started. */
  readonly schedule: readonly { readonly atUs: number; readonly deed: Fault }[]
  /** How long the run continues after the end of the schedule. */
  readonly settleMs: number
  /** Aborting this signal ends the run early. */
  readonly signal: AbortSignal
  readonly see: (sighting: Sighting) => void
  /** Receives the trace records. If this is omitted, the run is not traced. */
  readonly record?: ((record: TraceRecord) => void) | undefined
}

export interface ThreadsRun {
  readonly verdict: Verdict
  readonly endUs: number
  /** How many faults were injected. */
  readonly faults: number
  /** The reason why the run ended early, if that was not a failure. */
  readonly cutShort?: string
}

const lookMs = 20
const startMsMax = 60_000
const sightingBytesMax = 256 << 20 // The log is limited because the checker keeps all operations in memory.
const recordsMax = 10_000
const lastRecordsMs = 50 // The trace lags behind the run, so we wait this long for its last records.
const outOfMemory = 'its machine has run out of memory; look for a state that only grows'

export async function runOnThreads(options: ThreadsRunOptions): Promise<ThreadsRun> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-run-'))
  const remove = (): void => rmSync(dataDir, { recursive: true, force: true, maxRetries: 3 })
  process.once('exit', remove) // This also cleans up when a second Ctrl-C exits the process immediately.
  const run = new Run(options, dataDir)
  try {
    return await run.play()
  } finally {
    await run.stop()
    remove()
    process.off('exit', remove)
  }
}

/** Builds the exit reason for a hung thread. The runtime terminates all actors on the thread, so we look up which one was running. */
function hungReasonOf({ addresses }: LoadedSystem, calls: SharedArrayBuffer, address: string): string {
  const machine = machineOf(address)
  const who = addresses.map((one, at) => (machineOf(one) === machine ? callOf(calls, at) : '')).find(Boolean)
  return `failed: ${hungText(who ?? `an actor on ${machine}`)}`
}

class Run {
  readonly #options: ThreadsRunOptions
  readonly #runtime: Runtime
  readonly #sightings: Sightings
  readonly #host: ThreadsHost
  readonly #injector: Injector
  readonly #judge: Judge
  readonly #recall = new Recall()
  readonly #unstarted: Set<string>
  #faults = 0

  constructor(options: ThreadsRunOptions, dataDir: string) {
    const { system, compiled, rosterUrl, seed, record } = options
    const ports = { portsOf: () => ({}), memoryBytes: 0, workerUrl: new URL('./system-worker.js', import.meta.url) }
    const runtime = new Runtime({ dataDir, rosterUrl, seed, hungAfterMs, isTraced: record !== undefined }, ports)
    const place = { file: join(dataDir, 'sightings.jsonl'), beganMs: runtime.beganMs }
    const calls = callsMemoryFor(system.addresses.length)
    setEnvironmentData(workerOrderName, { compiled, place, calls } satisfies WorkerOrder)
    this.#options = options
    this.#runtime = runtime
    this.#sightings = new Sightings(place)
    this.#judge = new Judge(system)
    this.#unstarted = new Set(system.addresses)
    this.#host = new ThreadsHost({
      runtime,
      machines: system.machines.map(({ name }) => name),
      components: system.machines.flatMap(({ children }) => children),
      supervisorOf: machine => `root/${machine}`
    })
    this.#injector = new Injector(this.#host)
    this.#injector.listen(({ type, record: { text } }) => type === 'ended' && this.#sightings.note({ what: 'fault', stage: 'over', text }))
    // A thread normally logs the exits of its own actors, but it cannot do so after a power loss or when it is
    // terminated during a turn.
    runtime.facts.listenToEnds((address, reason) => {
      if (!system.actors.has(address)) return
      this.#sightings.note({ what: 'down', address, reason: reason === 'hung' ? hungReasonOf(system, calls, address) : reason })
    })
  }

  async play(): Promise<ThreadsRun> {
    const { system, schedule, settleMs } = this.#options
    await this.#runtime.open()
    for (const { name, children } of system.machines)
      await this.#runtime.startActor(`root/${name}`, 'supervisor', { children, policy: restartPolicy })
    await this.#until(startMsMax * 1000, () => this.#unstarted.size === 0)
    if (this.#unstarted.size > 0 && !this.#isOver) throw new Error(`${[...this.#unstarted][0]} has not started in ${startMsMax / 1000} s`)
    const startedUs = this.#sightings.nowUs
    for (const { atUs, deed } of schedule) {
      await this.#until(startedUs + atUs)
      if (!this.#isOver) await this.#inject(deed)
    }
    await this.#until(this.#sightings.nowUs + settleMs * 1000)
    return this.#end()
  }

  async stop(): Promise<void> {
    this.#host.stop()
    await this.#runtime.stop()
    this.#sightings.close()
  }

  get #cutShort(): string | undefined {
    if (this.#options.signal.aborted) return 'it was interrupted'
    return this.#sightings.bytes > sightingBytesMax ? `its actors have shown and logged ${sightingBytesMax >> 20} MiB` : undefined
  }

  get #isOver(): boolean {
    return this.#judge.failure !== undefined || this.#cutShort !== undefined
  }

  async #until(us: number, isThere = (): boolean => false): Promise<void> {
    for (;;) {
      const isMore = this.#hear() !== undefined
      await this.#trace()
      const leftMs = (us - this.#sightings.nowUs) / 1000
      if (leftMs <= 0 || this.#isOver || isThere()) return
      await sleep(isMore ? 0 : Math.min(lookMs, leftMs))
    }
  }

  /** Processes the next batch of logged events. Returns the time of the last one, or undefined if there were none. */
  #hear(): number | undefined {
    const sightings = this.#sightings.read()
    for (const one of sightings ?? []) {
      if (this.#judge.failure !== undefined) break
      const sighting = one.what === 'down' && one.reason === 'memory' ? { ...one, reason: `failed: ${one.address}: ${outOfMemory}` } : one
      this.#options.see(sighting)
      if (sighting.what === 'started') this.#unstarted.delete(sighting.address)
      else if (sighting.what !== 'logged' && sighting.what !== 'fault') this.#judge.hear(sighting)
    }
    return sightings && (sightings.at(-1)?.atUs ?? 0)
  }

  async #inject(fault: Fault): Promise<void> {
    const sightings = this.#sightings
    const text = formatFault(fault)
    const isHarm = kindOf(fault).mends !== true
    try {
      if (isHarm) {
        // We resolve the targets first, so that the fault is logged before its effects, and only if it can be injected.
        await runSteps(this.#injector.aim(fault))
        sightings.note({ what: 'fault', stage: 'begins', text })
        sightings.note({ what: 'struck' })
        this.#faults++
      }
      const deed = { what: 'deed', atUs: sightings.nowUs, deed: fault.action, text: sentenceOf(fault), targets: fault.targets } as const
      if (this.#faults > 0) this.#options.record?.({ ...deed, isHarm })
      await runSteps(this.#injector.inject(fault))
      if (!isHarm) sightings.note({ what: 'healed' })
    } catch (error) {
      if (!(error instanceof FaultError)) throw error
      sightings.note({ what: 'fault', stage: 'skipped', text: `${text}: ${error.message.replace(/[:;] `kabuki .*/, '')}` })
    }
  }

  async #trace(): Promise<void> {
    const { record } = this.#options
    if (record === undefined) return
    this.#recall.look(await this.#runtime.recollect(this.#recall.progress), true)
    while (!this.#recall.isOver) for (const one of this.#recall.tell(recordsMax)) record(one)
  }

  async #end(): Promise<ThreadsRun> {
    const cutShort = this.#cutShort
    const untilUs = this.#sightings.nowUs
    while ((this.#hear() ?? untilUs) < untilUs);
    const endUs = this.#sightings.nowUs
    const verdict = this.#judge.verdict(endUs)
    const { record } = this.#options
    if (record !== undefined) {
      await sleep(lastRecordsMs)
      await this.#trace()
      if (verdict.failure !== undefined) record({ what: 'verdict', ...verdict.failure })
    }
    return { verdict, endUs, faults: this.#faults, ...(cutShort !== undefined && { cutShort }) }
  }
}
