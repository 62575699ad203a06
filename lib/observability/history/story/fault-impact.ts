// Reports the effects of a fault: the events that followed, and how long the cluster took to notice it, elect a leader,
// accept a write and recover. A milestone that has not happened is undefined, never estimated.

import type { Problem } from '../../../kubernetes/health/index.js'
import { claimsLeadership } from '../../../kubernetes/health/index.js'
import type { ActionRecord, ActorRecord, TraceRecord } from '../../../runtime/trace/index.js'
import { ClusterHistory, type ClusterTime } from '../cluster/index.js'
import type { Recorded, Step } from '../why/index.js'
import { problemsAt } from './cluster-problems.js'
import type { Sentence } from './sentence.js'
import { storyOf } from './story.js'
import { stepsBehind } from './why.js'
import { machineOf } from './wording.js'

/** A fault or a heal, with the time at which it was requested. */
export interface RequestedAction extends Omit<ActionRecord, 'what' | 'text'> {
  readonly id: string
}

/** The result of trying to write through the API after a fault. */
interface WriteProbe {
  /** Whether the fault affects a component that every write passes through. */
  readonly isAffected: boolean
  readonly atUs?: number
  readonly failure?: string
}

/** All times are in trace time. */
export interface FaultImpact {
  /** Converts these times to the cluster's. */
  readonly time: ClusterTime
  readonly fromUs: number
  /** False if the action healed a fault. */
  readonly isHarm: boolean
  /** Whether the fault affects a leader or at least half of the store members. */
  readonly mayElect: boolean
  /** Whether the fault affects something that the cluster monitors: a leader, a node or a pod. */
  readonly mayBeNoticed: boolean
  /** The end of the time range that the report covers. */
  readonly untilUs: number
  readonly sentences: readonly Sentence[]
  /**
   * When a component first reacted, if only by exiting. A reaction whose recorded causes are other faults or requests
   * does not count.
   */
  readonly noticedUs: number | undefined
  /** Whether an election ran or something was marked unhealthy since the fault began, whatever the cause. */
  readonly hasReactions: boolean
  readonly leader: { readonly atUs: number; readonly address: string } | undefined
  readonly write: WriteProbe
  /** The time since which the fault has been over and the cluster has had no new problems. */
  readonly recoveredUs: number | undefined
  /** The problems at `untilUs` that did not exist before the fault. */
  readonly problems: readonly Problem[]
  /** The problems that existed before the fault and still do. */
  readonly earlierProblems: readonly Problem[]
}

const momentsMax = 100_000
const settleUs = 1_500_000
/**
 * A trial write follows each fault. If it fails although the fault should not affect writes, the report waits this
 * long.
 */
const writeWaitUs = 10_000_000
const podActors = new Set(['kubelet', 'containers', 'shim', 'simulated-shim', 'container', 'runc'])

export class FaultImpactTracker {
  /** The cluster history, without messages. */
  readonly history = new ClusterHistory()
  readonly #changeTimes: number[] = [] // The moments at which the cluster's health may have changed.
  readonly #stepsCache = new WeakMap<Sentence, readonly Step[]>()
  readonly #problemsCache = new Map<number, readonly Problem[]>()

  add(records: readonly TraceRecord[]): void {
    this.history.add(records.filter(({ what }) => what !== 'message'))
    const changedUs = records.filter(isChange).reduce((us, { atUs }) => Math.min(us, atUs), Number.POSITIVE_INFINITY)
    for (const us of this.#problemsCache.keys()) if (us >= changedUs) this.#problemsCache.delete(us)
    for (const record of records) {
      this.history.advanceTo(record.atUs)
      if (isChange(record)) addChangeTime(this.#changeTimes, record.atUs)
    }
  }

  /** `endUs` is when the fault ended, or undefined while it is active. Records after `knownUs` may be missing. */
  impactOf(
    action: RequestedAction,
    endUs: number | undefined,
    write: WriteProbe,
    knownUs = this.history.untilUs
  ): FaultImpact {
    const { isHarm } = action
    const story = storyOf(this.history)
    const start = story.find(({ atUs, records }) => atUs >= action.atUs && records.some(hasId(action.id)))
    const fromUs = start?.atUs ?? action.atUs
    const untilUs = Math.max(fromUs, knownUs)
    const { mayElect, affectsPods, addresses } = faultScopeOf(action, this.history.actorsAt(fromUs - 1), write)
    // Missing pods count as a reaction only if the fault affects pods, because workloads in a busy cluster lack pods
    // all the time.
    const isReaction = ({ reaction, subject }: Sentence): boolean => {
      if (reaction === 'exit') return addresses.has(subject)
      return reaction === 'lost pod' ? affectsPods : reaction !== undefined
    }
    const sentences = story.filter(({ atUs }) => atUs >= fromUs)
    const isRelated = (sentence: Sentence): boolean => !isHarm || !this.#hasOtherCause(sentence, action.id, fromUs)
    const reactions = sentences.filter(isReaction)
    const leaders = sentences.filter(({ reaction }) => reaction === 'new leader').filter(isRelated)
    const leader = leaders.find(({ subject }) => subject.endsWith('/store')) ?? leaders[0]
    // Recovery from a fault ignores the problems that existed before it. After a heal, all problems must be resolved.
    const earlier = new Set(isHarm ? this.#problemsAt(fromUs - 1).map(keyOf) : [])
    const isNew = (problem: Problem): boolean => !earlier.has(keyOf(problem))
    const problems = this.#problemsAt(untilUs)
    const lacksWrite = write.isAffected && write.atUs === undefined
    const faultEndUs =
      endUs === undefined || lacksWrite ? undefined : Math.max(fromUs, endUs, write.isAffected ? (write.atUs ?? 0) : 0)
    return {
      time: this.history.time,
      fromUs,
      isHarm,
      mayElect: isHarm && mayElect,
      mayBeNoticed: isHarm && (mayElect || affectsPods),
      untilUs,
      sentences,
      noticedUs: reactions.find(isRelated)?.atUs,
      hasReactions: reactions.length > 0,
      leader: leader && { atUs: leader.atUs, address: leader.subject },
      write,
      recoveredUs:
        faultEndUs === undefined || faultEndUs >= untilUs || problems.some(isNew)
          ? undefined
          : this.#recoveredSince(faultEndUs, untilUs, isNew),
      problems: problems.filter(isNew),
      earlierProblems: problems.filter(problem => !isNew(problem))
    }
  }

  #hasOtherCause(sentence: Sentence, id: string, faultUs: number): boolean {
    const steps = this.#stepsCache.getOrInsertComputed(sentence, () => stepsBehind(this.history, sentence))
    const faults = steps.filter(({ type }) => type === 'fault')
    if (faults.length > 0) return faults.every(({ fault, atUs }) => fault !== id || atUs !== faultUs)
    const isFromOutside = ({ type, address }: Step): boolean => type === 'write' && address === undefined
    return steps.some(isFromOutside) && steps.every(({ gap }) => gap === undefined)
  }

  #recoveredSince(endUs: number, untilUs: number, isNew: (problem: Problem) => boolean): number {
    const moments = [endUs, ...this.#changeTimes.filter(us => us > endUs && us <= untilUs).sort((a, b) => a - b)]
    const lastUnhealthy = moments.findLastIndex((us, at) =>
      this.#ongoingProblemsAt(us, moments[at - 1] ?? us).some(isNew)
    )
    return moments[lastUnhealthy + 1] ?? untilUs
  }

  /**
   * Failed requests remain a problem for some seconds after the last one, but delay the recovery only while their count
   * grows.
   */
  #ongoingProblemsAt(us: number, previousUs: number): readonly Problem[] {
    const isUnchanged = ({ detail }: Problem): boolean =>
      this.#problemsAt(previousUs).some(previous => previous.detail === detail)
    return this.#problemsAt(us).filter(problem => problem.kind !== 'requests' || !isUnchanged(problem))
  }

  #problemsAt(us: number): readonly Problem[] {
    const problems = this.#problemsCache.get(us) ?? problemsAt(this.history, us)
    if (this.#problemsCache.size >= momentsMax) this.#problemsCache.clear()
    this.#problemsCache.set(us, problems)
    return problems
  }
}

/** Whether the cluster has been healthy for long enough that no further effects of the fault are expected. */
export const isSettled = ({ recoveredUs, untilUs, write }: FaultImpact): boolean =>
  recoveredUs !== undefined &&
  untilUs - recoveredUs >= (write.atUs === undefined && write.failure !== undefined ? writeWaitUs : settleUs)

/** Determines which kinds of effect the fault can have. `actors` holds the actors' states before the fault. */
function faultScopeOf(
  { targets, deed }: RequestedAction,
  actors: readonly ActorRecord[],
  write: WriteProbe
): { readonly mayElect: boolean; readonly affectsPods: boolean; readonly addresses: ReadonlySet<string> } {
  // A disk fault targets a machine, but affects only its store.
  const exposed = deed.endsWith('-disk') ? actors.filter(isStore) : actors
  const affected = exposed.filter(({ address, thread }) =>
    targets.some(target => [thread, address, machineOf(address)].includes(target))
  )
  const affectedStores = affected.filter(isStore).length
  // A fault on a node's link also names a control plane machine, but neither writes nor elections use that link.
  const isNodeLink = !write.isAffected && !targets.some(target => target.includes('/'))
  return {
    addresses: new Set(affected.map(({ address }) => address)),
    mayElect:
      !isNodeLink &&
      (affected.some(claimsLeadership) || (affectedStores > 0 && 2 * affectedStores >= actors.filter(isStore).length)),
    affectsPods: affected.some(({ actor }) => podActors.has(actor)) || targets.some(target => target.startsWith('pod/'))
  }
}

const hasId =
  (id: string) =>
  ({ entry }: Recorded): boolean =>
    (entry.type === 'fault' || entry.type === 'action') && entry.id === id

const isStore = ({ actor }: ActorRecord): boolean => actor === 'store'

const isChange = (record: TraceRecord): boolean =>
  record.what === 'actor' ||
  record.what === 'network' ||
  (record.what === 'object' && !record.key.startsWith('leases/'))

/**
 * Identifies a problem by its subject, because its reason can change. Network problems all share one subject, so their
 * text is used instead.
 */
const keyOf = ({ subject, text }: Problem): string => (subject === 'network' ? text : subject)

function addChangeTime(moments: number[], us: number): void {
  if (moments.at(-1) !== us && moments.push(us) > momentsMax) moments.splice(0, momentsMax / 4)
}
