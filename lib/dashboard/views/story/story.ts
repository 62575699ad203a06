// A story lists what happened in a cluster as timestamped sentences.
//
// It reads each record once and keeps only notable changes, so its cost depends on their number and not on the size of the chronicle.

import type { ActionRecord, MessageRecord, TraceRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { type Happening, happeningsOf } from './happenings.js'
import { covers, isOfNetwork, Narrator, type WellFrom } from './narrator.js'
import { problemsAt } from './problems.js'
import type { Sentence } from './sentences.js'

const happeningsMax = 20_000
const forgottenShare = 0.25 // At a time.
const togetherUs = 50_000
const lateUs = 300_000 // A cluster that runs tells what somebody did when it is done.
const settledUs = 1_000_000 // Records may still arrive for this much of the recent past.
const finestUs = 512

export class Story {
  readonly #chronicle: Chronicle
  #happenings: Happening[] = []
  #ordered: readonly Happening[] | undefined
  #told: readonly Sentence[] | undefined
  #toldSinceUs = 0
  #awaitsHealth = false
  readonly #verdicts = new Map<number, boolean>() // Whether all was well, by moment: a story is told again and again.
  /** Since when a leader of the store has acknowledged nothing; undefined: it has. */
  #quietUs: number | undefined
  /** When an object was first written after that. */
  #writtenUs: number | undefined

  constructor(chronicle: Chronicle) {
    this.#chronicle = chronicle
  }

  /** Which the chronicle has by then. */
  add(records: readonly TraceRecord[]): void {
    for (const record of records) {
      if (record.what === 'message' && this.#quietUs === undefined) continue
      if (this.#awaitsHealth && (record.what === 'actor' || record.what === 'object')) this.#told = undefined
      if (record.what === 'object' && this.#quietUs !== undefined && record.atUs > this.#quietUs) this.#writtenUs ??= record.atUs
      for (const happening of record.what === 'message' ? this.#write(record) : happeningsOf(record, this.#chronicle)) this.#take(happening)
    }
    if (this.#happenings.length > happeningsMax) this.#happenings.splice(0, happeningsMax * forgottenShare)
  }

  /** What happened after that did not. */
  truncate(us: number): void {
    this.#happenings = this.#happenings.filter(({ atUs }) => atUs <= us)
    this.#ordered = undefined
    this.#told = undefined
    this.#verdicts.clear()
    const last = this.#happenings.findLast(({ what }) => what === 'wrote' || what === 'leads')
    this.#awaitWrite(last?.what === 'leads' && last.actor === 'store' ? last.atUs : undefined)
  }

  /** Replaces its contents, and those of its chronicle, with those of a story that was built aside. */
  adopt(other: Story): void {
    this.#chronicle.adopt(other.#chronicle)
    this.#happenings = other.#happenings
    this.#quietUs = other.#quietUs
    this.#writtenUs = other.#writtenUs
    this.#ordered = undefined
    this.#told = undefined
    this.#verdicts.clear()
  }

  /** All of it, the oldest first, as far back as one can look. */
  sentences(): readonly Sentence[] {
    const { sinceUs } = this.#chronicle
    if (this.#told !== undefined && this.#toldSinceUs === sinceUs) return this.#told
    this.#toldSinceUs = sinceUs
    const narrator = narratorOf(this.happenings(), (fromUs, untilUs) => this.#wellFrom(fromUs, untilUs))
    this.#told = narrator.sentences().filter(({ atUs }) => atUs >= sinceUs)
    this.#awaitsHealth = narrator.awaitsHealth
    return this.#told
  }

  /** What it tells of, in the order of time. What somebody did stands before what came of it. */
  happenings(): readonly Happening[] {
    this.#ordered ??= causesFirst(this.#happenings)
    return this.#ordered
  }

  /** By halving: to judge a moment costs as much as the cluster is large. */
  #wellFrom(fromUs: number, untilUs: number): number | undefined {
    if (fromUs < this.#chronicle.sinceUs || this.#isWell(fromUs)) return fromUs // What is forgotten is not told.
    let [illUs, wellUs] = [fromUs, Math.min(untilUs, this.#chronicle.untilUs)]
    if (wellUs <= illUs || !this.#isWell(wellUs)) return undefined
    // Steps of whole powers of two meet the same moments at each telling.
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
    // While nobody looks, a cluster does not keep what its messages say: then others were acknowledged before this one.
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

/** What somebody did stands before what came of it, and at its time. */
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

/** It came of an action before it. */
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
