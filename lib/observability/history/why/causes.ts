// Looks up the records that a cause refers to.
//
// Most causes name one record. A silence or a failed request names a path instead, and its causes are the faults that
// were active on that path. If nothing is found, the result is a sentence about the gap, and never a guess.

import { formatDuration } from '../../../runtime/std/index.js'
import type { CacheCause, Cause, RequestCause, SilenceCause } from '../../../runtime/trace/index.js'
import type { ComponentState } from './components.js'
import {
  affectsMachine,
  coverageOf,
  disturbsLink,
  type Fault,
  type FaultSpan,
  type Period,
  stops
} from './fault-spans.js'
import { type Change, type Decision, type History, isWrite, type Recorded } from './history.js'
import { isImportant } from './importance.js'
import { describeActor, describeObject } from './names.js'

export interface Found {
  readonly record: Change | Fault
  /** The aspects of a write that mattered, if the cause names them. */
  readonly aspects?: readonly string[]
}

/** The records that a cause refers to, or a sentence that says what is missing. */
export type Lookup = readonly Found[] | string

/**
 * A silence is five heartbeats long. A shorter stop may have prevented none, so it counts only if nothing else explains
 * the silence.
 */
const lastingCoverage = 0.2
/** A heartbeat is observed up to this long after it was sent. */
const observationDelayMs = 5_000

const faultsOf = (spans: readonly FaultSpan[]): Found[] =>
  [...new Set(spans.map(({ fault }) => fault))].map(record => ({ record }))

const periodBefore = ({ clusterMs, position }: Recorded, lengthMs: number): Period => ({
  fromMs: clusterMs - lengthMs,
  toMs: clusterMs,
  position
})

/** A link that is only slow or lossy counts if nothing worse was in the way. */
function strongest(spans: readonly FaultSpan[]): readonly FaultSpan[] {
  const certain = spans.filter(({ effect }) => effect !== 'degraded')
  return certain.length > 0 ? certain : spans
}

/** Returns the actor that did what a record describes. */
export const actorOfRecord = (record: Recorded): string =>
  isWrite(record) ? (record.entry.from ?? '') : record.address

/** Returns the removal that an API server's cache had missed when it served the object of a decision. */
export function missedRemoval(history: History, { uid, withinMs }: CacheCause, effect: Recorded): Change | undefined {
  if (!('object' in effect.entry)) return undefined
  const removal = history.changesOf(effect.entry.object).findLast(change => isRemovalOf(change, uid))
  return removal !== undefined && removal.clusterMs < effect.clusterMs - withinMs ? removal : undefined
}

const isRemovalOf = (change: Change, uid: string): boolean =>
  isWrite(change) && change.entry.uid === uid && change.entry.changes.includes('deleted')

export class CauseFinder {
  readonly #history: History
  readonly #components: readonly ComponentState[]

  constructor(history: History, components: readonly ComponentState[]) {
    this.#history = history
    this.#components = components
  }

  /** `effect` is the record that gives this cause. */
  find(cause: Cause, effect: Recorded): Lookup {
    if (typeof cause === 'number') return this.#write(cause)
    if (typeof cause === 'string')
      return this.#one(this.#history.decision(cause), 'The record no longer has an earlier decision.')
    switch (cause.type) {
      case 'state':
        return this.#lastChange(cause.revision, cause.aspects)
      case 'object':
        return this.#lastImportantChange(cause.object, effect)
      case 'service':
        return []
      case 'deletion':
        return this.#deletion(cause.object, cause.uid, effect)
      case 'fault':
        return this.#one(
          this.#history.faults.find(cause.id, effect.position),
          `The record no longer has the fault ${cause.id}.`
        )
      case 'machineFault':
        return this.#machineFault(cause.machine, cause.action, effect)
      case 'exit':
        return this.#exit(cause.address, cause.withinMs, effect)
      case 'silence':
        return this.#silence(cause, effect)
      case 'request':
        return this.#request(cause, effect)
      case 'cache':
        return this.#staleCache(cause, effect)
    }
  }

  #one(record: Change | Fault | undefined, gap: string): Lookup {
    return record === undefined ? gap : [{ record }]
  }

  #write(revision: number): Lookup {
    return this.#one(this.#history.write(revision), `The record does not have the write at revision ${revision}.`)
  }

  #lastChange(revision: number, aspects: readonly string[]): Lookup {
    let missing = revision
    for (const write of this.#history.lineage(this.#history.write(revision))) {
      const { changes, previous } = write.entry
      if (previous === 0 || changes.some(aspect => aspects.includes(aspect))) return [{ record: write, aspects }]
      missing = previous
    }
    return `The record does not have the write at revision ${missing}.`
  }

  #lastImportantChange(object: string, effect: Recorded): Lookup {
    const isEarlier = (change: Change): boolean =>
      isWrite(change) && change.position < effect.position && isImportant(this.#history, change)
    const record = this.#history.changesOf(object).findLast(isEarlier)
    return record === undefined ? [] : [{ record }]
  }

  #deletion(object: string, uid: string | undefined, effect: Recorded): Lookup {
    const isRemoval = (change: Change): boolean =>
      isWrite(change) &&
      change.entry.changes.includes('deleted') &&
      (uid === undefined ? change.position < effect.position : change.entry.uid === uid)
    return this.#one(
      this.#history.changesOf(object).findLast(isRemoval),
      `The record has no deletion of ${describeObject(object, '')}.`
    )
  }

  #machineFault(machine: string, action: string, effect: Recorded): Lookup {
    const earlier = this.#history.faults.during(periodBefore(effect, Number.POSITIVE_INFINITY))
    const span = earlier.findLast(({ fault, targets }) => fault.entry.action === action && targets.has(machine))
    return this.#one(span?.fault, `The record no longer has the fault on ${machine}.`)
  }

  #exit(address: string, withinMs: number | undefined, effect: Recorded): Lookup {
    const period = periodBefore(effect, withinMs ?? Number.POSITIVE_INFINITY)
    const kills = this.#history.faults.during(period).filter(span => span.effect === 'down' && stops(span, address))
    if (withinMs === undefined) return faultsOf(kills.slice(-1))
    return this.#one(
      kills.find(({ fromMs }) => fromMs >= period.fromMs)?.fault,
      `No recorded fault stopped ${describeActor(address)}.`
    )
  }

  #silence(cause: SilenceCause, effect: Recorded): Lookup {
    const { address, forMs, lease } = cause
    const lastHeartbeat = lease && this.#history.write(lease.revision)
    const sinceMs = lease === undefined ? forMs : forMs + observationDelayMs
    const period = periodBefore(
      effect,
      lastHeartbeat === undefined ? sinceMs : effect.clusterMs - lastHeartbeat.clusterMs
    )
    const spans = this.#history.faults.during(period)
    const stopping = spans.filter(span => stops(span, address))
    const lasting = faultsOf(stopping.filter(span => coverageOf(span, period) >= lastingCoverage))
    const found = lasting.concat(this.#reportsOfSender(cause, period))
    if (found.length > 0) return found
    const wasRenewed = lease !== undefined && this.#wasRenewed(lease, effect)
    // The first brief stop ended the incarnation that led. Later ones struck its successors.
    if (!wasRenewed && stopping.length > 0) return faultsOf(stopping.slice(0, 1))
    const onPath = faultsOf(this.#onPathOfHeartbeat(spans, cause, effect, wasRenewed))
    if (onPath.length > 0) return onPath
    const observer = describeActor(actorOfRecord(effect))
    if (wasRenewed)
      return `${describeActor(address)} did renew its Lease. No recorded fault explains why ${observer} did not count that.`
    return `No recorded fault explains why ${describeActor(address)} was silent for ${formatDuration(forMs)}.`
  }

  /**
   * Returns the sender's first report of why it stopped, such as a failed renewal, and the later ones that lead to
   * other faults.
   */
  #reportsOfSender({ address, lease, reportedOn = lease?.object }: SilenceCause, period: Period): Found[] {
    const isFailure = (change: Change): change is Decision =>
      !isWrite(change) &&
      change.address === address &&
      change.clusterMs >= period.fromMs &&
      change.position < period.position
    const known = new Set<Found['record']>()
    const found: Found[] = []
    for (const record of this.#history.changesOf(reportedOn ?? '').filter(isFailure)) {
      const faults = record.entry.why.causes
        .map(cause => this.find(cause, record))
        .flatMap(lookup => (typeof lookup === 'string' ? [] : lookup))
      if (found.length === 0 || faults.some(fault => !known.has(fault.record))) found.push({ record })
      for (const fault of faults) known.add(fault.record)
    }
    return found
  }

  #wasRenewed({ object, revision }: NonNullable<SilenceCause['lease']>, effect: Recorded): boolean {
    const isLaterRenewal = (change: Change): boolean =>
      isWrite(change) && change.entry.revision > revision && change.position < effect.position
    return this.#history.changesOf(object).some(isLaterRenewal)
  }

  /** Returns the faults between a heartbeat and its observer, or on their clocks. */
  #onPathOfHeartbeat(
    spans: readonly FaultSpan[],
    cause: SilenceCause,
    effect: Recorded,
    wasRenewed: boolean
  ): readonly FaultSpan[] {
    const { address, lease } = cause
    const observer = actorOfRecord(effect)
    const senders = lease === undefined ? [address] : wasRenewed ? this.#addressesOf('apiserver') : []
    const isOnPath = (span: FaultSpan): boolean =>
      [address, observer].some(end => affectsMachine(span, 'clock', end)) ||
      (lease === undefined && affectsMachine(span, 'disk', address)) ||
      (senders.length > 0 && (span.hits.has(observer) || (span.effect === 'paused' && stops(span, observer)))) ||
      senders.some(sender => disturbsLink(span, sender, observer) || (span.effect === 'paused' && stops(span, sender)))
    return strongest(spans.filter(isOnPath))
  }

  #request({ servers, forMs }: RequestCause, effect: Recorded): Lookup {
    const client = actorOfRecord(effect)
    const spans = this.#history.faults.during(periodBefore(effect, forMs))
    const found = spans.filter(({ hits }) => (hits.get(client) ?? Number.POSITIVE_INFINITY) < effect.position)
    for (const server of servers) {
      const direct = spans.filter(span => stops(span, server) || disturbsLink(span, client, server))
      const certain = direct.filter(span => span.effect !== 'degraded')
      found.push(...(certain.length > 0 ? certain : [...direct, ...this.#againstQuorum(spans, server)]))
    }
    if (found.length === 0) found.push(...spans.filter(span => span.effect === 'paused' && stops(span, client)))
    return found.length > 0
      ? faultsOf(strongest(found))
      : `No recorded fault explains why the requests of ${describeActor(client)} failed.`
  }

  /** Returns the missed removal, and the faults that kept it from the server or made the server leave it out. */
  #staleCache(cause: CacheCause, effect: Recorded): Lookup {
    const removal = missedRemoval(this.#history, cause, effect)
    if (removal === undefined) return []
    const client = actorOfRecord(effect)
    const outage = this.#againstQuorum(this.#history.faults.during(periodBefore(removal, 0)), cause.server)
    const rules = this.#history.faults
      .during(periodBefore(effect, cause.withinMs))
      .filter(({ hits }) => hits.has(client))
    return [{ record: removal }, ...faultsOf([...outage, ...rules])]
  }

  /** Returns the faults on the store's members, if together they leave an API server without a majority. */
  #againstQuorum(spans: readonly FaultSpan[], server: string): FaultSpan[] {
    const members = this.#addressesOf('store')
    const disables = (span: FaultSpan, member: string): boolean =>
      stops(span, member) || disturbsLink(span, server, member) || affectsMachine(span, 'disk', member)
    const working = members.filter(member => !spans.some(span => disables(span, member)))
    return working.length > members.length / 2
      ? []
      : spans.filter(span => members.some(member => disables(span, member)))
  }

  #addressesOf(actor: string): string[] {
    return this.#components.filter(component => component.actor === actor).map(({ address }) => address)
  }
}
