// Looks up the records that a cause refers to.
//
// Most causes name one record. A silence or a failed request names a path instead, and its causes are the faults that
// blocked that path. If nothing is found, the result is a sentence about the gap, and never a guess.

import type { CacheCause, Cause, WriteId } from '../../../runtime/trace/index.js'
import { findCitedWrite } from './cited-writes.js'
import type { ComponentState } from './components.js'
import { againstQuorum, findRequestFailure, findServiceFailure } from './failed-requests.js'
import { type Fault, stops } from './fault-spans.js'
import { type Change, type History, isRemoval, isWrite, type Recorded, type Write } from './history.js'
import { isSubstantial } from './importance.js'
import {
  actorOfRecord,
  type CauseSource,
  describeGap,
  type Found,
  faultsOf,
  type Lookup,
  periodBefore
} from './lookup.js'
import { describeActor, describeObject } from './names.js'
import { findForgottenPods, findMissingContainer, startedEarlier } from './restored-pods.js'
import { isRevival, lastRestoreOf, lastUndone } from './restores.js'
import { findSilence } from './silences.js'

/** Returns the removal that an API server's cache had missed when it served the object of a decision. */
export function missedRemoval(history: History, { uid, withinMs }: CacheCause, effect: Recorded): Change | undefined {
  if (!('object' in effect.entry)) return undefined
  const removal = history.changesOf(effect.entry.object).findLast(change => isRemovalOf(change, uid))
  return removal !== undefined && removal.clusterMs < effect.clusterMs - withinMs ? removal : undefined
}

const isRemovalOf = (change: Change, uid: string): boolean =>
  isWrite(change) && change.entry.uid === uid && change.entry.changes.includes('deleted')

export class CauseFinder implements CauseSource {
  readonly history: History
  readonly components: readonly ComponentState[]

  constructor(history: History, components: readonly ComponentState[]) {
    this.history = history
    this.components = components
  }

  find(cause: Cause, effect: Recorded): Lookup {
    if (typeof cause === 'number') return this.#write({ revision: cause }, effect)
    if (typeof cause === 'string')
      return this.#one(this.history.decision(cause), 'The record no longer has an earlier decision.')
    switch (cause.type) {
      case 'write':
        return this.#write(cause, effect)
      case 'state':
        return this.#lastChange(cause, cause.aspects, effect)
      case 'object':
        return this.#lastImportantChange(cause.object, effect)
      case 'service':
        return findServiceFailure(this, cause, effect)
      case 'deletion':
        return this.#deletion(cause.object, cause.uid, effect)
      case 'fault':
        return this.#one(
          this.history.faults.find(cause.id, effect.position),
          `The record no longer has the fault ${cause.id}.`
        )
      case 'machineFault':
        return this.#machineFault(cause.machine, cause.action, effect)
      case 'exit':
        return this.#exit(cause.address, cause.withinMs, effect)
      case 'silence':
        return findSilence(this, cause, effect)
      case 'request':
        return findRequestFailure(this, cause, effect)
      case 'cache':
        return this.#staleCache(cause, effect)
      case 'missingContainer':
        return findMissingContainer(this, cause, effect)
      case 'forgottenPod':
        return findForgottenPods(this.history, cause.objects, effect)
    }
  }

  #one(record: Change | Fault | undefined, gap: string): Lookup {
    return record === undefined ? gap : [{ record }]
  }

  #write(id: WriteId, effect: Recorded): Lookup {
    const write = findCitedWrite(this.history, id, effect)
    return typeof write === 'string' ? write : [{ record: write }, ...this.#restoreOf(write, effect)]
  }

  #lastChange(id: WriteId, aspects: readonly string[], effect: Recorded): Lookup {
    const cited = findCitedWrite(this.history, id, effect)
    if (typeof cited === 'string') return cited
    let missing = id.revision
    for (const write of this.history.lineage(cited)) {
      const { changes, previous } = write.entry
      if (previous === 0 || changes.some(aspect => aspects.includes(aspect)))
        return [{ record: write, aspects }, ...this.#restoreOf(write, effect, aspects)]
      missing = previous
    }
    return `The record does not have the write at revision ${missing}.`
  }

  #lastImportantChange(object: string, effect: Recorded): Lookup {
    const { history } = this
    const write = history
      .changesOf(object)
      .filter(isWrite)
      .findLast(
        write =>
          write.position < effect.position &&
          isSubstantial(history, write) &&
          !history.timelines.isLost(write, effect.position)
      )
    return write === undefined ? [] : [{ record: write }, ...this.#restoreOf(write, effect)]
  }

  /** Returns the restore that has made an earlier write count again, by undoing a later change of these aspects. */
  #restoreOf(write: Write, effect: Recorded, aspects?: readonly string[]): Found[] {
    const { history } = this
    const restore = lastRestoreOf(history, write.entry.object, effect.position)
    if (restore === undefined || restore.position < write.position) return []
    if (history.timelines.isLost(write, effect.position)) return []
    // This restore has brought back the write itself, which an earlier one had removed.
    const isBroughtBack = isRevival(restore) || history.timelines.isLost(write, restore.position)
    const hasUndoneChange =
      aspects === undefined
        ? restore.undone?.some(undone => isSubstantial(history, undone)) === true
        : lastUndone(restore, aspects) !== undefined
    return isBroughtBack || hasUndoneChange ? [{ record: restore }] : []
  }

  #deletion(object: string, uid: string | undefined, effect: Recorded): Lookup {
    const isCited = (change: Change): boolean =>
      isRemoval(change) &&
      (uid === undefined || !isWrite(change) ? change.position < effect.position : change.entry.uid === uid)
    return this.#one(
      this.history.changesOf(object).findLast(isCited),
      `The record has no deletion of ${describeObject(object, '')}.`
    )
  }

  #machineFault(machine: string, action: string, effect: Recorded): Lookup {
    const earlier = this.history.faults.during(periodBefore(effect, Number.POSITIVE_INFINITY))
    const span = earlier.findLast(({ fault, targets }) => fault.entry.action === action && targets.has(machine))
    return this.#one(span?.fault, `The record no longer has the fault on ${machine}.`)
  }

  #exit(address: string, withinMs: number | undefined, effect: Recorded): Lookup {
    const period = periodBefore(effect, withinMs ?? Number.POSITIVE_INFINITY)
    const kills = this.history.faults.during(period).filter(span => span.effect === 'down' && stops(span, address))
    if (withinMs === undefined) return faultsOf(kills.slice(-1))
    return this.#one(
      kills.find(({ fromMs }) => fromMs >= period.fromMs)?.fault,
      period.fromMs < (this.history.sinceMs ?? 0)
        ? startedEarlier
        : describeGap(this, effect, `why ${describeActor(address)} stopped`)
    )
  }

  /** Returns the missed removal, and the faults that kept it from the server or made the server leave it out. */
  #staleCache(cause: CacheCause, effect: Recorded): Lookup {
    const removal = missedRemoval(this.history, cause, effect)
    if (removal === undefined) return []
    const client = actorOfRecord(effect)
    const outage = againstQuorum(this, cause.server, periodBefore(removal, 0))
    const rules = this.history.faults
      .during(periodBefore(effect, cause.withinMs))
      .filter(({ hits }) => hits.has(client))
    return [{ record: removal }, ...faultsOf([...outage, ...rules])]
  }
}
