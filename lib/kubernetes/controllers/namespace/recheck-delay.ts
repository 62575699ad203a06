// Decides when the namespace controller looks again at a namespace that still has objects. It does not watch them.

import type { RemainingObjects } from './termination-conditions.js'

/** Upstream expects a finalizer to take this long. */
const finalizerSeconds = 15
/** The limit of a delay grows by this share of the time that the controller has already waited. */
const growthFraction = 0.25

/**
 * Returns undefined if the objects should have gone by now. Upstream counts that as a failure, and backs off.
 * `firstMsMax` limits the first delay. `deletedForMs` is longer than `waitedMs` if the controller started late.
 */
export function recheckDelayMs(
  remaining: readonly RemainingObjects[],
  waitedMs: number,
  firstMsMax: number,
  deletedForMs = waitedMs
): number | undefined {
  const seconds = estimateSeconds(remaining, deletedForMs)
  if (seconds === undefined) return undefined
  return Math.min((Math.floor(seconds / 2) + 1) * 1000, firstMsMax + waitedMs * growthFraction)
}

function estimateSeconds(remaining: readonly RemainingObjects[], deletedForMs: number): number | undefined {
  const objects = remaining.flatMap(({ objects }) => objects)
  const graceSeconds = objects.reduce(
    (most, { metadata }) => Math.max(most, metadata.deletionGracePeriodSeconds ?? 0),
    0
  )
  if (deletedForMs < graceSeconds * 1000) return graceSeconds
  return objects.some(({ metadata }) => (metadata.finalizers ?? []).length > 0) ? finalizerSeconds : undefined
}
