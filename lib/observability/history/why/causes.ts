// Looks up the records that a cause refers to.
//
// Most causes name one record. A silence or a failed request names a path instead, and its causes are the faults that
// blocked that path. If nothing is found, the result is a sentence about the gap, and never a guess.

import type { CacheCause, Cause } from '../../../runtime/trace/index.js'
import type { ComponentState } from './components.js'
import { againstQuorum, findRequestFailure, findServiceFailure } from './failed-requests.js'
import { type Fault, stops } from './fault-spans.js'
import { type Change, type History, isRemoval, isWrite, type Recorded } from './history.js'
import { isSubstantial } from './importance.js'
import { actorOfRecord, type CauseSource, describeGap, faultsOf, type Lookup, periodBefore } from './lookup.js'
import { describeActor, describeObject } from './names.js'
import { findSilence } from './silences.js'

const startedEarlier = 'It started before the record began. A restart of the cluster stops all containers.'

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
    if (typeof cause === 'number') return this.#write(cause, effect)
    if (typeof cause === 'string')
      return this.#one(this.history.decision(cause), 'The record no longer has an earlier decision.')
    switch (cause.type) {
      case 'state':
        return this.#lastChange(cause.revision, cause.aspects, effect)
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
    }
  }

  #one(record: Change | Fault | undefined, gap: string): Lookup {
    return record === undefined ? gap : [{ record }]
  }

  #write(revision: number, effect: Recorded): Lookup {
    return this.#one(
      this.history.timelines.findCited(revision, effect),
      `The record does not have the write at revision ${revision}.`
    )
  }

  #lastChange(revision: number, aspects: readonly string[], effect: Recorded): Lookup {
    let missing = revision
    for (const write of this.history.lineage(this.history.timelines.findCited(revision, effect))) {
      const { changes, previous } = write.entry
      if (previous === 0 || changes.some(aspect => aspects.includes(aspect))) return [{ record: write, aspects }]
      missing = previous
    }
    return `The record does not have the write at revision ${missing}.`
  }

  #lastImportantChange(object: string, effect: Recorded): Lookup {
    const isEarlier = (change: Change): boolean =>
      isWrite(change) && change.position < effect.position && isSubstantial(this.history, change)
    const record = this.history.changesOf(object).findLast(isEarlier)
    return record === undefined ? [] : [{ record }]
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
