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

/** What was done, and when: at the end of that microsecond. */
export interface DoneAction {
  readonly atUs: number
  readonly deed: Action
}

export type PlannedAction = Cue & { readonly deed: Action }

export interface ScriptOptions {
  readonly seed: number
  /** In the order of time: words are listened for once what stands before them is done. */
  readonly script?: readonly PlannedAction[]
  readonly record: (record: TraceRecord) => void
  /** Something of the script came to nothing. */
  readonly refused?: (what: string, reason: string) => void
}

const patienceUs = 60_000_000 // So long words are listened for.
const actionsMax = 1000 // All of them are kept, to be played again.

export abstract class ScriptedWorld {
  readonly seed: number
  /** So far, but for those that came to nothing. */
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

  /** For the world's onlooker. */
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

  /** Actions that are to come by themselves. */
  get script(): readonly PlannedAction[] {
    return this.#script
  }

  /** Plays until then, with what the script has on the way. */
  run(untilUs: number): void {
    this.#playScript(untilUs)
    if (untilUs > this.nowUs) this.world.run(untilUs / 1000)
  }

  /** Plays up to the cue, if it comes by then: whether it is there. Words are listened for once the script is over. */
  reach(cue: Cue, untilUs: number): boolean {
    if ('atUs' in cue) {
      this.run(Math.min(cue.atUs, untilUs))
      return this.nowUs >= cue.atUs
    }
    return this.#playScript(untilUs) && this.#await(cue, untilUs, `Waiting for “${cue.words}”`) !== 'waits'
  }

  /** Whether all of it is over. Time then stands where the last of it was. */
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

  /** Plays up to the cue, and that microsecond to its end: who does the same at that time finds the same. */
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

  /** Does it now; the rest of the script does not happen. What came of it may take a while, in which time has to go on. */
  perform(action: Action): Pending<Answer> {
    this.#script = []
    this.#prompter = undefined
    return this.#do(action)
  }

  #do(action: Action): Pending<Answer> {
    if (this.deeds.length >= actionsMax) return refusal(`A run is limited to ${actionsMax} actions. Rewind, or start a new run.`)
    const atUs = this.nowUs
    const pending = this.act(action)
    // What is refused later has sent messages meanwhile, and so belongs to the run.
    if (pending.value?.ok !== false) this.deeds.push({ atUs, deed: action })
    return pending
  }
}

export const refusal = (text: string): Pending<Answer> => ({ done: true, value: { ok: false, text } })
