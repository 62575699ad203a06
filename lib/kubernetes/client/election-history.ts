// Gives the reasons for taking a Lease and for giving it up.

import type { Attribution } from '../../runtime/actor/index.js'
import { lastChangeOf, writeIdOf } from '../aspects/index.js'
import type { Lease } from '../kinds/index.js'
import type { Candidate } from '../names/index.js'
import { historyNameOf } from '../object/index.js'
import { describeFailure, extendCauses } from './failed-requests.js'
import type { ApiError } from './result.js'

/** A graceful stop releases the Lease within the renew deadline, which is much shorter. */
const stopMsMax = 60_000
const causesMax = 4

/**
 * `old` is the Lease that the candidate overwrites, which has expired or is free. `hasTried` is true if this
 * incarnation has sent a write before, which may have succeeded without a response.
 */
export function attributeTakeover(old: Lease | undefined, candidate: Candidate, hasTried: boolean): Attribution {
  if (old === undefined) return { reason: 'nobody had held it before', causes: [] }
  const { holderIdentity: holder = '', leaseDurationSeconds: seconds = 0 } = old.spec ?? {}
  if (holder === '') return { reason: 'it had been released', causes: [lastChangeOf(old, 'holder')] }
  if (holder === candidate.identity && hasTried) return { reason: 'the Lease already had its name', causes: [] }
  if (candidate.isOwn(holder) && !candidate.isRestart) return { reason: 'the cluster had been restarted', causes: [] }
  const address = candidate.addressOf(holder)
  const lease = { object: historyNameOf(old), ...writeIdOf(old) }
  const previous = candidate.isOwn(holder) ? 'its earlier incarnation' : (address ?? holder)
  const reason = `${previous} had not renewed it for ${seconds} s`
  return { reason, causes: address === undefined ? [] : [{ type: 'silence', address, forMs: seconds * 1000, lease }] }
}

export const attributeRelease = (address: string): Attribution => ({
  reason: 'it was stopping',
  causes: [{ type: 'exit', address, withinMs: stopMsMax }]
})

interface FailedRenewal {
  /** The errors of the leader's requests during `deadlineMs`. */
  readonly errors: readonly ApiError[]
  readonly deadlineMs: number
  /** How long the attempts took. It is longer than the deadline if the leader was paused. */
  readonly forMs: number
}

/** `lease` is the last state that the leader saw. */
export function attributeLoss(
  lease: Lease,
  candidate: Candidate,
  { errors, deadlineMs, forMs }: FailedRenewal
): Attribution {
  const holder = lease.spec?.holderIdentity ?? ''
  if (holder !== '' && holder !== candidate.identity)
    return { reason: `${candidate.addressOf(holder) ?? holder} had taken it`, causes: [lastChangeOf(lease, 'holder')] }
  // The last request gets only the time that is left, so its timeout says nothing if the others were rejected.
  const isCutShort = errors.length > 1 && errors.at(-1)?.reason === 'timeout'
  const failures = isCutShort ? errors.slice(0, -1) : errors
  const last = failures.at(-1)
  const detail = last === undefined ? '' : ` (${describeFailure(last)})`
  const causes = failures.flatMap(error => extendCauses(error.causes ?? [], forMs))
  const distinct = new Map(causes.map(cause => [JSON.stringify(cause), cause]))
  return {
    reason: `it had not been able to renew it for ${deadlineMs / 1000} s${detail}`,
    causes: [...distinct.values()].slice(-causesMax)
  }
}
