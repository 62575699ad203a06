// One simulated run and the worker that computes it. The page has two of them after a fork.
//
// The worker starts with the first message to it. So a copy of a run costs nothing until it has to go on.

import type { ActorInspection } from '../../../runtime/actor/index.js'
import type { Action } from '../actions/index.js'
import {
  type ExperimentOutline,
  type Fork,
  type FromWorld,
  type InjectedFault,
  type PlannedAction,
  type PlayedExperiment,
  type PlayerResult,
  type PlaygroundRun,
  planUntil,
  type ToWorld
} from '../playground/index.js'
import type { ActionReply, FaultsSnapshot, RunDescription } from './trace-source.js'

/** What the two runs of a page have in common. */
export interface RunHost {
  readonly experiment: PlayedExperiment | undefined
  startWorker(): Worker
  /** Receives the worker's messages, except for those from before a rewind. */
  handleMessage(run: SimulatedRun, message: FromWorld): void
}

const silentSecondsMax = 15

export class SimulatedRun implements RunDescription {
  deeds: readonly PlannedAction[]
  without: readonly number[]
  faults: readonly InjectedFault[] = []
  pendingIndexes: readonly number[] = []
  experiment: ExperimentOutline | undefined
  /** The time up to which the records have been delivered. */
  nowUs = 0
  /** Whether the records up to the time in the link, or to the end of a new fork, have been delivered. */
  hasArrived = false
  readonly #host: RunHost
  readonly #start: PlaygroundRun
  readonly #pendingActions = new Map<number, (result: PlayerResult) => void>()
  readonly #pendingFaultRequests: ((faults: FaultsSnapshot) => void)[] = []
  readonly #pendingInspections: ((inspection: ActorInspection | undefined) => void)[] = []
  #worker: Worker | undefined
  #hasCaughtUp: boolean // The worker has reached its goal. The last records come with the next batch.
  /** When the user last acted. The records up to that time may not have been delivered yet. */
  #actedUs = 0
  /** The time up to which the run is replayed, or was last replayed. */
  #goalUs: number
  #isStopped = false
  #branch = 0
  #lastId = 0
  #silentSeconds = 0
  #watchdog: ReturnType<typeof setInterval> | undefined

  constructor(host: RunHost, start: PlaygroundRun) {
    this.#host = host
    this.#start = start
    this.deeds = start.deeds
    this.#goalUs = start.at !== undefined && 'atUs' in start.at ? start.at.atUs : 0
    this.without = start.without ?? []
    this.#hasCaughtUp = start.at === undefined || start.reportedUntilUs !== undefined
  }

  /** Returns the same run, whose records are those that this one has delivered so far. */
  copy(): SimulatedRun {
    const { deeds, without, faults, pendingIndexes, experiment, nowUs } = this
    const start = { ...this.#start, deeds, without, at: { atUs: nowUs }, reportedUntilUs: nowUs, awaitsReport: false }
    return Object.assign(new SimulatedRun(this.#host, start), {
      faults,
      pendingIndexes,
      experiment,
      nowUs,
      hasArrived: true
    })
  }

  /** The run's present, even if its replay has not got there yet. */
  get endUs(): number {
    return Math.max(this.nowUs, this.#goalUs)
  }

  hasActionsAfter(us: number | undefined): boolean {
    return planUntil(this, us ?? Math.max(this.nowUs, this.#actedUs)).deeds.length < this.deeds.length
  }

  start(): void {
    if (this.#worker !== undefined) return
    this.#worker = this.#host.startWorker()
    this.#worker.onmessage = ({ data }: { readonly data: FromWorld }) => this.#handleMessage(data)
    this.#worker.onerror = ({ message }) =>
      this.#handleMessage({
        type: 'failed',
        reason: `it cannot run in this browser: ${message || 'its script did not load'}`
      })
    this.send({ type: 'play', piece: this.#start, experiment: this.#host.experiment })
  }

  stop(): void {
    clearInterval(this.#watchdog)
    this.#worker?.terminate()
    this.#isStopped = true
    for (const resolve of this.#pendingActions.values()) resolve({ ok: false, text: 'This run has been closed.' })
  }

  send(message: ToWorld): void {
    this.start()
    this.#worker?.postMessage(message)
  }

  /** See `PlaygroundPlayer.rewindTo`. */
  rewindTo(us: number, fork?: Fork): void {
    const { deeds, without = [] } = fork ?? planUntil(this, us)
    this.deeds = deeds
    this.without = without
    this.faults = this.faults.filter(({ recordedUs }) => recordedUs <= us)
    this.nowUs = Math.min(this.nowUs, us)
    this.#goalUs = fork?.untilUs ?? us
    this.#actedUs = Math.min(this.#actedUs, us)
    if (fork !== undefined) {
      this.experiment &&= { question: this.experiment.question }
      this.#hasCaughtUp = false
      this.hasArrived = false
    }
    this.send({ type: 'goOnFrom', us, fork, branch: ++this.#branch })
  }

  async perform(action: Action): Promise<ActionReply> {
    const id = ++this.#lastId
    this.send({ type: 'perform', id, deed: action })
    const first = Promise.withResolvers<PlayerResult>()
    const last = Promise.withResolvers<PlayerResult>()
    this.#pendingActions.set(id, result => {
      first.resolve(result)
      if (result.isProvisional === true) return
      last.resolve(result)
      this.#pendingActions.delete(id)
    })
    const result = await first.promise
    return result.isProvisional === true ? { text: result.text, final: last.promise.then(toReply) } : toReply(result)
  }

  listFaults(): Promise<FaultsSnapshot> {
    this.send({ type: 'listFaults' })
    return new Promise(resolve => this.#pendingFaultRequests.push(resolve))
  }

  inspect(address: string): Promise<ActorInspection | undefined> {
    this.send({ type: 'inspect', address })
    return new Promise(resolve => this.#pendingInspections.push(resolve))
  }

  /**
   * Detects a worker that hangs inside the JavaScript engine. Endless loops are detected by the worker itself, which
   * reports their line. This counts ticks instead of elapsed time, because the tab may be suspended.
   */
  #checkWatchdog(): void {
    if (++this.#silentSeconds <= silentSecondsMax) return
    const reason = `a handler has not returned for ${silentSecondsMax} s; look for a regular expression that backtracks`
    this.#handleMessage({ type: 'failed', reason })
  }

  #handleMessage(message: FromWorld): void {
    if (this.#isStopped) return
    // Acknowledge a batch on the next frame, so that the simulation waits for a slow or hidden tab.
    if (message.type === 'batch') requestAnimationFrame(() => this.send({ type: 'taken' }))
    if ('branch' in message && message.branch !== this.#branch) return
    this.#apply(message)
    this.#host.handleMessage(this, message)
  }

  #apply(message: FromWorld): void {
    switch (message.type) {
      case 'batch':
        this.hasArrived = this.#hasCaughtUp
        this.nowUs = message.nowUs
        return
      case 'did':
        this.#hasCaughtUp = true
        this.deeds = message.deeds
        this.#actedUs = message.atUs
        return
      case 'outlined':
        this.faults = message.outline.faults
        this.pendingIndexes = message.outline.pendingIndexes
        this.experiment = message.outline.experiment
        return
      case 'answered':
        return this.#pendingActions.get(message.id)?.(message.answer)
      case 'faults':
        return this.#pendingFaultRequests.shift()?.(message)
      case 'inspected':
        return this.#pendingInspections.shift()?.(message.inspection)
      case 'alive':
        this.#silentSeconds = 0
        this.#watchdog ??= setInterval(() => this.#checkWatchdog(), 1000)
        return
      case 'failed':
        return this.stop()
    }
  }
}

function toReply({ ok, text }: PlayerResult): ActionReply {
  if (!ok) throw new Error(text)
  return { text }
}
