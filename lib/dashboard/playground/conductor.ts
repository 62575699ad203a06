// Advances a playground frame by frame at a given speed, and reports its records in batches.
//
// At most `untakenMax` batches of bounded size are outstanding, so a slow listener slows the cluster down instead of being flooded. The
// conductor has no clock: the caller of `advance` says how much time has passed and when to stop.

import type { FaultList } from '../../faults/index.js'
import type { Pending } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Action, sentenceOf } from '../actions/index.js'
import type { Answer } from '../manifests/index.js'
import type { Cue } from './cue.js'
import { frameMs, Pacing } from './pacing.js'
import type { PlannedAction, ScriptedWorld, ScriptOptions } from './scripted-world.js'

export interface Audience {
  /** What happened, and what time it is now. */
  batch(records: readonly TraceRecord[], nowUs: number): void
  paced(speed: number): void
  told(text: string): void
  /** All that was done, and all that is to come by itself. It is first told when the moment is there that was asked for. */
  did(deeds: readonly PlannedAction[]): void
  answered(id: number, answer: Answer): void
}

/** What is played: a seed, what is done, and up to where at once; without the last it begins with its opening. */
export interface Piece {
  readonly seed: number
  readonly deeds: readonly PlannedAction[]
  readonly at?: Cue
  /** Only for a user's system, as in its link. */
  readonly steps?: string
}

/** What the audience was told for one picture of a piece in which nobody does anything. */
export interface Frame {
  readonly speed?: number
  readonly records: readonly TraceRecord[]
  readonly nowUs: number
}

interface Question {
  readonly id: number
  readonly pending: Pending<Answer>
}

/** To be done when the moment is there. */
interface Wish {
  readonly id: number
  readonly deed: Action
}

const batchMax = 10_000
const untakenMax = 2
const sliceUs = 20_000
const fineSliceUs = 200 // While nothing is to be missed.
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
  /** It plays up to there as fast as it can; undefined: it is there. */
  #goal: Cue | undefined
  /** What was told already: up to there nothing is told again. */
  #knownUs = -1
  /** It plays up to there at once, though time stands still. */
  #aheadUs = 0
  /** The time of the newest record. A turn takes time, so this may be slightly after now. */
  #recordedUs = 0
  #toldUs = 0
  #speed = -1 // As it was last told.

  /** `open` makes what is played, at first and whenever somebody goes back. */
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

  /** Plays up to there as fast as it can, and stands still: for an audience that looks at a moment a little behind. */
  playUntil(us: number): void {
    this.setSpeed(0)
    this.#aheadUs = Math.floor(us)
  }

  /** Plays it again up to there; what was done later did not happen. */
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

  /** So much time has passed; it plays until that is made up for, or until it is late. */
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

  /** Plays so many frames at once, the same on every machine: the build records them, and a browser that has shown those goes on from there. */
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

  // Time that cannot be made up for is dropped: the cluster is slower then than it was asked to be.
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
    // The moment it was to reach is told, though nothing may have happened right before it.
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

/** The catalogue of faults advises commands, and no command reaches a cluster in a tab. */
const inPageWords = ({ ok, text }: Answer): Answer => ({
  ok,
  text: text
    .replace(/until `kabuki chaos (heal|resume)[^`]*`/g, 'until you heal it')
    .replace(/[:;] (or )?(use )?`(kabuki|kubectl) .*$/gm, '')
})
