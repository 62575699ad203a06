// The base class for an interactive simulation, either of a cluster or of a user's system.
//
// The same seed and the same actions at the same times produce the same records on every machine. Rewinding therefore
// replays the run from the start, and performs each action in `script` when its time comes.

import type { FaultList } from '../../../faults/index.js'
import type { SimulatedCluster } from '../../../faults/sim/index.js'
import type { ActorInspection } from '../../../runtime/actor/index.js'
import type { PendingResult, World } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { ExperimentReport } from '../../chaos/experiment/index.js'
import { type Action, describeAction, entryIdOf, isFault, isRaftAction } from '../actions/index.js'
import type { ActionResult } from '../manifests/index.js'
import { InjectedFaults } from './injected-faults.js'
import { type Cue, CueMatcher } from './time-or-event-trigger.js'

/** An action that was performed at the end of the microsecond `atUs`. */
export interface PerformedAction {
  readonly atUs: number
  readonly deed: Action
}

export type PlannedAction = Cue & { readonly deed: Action }

export interface ExperimentOutline {
  readonly question: string
  /** What it is doing, which is usually the name of a step. */
  readonly activity?: string
  /** This is set once the experiment has ended. Its cluster keeps running. */
  readonly report?: ExperimentReport
}

export interface ScriptOptions {
  readonly seed: number
  /** The actions in time order. Matching of a word cue starts only after the previous action has been performed. */
  readonly script?: readonly PlannedAction[]
  /** The numbers of an experiment's steps whose faults are left out. */
  readonly without?: readonly number[] | undefined
  readonly record: (record: TraceRecord) => void
  /** Called if a scripted action is rejected or a cue times out. */
  readonly onRejected?: (description: string, reason: string) => void
}

const cueTimeoutUs = 60_000_000 // How long to wait for a word cue to match.
const actionsMax = 1000 // The number is limited because all actions are retained for replay.

export abstract class ScriptedWorld {
  readonly seed: number
  /** The actions performed so far, except those that were rejected immediately. */
  readonly performedActions: PerformedAction[] = []
  protected abstract readonly cluster: SimulatedCluster
  readonly #options: ScriptOptions
  /** The result of each performed action. */
  readonly #results: PendingResult<ActionResult>[] = []
  #script: readonly PlannedAction[]
  #cueMatcher: CueMatcher | undefined
  #injectedFaults: InjectedFaults | undefined

  constructor(options: ScriptOptions) {
    this.#options = options
    this.seed = options.seed
    this.#script = options.script ?? []
  }

  protected abstract act(action: Action): PendingResult<ActionResult>

  /** Present if the dashboard lists this world's faults. Calling it does not affect the run. */
  listFaults?(): FaultList

  /** The callback that subclasses pass to the simulator to receive its trace records. */
  protected readonly record = (record: TraceRecord): void => {
    this.#options.record(record)
    this.#cueMatcher?.handleRecord(record)
  }

  protected get world(): World {
    return this.cluster.world
  }

  /** It must be read before the first fault is injected. */
  get injectedFaults(): InjectedFaults {
    this.#injectedFaults ??= new InjectedFaults(this.cluster.injector, () => this.nowUs)
    return this.#injectedFaults
  }

  /** The experiment that runs in this world, if there is one. The object is replaced when it changes. */
  get experiment(): ExperimentOutline | undefined {
    return undefined
  }

  /** Runs to the end of this microsecond, or of the first one after which `isDone` holds. */
  protected runWorld(untilUs: number, isDone?: () => boolean): void {
    if (isDone === undefined) this.world.run(untilUs / 1000)
    else this.world.runUntil(isDone, untilUs / 1000)
  }

  get nowUs(): number {
    return this.world.timeline.nowUs
  }

  get hash(): string {
    return this.world.trace.hash
  }

  /** Returns what an actor is doing, or undefined if it is not running. Calling it does not affect the run. */
  inspect(address: string): ActorInspection | undefined {
    return this.world.threadOf(address)?.inspect(address)
  }

  /** The indexes of the performed actions that have no result yet. */
  get pendingIndexes(): number[] {
    return this.#results.flatMap(({ done }, index) => (done ? [] : [index]))
  }

  /** The scripted actions that have not been performed yet. */
  get script(): readonly PlannedAction[] {
    return this.#script
  }

  /** Runs until this time, performing the scripted actions that become due. */
  run(untilUs: number): void {
    this.#playScript(untilUs)
    if (untilUs > this.nowUs) this.runWorld(untilUs)
  }

  /**
   * Runs until the cue or `untilUs`, whichever comes first, and returns whether the wait for the cue is over. Matching
   * of a word cue starts only after the script has finished.
   */
  runToCue(cue: Cue, untilUs: number): boolean {
    if ('atUs' in cue) {
      this.run(Math.min(cue.atUs, untilUs))
      return this.nowUs >= cue.atUs
    }
    return this.#playScript(untilUs) && this.#awaitCue(cue, untilUs, `Waiting for “${cue.words}”`) !== 'waits'
  }

  /** Returns whether the script has finished. If so, the clock stays at the time of its last action. */
  #playScript(untilUs: number): boolean {
    for (let [next] = this.#script; next !== undefined; [next] = this.#script) {
      const cueState = this.#awaitCue(next, untilUs, describeAction(next.deed))
      if (cueState === 'waits') return false
      this.#script = this.#script.slice(1)
      if (cueState === 'in vain') continue
      const { done, value } = this.#performAndRecord(next.deed)
      if (done && value?.ok === false) this.#options.onRejected?.(describeAction(next.deed), value.text)
    }
    return true
  }

  /**
   * Runs to the end of the cue's microsecond, so that replaying an action at the recorded time finds the same state.
   */
  #awaitCue(cue: Cue, untilUs: number, description: string): 'is there' | 'waits' | 'in vain' {
    if ('atUs' in cue) {
      this.runWorld(Math.max(Math.min(cue.atUs, untilUs), this.nowUs))
      return cue.atUs > untilUs ? 'waits' : 'is there'
    }
    this.#cueMatcher ??= new CueMatcher(cue.words, this.nowUs + cueTimeoutUs)
    const { deadlineUs } = this.#cueMatcher
    this.runWorld(Math.min(untilUs, deadlineUs), () => this.#cueMatcher?.matchedUs !== undefined)
    const isMatched = this.#cueMatcher.matchedUs !== undefined
    if (!isMatched && this.nowUs < deadlineUs) return 'waits'
    this.runWorld(Math.max(this.#cueMatcher.matchedUs ?? 0, this.nowUs))
    this.#cueMatcher = undefined
    if (!isMatched)
      this.#options.onRejected?.(
        description,
        `no message or event matched “${cue.words}” within ${cueTimeoutUs / 1_000_000} s.`
      )
    return isMatched ? 'is there' : 'in vain'
  }

  /**
   * Performs the action immediately and discards the rest of the script. The simulation may have to advance before the
   * result is available.
   */
  perform(action: Action): PendingResult<ActionResult> {
    this.#script = []
    this.#cueMatcher = undefined
    this.runWorld(this.nowUs) // A replay also finishes the microsecond between two actions.
    return this.#performAndRecord(action)
  }

  #performAndRecord(action: Action): PendingResult<ActionResult> {
    if (this.performedActions.length >= actionsMax)
      return rejectedAction(`A run is limited to ${actionsMax} actions. Rewind, or start a new run.`)
    const atUs = this.nowUs
    const { injectedFaults } = this
    const origin = { index: this.performedActions.length }
    const pending = this.act(action)
    if (pending.value?.ok === false) return pending
    // An action that is rejected later has already sent messages by then, so it must be part of the replay.
    this.performedActions.push({ atUs, deed: action })
    this.#results.push(pending)
    if (isRaftAction(action)) {
      const entryId = entryIdOf(action, atUs)
      injectedFaults.add({ origin, atUs, entryId, recordedUs: atUs, text: describeAction(action) })
    } else if (isFault(action)) injectedFaults.follow(origin, atUs, pending)
    return pending
  }
}

export const rejectedAction = (text: string): PendingResult<ActionResult> => ({
  done: true,
  value: { ok: false, text }
})
