// A story lists what happened in a cluster as timestamped sentences.
//
// It reads each record once and keeps only notable events, so its cost depends on their number and not on the size of
// the cluster history.

import type { ActionRecord, MessageRecord, TraceRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { type Happening, happeningsOf } from './happenings.js'
import { covers, isOfNetwork, Narrator, type WellFrom } from './narrator.js'
import { problemsAt } from './problems.js'
import type { Sentence } from './sentences.js'

const happeningsMax = 20_000
const forgottenShare = 0.25 // The fraction of the events that is dropped when the limit is exceeded.
const togetherUs = 50_000
const lateUs = 300_000 // A running cluster records an action only when it completes, which can be this long after its first effects.
const settledUs = 1_000_000 // Records may still arrive for this much of the recent past.
const finestUs = 512

export class Story {
  readonly #chronicle: Chronicle
  #happenings: Happening[] = []
  #ordered: readonly Happening[] | undefined
  #told: readonly Sentence[] | undefined
  #toldSinceUs = 0
  #awaitsHealth = false
  /** Caches whether the cluster was healthy at a given time, because the sentences are regenerated often. */
  readonly #verdicts = new Map<number, boolean>()
  /** The time at which the store's leader was elected, or undefined once it has acknowledged a write. */
  #quietUs: number | undefined
  /** The time of the first object change after that election. */
  #writtenUs: number | undefined

  constructor(chronicle: Chronicle) {
    this.#chronicle = chronicle
  }

  /** Adds records to the story. They must already have been added to the cluster history. */
  add(records: readonly TraceRecord[]): void {
    for (const record of records) {
      if (record.what === 'message' && this.#quietUs === undefined) continue
      if (this.#awaitsHealth && (record.what === 'actor' || record.what === 'object')) this.#told = undefined
      if (record.what === 'object' && this.#quietUs !== undefined && record.atUs > this.#quietUs) this.#writtenUs ??= record.atUs
      for (const happening of record.what === 'message' ? this.#write(record) : happeningsOf(record, this.#chronicle)) this.#take(happening)
    }
    if (this.#happenings.length > happeningsMax) this.#happenings.splice(0, happeningsMax * forgottenShare)
  }

  /** Discards all events after the given time. */
  truncate(us: number): void {
    this.#happenings = this.#happenings.filter(({ atUs }) => atUs <= us)
    this.#ordered = undefined
    this.#told = undefined
    this.#verdicts.clear()
    const last = this.#happenings.findLast(({ what }) => what === 'wrote' || what === 'leads')
    this.#awaitWrite(last?.what === 'leads' && last.actor === 'store' ? last.atUs : undefined)
  }

  /** Replaces the contents of this story and its cluster history with those of a story that was built in the background. */
  adopt(other: Story): void {
    this.#chronicle.adopt(other.#chronicle)
    this.#happenings = other.#happenings
    this.#quietUs = other.#quietUs
    this.#writtenUs = other.#writtenUs
    this.#ordered = undefined
    this.#told = undefined
    this.#verdicts.clear()
  }

  /** Returns the sentences for the whole retained history, oldest first. */
  sentences(): readonly Sentence[] {
    const { sinceUs } = this.#chronicle
    if (this.#told !== undefined && this.#toldSinceUs === sinceUs) return this.#told
    this.#toldSinceUs = sinceUs
    const narrator = narratorOf(this.happenings(), (fromUs, untilUs) => this.#wellFrom(fromUs, untilUs))
    this.#told = narrator.sentences().filter(({ atUs }) => atUs >= sinceUs)
    this.#awaitsHealth = narrator.awaitsHealth
    return this.#told
  }

  /** Returns the events in time order, with each action before its effects. */
  happenings(): readonly Happening[] {
    this.#ordered ??= causesFirst(this.#happenings)
    return this.#ordered
  }

  /**
   * Finds the time at which the cluster became healthy. It uses binary search, because each health check costs time
   * proportional to the cluster's size.
   */
  #wellFrom(fromUs: number, untilUs: number): number | undefined {
    // Times before the retained history need no check, because their sentences are dropped.
    if (fromUs < this.#chronicle.sinceUs || this.#isWell(fromUs)) return fromUs
    let [illUs, wellUs] = [fromUs, Math.min(untilUs, this.#chronicle.untilUs)]
    if (wellUs <= illUs || !this.#isWell(wellUs)) return undefined
    // Steps that are powers of two probe the same times in every search, so the cached results are reused.
    for (let stepUs = 2 ** Math.floor(Math.log2(wellUs - illUs)); stepUs >= finestUs; stepUs /= 2) {
      if (illUs + stepUs >= wellUs) continue
      if (this.#isWell(illUs + stepUs)) wellUs = illUs + stepUs
      else illUs += stepUs
    }
    return wellUs
  }

  #isWell(us: number): boolean {
    const isWell = this.#verdicts.get(us) ?? problemsAt(this.#chronicle, us).length === 0
    if (this.#verdicts.size >= happeningsMax) this.#verdicts.clear()
    if (us < this.#chronicle.untilUs - settledUs) this.#verdicts.set(us, isWell)
    return isWell
  }

  #take(happening: Happening): void {
    let at = this.#happenings.length
    while (at > 0 && (this.#happenings[at - 1] as Happening).atUs > happening.atUs) at--
    this.#happenings.splice(at, 0, happening)
    this.#ordered = undefined
    this.#told = undefined
    if (happening.what === 'leads' && happening.actor === 'store' && happening.atUs >= this.#chronicle.sinceUs)
      this.#awaitWrite(happening.atUs)
  }

  #awaitWrite(sinceUs: number | undefined): void {
    this.#quietUs = sinceUs
    this.#writtenUs = undefined
  }

  /** Reports only the first write that a new leader acknowledges. */
  #write(message: MessageRecord): Happening[] {
    const { from, sentUs, atUs } = message
    if (!isWrite(message) || this.#quietUs === undefined || sentUs < this.#quietUs) return []
    const beganUs = this.#writtenUs ?? atUs
    this.#awaitWrite(undefined)
    // A cluster does not record message contents while no dashboard is open. If an object changed much earlier, this
    // was not the first acknowledgement.
    return atUs - beganUs > togetherUs ? [] : [{ what: 'wrote', atUs, address: from }]
  }
}

const isWrite = ({ kind, from, text }: MessageRecord): boolean =>
  kind === 'answer' && from.endsWith('/store') && text.startsWith('succeeded true')

function narratorOf(happenings: readonly Happening[], wellFrom: WellFrom): Narrator {
  const narrator = new Narrator(wellFrom)
  const lastNetworks = new Map<number, Happening>()
  for (const happening of happenings) if (happening.what === 'network') lastNetworks.set(happening.atUs, happening)
  for (const happening of happenings) narrator.hear(happening, lastNetworks.get(happening.atUs) === happening)
  return narrator
}

/** Moves each action in front of its first effect, and gives it the time of that effect. */
function causesFirst(heard: readonly Happening[]): readonly Happening[] {
  const happenings = [...heard]
  for (const [place, action] of heard.entries()) {
    if (action.what !== 'deed') continue
    let first = place
    for (let at = place - 1; at >= 0 && action.atUs - (happenings[at] as Happening).atUs <= lateUs; at--)
      if (comesOf(happenings[at] as Happening, action) && !isExplained(happenings, at)) first = at
    if (first === place) continue
    happenings.splice(place, 1)
    happenings.splice(first, 0, { ...action, atUs: (happenings[first] as Happening).atUs })
  }
  return happenings
}

/** Returns whether an earlier action caused the event at the given position. */
function isExplained(happenings: readonly Happening[], place: number): boolean {
  const happening = happenings[place] as Happening
  for (let at = place - 1; at >= 0; at--) {
    const before = happenings[at] as Happening
    if (happening.atUs - before.atUs > togetherUs) return false
    if (before.what === 'deed' && comesOf(happening, before)) return true
  }
  return false
}

function comesOf(happening: Happening, action: ActionRecord): boolean {
  const { targets } = action
  if (happening.what === 'network') return isOfNetwork(action)
  return (happening.what === 'died' || happening.what === 'paused') && targets.some(target => covers(target, happening.address))
}
