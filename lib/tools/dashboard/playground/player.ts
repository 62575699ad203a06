// Advances a playground frame by frame at a given speed, and reports its records in batches.
//
// At most `unackedBatchesMax` batches of bounded size are outstanding, so a slow listener slows the cluster down
// instead of being flooded. The player has no clock. The caller of `advance` says how much time has passed and when to
// stop.

import type { FaultList } from '../../../faults/index.js'
import type { ActorInspection } from '../../../runtime/actor/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import { type Action, describeAction } from '../actions/index.js'
import type { ActionResult } from '../manifests/index.js'
import type { Replicas } from './defaults.js'
import { planUntil, type RunPlan } from './forks.js'
import type { InjectedFault } from './injected-faults.js'
import type { ExperimentOutline, PlannedAction, ScriptedWorld, ScriptOptions } from './interactive-simulation-base.js'
import { frameMs, SpeedController } from './speed-controller.js'
import type { Cue } from './time-or-event-trigger.js'

export interface PlayerListener {
  /** Receives the new records and the current virtual time. */
  onBatch(records: readonly TraceRecord[], nowUs: number): void
  onSpeedChange(speed: number): void
  onStatus(text: string): void
  /**
   * Receives all performed and scheduled actions. It is first called when the run reaches its requested starting point.
   */
  onActions(actions: readonly PlannedAction[], nowUs: number): void
  /** A provisional result is followed by the final one. */
  onActionResult(id: number, result: PlayerResult): void
  /** Is called before a batch if the outline has changed. */
  onOutline?(outline: RunOutline): void
}

export interface PlayerResult extends ActionResult {
  /** This is set if the action waits for the user to resume time. */
  readonly isProvisional?: true
}

/** What the records do not say about a run. */
export interface RunOutline {
  readonly faults: readonly InjectedFault[]
  /** The indexes of the actions that have no result yet. */
  readonly pendingIndexes: readonly number[]
  readonly experiment?: ExperimentOutline | undefined
}

/** The plan of a fork, and the time to fast-forward it to. */
export interface Fork extends RunPlan {
  readonly untilUs: number
}

/**
 * Describes a run by its seed, its actions and the point to fast-forward to. Without `at`, the run starts by showing
 * the cluster's startup.
 */
export interface PlaygroundRun extends RunPlan {
  readonly seed: number
  readonly at?: Cue
  /** If set, fast-forwarding also continues until the run's experiment has ended. */
  readonly awaitsReport?: boolean
  /** The listener already has the records up to this time. */
  readonly reportedUntilUs?: number
  /** The `steps` field of the link. It applies only to a user's system. */
  readonly steps?: string
  /** This is absent for the default cluster. */
  readonly replicas?: Replicas
}

/** One recorded frame of playback. A recording covers only a run in which the user does nothing. */
export interface RecordedFrame {
  readonly speed?: number
  readonly records: readonly TraceRecord[]
  readonly nowUs: number
}

interface PendingAction {
  readonly id: number
  readonly pending: PendingResult<ActionResult>
}

/** An action that is performed once fast-forwarding has finished. */
interface QueuedAction {
  readonly id: number
  readonly action: Action
}

const batchMax = 10_000
const unackedBatchesMax = 2
const sliceUs = 20_000
const fineSliceUs = 200 // The step before an election. It is small so that the moment to slow down is not missed.
const progressIntervalUs = 500_000

export class PlaygroundPlayer {
  readonly #createWorld: (options: ScriptOptions) => ScriptedWorld
  readonly #listener: PlayerListener
  #playground: ScriptedWorld
  #pacing: SpeedController
  #records: TraceRecord[] = []
  #pendingActions: PendingAction[] = []
  #queuedActions: QueuedAction[] = []
  #unackedBatches = 0
  #dueUs = 0
  /** The point to fast-forward to, or undefined once it is reached. */
  #goal: Cue | undefined
  /** Records up to this time were reported before a rewind, and are not reported again. */
  #reportedUntilUs: number
  #awaitsReport: boolean
  #without: RunPlan['without']
  #outline: RunOutline | undefined
  /** The last scripted action that was rejected while fast-forwarding. Progress reports would hide it. */
  #rejection = ''
  /** The time to fast-forward to even though playback is paused. */
  #aheadUs = 0
  /** The time of the newest record. A turn takes time, so this may be slightly after now. */
  #recordedUs = 0
  #lastProgressUs = 0
  #reportedSpeed = -1 // The speed that the listener last knew of.

  /** `createWorld` creates the simulation. It is called at the start and on every rewind. */
  constructor(createWorld: (options: ScriptOptions) => ScriptedWorld, run: PlaygroundRun, listener: PlayerListener) {
    this.#createWorld = createWorld
    this.#listener = listener
    this.#goal = run.at
    this.#reportedUntilUs = run.reportedUntilUs ?? -1
    this.#awaitsReport = run.awaitsReport === true
    this.#without = run.without
    this.#pacing = new SpeedController(run.at === undefined)
    this.#playground = this.#newPlayground(run.seed, run.deeds)
    if (run.at === undefined) listener.onActions(run.deeds, 0)
  }

  get nowUs(): number {
    return this.#playground.nowUs
  }

  /** The trace hash so far. Identical runs have identical hashes. */
  get hash(): string {
    return this.#playground.hash
  }

  get faults(): FaultList {
    return this.#playground.listFaults?.() ?? { faults: [], ended: [] }
  }

  inspect(address: string): ActorInspection | undefined {
    return this.#playground.inspect(address)
  }

  acknowledgeBatch(): void {
    this.#unackedBatches = Math.max(0, this.#unackedBatches - 1)
  }

  setSpeed(speed: number): void {
    this.#pacing.setUserSpeed(speed)
    this.#reportedSpeed = speed
    this.#dueUs = this.nowUs
  }

  /**
   * Fast-forwards to this time and pauses. This serves a viewer that displays a moment slightly behind the simulation.
   */
  playUntil(us: number): void {
    this.setSpeed(0)
    this.#aheadUs = Math.floor(us)
  }

  /**
   * Replays the run up to this time, and discards all later actions. A fork instead continues with its own plan, which
   * must be the same up to that time.
   */
  rewindTo(us: number, fork?: Fork): void {
    this.#aheadUs = 0
    const isAtPresent = this.#goal === undefined && us >= Math.max(this.nowUs, this.#recordedUs)
    const { seed, performedActions, script } = this.#playground
    const actions = [...performedActions, ...script]
    if (isAtPresent && fork === undefined) return this.#listener.onActions(actions, this.nowUs)
    const { deeds, without } = fork ?? planUntil({ deeds: actions }, us)
    for (const { id } of [...this.#pendingActions, ...this.#queuedActions])
      this.#listener.onActionResult(id, { ok: false, text: 'The run was rewound before the action had a result.' })
    this.#pendingActions = []
    this.#queuedActions = []
    this.#records = []
    this.#recordedUs = 0
    this.#lastProgressUs = 0
    this.#rejection = ''
    this.#goal = { atUs: fork?.untilUs ?? us }
    this.#awaitsReport = false
    this.#reportedUntilUs = us
    this.#without = without ?? this.#without
    this.#playground = this.#newPlayground(seed, deeds)
  }

  perform(id: number, action: Action): void {
    if (this.#goal !== undefined) return void this.#queuedActions.push({ id, action: action })
    const { length } = this.#playground.performedActions
    const pending = this.#playground.perform(action)
    if (this.#playground.performedActions.length > length) {
      this.#pacing.handleAction(this.nowUs, action)
      this.#listener.onActions([...this.#playground.performedActions], this.nowUs)
    }
    this.#pendingActions.push({ id, pending })
    if (pending.done || this.#pacing.speed > 0) return
    const text = `${describeAction(action)}. This takes effect when you resume time.`
    this.#listener.onActionResult(id, { ok: true, text, isProvisional: true })
  }

  /** Advances the simulation to match `elapsedMs` of real time, stopping early if `isOutOfTime` returns true. */
  advance(elapsedMs: number, isOutOfTime: () => boolean): void {
    if (this.#unackedBatches >= unackedBatchesMax) return
    const isCatchingUp = this.#goal !== undefined
    const isAhead = this.#aheadUs > this.nowUs
    if (this.#goal !== undefined) this.#catchUp(this.#goal, isOutOfTime)
    else if (isAhead) this.#playAhead(isOutOfTime)
    else this.#play(elapsedMs, isOutOfTime)
    this.#pendingActions = this.#pendingActions.filter(({ id, pending }) => {
      if (pending.done) this.#listener.onActionResult(id, withoutCliHints(pending.value as ActionResult))
      return !pending.done
    })
    this.#flush(isCatchingUp, isAhead)
  }

  /**
   * Plays this many frames at once, with the same result on every machine. The build records these frames, and a
   * browser that has shown the recording continues from its end.
   */
  skip(frames: number): void {
    for (let frame = 0; frame < frames; frame++) {
      this.advance(frameMs, () => false)
      this.acknowledgeBatch()
    }
  }

  #catchUp(goal: Cue, isOutOfTime: () => boolean): void {
    let hasReachedGoal: boolean
    do hasReachedGoal = this.#runSlice(goal)
    while (!hasReachedGoal && this.#records.length < batchMax && !isOutOfTime())
    this.#dueUs = this.nowUs
    if (hasReachedGoal) return this.#finishCatchUp()
    if (this.nowUs < this.#lastProgressUs + progressIntervalUs) return
    const total = 'atUs' in goal && !this.#awaitsReport ? ` of ${formatSeconds(goal.atUs)}` : ''
    this.#listener.onStatus(`Running: ${formatSeconds(this.nowUs)}${total} s`)
    this.#lastProgressUs = this.nowUs
  }

  /** Returns whether the goal has been reached. */
  #runSlice(goal: Cue): boolean {
    const untilUs = this.nowUs + sliceUs
    if (!this.#awaitsReport || this.#playground.experiment?.report !== undefined)
      return this.#playground.runToCue(goal, untilUs)
    this.#playground.run(untilUs)
    return false
  }

  #finishCatchUp(): void {
    if (this.#lastProgressUs > 0 || this.#rejection !== '') this.#listener.onStatus(this.#rejection)
    this.#rejection = ''
    this.#lastProgressUs = 0
    this.#reportedUntilUs = -1
    this.#goal = undefined
    this.#listener.onActions([...this.#playground.performedActions, ...this.#playground.script], this.nowUs)
    for (const { id, action } of this.#queuedActions.splice(0)) this.perform(id, action)
  }

  #playAhead(isOutOfTime: () => boolean): void {
    do this.#playground.run(Math.min(this.#aheadUs, this.nowUs + sliceUs))
    while (this.nowUs < this.#aheadUs && this.#records.length < batchMax && !isOutOfTime())
    this.#dueUs = this.nowUs
  }

  // If the simulation cannot keep up, the backlog is dropped and the cluster runs slower than the requested speed.
  #play(elapsedMs: number, isOutOfTime: () => boolean): void {
    const { speed } = this.#pacing
    const stepUs = this.#pacing.awaitsElection ? fineSliceUs : sliceUs
    this.#dueUs = Number.isFinite(speed) ? this.#dueUs + elapsedMs * 1000 * speed : speed
    while (Math.floor(this.#dueUs) > this.nowUs) {
      this.#playground.run(Math.min(Math.floor(this.#dueUs), this.nowUs + stepUs))
      this.#pacing.advanceTo(this.nowUs)
      if (this.#pacing.speed !== speed || this.#records.length >= batchMax || isOutOfTime()) {
        this.#dueUs = Math.min(this.#dueUs, this.nowUs)
        return
      }
    }
  }

  #flush(isCatchingUp: boolean, isAhead: boolean): void {
    const { speed } = this.#pacing
    if (speed !== this.#reportedSpeed && Number.isFinite(speed) && !isCatchingUp) {
      this.#reportedSpeed = speed
      this.#listener.onSpeedChange(speed)
    }
    this.#reportOutline()
    // An empty batch is still sent on reaching the target, so that the listener learns the new time.
    if (this.#records.length === 0 && (isCatchingUp ? this.#goal !== undefined : speed === 0 && !isAhead)) return
    this.#unackedBatches++
    this.#listener.onBatch(this.#records, this.nowUs)
    this.#records = []
  }

  #reportOutline(): void {
    const { injectedFaults, experiment, pendingIndexes } = this.#playground
    const faults = injectedFaults.all
    const isSame =
      faults === this.#outline?.faults &&
      experiment === this.#outline.experiment &&
      pendingIndexes.join() === this.#outline.pendingIndexes.join()
    if (isSame) return
    this.#outline = { faults, pendingIndexes, experiment }
    this.#listener.onOutline?.(this.#outline)
  }

  #reportRejection(description: string, reason: string): void {
    const text = `${description}: ${withoutCliHints({ ok: false, text: reason }).text}`
    if (this.#goal === undefined) this.#listener.onStatus(text)
    else this.#rejection = text
  }

  #newPlayground(seed: number, script: readonly PlannedAction[]): ScriptedWorld {
    return this.#createWorld({
      seed,
      script,
      without: this.#without,
      record: record => {
        this.#pacing.handleRecord(record)
        this.#recordedUs = Math.max(this.#recordedUs, record.atUs)
        if (record.atUs > this.#reportedUntilUs) this.#records.push(record)
      },
      onRejected: (description, reason) => this.#reportRejection(description, reason)
    })
  }
}

const formatSeconds = (us: number): string => (us / 1_000_000).toFixed(1)

/**
 * Removes the CLI suggestions from the fault catalogue's messages, because no command can reach a cluster that runs in
 * a browser tab.
 */
const withoutCliHints = ({ ok, text }: ActionResult): ActionResult => ({
  ok,
  text: text
    .replace(/until `kabuki chaos (heal|resume)[^`]*`/g, 'until you heal it')
    .replace(/[:;] (or )?(use )?`(kabuki|kubectl) .*$/gm, '')
})
