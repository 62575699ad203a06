// The base class for an interactive simulation, either of a cluster or of a user's system.
//
// The same seed and the same actions at the same times produce the same records on every machine. Rewinding therefore replays the run from
// the start, and performs each action in `script` when its time comes.

import type { FaultList } from '../../faults/index.js'
import type { Pending, World } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Action, sentenceOf } from '../actions/index.js'
import type { Answer } from '../manifests/index.js'
import { type Cue, Prompter } from './cue.js'

/** An action that was performed at the end of the microsecond `atUs`. */
export interface DoneAction {
  readonly atUs: number
  readonly deed: Action
}

export type PlannedAction = Cue & { readonly deed: Action }

export interface ScriptOptions {
  readonly seed: number
  /** The actions in time order. Matching of a word cue starts only after the previous action has been performed. */
  readonly script?: readonly PlannedAction[]
  readonly record: (record: TraceRecord) => void
  /** Called if a scripted action is rejected or a cue times out. */
  readonly refused?: (what: string, reason: string) => void
}

const patienceUs = 60_000_000 // How long to wait for a word cue to match.
const actionsMax = 1000 // The number is limited because all actions are retained for replay.

export abstract class ScriptedWorld {
  readonly seed: number
  /** The actions performed so far, except those that were rejected immediately. */
  readonly deeds: DoneAction[] = []
  protected abstract readonly world: World
  readonly #options: ScriptOptions
  #script: readonly PlannedAction[]
  #prompter: Prompter | undefined

  constructor(options: ScriptOptions) {
    this.#options = options
    this.seed = options.seed
    this.#script = options.script ?? []
  }

  protected abstract act(action: Action): Pending<Answer>

  /** Present if the dashboard lists this world's faults. Calling it does not affect the run. */
  listFaults?(): FaultList

  /** The callback that subclasses pass to the simulator to receive its trace records. */
  protected readonly record = (record: TraceRecord): void => {
    this.#options.record(record)
    this.#prompter?.hear(record)
  }

  get nowUs(): number {
    return this.world.timeline.nowUs
  }

  get hash(): string {
    return this.world.trace.hash
  }

  /** The scripted actions that have not been performed yet. */
  get script(): readonly PlannedAction[] {
    return this.#script
  }

  /** Runs until this time, performing the scripted actions that become due. */
  run(untilUs: number): void {
    this.#playScript(untilUs)
    if (untilUs > this.nowUs) this.world.run(untilUs / 1000)
  }

  /**
   * Runs until the cue or `untilUs`, whichever comes first, and returns whether the wait for the cue is over. Matching
   * of a word cue starts only after the script has finished.
   */
  reach(cue: Cue, untilUs: number): boolean {
    if ('atUs' in cue) {
      this.run(Math.min(cue.atUs, untilUs))
      return this.nowUs >= cue.atUs
    }
    return this.#playScript(untilUs) && this.#await(cue, untilUs, `Waiting for “${cue.words}”`) !== 'waits'
  }

  /** Returns whether the script has finished. If so, the clock stays at the time of its last action. */
  #playScript(untilUs: number): boolean {
    for (let [next] = this.#script; next !== undefined; [next] = this.#script) {
      const cued = this.#await(next, untilUs, sentenceOf(next.deed))
      if (cued === 'waits') return false
      this.#script = this.#script.slice(1)
      if (cued === 'in vain') continue
      const { done, value } = this.#do(next.deed)
      if (done && value?.ok === false) this.#options.refused?.(sentenceOf(next.deed), value.text)
    }
    return true
  }

  /** Runs to the end of the cue's microsecond, so that replaying an action at the recorded time finds the same state. */
  #await(cue: Cue, untilUs: number, what: string): 'is there' | 'waits' | 'in vain' {
    if ('atUs' in cue) {
      this.world.run(Math.max(Math.min(cue.atUs, untilUs), this.nowUs) / 1000)
      return cue.atUs > untilUs ? 'waits' : 'is there'
    }
    this.#prompter ??= new Prompter(cue.words, this.nowUs + patienceUs)
    const { untilUs: patientUs } = this.#prompter
    const isHeard = this.world.runUntil(() => this.#prompter?.heardUs !== undefined, Math.min(untilUs, patientUs) / 1000)
    if (!isHeard && this.nowUs < patientUs) return 'waits'
    this.world.run(Math.max(this.#prompter.heardUs ?? 0, this.nowUs) / 1000)
    this.#prompter = undefined
    if (!isHeard) this.#options.refused?.(what, `no message or event matched “${cue.words}” within ${patienceUs / 1_000_000} s.`)
    return isHeard ? 'is there' : 'in vain'
  }

  /**
   * Performs the action immediately and discards the rest of the script. The simulation may have to advance before the
   * result is available.
   */
  perform(action: Action): Pending<Answer> {
    this.#script = []
    this.#prompter = undefined
    return this.#do(action)
  }

  #do(action: Action): Pending<Answer> {
    if (this.deeds.length >= actionsMax) return refusal(`A run is limited to ${actionsMax} actions. Rewind, or start a new run.`)
    const atUs = this.nowUs
    const pending = this.act(action)
    // An action that is rejected later has already sent messages by then, so it must be part of the replay.
    if (pending.value?.ok !== false) this.deeds.push({ atUs, deed: action })
    return pending
  }
}

export const refusal = (text: string): Pending<Answer> => ({ done: true, value: { ok: false, text } })
