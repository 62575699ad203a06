// Aftermath: what came of a fault: the story from its moment on, and how long the cluster took to notice it, to have a new leader, to
// write, and to be well again. What has not happened is undefined: nothing is guessed.

import type { Problem } from '../../kubernetes/health/index.js'
import type { ActionRecord, MessageRecord, TraceRecord } from '../../runtime/trace/index.js'
import { isObjectActionName } from '../actions/index.js'
import { Chronicle } from '../chronicle/index.js'
import type { Happening } from './happenings.js'
import { problemsAt } from './problems.js'
import type { Sentence } from './sentences.js'
import { isWrite, Story } from './story.js'

/** Its moments are times of the trace. */
export interface FaultAccount {
  readonly fromUs: number
  /** False: it was a healing. */
  readonly isHarm: boolean
  /** The last moment that is known. */
  readonly untilUs: number
  readonly sentences: readonly Sentence[]
  /** When another part first acted on it. */
  readonly noticedUs: number | undefined
  readonly leader: { readonly atUs: number; readonly address: string } | undefined
  /** When the store first acknowledged a write after it; after an election, the first of the new leader. */
  readonly writeUs: number | undefined
  /** Since when the fault is over and nothing is wrong that was not wrong before. */
  readonly wellUs: number | undefined
  /** What is wrong at the last moment and was not before. */
  readonly problems: readonly Problem[]
  /** What was wrong before the fault, and still is. */
  readonly earlierProblems: readonly Problem[]
}

const momentsMax = 100_000
const requestsMax = 10_000
const lateUs = 1_000_000 // Records of later moments may still come.
const calmUs = 1_500_000
const writesWithinUs = 11_000_000 // Even an idle cluster renews a lease in this time.
const reactions: ReadonlySet<Happening['what']> = new Set(['orphaned', 'leads', 'lacking', 'failing', 'givenUp'])

export class Aftermath {
  /** It holds no messages: of those only the times of writes are kept. */
  readonly chronicle = new Chronicle()
  readonly #story = new Story(this.chronicle)
  readonly #changes: number[] = [] // The moments at which the cluster's health may have changed.
  readonly #writes: number[] = []
  readonly #transactions = new Set<number>() // Requests, by their ids.
  readonly #problems = new Map<number, readonly Problem[]>()

  add(records: readonly TraceRecord[]): void {
    this.chronicle.add(records.filter(({ what }) => what !== 'message'))
    this.#story.add(records)
    for (const record of records) {
      this.chronicle.reach(record.atUs)
      if (record.what === 'message') this.#hear(record)
      else if (isChange(record)) note(this.#changes, record.atUs)
    }
  }

  /** The faults and healings after that moment. */
  faultsAfter(us: number): ActionRecord[] {
    return this.#story.happenings().flatMap(one => (one.what === 'deed' && one.atUs > us && isFault(one) ? [one] : []))
  }

  /** `endUs`: when the fault ended; undefined while it is in force. */
  accountOf({ atUs: fromUs, isHarm }: ActionRecord, endUs: number | undefined): FaultAccount {
    const { untilUs } = this.chronicle
    const since = this.#story.happenings().filter(({ atUs }) => atUs >= fromUs)
    const leaders = since.filter(one => one.what === 'leads')
    const elected = leaders.find(({ actor }) => actor === 'store')
    // Whoever heals waits for everything; whoever breaks something does not wait for what was broken already.
    const earlier = new Set(isHarm ? this.#problemsAt(fromUs - 1).map(keyOf) : [])
    const isNew = (problem: Problem): boolean => !earlier.has(keyOf(problem))
    const problems = this.#problemsAt(untilUs)
    return {
      fromUs,
      isHarm,
      untilUs,
      sentences: this.#story.sentences().filter(({ atUs }) => atUs >= fromUs),
      noticedUs: since.find(one => reactions.has(one.what) || (one.what === 'node' && !one.isReady))?.atUs,
      leader: elected ?? leaders[0],
      writeUs: this.#writes.find(us => us >= (elected?.atUs ?? fromUs)),
      wellUs: endUs === undefined || problems.some(isNew) ? undefined : this.#wellSince(endUs, isNew),
      problems: problems.filter(isNew),
      earlierProblems: problems.filter(problem => !isNew(problem))
    }
  }

  #wellSince(endUs: number, isNew: (problem: Problem) => boolean): number {
    const moments = [endUs, ...this.#changes.filter(us => us > endUs).sort((a, b) => a - b)]
    return moments[moments.findLastIndex(us => this.#problemsAt(us).some(isNew)) + 1] ?? this.chronicle.untilUs
  }

  #problemsAt(us: number): readonly Problem[] {
    const problems = this.#problems.get(us) ?? problemsAt(this.chronicle, us)
    if (this.#problems.size >= momentsMax) this.#problems.clear()
    if (us < this.chronicle.untilUs - lateUs) this.#problems.set(us, problems)
    return problems
  }

  /** While nobody watched, messages were kept without what they say: then the answer to a transaction stands for a write. */
  #hear(message: MessageRecord): void {
    const { id, kind, type, cause, text, to, atUs, isLost } = message
    if (this.#transactions.size >= requestsMax) this.#transactions.clear()
    if (kind === 'ask' && type === 'txn' && to.endsWith('/store')) this.#transactions.add(id)
    if (kind !== 'answer' || isLost === true) return
    const isOfTransaction = this.#transactions.delete(cause)
    if (text === '' ? isOfTransaction : isWrite(message)) note(this.#writes, atUs)
  }
}

/** Whether all has been well for so long that nothing more is to come of the fault. */
export const isSettled = ({ wellUs, writeUs, untilUs }: FaultAccount): boolean =>
  wellUs !== undefined && untilUs - wellUs >= (writeUs === undefined ? writesWithinUs : calmUs)

/** Changes to objects on the page are deeds, too. */
const isFault = ({ deed }: ActionRecord): boolean => !isObjectActionName(deed)

const isChange = (record: TraceRecord): boolean =>
  record.what === 'actor' || record.what === 'network' || (record.what === 'object' && !record.key.startsWith('leases/'))

/** An object stays the same problem while its reasons change. All links have one subject. */
const keyOf = ({ subject, text }: Problem): string => (subject === 'network' ? text : subject)

function note(moments: number[], us: number): void {
  if (moments.at(-1) !== us && moments.push(us) > momentsMax) moments.splice(0, momentsMax / 4)
}
