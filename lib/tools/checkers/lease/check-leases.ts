// Checks the responses about leases against the store's guarantees.
//
// Each lease ID is granted once, and each key is attached once and never overwritten or deleted. So every response
// shows whether a lease existed at some instant, and no search is needed. An operation with an unknown outcome counts
// as applied or not, whichever explains the history. The store uses its leader's clock, and `clocks` bounds how much
// faster that may have run than the history's clock.

import type { Outcome } from '../../../runtime/actor/index.js'
import { describeOutcome, formatTimeUs } from '../format-store-operations.js'
import { firstViolations, type Guarantee, guarantees, type Violation, violation } from '../store-guarantees.js'

interface LeaseInvocation {
  readonly client: string
  readonly to: string
  /** The lease id. */
  readonly id: number
  readonly invokedUs: number
  /** This is Infinity if the operation is indeterminate or got no response. */
  returnedUs: number
}

export type LeaseOperation = LeaseInvocation &
  (
    | {
        readonly kind: 'grant'
        readonly ttlSeconds: number
        outcome: Outcome<{ readonly ttlSeconds: number }> | undefined
      }
    /** A renewal. A TTL of 0 in the response means that the lease does not exist. */
    | { readonly kind: 'keepAlive'; outcome: Outcome<{ readonly ttlSeconds: number }> | undefined }
    | { readonly kind: 'revoke'; outcome: Outcome<object> | undefined }
    /** A query for the remaining TTL, which is -1 if the lease does not exist. */
    | { readonly kind: 'look'; outcome: Outcome<LeaseTimeToLive> | undefined }
    | { readonly kind: 'attach'; readonly key: string; outcome: Outcome<object> | undefined }
    /** A linearizable read of all keys that were ever attached to this lease. */
    | { readonly kind: 'read'; outcome: Outcome<{ readonly keys: readonly string[] }> | undefined }
  )

export interface LeaseTimeToLive {
  readonly grantedTtlSeconds: number
  readonly remainingTtlSeconds: number
  readonly keys: readonly string[]
}

export interface LeaseClocks {
  /** The highest ratio of a member's clock rate to that of the history's clock. */
  readonly rateMax: number
  /** Times at which a member's clock leapt forward. */
  readonly jumps: readonly { readonly atUs: number; readonly byUs: number }[]
}

export interface LeaseHistory {
  readonly operations: readonly LeaseOperation[]
  readonly clocks: LeaseClocks
  /**
   * The time from which the leader was stable, its clock was correct, and nothing failed. It is absent if that never
   * happened.
   */
  readonly steadyUs?: number | undefined
}

/**
 * How long a lease may outlive its TTL. This covers the election timeout by which a new leader extends leases, and the
 * time to revoke and respond.
 */
export const leaseEndsWithinUs = 5_000_000
/** How long after its invocation an indeterminate request may still take effect. */
const indeterminateWindowUs = 5_000_000
/** A tolerance for rounding, because clocks are read in whole milliseconds. */
const clockToleranceUs = 5_000
const notFound = 'lease not found'

/** A period in which a response guarantees that the lease exists, counted from the invocation of the request. */
interface GuaranteedLifetime {
  readonly fromUs: number
  readonly forUs: number
  readonly guarantee: Guarantee
  readonly operation: LeaseOperation
}

/** What all the operations on one lease reveal about it. */
interface LeaseEvidence {
  readonly lifetimes: GuaranteedLifetime[]
  readonly alive: LeaseOperation[]
  readonly gone: LeaseOperation[]
  /** The revoke requests that may have taken effect. */
  readonly revokes: LeaseOperation[]
  /** The attach requests that were acknowledged. */
  readonly attached: (LeaseOperation & { readonly kind: 'attach' })[]
  readonly requestedKeys: Set<string>
  readonly ttlQueries: (LeaseOperation & { readonly kind: 'look' })[]
  readonly reads: (LeaseOperation & { readonly kind: 'read' })[]
  /** The latest time at which the lease may have been renewed. `ttlUs` is the longest TTL that it may have received. */
  renewedUs: number
  ttlUs: number
}

export function checkLeases({ operations, clocks, steadyUs }: LeaseHistory): Violation[] {
  const byId = Map.groupBy(operations, operation => operation.id)
  const violations: Violation[] = []
  for (const leaseOperations of byId.values()) {
    const evidence = collectEvidence(leaseOperations)
    violations.push(
      ...checkNoEarlyExpiry(evidence, clocks),
      ...checkStaysGone(evidence),
      ...checkKeys(evidence),
      ...checkTimeToLiveResponses(evidence),
      ...checkExpires(evidence, steadyUs)
    )
  }
  return firstViolations(violations)
}

function collectEvidence(operations: readonly LeaseOperation[]): LeaseEvidence {
  const evidence: LeaseEvidence = {
    lifetimes: [],
    alive: [],
    gone: [],
    revokes: [],
    attached: [],
    requestedKeys: new Set(),
    ttlQueries: [],
    reads: [],
    renewedUs: 0,
    ttlUs: 0
  }
  for (const operation of operations) if (operation.kind === 'attach') recordAttach(evidence, operation)
  for (const operation of operations) recordOperation(evidence, operation)
  // A missing lease counts as gone only after a client has seen it exist. Before that, it may not have been granted
  // yet.
  const knownUs = evidence.alive.reduce(
    (least, { returnedUs }) => Math.min(least, returnedUs),
    Number.POSITIVE_INFINITY
  )
  return { ...evidence, gone: evidence.gone.filter(({ invokedUs }) => invokedUs > knownUs) }
}

function recordAttach(evidence: LeaseEvidence, operation: LeaseOperation & { readonly kind: 'attach' }): void {
  evidence.requestedKeys.add(operation.key)
  if (operation.outcome?.ok === true) evidence.attached.push(operation)
}

function recordOperation(evidence: LeaseEvidence, operation: LeaseOperation): void {
  const { outcome } = operation
  if (outcome?.ok !== true) {
    if (operation.kind === 'grant' || operation.kind === 'keepAlive') recordIndeterminateRenewal(evidence, operation)
    if (operation.kind === 'revoke' && outcome?.error.definite !== true) evidence.revokes.push(operation)
    if (outcome?.error.definite === true && outcome.error.code === notFound) evidence.gone.push(operation)
    return
  }
  switch (operation.kind) {
    case 'grant':
    case 'keepAlive':
      return recordRenewal(evidence, operation)
    case 'revoke':
      evidence.revokes.push(operation)
      evidence.gone.push(operation)
      return
    case 'attach':
      evidence.alive.push(operation)
      return
    case 'look':
      evidence.ttlQueries.push(operation)
      return recordTimeToLive(evidence, operation)
    case 'read':
      evidence.reads.push(operation)
      if (operation.outcome?.ok !== true) return
      if (operation.outcome.value.keys.length > 0) evidence.alive.push(operation)
      else if (evidence.attached.some(({ returnedUs }) => returnedUs < operation.invokedUs))
        evidence.gone.push(operation)
  }
}

function recordIndeterminateRenewal(
  evidence: LeaseEvidence,
  { kind, outcome, invokedUs, ...rest }: LeaseOperation
): void {
  if (outcome !== undefined && !outcome.ok && outcome.error.definite) return
  evidence.renewedUs = Math.max(evidence.renewedUs, invokedUs + indeterminateWindowUs)
  if (kind === 'grant')
    evidence.ttlUs = Math.max(evidence.ttlUs, (rest as { ttlSeconds: number }).ttlSeconds * 1_000_000)
}

function recordRenewal(
  evidence: LeaseEvidence,
  operation: LeaseOperation & { readonly kind: 'grant' | 'keepAlive' }
): void {
  if (operation.outcome?.ok !== true) return
  const { ttlSeconds } = operation.outcome.value
  if (ttlSeconds === 0) return void evidence.gone.push(operation)
  const forUs = ttlSeconds * 1_000_000
  evidence.alive.push(operation)
  evidence.lifetimes.push({
    fromUs: operation.invokedUs,
    forUs,
    guarantee: guarantees.leaseLives,
    operation: operation
  })
  evidence.renewedUs = Math.max(evidence.renewedUs, operation.returnedUs)
  evidence.ttlUs = Math.max(evidence.ttlUs, forUs)
}

function recordTimeToLive(evidence: LeaseEvidence, operation: LeaseOperation & { readonly kind: 'look' }): void {
  if (operation.outcome?.ok !== true) return
  const { remainingTtlSeconds } = operation.outcome.value
  if (remainingTtlSeconds < 0) return void evidence.gone.push(operation)
  evidence.alive.push(operation)
  const forUs = remainingTtlSeconds * 1_000_000
  evidence.lifetimes.push({
    fromUs: operation.invokedUs,
    forUs,
    guarantee: guarantees.leaseTimeTrue,
    operation: operation
  })
}

/** Returns the most that a member's clock can have advanced between two instants. */
function maxClockAdvanceUs({ rateMax, jumps }: LeaseClocks, fromUs: number, toUs: number): number {
  const jumpsUs = jumps.filter(({ atUs }) => atUs >= fromUs && atUs <= toUs).reduce((sum, { byUs }) => sum + byUs, 0)
  return (toUs - fromUs) * rateMax + jumpsUs
}

/** Checks that the lease did not disappear during a guaranteed lifetime, unless it was revoked. */
function checkNoEarlyExpiry({ lifetimes, gone, revokes }: LeaseEvidence, clocks: LeaseClocks): Violation[] {
  const revokedUs = revokes.reduce((least, { invokedUs }) => Math.min(least, invokedUs), Number.POSITIVE_INFINITY)
  for (const end of gone) {
    if (revokedUs <= end.returnedUs) continue
    for (const { fromUs, forUs, guarantee, operation } of lifetimes) {
      if (fromUs > end.returnedUs) continue // The lease reappeared, which `checkStaysGone` reports.
      const passedUs = maxClockAdvanceUs(clocks, fromUs, end.returnedUs)
      if (passedUs + clockToleranceUs >= forUs) continue
      const detail = `guaranteed for ${formatTimeUs(forUs)}, but gone within ${formatTimeUs(Math.round(passedUs))}`
      return [violation(guarantee, `${describeLeaseOperation(operation)}\n${describeLeaseOperation(end)}\n${detail}`)]
    }
  }
  return []
}

function checkStaysGone({ alive, gone }: LeaseEvidence): Violation[] {
  const first = gone.reduce<LeaseOperation | undefined>(
    (earliest, end) => (earliest === undefined || end.returnedUs < earliest.returnedUs ? end : earliest),
    undefined
  )
  const reappearance = first === undefined ? undefined : alive.find(({ invokedUs }) => invokedUs > first.returnedUs)
  if (first === undefined || reappearance === undefined) return []
  const guarantee = reappearance.kind === 'read' ? guarantees.leaseKeysGone : guarantees.leaseGoneForEver
  return [violation(guarantee, `${describeLeaseOperation(first)}\n${describeLeaseOperation(reappearance)}`)]
}

/** A read must return all or none of the keys that were attached before it. */
function checkKeys({ reads, attached }: LeaseEvidence): Violation[] {
  for (const read of reads) {
    if (read.outcome?.ok !== true || read.outcome.value.keys.length === 0) continue
    const { keys } = read.outcome.value
    const missing = attached.find(({ key, returnedUs }) => returnedUs < read.invokedUs && !keys.includes(key))
    if (missing !== undefined)
      return [
        violation(guarantees.leaseKeysTogether, `${describeLeaseOperation(missing)}\n${describeLeaseOperation(read)}`)
      ]
  }
  return []
}

function checkTimeToLiveResponses({ ttlQueries, attached, requestedKeys }: LeaseEvidence): Violation[] {
  for (const query of ttlQueries) {
    if (query.outcome?.ok !== true) continue
    const { remainingTtlSeconds, grantedTtlSeconds, keys } = query.outcome.value
    const report = (guarantee: Guarantee, detail: string): Violation[] => [
      violation(guarantee, `${describeLeaseOperation(query)}\n${detail}`)
    ]
    if (remainingTtlSeconds < 0) continue
    if (remainingTtlSeconds > grantedTtlSeconds)
      return report(guarantees.leaseTimeTrue, 'the remaining TTL exceeds the granted TTL')
    const missing = attached.find(({ key, returnedUs }) => returnedUs < query.invokedUs && !keys.includes(key))
    if (missing !== undefined) return report(guarantees.leaseKeysTrue, describeLeaseOperation(missing))
    const invented = keys.find(key => !requestedKeys.has(key))
    if (invented !== undefined) return report(guarantees.leaseKeysTrue, `nobody attached ${invented}`)
  }
  return []
}

function checkExpires({ alive, renewedUs, ttlUs }: LeaseEvidence, steadyUs: number | undefined): Violation[] {
  if (steadyUs === undefined) return []
  const endUs = Math.max(steadyUs, renewedUs) + ttlUs + leaseEndsWithinUs
  const late = alive.find(({ invokedUs, kind }) => invokedUs > endUs && kind !== 'keepAlive' && kind !== 'grant')
  if (late === undefined) return []
  const detail = `nobody renewed it after ${formatTimeUs(renewedUs)}; the leader was stable from ${formatTimeUs(steadyUs)}`
  return [violation(guarantees.leaseEnds, `${describeLeaseOperation(late)}\n${detail}`)]
}

export function describeLeaseOperation(operation: LeaseOperation): string {
  const { client, to, id, kind, invokedUs, returnedUs, outcome } = operation
  const detail = operation.kind === 'attach' ? `attach ${operation.key} to ${id}` : `${kind} ${id}`
  return `${client} > ${to} [${formatTimeUs(invokedUs)}, ${formatTimeUs(returnedUs)}] ${detail} = ${describeOutcome<unknown>(outcome)}`
}
