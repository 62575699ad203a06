// Turns `--leader-elect-lease-duration` and `--leader-elect-renew-deadline` into the timing of the controller managers'
// and schedulers' elections, and validates them as client-go does.

import type { ClusterConfig } from './cluster-config.js'

type LeaderElectionConfig = Partial<
  Pick<ClusterConfig, 'leaderElectLeaseDurationMs' | 'leaderElectRenewDeadlineMs' | 'schedulerConfiguration'>
>

/** A renew deadline must be longer than the retry period of 2 s with its jitter. */
export const leaderElectionRangeMs = { min: 3_000, max: 3_600_000 }
const leaseDurationDefaultMs = 15_000
const renewDeadlineDefaultMs = 10_000

/** Returns undefined if neither option is set. */
export function leaderElectionTimingOf({
  leaderElectLeaseDurationMs,
  leaderElectRenewDeadlineMs
}: LeaderElectionConfig) {
  if (leaderElectLeaseDurationMs === undefined && leaderElectRenewDeadlineMs === undefined) return undefined
  return {
    leaseDurationMs: leaderElectLeaseDurationMs ?? leaseDurationDefaultMs,
    renewDeadlineMs: leaderElectRenewDeadlineMs ?? renewDeadlineDefaultMs
  }
}

export function leaderElectionError(config: LeaderElectionConfig): string | undefined {
  const timing = leaderElectionTimingOf(config)
  if (timing === undefined) return undefined
  const lease = `--leader-elect-lease-duration (${timing.leaseDurationMs / 1000}s)`
  const deadline = `--leader-elect-renew-deadline (${timing.renewDeadlineMs / 1000}s)`
  if (timing.leaseDurationMs % 1000 !== 0) return `${lease} must be a whole number of seconds`
  if (timing.leaseDurationMs <= timing.renewDeadlineMs) return `${lease} must be greater than ${deadline}`
  const { leaderElection } = (config.schedulerConfiguration ?? {}) as {
    readonly leaderElection?: Record<string, unknown> | null
  }
  const field = ['leaseDuration', 'renewDeadline', 'retryPeriod'].find(name => leaderElection?.[name])
  return (
    field &&
    `the --leader-elect flags also apply to the scheduler, whose configuration sets leaderElection.${field}: remove one`
  )
}
