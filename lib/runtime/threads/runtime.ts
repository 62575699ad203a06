// The runtime coordinates a cluster's worker threads from the main thread. It creates threads, tracks where each actor
// runs, links threads to each other, and reports exits. The only envelopes that it handles are those of actors in the
// main thread.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import type {
  ActorFacts,
  ActorInspection,
  ActorScrape,
  AdvancePlan,
  AnyActor,
  AskName,
  ClockCondition,
  ClockSettings,
  Envelope,
  Flow,
  HistoryEntry,
  HistoryTier,
  MessageBody,
  Outcome,
  Ref,
  Reply
} from '../actor/index.js'
import { ask, clockSettingsOf, isPort, ownerOf } from '../actor/index.js'
import type { AdvanceOptions, AdvanceOutcome } from './clocks/advance.js'
import { ClockController, type ClockPlan } from './clocks/clock-controller.js'
import { ClusterClock, clockBytes, machineMs } from './clocks/cluster-clock.js'
import type { Scheduler } from './clocks/host-timers.js'
import {
  controlBytes,
  type SpawnRequest,
  type ThreadDirectory,
  type ThreadExit,
  type ThreadReport
} from './control-protocol.js'
import { undoUnsynced } from './disk/journal.js'
import { collectAfterThreadExit } from './garbage-collection.js'
import { historyMemoryBytes } from './history/shared-history.js'
import { type NetworkFaults, noFaults } from './links/network-faults.js'
import { LogFile } from './log-file.js'
import { clientAddress, prepareClientFlow } from './main/client.js'
import { PowerOutages } from './main/power-outages.js'
import { FactsRegistry } from './main/status-published-by-actors.js'
import { linkThreads, stopChildren, ThreadHandle } from './main/thread-handle.js'
import { ThreadRegistry } from './main/thread-registry.js'
import { Watchdog } from './main/watchdog.js'
import type { HostPorts, RuntimeOptions } from './runtime-options.js'
import { Thread } from './thread.js'
import { TraceArchive, type TraceCursor, type TraceUpdate } from './trace/archive.js'
import type { ActorCatalog, WorkerSetup } from './worker.js'

export interface ThreadStatus extends ThreadReport {
  readonly name: string
  readonly ordinal: number
  readonly threadId: number
  readonly paused: boolean
}

const heapBudgetDefault = 1 << 30
/**
 * A young generation of 12 MB, or V8's default of 48 MB, does not make most threads faster, and costs a busy cluster 70
 * MB more.
 */
const youngBytesDefault = 3 << 20
export const mainThread = 'root/main'
const threadExitsMax = 1024

export class Runtime implements ThreadDirectory {
  readonly id = nanoid()
  readonly dataDir: string
  readonly clock: ClusterClock
  readonly startedClusterMs: number
  readonly #clockShared = new SharedArrayBuffer(clockBytes)
  readonly portMemory: SharedArrayBuffer
  readonly #ports: HostPorts
  readonly #options: RuntimeOptions
  readonly where = new ThreadRegistry()
  readonly #threadExits = new Map<number, ThreadExit>()
  readonly facts = new FactsRegistry()
  readonly #journals = new Map<string, { directory: string; synced: SharedArrayBuffer }>()
  /** The actor definitions passed to `startInMain`, by name. They are not in the actor catalog. */
  readonly #inlineActors = new Map<string, AnyActor>()
  readonly #log: LogFile
  readonly #watchdog: Watchdog
  faults: NetworkFaults = noFaults // Change this only through `setFaults`, which also updates every thread.
  #clocks: ClockSettings = {}
  readonly seed: number
  #ordinalLast = 0
  #stopping = false
  #main!: Thread
  readonly archive: TraceArchive | undefined
  /** The memory of the cluster's history, which a `HistoryReader` reads. */
  readonly historyMemory: SharedArrayBuffer | undefined
  readonly outages: PowerOutages
  readonly beganMs = machineMs() // Trace timestamps are relative to this time.
  readonly #clockController: ClockController

  constructor(options: RuntimeOptions, ports: HostPorts) {
    this.#ports = ports
    this.portMemory = new SharedArrayBuffer(ports.memoryBytes)
    this.#options = options
    this.seed = options.seed ?? Math.floor(Math.random() * 2 ** 32)
    this.dataDir = options.dataDir ?? fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-'))
    this.#log = new LogFile(this.#logFile(mainThread))
    this.clock = new ClusterClock(this.#clockShared)
    this.clock.set(options.clusterMs ?? Date.now(), options.scale ?? 1)
    this.startedClusterMs = this.clock.nowMs()
    this.archive = options.isTraced === true ? new TraceArchive(() => this.#main.tracer?.nowUs() ?? 0) : undefined
    this.historyMemory = options.keepsHistory === true ? new SharedArrayBuffer(historyMemoryBytes) : undefined
    this.outages = new PowerOutages(this.where, this.facts, this.archive)
    this.#clockController = new ClockController(this.clock, this.where, isAdvancing =>
      this.archive?.clock(this.clock, isAdvancing)
    )
    this.#watchdog = new Watchdog(options.hungAfterMs ?? 10_000, name => void this.killThread(name, 'hung'))
  }

  /** Prepares the main thread to host actors. Call it once, before any other method. */
  async open(): Promise<this> {
    const catalog: ActorCatalog = await import(this.#options.catalogUrl)
    const setup = this.#newThreadSetup(mainThread)
    const control = new SharedArrayBuffer(controlBytes)
    this.#main = new Thread({
      ...setup,
      directory: this,
      clock: this.clock,
      control,
      load: async actor => this.#inlineActors.get(actor) ?? catalog.load(actor),
      ports: async () => this.#ports.portsOf(catalog),
      log: this.#log,
      heapBudgetBytes: Number.POSITIVE_INFINITY,
      maySpin: false,
      exit: () => undefined // The main thread ends with the process.
    })
    this.where.add(new ThreadHandle(setup.ordinal, mainThread, control, this.#main))
    this.archive?.clock(this.clock)
    return this
  }

  /** Starts a root actor. Resolves after its first turn, and rejects if it dies in that turn. */
  async startActor(address: string, actor: string, args: unknown, thread: string = mainThread): Promise<void> {
    const exitReason = await this.#startInThread({ address, actor, args, thread, parent: '' })
    if (exitReason !== undefined) throw new Error(`${address} did not start: ${exitReason}`)
  }

  /**
   * Starts a root actor that is not in the actor catalog. It runs in the main thread, so the caller may read its state.
   */
  startInMain(address: string, actor: AnyActor): Promise<void> {
    this.#inlineActors.set(actor.name, actor)
    return this.startActor(address, actor.name, undefined)
  }

  /** Sends a request to an actor in any thread. */
  call<Q, K extends AskName<Q>>(
    to: Ref<Q>,
    timeoutMs: number,
    type: K,
    ...body: MessageBody<Q, K>
  ): Promise<Outcome<Reply<Q, K>>> {
    return this.perform(() => ask(to, timeoutMs, type, ...body))
  }

  /** Runs a flow that talks to actors, for example to ask several or to read a stream, and returns its result. */
  perform<V>(work: () => Flow<V>): Promise<V> {
    const { envelope, outcome } = prepareClientFlow(this.#main.dispatcher, work)
    this.deliver(envelope)
    return outcome
  }

  /** Puts a message into the mailbox of a main-thread actor, such as a supervisor. */
  deliver(envelope: Envelope): void {
    this.#main.accept(envelope)
  }

  /** Adds an entry to the history on behalf of the main thread. */
  record(entry: HistoryEntry, tier: HistoryTier): void {
    this.#main.record?.(mainThread, entry, tier)
  }

  /** Returns what an actor is doing. Returns undefined if it is not running, or if its thread is paused or stuck. */
  async inspect(address: string, object?: string): Promise<ActorInspection | undefined> {
    return this.where.of(address)?.inspectActor(address, object)
  }

  /** Reads the metrics of all actors. Only the families with these names have their samples. */
  async scrape(names: readonly string[]): Promise<ActorScrape[]> {
    const scrapes = await Promise.all([...this.where.threads].map(thread => thread.scrape(names)))
    return scrapes.flat()
  }

  // Directory ---------------------------------------------------------------------------------------

  async route(from: number, address: string): Promise<number | null> {
    const target = this.where.of(ownerOf(address))
    const caller = this.where.thread(from)
    if (target === undefined || caller === undefined || target.reason !== undefined) return null
    // The caller may have exited since it asked. A link to it would never close, and so would never report its exit.
    if (caller.ending) return null
    if (target !== caller && !caller.links.has(target.ordinal)) linkThreads(caller, target)
    return target.ordinal
  }

  async spawn(request: SpawnRequest): Promise<void> {
    await this.#startInThread(request)
  }

  async started(thread: number, address: string, actor: string, parent: string, atUs: number): Promise<void> {
    this.archive?.started(thread, address, actor, atUs)
    const handle = this.where.thread(thread)
    if (handle?.actors.has(address) === false) this.where.place(handle, address, actor, parent)
  }

  async shown(address: string, facts: ActorFacts, atUs: number): Promise<void> {
    this.archive?.shown(address, facts, atUs)
    if (!isPort(address) && !this.where.isSilent(address)) this.facts.show(address, facts)
  }

  async ended(thread: number, address: string, reason: string, atUs: number): Promise<void> {
    this.archive?.ended(address, reason, atUs)
    const handle = this.where.thread(thread)
    if (handle === undefined) return
    this.#unregisterActor(handle, address, reason)
    stopChildren(this.where.threads, new Set([address]), handle)
  }

  async parking(thread: number, report: ThreadReport): Promise<void> {
    const handle = this.where.thread(thread)
    if (handle !== undefined) handle.reportWhenParked = report
  }

  async journalOpened(address: string, directory: string, synced: SharedArrayBuffer): Promise<void> {
    this.#journals.set(address, { directory, synced })
  }

  async epitaph(thread: number): Promise<ThreadExit> {
    await this.where.thread(thread)?.ended
    return this.#threadExits.get(thread) ?? { reason: 'ended', addresses: [] }
  }

  async recollect(progress: TraceCursor): Promise<TraceUpdate> {
    if (this.archive === undefined) throw new Error('this cluster keeps no trace')
    return this.archive.since(progress)
  }

  async setChildPaused(address: string, isPaused: boolean): Promise<void> {
    if (isPaused) await this.where.of(address)?.pause('parent')
    else this.where.of(address)?.resume('parent')
  }

  // Threads -----------------------------------------------------------------------------------------

  /** Kills a worker thread and all its actors at once. Returns false if no worker thread has this name. */
  async killThread(name: string, reason: string): Promise<boolean> {
    const handle = this.where.named(name)
    if (handle?.worker === undefined) return false
    await handle.kill(reason)
    return true
  }

  /** Cuts power to these actors' disks, which undoes their unsynced writes. The actors must be stopped or paused. */
  async cutPower(actors: readonly string[]): Promise<number> {
    let undone = 0
    for (const actor of actors) {
      const journal = this.#journals.get(actor)
      if (journal !== undefined) undone += undoUnsynced(journal.directory, journal.synced)
    }
    return undone
  }

  /** Returns false if there is no such thread or it has not paused yet. */
  async pauseThread(name: string): Promise<boolean> {
    const handle = this.where.named(name)
    if (handle?.worker === undefined) return false
    this.archive?.threadPaused(handle.actors.keys(), true)
    return handle.pause()
  }

  resumeThread(name: string): boolean {
    const handle = this.where.named(name)
    if (handle === undefined || this.where.hasNoPower(handle)) return false
    handle.resume()
    this.archive?.threadPaused(handle.actors.keys(), false)
    return true
  }

  async killActor(address: string, reason: string): Promise<boolean> {
    const handle = this.where.of(address)
    const killed = handle?.unlessEnded(thread => thread.kill(address, reason))
    return handle?.paused === true || ((await killed) ?? false) // A paused thread kills the actor when it resumes.
  }

  async pauseActor(address: string): Promise<boolean> {
    const handle = this.where.of(address)
    let isPaused = false
    await handle?.unlessPaused(async thread => (isPaused = await thread.pause(address)))
    isPaused ||= handle?.paused === true // A paused thread pauses the actor when it resumes.
    if (isPaused) this.archive?.actorPaused(address, true)
    return isPaused
  }

  /** Returns false if no such actor is running. */
  async resumeActor(address: string): Promise<boolean> {
    const handle = this.where.isSilent(address) ? undefined : this.where.of(address)
    await handle?.unlessPaused(thread => thread.resume(address))
    if (handle !== undefined) this.archive?.actorPaused(address, false)
    return handle !== undefined
  }

  async stopActor(address: string, reason: string): Promise<void> {
    await this.where.of(address)?.unlessEnded(thread => thread.stop(address, reason))
  }

  async setFaults(faults: NetworkFaults): Promise<void> {
    if (faults !== this.faults) this.archive?.network(faults)
    this.faults = faults
    await this.#callAllThreads(handle => handle.remote.setFaults(faults))
  }

  /** Sets clock faults by machine. The clocks of all other machines are corrected. */
  async setClocks(conditions: Readonly<Record<string, ClockCondition>>): Promise<void> {
    const clocks = clockSettingsOf(conditions, this.#clocks, this.clock.nowMs())
    this.#clocks = clocks
    await this.#callAllThreads(handle => handle.remote.setClocks(clocks))
  }

  async publish(name: string, value: unknown): Promise<void> {
    await this.#callAllThreads(handle => handle.remote.setPublished(name, value))
  }

  get clockPlan(): ClockPlan {
    return this.#clockController.plan
  }

  /** Calls `prepare` before the clock advances or changes its speed. If it throws, the clock does not change. */
  beforeClockChange(prepare: (plan: ClockPlan) => void): void {
    this.#clockController.beforeChange = prepare
  }

  /** Sets the speed of cluster time. */
  setClockScale(scale: number): Promise<void> {
    return this.#clockController.setScale(scale)
  }

  /** Lets time pass quickly, until the plan's end or a limit of `options`. */
  continueAdvance(plan: AdvancePlan, options: AdvanceOptions = {}): Promise<AdvanceOutcome> {
    return this.#clockController.advance(plan, options)
  }

  /** Moves the cluster clock in steps of at most `stepMs`, and leaves the monotonic clocks alone. */
  jumpTimeOfDay(byMs: number, stepMs = byMs): Promise<void> {
    return this.#clockController.jumpTimeOfDay(byMs, stepMs)
  }

  /** Makes an advance wait until `work` has finished, as it waits for the actors. */
  holdClockDuring<V>(work: Promise<V>): Promise<V> {
    return this.#clockController.holdDuring(work)
  }

  /** Runs timers in the main thread that an advance shortens. */
  get scheduler(): Scheduler {
    return this.#main
  }

  /** Moves the cluster clock back. Timers keep their durations. */
  setClockBack(byMs: number): Promise<void> {
    return this.#clockController.setBack(byMs)
  }

  /** Skips the actors' skippable delays that would end within this time. */
  skipDelays(withinMs: number): Promise<void> {
    return this.#callAllThreads(handle => handle.remote.skipDelays(withinMs))
  }

  /** Ends the actors' waits before retries. */
  skipBackOffs(): Promise<void> {
    return this.#callAllThreads(handle => handle.remote.skipBackOffs())
  }

  readonly threadOf = (actor: string): string | undefined => this.where.threadOf(actor)

  /** Lists the actors of each thread. The actors of a paused or hung thread are listed without metrics. */
  async status(): Promise<ThreadStatus[]> {
    return Promise.all(
      this.where.latest.map(async handle => {
        const { name, ordinal, paused } = handle
        return { ...(await handle.report()), name, ordinal, threadId: handle.worker?.threadId ?? 0, paused }
      })
    )
  }

  /** Stops all threads in parallel, because those that are still loading are slow to stop. Removes temporary files. */
  async stop(): Promise<void> {
    if (this.#stopping) return
    this.#stopping = true
    this.#watchdog.stop()
    const workers = this.where.threads.filter(({ worker }) => worker !== undefined)
    await Promise.all(workers.map(handle => handle.kill('the cluster stops')))
    // Also kill the main thread's actors, whose timers would keep the process alive. Keep the client actor, so that
    // pending calls still get a result.
    for (const address of [...this.#main.dispatcher.addresses()])
      if (address !== clientAddress) await this.#main.kill(address, 'the cluster stops')
    this.#main.close()
    this.#log.close()
    if (this.#options.dataDir === undefined) fs.rmSync(this.dataDir, { recursive: true, force: true })
  }

  // Private methods ---------------------------------------------------------------------------------

  #logFile(thread: string): string {
    return path.join(this.dataDir, 'logs', `${thread}.log`)
  }

  /**
   * Allocates an ordinal and trace memory for a new thread, and returns the setup that both workers and the main thread
   * need.
   */
  #newThreadSetup(
    name: string
  ): Pick<WorkerSetup, 'ordinal' | 'name' | 'journalRoot' | 'seed' | 'trace' | 'history' | 'portMemory'> {
    const ordinal = ++this.#ordinalLast
    const trace = this.archive && { memory: this.archive.memoryFor(ordinal, name), beganMs: this.beganMs }
    const journalRoot = path.join(this.dataDir, 'disks')
    return {
      ordinal,
      name,
      journalRoot,
      seed: this.seed,
      trace,
      history: this.historyMemory,
      portMemory: this.portMemory
    }
  }

  #createThread(name: string, actor: string): ThreadHandle {
    const { catalogUrl, heapBudgetBytes = heapBudgetDefault, workerUrl = this.#ports.workerUrl } = this.#options
    const setup = {
      ...this.#newThreadSetup(name),
      clock: this.#clockShared,
      catalogUrl,
      logFile: this.#logFile(name),
      heap: { budgetBytes: heapBudgetBytes, youngBytes: youngBytesDefault, ...this.#options.heapLimitsOf?.(actor) }
    }
    const handle = ThreadHandle.start(
      setup,
      typeof workerUrl === 'function' ? workerUrl(actor) : workerUrl,
      this,
      ended => this.#handleThreadExit(ended)
    )
    this.where.add(handle)
    this.#watchdog.watch(name, handle.control)
    if (this.faults !== noFaults) void handle.remote.setFaults(this.faults).catch(() => undefined)
    if (Object.keys(this.#clocks).length > 0) void handle.remote.setClocks(this.#clocks).catch(() => undefined)
    for (const [name, value] of this.#main.published)
      void handle.remote.setPublished(name, value).catch(() => undefined)
    return handle
  }

  /**
   * Starts an actor and resolves after its `init`, with the exit reason if it has already exited. Rejects if it could
   * not be started.
   */
  async #startInThread(request: SpawnRequest): Promise<string | undefined> {
    const { address, actor, thread, parent } = request
    for (;;) {
      if (this.#stopping) throw new Error('the cluster is stopping')
      if (this.where.of(address) !== undefined) throw new Error(`${address} runs already`)
      const running = this.where.named(thread)
      const handle = running === undefined || running.ending ? this.#createThread(thread, actor) : running
      this.where.place(handle, address, actor, parent)
      try {
        const exitReason = await Promise.race([handle.remote.start(request), handle.ended.then(() => handle)])
        if (exitReason !== handle) return exitReason as string | undefined
      } catch (error) {
        this.#unregisterActor(handle, address, error instanceof Error ? error.message : String(error))
        throw error
      }
      if (handle.reason !== 'empty') return handle.reason
      // The thread was already exiting because it had no actors, so retry in a new thread.
    }
  }

  #unregisterActor(handle: ThreadHandle, address: string, reason: string): void {
    if (this.where.forget(handle, address)) this.facts.forget(address, reason)
  }

  #handleThreadExit(handle: ThreadHandle): void {
    const reason = handle.reason ?? 'ended'
    this.where.remove(handle)
    this.#watchdog.unwatch(handle.control)
    const dead = new Map(handle.actors)
    this.archive?.threadEnded(handle.ordinal, reason, dead.keys())
    this.#threadExits.set(handle.ordinal, { reason, addresses: reason === 'empty' ? [] : [...dead.keys()] })
    if (this.#threadExits.size > threadExitsMax)
      this.#threadExits.delete(this.#threadExits.keys().next().value as number)
    for (const address of dead.keys()) this.#unregisterActor(handle, address, reason)
    if (!this.#stopping) collectAfterThreadExit()
    if (this.#stopping || reason === 'empty') return
    for (const [address, { parent }] of dead) {
      const parentThread = this.where.of(parent)
      // If the threads were linked, the link reports the exit when it closes, exactly once and after the last message.
      if (parentThread !== undefined && !handle.links.has(parentThread.ordinal))
        void parentThread.remote.down(address, reason).catch(() => undefined)
    }
    stopChildren(this.where.threads, new Set(dead.keys()), handle)
  }

  /** Makes a call on every thread and waits for the results, except from threads that are paused or exit meanwhile. */
  async #callAllThreads(call: (handle: ThreadHandle) => Promise<void>): Promise<void> {
    await Promise.all(this.where.threads.map(handle => handle.unlessPaused(() => call(handle))))
  }
}
