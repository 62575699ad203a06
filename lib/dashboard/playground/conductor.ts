// Advances a playground frame by frame at a given speed, and reports its records in batches.
//
// At most `untakenMax` batches of bounded size are outstanding, so a slow listener slows the cluster down instead of
// being flooded. The player has no clock. The caller of `advance` says how much time has passed and when to stop.

import type { FaultList } from '../../faults/index.js'
import type { Pending } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Action, sentenceOf } from '../actions/index.js'
import type { Answer } from '../manifests/index.js'
import type { Cue } from './cue.js'
import { frameMs, Pacing } from './pacing.js'
import type { PlannedAction, ScriptedWorld, ScriptOptions } from './scripted-world.js'

export interface Audience {
  /** Receives the new records and the current virtual time. */
  batch(records: readonly TraceRecord[], nowUs: number): void
  paced(speed: number): void
  told(text: string): void
  /** Receives all performed and scheduled actions. It is first called when the run reaches its requested starting point. */
  did(deeds: readonly PlannedAction[]): void
  answered(id: number, answer: Answer): void
}

/**
 * Describes a run by its seed, its actions and the point to fast-forward to. Without `at`, the run starts by showing
 * the cluster's startup.
 */
export interface Piece {
  readonly seed: number
  readonly deeds: readonly PlannedAction[]
  readonly at?: Cue
  /** The `steps` field of the link. It applies only to a user's system. */
  readonly steps?: string
}

/** The output of one frame of a run without user actions. */
export interface Frame {
  readonly speed?: number
  readonly records: readonly TraceRecord[]
  readonly nowUs: number
}

interface Question {
  readonly id: number
  readonly pending: Pending<Answer>
}

/** An action that is performed once fast-forwarding has finished. */
interface Wish {
  readonly id: number
  readonly deed: Action
}

const batchMax = 10_000
const untakenMax = 2
const sliceUs = 20_000
const fineSliceUs = 200 // The step at unlimited speed. It is small so that the moment to slow down is not missed.
const tellEveryUs = 500_000

export class Conductor {
  readonly #open: (options: ScriptOptions) => ScriptedWorld
  readonly #audience: Audience
  #playground: ScriptedWorld
  #pacing: Pacing
  #records: TraceRecord[] = []
  #questions: Question[] = []
  #wishes: Wish[] = []
  #untaken = 0
  #dueUs = 0
  /** The point to fast-forward to, or undefined once it is reached. */
  #goal: Cue | undefined
  /** Records up to this time were reported before a rewind, and are not reported again. */
  #knownUs = -1
  /** The time to fast-forward to even though playback is paused. */
  #aheadUs = 0
  /** The time of the newest record. A turn takes time, so this may be slightly after now. */
  #recordedUs = 0
  #toldUs = 0
  #speed = -1 // The speed that the listener last knew of.

  /** `open` creates the simulation. It is called at the start and on every rewind. */
  constructor(open: (options: ScriptOptions) => ScriptedWorld, piece: Piece, audience: Audience) {
    this.#open = open
    this.#audience = audience
    this.#goal = piece.at
    this.#pacing = new Pacing(piece.at === undefined)
    this.#playground = this.#newPlayground(piece.seed, piece.deeds)
    if (piece.at === undefined) audience.did(piece.deeds)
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

  taken(): void {
    this.#untaken = Math.max(0, this.#untaken - 1)
  }

  setSpeed(speed: number): void {
    this.#pacing.choose(speed)
    this.#speed = speed
    this.#dueUs = this.nowUs
  }

  /** Fast-forwards to this time and pauses. This serves a viewer that displays a moment slightly behind the simulation. */
  playUntil(us: number): void {
    this.setSpeed(0)
    this.#aheadUs = Math.floor(us)
  }

  /** Replays the run up to this time, and discards all later actions. */
  goOnFrom(us: number): void {
    this.#aheadUs = 0
    if (us >= Math.max(this.nowUs, this.#recordedUs)) return
    this.#recordedUs = 0
    const deeds = this.#playground.deeds.filter(({ atUs }) => atUs <= us)
    for (const { id } of this.#questions)
      this.#audience.answered(id, { ok: false, text: 'The action was discarded because the run was rewound.' })
    this.#questions = []
    this.#wishes = []
    this.#records = []
    this.#goal = { atUs: us }
    this.#knownUs = us
    this.#playground = this.#newPlayground(this.#playground.seed, deeds)
    this.#audience.did(deeds)
  }

  perform(id: number, action: Action): void {
    if (this.#goal !== undefined) return void this.#wishes.push({ id, deed: action })
    const { length } = this.#playground.deeds
    const pending = this.#playground.perform(action)
    if (this.#playground.deeds.length > length) {
      this.#pacing.did(this.nowUs, action)
      this.#audience.did([...this.#playground.deeds])
    }
    if (!pending.done && this.#pacing.speed === 0)
      this.#audience.answered(id, { ok: true, text: `${sentenceOf(action)}. This takes effect when you resume time.` })
    else this.#questions.push({ id, pending })
  }

  /** Advances the simulation to match `passedMs` of real time, stopping early if `isLate` returns true. */
  advance(passedMs: number, isLate: () => boolean): void {
    if (this.#untaken >= untakenMax) return
    const isCatchingUp = this.#goal !== undefined
    const isAhead = this.#aheadUs > this.nowUs
    if (this.#goal !== undefined) this.#catchUp(this.#goal, isLate)
    else if (isAhead) this.#playAhead(isLate)
    else this.#play(passedMs, isLate)
    this.#questions = this.#questions.filter(({ id, pending }) => {
      if (pending.done) this.#audience.answered(id, inPageWords(pending.value as Answer))
      return !pending.done
    })
    this.#tell(isCatchingUp, isAhead)
  }

  /**
   * Plays this many frames at once, with the same result on every machine. The build records these frames, and a
   * browser that has shown the recording continues from its end.
   */
  skip(frames: number): void {
    for (let frame = 0; frame < frames; frame++) {
      this.advance(frameMs, () => false)
      this.taken()
    }
  }

  #catchUp(goal: Cue, isLate: () => boolean): void {
    let isThere: boolean
    do isThere = this.#playground.reach(goal, this.nowUs + sliceUs)
    while (!isThere && this.#records.length < batchMax && !isLate())
    this.#dueUs = this.nowUs
    if (isThere) return this.#caughtUp()
    if (this.nowUs < this.#toldUs + tellEveryUs) return
    this.#audience.told(`Running: ${seconds(this.nowUs)}${'atUs' in goal ? ` of ${seconds(goal.atUs)}` : ''} s`)
    this.#toldUs = this.nowUs
  }

  #caughtUp(): void {
    if (this.#toldUs > 0) this.#audience.told('')
    this.#toldUs = 0
    this.#knownUs = -1
    this.#goal = undefined
    this.#audience.did([...this.#playground.deeds, ...this.#playground.script])
    for (const { id, deed: action } of this.#wishes.splice(0)) this.perform(id, action)
  }

  #playAhead(isLate: () => boolean): void {
    do this.#playground.run(Math.min(this.#aheadUs, this.nowUs + sliceUs))
    while (this.nowUs < this.#aheadUs && this.#records.length < batchMax && !isLate())
    this.#dueUs = this.nowUs
  }

  // If the simulation cannot keep up, the backlog is dropped and the cluster runs slower than the requested speed.
  #play(passedMs: number, isLate: () => boolean): void {
    const { speed } = this.#pacing
    const stepUs = Number.isFinite(speed) ? sliceUs : fineSliceUs
    this.#dueUs = Number.isFinite(speed) ? this.#dueUs + passedMs * 1000 * speed : speed
    while (Math.floor(this.#dueUs) > this.nowUs) {
      this.#playground.run(Math.min(Math.floor(this.#dueUs), this.nowUs + stepUs))
      this.#pacing.reached(this.nowUs)
      if (this.#pacing.speed !== speed || this.#records.length >= batchMax || isLate()) {
        this.#dueUs = Math.min(this.#dueUs, this.nowUs)
        return
      }
    }
  }

  #tell(isCatchingUp: boolean, isAhead: boolean): void {
    const { speed } = this.#pacing
    if (speed !== this.#speed && Number.isFinite(speed) && !isCatchingUp) {
      this.#speed = speed
      this.#audience.paced(speed)
    }
    // An empty batch is still sent on reaching the target, so that the listener learns the new time.
    if (this.#records.length === 0 && (isCatchingUp ? this.#goal !== undefined : speed === 0 && !isAhead)) return
    this.#untaken++
    this.#audience.batch(this.#records, this.nowUs)
    this.#records = []
  }

  #newPlayground(seed: number, script: readonly PlannedAction[]): ScriptedWorld {
    return this.#open({
      seed,
      script,
      record: record => {
        this.#pacing.heard(record)
        this.#recordedUs = Math.max(this.#recordedUs, record.atUs)
        if (record.atUs > this.#knownUs) this.#records.push(record)
      },
      refused: (what, reason) => this.#audience.told(`${what}: ${inPageWords({ ok: false, text: reason }).text}`)
    })
  }
}

const seconds = (us: number): string => (us / 1_000_000).toFixed(1)

/**
 * Removes the CLI suggestions from the fault catalogue's messages, because no command can reach a cluster that runs in
 * a browser tab.
 */
const inPageWords = ({ ok, text }: Answer): Answer => ({
  ok,
  text: text
    .replace(/until `kabuki chaos (heal|resume)[^`]*`/g, 'until you heal it')
    .replace(/[:;] (or )?(use )?`(kabuki|kubectl) .*$/gm, '')
})
