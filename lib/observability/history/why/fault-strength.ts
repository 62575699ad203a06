// Decides whether a fault of a link, disk or clock was strong enough to make something time out during a period. A
// fault without a recorded strength always is.

import { affectsMachine, disturbsLink, type FaultSpan, type Period, stops } from './fault-spans.js'
import type { History } from './history.js'

/** A request takes several round trips and syncs, and waits behind others, so a delay can count this many times. */
const delaysPerTimeoutMax = 16
/** A failure can be recorded right after its request began, but no component's timeout is shorter than this. */
const timeoutMsMin = 50
/** The drops of a link that loses this much may have left the record, and need not be looked up. */
const certainLossShare = 0.5
/** Every timeout is at least this many times as long as the interval of its heartbeat. */
const harmfulRate = 2

const isLong = (delayMs: number, { fromMs, toMs }: Period): boolean =>
  delayMs * delaysPerTimeoutMax >= Math.max(timeoutMsMin, toMs - fromMs)

/** Returns whether a fault kept messages between two actors from arriving in time. */
export function blocksMessages(history: History, span: FaultSpan, a: string, b: string, period: Period): boolean {
  if (!disturbsLink(span, a, b)) return false
  return isStrong(span, period) || (span.fault.entry.strength?.failShare !== 0 && history.hasDrop(a, b, period))
}

/** Returns whether a link fault is a cut, or so slow or lossy that it needs no recorded drop. */
export function isStrong({ effect, fault }: FaultSpan, period: Period): boolean {
  const { strength } = fault.entry
  if (effect === 'cut' || strength === undefined) return true
  return strength.failShare >= certainLossShare || isLong(strength.delayMs, period)
}

export function blocksDisk(span: FaultSpan, address: string, period: Period): boolean {
  if (!affectsMachine(span, 'disk', address)) return false
  const { strength } = span.fault.entry
  return strength === undefined || strength.failShare > 0 || isLong(strength.delayMs, period)
}

/** Returns whether an actor's timeouts expired early because of its clock, or while the actor was paused. */
export function shortensTimeouts(span: FaultSpan, address: string, period: Period): boolean {
  if (span.effect === 'paused') return stops(span, address)
  if (!affectsMachine(span, 'clock', address)) return false
  const { strength } = span.fault.entry
  if (strength === undefined || strength.rate >= harmfulRate) return true
  return span.fromMs >= period.fromMs && isLong(strength.delayMs, period)
}

export function delaysTimers(span: FaultSpan, address: string): boolean {
  return affectsMachine(span, 'clock', address) && (span.fault.entry.strength?.rate ?? 0) <= 1 / harmfulRate
}

/**
 * Returns whether a clock showed times during a period that it had shown before. It is set back when a fault begins
 * that makes it late, and when one ends that made it early.
 */
export function setsClockBack(span: FaultSpan, address: string, { fromMs, toMs }: Period): boolean {
  if (!affectsMachine(span, 'clock', address)) return false
  const { offsetMs = 0, rate = 1 } = span.fault.entry.strength ?? {}
  const hasEnded = span.toMs <= toMs
  const aheadMs = offsetMs + (hasEnded ? (rate - 1) * (span.toMs - span.fromMs) : 0)
  if (Math.abs(aheadMs) * harmfulRate < toMs - fromMs) return false
  if (aheadMs > 0) return hasEnded && span.toMs + aheadMs >= fromMs
  return Math.min(span.toMs, span.fromMs - aheadMs) >= fromMs
}

/** A link that is only slow or lossy counts if nothing worse was in the way. */
export function strongest(spans: readonly FaultSpan[]): readonly FaultSpan[] {
  const certain = spans.filter(({ effect }) => effect !== 'degraded')
  return certain.length > 0 ? certain : spans
}
