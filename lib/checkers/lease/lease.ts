// Checks the responses about leases against the store's guarantees.
//
// Each lease ID is granted once, and each key is attached once and never overwritten or deleted. So every response
// shows whether a lease existed at some instant, and no search is needed. An operation with an unknown outcome counts
// as applied or not, whichever explains the history. The store uses its leader's clock, and `clocks` bounds how much
// faster that may have run than the history's clock.

import type { Outcome } from '../../runtime/actor/index.js'
import { addTo } from '../../runtime/std/index.js'
import { cameOf, timeOf } from '../excerpt.js'
import { firstViolations, type Guarantee, guarantees, type Violation, violation } from '../guarantee.js'

interface LeaseAsked {
  readonly client: string
  readonly to: string
  /** The lease id. */
  readonly id: number
  readonly invokedUs: number
  /** This is Infinity if the operation is indeterminate or got no response. */
  returnedUs: number
}

export type LeaseOperation = LeaseAsked &
  (
    | { readonly kind: 'grant'; readonly ttlSeconds: number; outcome: Outcome<{ readonly ttlSeconds: number }> | undefined }
    /** A renewal. A TTL of 0 in the response means that the lease does not exist. */
    | { readonly kind: 'keepAlive'; outcome: Outcome<{ readonly ttlSeconds: number }> | undefined }
    | { readonly kind: 'revoke'; outcome: Outcome<object> | undefined }
    /** A query for the remaining TTL, which is -1 if the lease does not exist. */
    | { readonly kind: 'look'; outcome: Outcome<LeaseLook> | undefined }
    | { readonly kind: 'attach'; readonly key: string; outcome: Outcome<object> | undefined }
    /** A linearizable read of all keys that were ever attached to this lease. */
    | { readonly kind: 'read'; outcome: Outcome<{ readonly keys: readonly string[] }> | undefined }
  )

export interface LeaseLook {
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
  /** The time from which the leader was stable, its clock was correct, and nothing failed. It is absent if that never happened. */
  readonly steadyUs?: number | undefined
}

/**
 * How long a lease may outlive its TTL. This covers the election timeout by which a new leader extends leases, and the
 * time to revoke and respond.
 */
export const leaseEndsWithinUs = 5_000_000
/** How long after its invocation an indeterminate request may still take effect. */
const lingersUs = 5_000_000
/** A tolerance for rounding, because clocks are read in whole milliseconds. */
const grainUs = 5_000
const notFound = 'lease not found'

/** A period in which a response guarantees that the lease exists, counted from the invocation of the request. */
interface Promised {
  readonly fromUs: number
  readonly forUs: number
  readonly guarantee: Guarantee
  readonly by: LeaseOperation
}

/** What all the operations on one lease reveal about it. */
interface Told {
  readonly promised: Promised[]
  readonly alive: LeaseOperation[]
  readonly gone: LeaseOperation[]
  /** The revoke requests that may have taken effect. */
  readonly revokes: LeaseOperation[]
  /** The attach requests that were acknowledged. */
  readonly attached: (LeaseOperation & { readonly kind: 'attach' })[]
  readonly asked: Set<string>
  readonly looks: (LeaseOperation & { readonly kind: 'look' })[]
  readonly reads: (LeaseOperation & { readonly kind: 'read' })[]
  /** The latest time at which the lease may have been renewed. `ttlUs` is the longest TTL that it may have received. */
  renewedUs: number
  ttlUs: number
}

export function checkLeases({ operations, clocks, steadyUs }: LeaseHistory): Violation[] {
  const byId = new Map<number, LeaseOperation[]>()
  for (const operation of operations) addTo(byId, operation.id, operation)
  const wrong: Violation[] = []
  for (const own of byId.values()) {
    const told = toldBy(own)
    wrong.push(...checkLife(told, clocks), ...checkGone(told), ...checkKeys(told), ...checkLooks(told), ...checkEnd(told, steadyUs))
  }
  return firstViolations(wrong)
}

function toldBy(operations: readonly LeaseOperation[]): Told {
  const told: Told = {
    promised: [],
    alive: [],
    gone: [],
    revokes: [],
    attached: [],
    asked: new Set(),
    looks: [],
    reads: [],
    renewedUs: 0,
    ttlUs: 0
  }
  for (const operation of operations) if (operation.kind === 'attach') noteAttached(told, operation)
  for (const operation of operations) note(told, operation)
  // A missing lease counts as gone only after a client has seen it exist. Before that, it may not have been granted yet.
  const knownUs = told.alive.reduce((least, { returnedUs }) => Math.min(least, returnedUs), Number.POSITIVE_INFINITY)
  return { ...told, gone: told.gone.filter(({ invokedUs }) => invokedUs > knownUs) }
}

function noteAttached(told: Told, operation: LeaseOperation & { readonly kind: 'attach' }): void {
  told.asked.add(operation.key)
  if (operation.outcome?.ok === true) told.attached.push(operation)
}

function note(told: Told, operation: LeaseOperation): void {
  const { outcome } = operation
  if (outcome?.ok !== true) {
    if (operation.kind === 'grant' || operation.kind === 'keepAlive') noteDoubt(told, operation)
    if (operation.kind === 'revoke' && outcome?.error.definite !== true) told.revokes.push(operation)
    if (outcome?.error.definite === true && outcome.error.code === notFound) told.gone.push(operation)
    return
  }
  switch (operation.kind) {
    case 'grant':
    case 'keepAlive':
      return noteRenewal(told, operation)
    case 'revoke':
      told.revokes.push(operation)
      told.gone.push(operation)
      return
    case 'attach':
      told.alive.push(operation)
      return
    case 'look':
      told.looks.push(operation)
      return noteLook(told, operation)
    case 'read':
      told.reads.push(operation)
      if (operation.outcome?.ok !== true) return
      if (operation.outcome.value.keys.length > 0) told.alive.push(operation)
      else if (told.attached.some(({ returnedUs }) => returnedUs < operation.invokedUs)) told.gone.push(operation)
  }
}

function noteDoubt(told: Told, { kind, outcome, invokedUs, ...own }: LeaseOperation): void {
  if (outcome !== undefined && !outcome.ok && outcome.error.definite) return
  told.renewedUs = Math.max(told.renewedUs, invokedUs + lingersUs)
  if (kind === 'grant') told.ttlUs = Math.max(told.ttlUs, (own as { ttlSeconds: number }).ttlSeconds * 1_000_000)
}

function noteRenewal(told: Told, operation: LeaseOperation & { readonly kind: 'grant' | 'keepAlive' }): void {
  if (operation.outcome?.ok !== true) return
  const { ttlSeconds } = operation.outcome.value
  if (ttlSeconds === 0) return void told.gone.push(operation)
  const forUs = ttlSeconds * 1_000_000
  told.alive.push(operation)
  told.promised.push({ fromUs: operation.invokedUs, forUs, guarantee: guarantees.leaseLives, by: operation })
  told.renewedUs = Math.max(told.renewedUs, operation.returnedUs)
  told.ttlUs = Math.max(told.ttlUs, forUs)
}

function noteLook(told: Told, operation: LeaseOperation & { readonly kind: 'look' }): void {
  if (operation.outcome?.ok !== true) return
  const { remainingTtlSeconds } = operation.outcome.value
  if (remainingTtlSeconds < 0) return void told.gone.push(operation)
  told.alive.push(operation)
  const forUs = remainingTtlSeconds * 1_000_000
  told.promised.push({ fromUs: operation.invokedUs, forUs, guarantee: guarantees.leaseTimeTrue, by: operation })
}

/** Returns the most that a member's clock can have advanced between two instants. */
function advanceOf({ rateMax, jumps }: LeaseClocks, fromUs: number, toUs: number): number {
  const leaps = jumps.filter(({ atUs }) => atUs >= fromUs && atUs <= toUs).reduce((sum, { byUs }) => sum + byUs, 0)
  return (toUs - fromUs) * rateMax + leaps
}

/** Checks that the lease did not disappear during a guaranteed lifetime, unless it was revoked. */
function checkLife({ promised, gone, revokes }: Told, clocks: LeaseClocks): Violation[] {
  const revokedUs = revokes.reduce((least, { invokedUs }) => Math.min(least, invokedUs), Number.POSITIVE_INFINITY)
  for (const end of gone) {
    if (revokedUs <= end.returnedUs) continue
    for (const { fromUs, forUs, guarantee, by } of promised) {
      if (fromUs > end.returnedUs) continue // The lease reappeared, which `checkGone` reports.
      const passedUs = advanceOf(clocks, fromUs, end.returnedUs)
      if (passedUs + grainUs >= forUs) continue
      const what = `guaranteed for ${timeOf(forUs)}, but gone within ${timeOf(Math.round(passedUs))}`
      return [violation(guarantee, `${describeLeaseOperation(by)}\n${describeLeaseOperation(end)}\n${what}`)]
    }
  }
  return []
}

function checkGone({ alive, gone }: Told): Violation[] {
  const first = gone.reduce<LeaseOperation | undefined>(
    (one, end) => (one === undefined || end.returnedUs < one.returnedUs ? end : one),
    undefined
  )
  const again = first === undefined ? undefined : alive.find(({ invokedUs }) => invokedUs > first.returnedUs)
  if (first === undefined || again === undefined) return []
  const guarantee = again.kind === 'read' ? guarantees.leaseKeysGone : guarantees.leaseGoneForEver
  return [violation(guarantee, `${describeLeaseOperation(first)}\n${describeLeaseOperation(again)}`)]
}

/** A read must return all or none of the keys that were attached before it. */
function checkKeys({ reads, attached }: Told): Violation[] {
  for (const read of reads) {
    if (read.outcome?.ok !== true || read.outcome.value.keys.length === 0) continue
    const { keys } = read.outcome.value
    const missing = attached.find(({ key, returnedUs }) => returnedUs < read.invokedUs && !keys.includes(key))
    if (missing !== undefined)
      return [violation(guarantees.leaseKeysTogether, `${describeLeaseOperation(missing)}\n${describeLeaseOperation(read)}`)]
  }
  return []
}

function checkLooks({ looks, attached, asked }: Told): Violation[] {
  for (const look of looks) {
    if (look.outcome?.ok !== true) continue
    const { remainingTtlSeconds, grantedTtlSeconds, keys } = look.outcome.value
    const say = (guarantee: Guarantee, what: string): Violation[] => [violation(guarantee, `${describeLeaseOperation(look)}\n${what}`)]
    if (remainingTtlSeconds < 0) continue
    if (remainingTtlSeconds > grantedTtlSeconds) return say(guarantees.leaseTimeTrue, 'the remaining TTL exceeds the granted TTL')
    const missing = attached.find(({ key, returnedUs }) => returnedUs < look.invokedUs && !keys.includes(key))
    if (missing !== undefined) return say(guarantees.leaseKeysTrue, describeLeaseOperation(missing))
    const invented = keys.find(key => !asked.has(key))
    if (invented !== undefined) return say(guarantees.leaseKeysTrue, `nobody attached ${invented}`)
  }
  return []
}

function checkEnd({ alive, renewedUs, ttlUs }: Told, steadyUs: number | undefined): Violation[] {
  if (steadyUs === undefined) return []
  const endUs = Math.max(steadyUs, renewedUs) + ttlUs + leaseEndsWithinUs
  const late = alive.find(({ invokedUs, kind }) => invokedUs > endUs && kind !== 'keepAlive' && kind !== 'grant')
  if (late === undefined) return []
  const what = `nobody renewed it after ${timeOf(renewedUs)}; the leader was stable from ${timeOf(steadyUs)}`
  return [violation(guarantees.leaseEnds, `${describeLeaseOperation(late)}\n${what}`)]
}

export function describeLeaseOperation(operation: LeaseOperation): string {
  const { client, to, id, kind, invokedUs, returnedUs, outcome } = operation
  const what = operation.kind === 'attach' ? `attach ${operation.key} to ${id}` : `${kind} ${id}`
  return `${client} > ${to} [${timeOf(invokedUs)}, ${timeOf(returnedUs)}] ${what} = ${cameOf<unknown>(outcome)}`
}
