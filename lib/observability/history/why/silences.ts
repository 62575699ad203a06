// Looks up why a component's heartbeats did not reach the one that observed them.

import { formatDuration } from '../../../runtime/std/index.js'
import type { SilenceCause } from '../../../runtime/trace/index.js'
import { findCitedWrite } from './cited-writes.js'
import { coverageOf, type FaultSpan, type Period, stops } from './fault-spans.js'
import {
  blocksDisk,
  blocksMessages,
  delaysTimers,
  setsClockBack,
  shortensTimeouts,
  strongest
} from './fault-strength.js'
import { type Change, type Decision, type History, isWrite, type Recorded, type Write } from './history.js'
import {
  actorOfRecord,
  addressesOf,
  type CauseSource,
  describeGap,
  type Found,
  faultsOf,
  type Lookup,
  periodBefore,
  recordsIn
} from './lookup.js'
import { actorOf, describeActor } from './names.js'

/**
 * A silence is five heartbeats long. A shorter stop may have prevented none, so it counts only if nothing else explains
 * the silence.
 */
const lastingCoverage = 0.2
/** A heartbeat is observed up to this long after it was sent. */
const observationDelayMs = 5_000

export function findSilence(source: CauseSource, cause: SilenceCause, effect: Recorded): Lookup {
  const { history } = source
  const { address, forMs, lease } = cause
  const period = periodOf(history, cause, effect)
  const spans = history.faults.during(period)
  const stopping = spans.filter(span => stops(span, address))
  const lasting = faultsOf(stopping.filter(span => coverageOf(span, period) >= lastingCoverage))
  const found = lasting.concat(reportsOfSender(source, cause, period))
  const setbacks = clockSetbacks(history, cause, effect)
  const hasUncountedRenewal = period.fromMs > effect.clusterMs - forMs
  if (found.length > 0) {
    // The sender's clock may have used up a part of the silence before anything stopped the sender.
    const stoppedMs = Math.min(...found.map(({ record }) => record.clusterMs))
    const slowClocks = spans.filter(span => delaysTimers(span, address) && lastsBefore(span, stoppedMs, period))
    return faultsOf(hasUncountedRenewal ? [...setbacks, ...slowClocks] : slowClocks).concat(found)
  }
  if (setbacks.length > 0) return faultsOf(setbacks)
  const observer = actorOfRecord(effect)
  // After a pause, an observer's cache may already hold a renewal that it has not counted.
  const pauses = hasUncountedRenewal ? pausesOf(history, observer, periodBefore(effect, forMs)) : []
  if (pauses.length > 0) return faultsOf(pauses)
  const wasRenewed = lease !== undefined && hasLaterRenewal(history, lease, effect)
  // The first brief stop ended the incarnation that led. Later ones struck its successors.
  if (!wasRenewed && stopping.length > 0) return faultsOf(stopping.slice(0, 1))
  const relays = wasRenewed ? addressesOf(source, 'apiserver') : []
  const senders = lease === undefined ? [address] : relays
  const isOnPath = (span: FaultSpan): boolean =>
    delaysTimers(span, address) ||
    (lease === undefined && blocksDisk(span, address, period)) ||
    // A paused observer counts a silence only if there were heartbeats for it to miss.
    ((span.effect === 'clock' || senders.length > 0) && shortensTimeouts(span, observer, period)) ||
    (senders.length > 0 && span.hits.has(observer)) ||
    senders.some(sender => blocksMessages(history, span, sender, observer, period)) ||
    relays.some(relay => span.effect === 'paused' && stops(span, relay))
  const onPath = strongest(spans.filter(isOnPath))
  if (onPath.length > 0) return faultsOf(onPath)
  const sender = describeActor(address)
  if (!wasRenewed)
    return describeGap(source, effect, `why nothing was heard from ${sender} for ${formatDuration(forMs)}`)
  const gap = describeGap(source, effect, `why ${describeActor(observer)} did not count that`)
  return `${sender} did renew its Lease. ${gap}`
}

const pausesOf = (history: History, address: string, period: Period): FaultSpan[] =>
  history.faults.during(period).filter(span => span.effect === 'paused' && stops(span, address))

const lastsBefore = (span: FaultSpan, toMs: number, period: Period): boolean =>
  coverageOf({ ...span, toMs: Math.min(span.toMs, toMs) }, period) >= lastingCoverage

/** A node's renewal counts only if its time is later than that of the one before. */
function clockSetbacks(history: History, { address, forMs }: SilenceCause, effect: Recorded): FaultSpan[] {
  if (actorOf(address) !== 'kubelet') return []
  const period = periodBefore(effect, forMs)
  return history.faults.during({ ...period, fromMs: 0 }).filter(span => setsClockBack(span, address, period))
}

function periodOf(history: History, { forMs, lease }: SilenceCause, effect: Recorded): Period {
  if (lease === undefined) return periodBefore(effect, forMs)
  const lastHeartbeat = findCitedWrite(history, lease, effect)
  if (typeof lastHeartbeat === 'string') return periodBefore(effect, forMs + observationDelayMs)
  return periodBefore(effect, effect.clusterMs - lastHeartbeat.clusterMs)
}

/**
 * Returns the sender's first report of why it stopped, such as a failed renewal, and the later ones that lead to other
 * causes.
 */
function reportsOfSender(
  source: CauseSource,
  { address, lease, reportedOn = lease?.object }: SilenceCause,
  period: Period
): Found[] {
  const isFailure = (change: Change): change is Decision =>
    !isWrite(change) &&
    change.address === address &&
    change.clusterMs >= period.fromMs &&
    change.position < period.position
  const known = new Set<string>()
  const found: Found[] = []
  for (const record of source.history.changesOf(reportedOn ?? '').filter(isFailure)) {
    const causes = recordsIn(record.entry.why.causes.map(cause => source.find(cause, record))).map(identityOf)
    if (found.length === 0 || causes.some(cause => !known.has(cause))) found.push({ record })
    for (const cause of causes) known.add(cause)
  }
  return found
}

/** A decision that is repeated, such as a failed call of a webhook, is the same cause. */
const identityOf = ({ record: { entry, position } }: Found): string =>
  entry.type === 'decision' ? `${entry.object} ${entry.action}` : String(position)

/** After a restore, a later renewal need not have a higher revision. */
function hasLaterRenewal(history: History, lease: NonNullable<SilenceCause['lease']>, effect: Recorded): boolean {
  const seen = findCitedWrite(history, lease, effect)
  const restoreOf = ({ atUs }: Recorded): number => history.timelines.restoreAt(atUs)?.position ?? -1
  const isLater = (write: Write): boolean =>
    typeof seen === 'string' || restoreOf(write) === restoreOf(seen)
      ? write.entry.revision > lease.revision && !history.timelines.isLost(write, effect.position)
      : write.position > seen.position
  const renewals = history.changesOf(lease.object).filter(isWrite)
  return renewals.some(write => write.position < effect.position && isLater(write))
}
