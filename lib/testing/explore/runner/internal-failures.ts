// Distinguishes kabuki's own failures from problems with the user's input.

import { NotRunning } from '../../../io/control/node/index.js'
import { detectOverload } from '../../../runtime/platform/index.js'
import { noResponseCode, timeoutCodeOf, waitTimeoutCode } from '../../../runtime/std/index.js'
import { ApiError } from '../../index.js'
import { ExploreError } from './explore-error.js'

/** Node and etcd define these texts. kabuki's own errors are recognized only by their code or class. */
const brokenCallPattern = /socket hang up|ECONNRESET|EPIPE|^aborted$|etcdserver: .*timed out/
/** Kubernetes defines these texts. */
const webhookPattern = /(failed calling|admission|conversion) webhook/
const throttlingPattern = /too many requests/i

/** An error may be wrapped in one that names the file that was being applied. */
export const rootCauseOf = (error: unknown): unknown =>
  error instanceof Error && error.cause instanceof Error ? rootCauseOf(error.cause) : error

export function isInternalFailure(error: unknown): boolean {
  const cause = rootCauseOf(error)
  // A webhook failure comes from the user's operator, not from kabuki.
  if (!(cause instanceof Error) || cause instanceof ExploreError || webhookPattern.test(cause.message)) return false
  if (cause instanceof NotRunning || timeoutCodeOf(cause) === noResponseCode) return true
  if (!(cause instanceof ApiError)) return brokenCallPattern.test(cause.message)
  // An eviction that a disruption budget forbids also gets 429. Flow control responds with plain text instead of a
  // Status.
  if (cause.status === 429) return throttlingPattern.test(JSON.stringify(cause.body))
  return cause.status === 504 || (cause.status >= 500 && brokenCallPattern.test(cause.message))
}

/** Returns whether machine load explains an error that ended a whole run or the start of a cluster. */
export const isCausedByLoad = (error: unknown): boolean =>
  isInternalFailure(error) || (timeoutCodeOf(rootCauseOf(error)) === waitTimeoutCode && detectOverload() !== undefined)

export function internalFailureError(error: unknown, times: number): ExploreError {
  const message = `kabuki's own cluster failed ${times} times, which is not caused by your input: ${(rootCauseOf(error) as Error).message}`
  const advice = `${detectOverload() ?? 'The machine may be short of CPU or memory.'} Stop other work, or pass a lower --jobs.`
  return new ExploreError('overloaded', message, advice)
}
