// Reports the effects of a fault: the events that followed, and how long the cluster took to notice it, elect a leader, accept a write and
// recover. A milestone that has not happened is undefined, never estimated.

import type { Problem } from '../../../kubernetes/health/index.js'
import type { ActionRecord, ActorRecord, TraceRecord } from '../../../runtime/trace/index.js'
import { Chronicle } from '../../cluster-history/index.js'
import { saysItLeads } from '../leaders.js'
import type { Happening } from '../story/happenings.js'
import { covers } from '../story/narrator.js'
import { problemsAt } from '../story/problems.js'
import type { Sentence } from '../story/sentences.js'
import { Story } from '../story/story.js'

/** The result of trying to write through the API after a fault. */
interface Write {
  /** Whether the fault affects a component that every write passes through. */
  readonly isConcerned: boolean
  readonly atUs?: number
  readonly failure?: string
}

/** All times are in trace time. */
export interface FaultAccount {
  readonly fromUs: number
  /** False if the action healed a fault. */
  readonly isHarm: boolean
  /** Whether the fault affects a leader or a majority of the store. */
  readonly mayElect: boolean
  /** Whether the fault affects something that the cluster monitors: a leader, a node or a pod. */
  readonly mayBeNoticed: boolean
  /** The end of the time range that the report covers. */
  readonly untilUs: number
  readonly sentences: readonly Sentence[]
  /** When another component first reacted to the fault. */
  readonly noticedUs: number | undefined
  readonly leader: { readonly atUs: number; readonly address: string } | undefined
  readonly write: Write
  /** The time since which the fault has been over and the cluster has had no new problems. */
  readonly wellUs: number | undefined
  /** The problems at `untilUs` that did not exist before the fault. */
  readonly problems: readonly Problem[]
  /** The problems that existed before the fault and still do. */
  readonly earlierProblems: readonly Problem[]
}

const momentsMax = 100_000
const calmUs = 1_500_000
const writeWaitUs = 10_000_000 // The settling time if the test write fails even though the fault should not affect writes.
const elections: ReadonlySet<Happening['what']> = new Set(['orphaned', 'leads'])
const podLosses: ReadonlySet<Happening['what']> = new Set(['lacking', 'failing', 'givenUp'])
const podActors = new Set(['kubelet', 'containers', 'container', 'runc'])

export class Aftermath {
  /** The cluster history, without messages. */
  readonly chronicle = new Chronicle()
  readonly #story = new Story(this.chronicle)
  readonly #changes: number[] = [] // The moments at which the cluster's health may have changed.
  readonly #problems = new Map<number, readonly Problem[]>()

  add(records: readonly TraceRecord[]): void {
    this.chronicle.add(records.filter(({ what }) => what !== 'message'))
    this.#story.add(records)
    const changedUs = records.filter(isChange).reduce((us, { atUs }) => Math.min(us, atUs), Number.POSITIVE_INFINITY)
    for (const us of this.#problems.keys()) if (us >= changedUs) this.#problems.delete(us)
    for (const record of records) {
      this.chronicle.reach(record.atUs)
      if (isChange(record)) note(this.#changes, record.atUs)
    }
  }

  /** `endUs` is when the fault ended, or undefined while it is active. Records after `knownUs` may be missing. */
  accountOf(action: ActionRecord, endUs: number | undefined, write: Write, knownUs = this.chronicle.untilUs): FaultAccount {
    const { atUs: fromUs, isHarm } = action
    const untilUs = Math.max(fromUs, knownUs)
    const { mayElect, hitsPods } = reachOf(action, this.chronicle.actorsAt(fromUs - 1), write)
    // Missing pods count as a reaction only if the fault affects pods, because workloads in a busy cluster lack pods all the time.
    const isReaction = (one: Happening): boolean =>
      elections.has(one.what) || (one.what === 'node' && !one.isReady && !one.isNew) || (hitsPods && podLosses.has(one.what))
    const since = this.#story.happenings().filter(({ atUs }) => atUs >= fromUs)
    const leaders = since.filter(one => one.what === 'leads')
    const elected = leaders.find(({ actor }) => actor === 'store')
    // Recovery from a fault ignores the problems that existed before it. After a heal, all problems must be resolved.
    const earlier = new Set(isHarm ? this.#problemsAt(fromUs - 1).map(keyOf) : [])
    const isNew = (problem: Problem): boolean => !earlier.has(keyOf(problem))
    const problems = this.#problemsAt(untilUs)
    const lacksWrite = write.isConcerned && write.atUs === undefined
    const overUs = endUs === undefined || lacksWrite ? undefined : Math.max(endUs, write.isConcerned ? (write.atUs ?? 0) : 0)
    return {
      fromUs,
      isHarm,
      mayElect: isHarm && mayElect,
      mayBeNoticed: isHarm && (mayElect || hitsPods),
      untilUs,
      sentences: this.#story.sentences().filter(({ atUs }) => atUs >= fromUs),
      noticedUs: since.find(isReaction)?.atUs,
      leader: elected ?? leaders[0],
      write,
      wellUs: overUs === undefined || overUs >= untilUs || problems.some(isNew) ? undefined : this.#wellSince(overUs, untilUs, isNew),
      problems: problems.filter(isNew),
      earlierProblems: problems.filter(problem => !isNew(problem))
    }
  }

  #wellSince(endUs: number, untilUs: number, isNew: (problem: Problem) => boolean): number {
    const moments = [endUs, ...this.#changes.filter(us => us > endUs && us <= untilUs).sort((a, b) => a - b)]
    return moments[moments.findLastIndex(us => this.#problemsAt(us).some(isNew)) + 1] ?? untilUs
  }

  #problemsAt(us: number): readonly Problem[] {
    const problems = this.#problems.get(us) ?? problemsAt(this.chronicle, us)
    if (this.#problems.size >= momentsMax) this.#problems.clear()
    this.#problems.set(us, problems)
    return problems
  }
}

/** Whether the cluster has been healthy for long enough that no further effects of the fault are expected. */
export const isSettled = ({ wellUs, untilUs, write }: FaultAccount): boolean =>
  wellUs !== undefined && untilUs - wellUs >= (write.atUs === undefined && write.failure !== undefined ? writeWaitUs : calmUs)

/** Determines which kinds of effect the fault can have. `actors` holds the actors' states before the fault. */
function reachOf(
  { targets, deed }: ActionRecord,
  actors: readonly ActorRecord[],
  write: Write
): { readonly mayElect: boolean; readonly hitsPods: boolean } {
  // A disk fault targets a machine, but affects only its store.
  const exposed = deed.endsWith('-disk') ? actors.filter(isStore) : actors
  const hit = exposed.filter(({ address, thread }) => targets.some(target => target === thread || covers(target, address)))
  const hitStores = hit.filter(isStore).length
  // A fault on a node's link also names a control plane machine, but neither writes nor elections use that link.
  const isNodeLink = !write.isConcerned && !targets.some(target => target.includes('/'))
  return {
    mayElect: !isNodeLink && (hit.some(saysItLeads) || (hitStores > 0 && 2 * hitStores >= actors.filter(isStore).length)),
    hitsPods: hit.some(({ actor }) => podActors.has(actor)) || targets.some(target => target.startsWith('pod/'))
  }
}

const isStore = ({ actor }: ActorRecord): boolean => actor === 'store'

const isChange = (record: TraceRecord): boolean =>
  record.what === 'actor' || record.what === 'network' || (record.what === 'object' && !record.key.startsWith('leases/'))

/**
 * Identifies a problem by its subject, because its reason can change. Network problems all share one subject, so their
 * text is used instead.
 */
const keyOf = ({ subject, text }: Problem): string => (subject === 'network' ? text : subject)

function note(moments: number[], us: number): void {
  if (moments.at(-1) !== us && moments.push(us) > momentsMax) moments.splice(0, momentsMax / 4)
}
