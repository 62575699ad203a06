// Decides whether and when a supervisor restarts a child that has died. The logic is pure, and modelled on Erlang/OTP.
//
// The restart delay grows with each death, and is reset once the child stays up. More than `restartsMax` deaths within
// `withinMs` mean that restarting does not help, so the supervisor gives up.

export interface RestartPolicy {
  readonly strategy: 'one-for-one' | 'one-for-all'
  readonly firstDelayMs: number
  readonly delayMsMax: number
  readonly stableAfterMs: number // The restart delay is reset once a child has been up for this long.
  readonly restartsMax: number
  readonly withinMs: number
}

export const restartPolicyDefault: RestartPolicy = {
  strategy: 'one-for-one',
  firstDelayMs: 20,
  delayMsMax: 5_000,
  stableAfterMs: 10_000,
  restartsMax: 50,
  withinMs: 60_000
}

/** The recent deaths of one child. The times are on the monotonic clock, oldest first. */
export interface CrashHistory {
  readonly atMs: readonly number[]
  readonly streak: number // The number of deaths since the child last stayed up for `stableAfterMs`.
}

export const emptyCrashHistory: CrashHistory = { atMs: [], streak: 0 }

export type RestartDecision = { readonly action: 'restart'; readonly delayMs: number } | { readonly action: 'give up' }

/**
 * Decides whether to restart a child that ran from `upSinceMs` and died at `nowMs`. `jitter` is a random number in [0,
 * 1).
 */
export function decideRestart(
  policy: RestartPolicy,
  deaths: CrashHistory,
  upSinceMs: number,
  nowMs: number,
  jitter: number
): { deaths: CrashHistory; verdict: RestartDecision } {
  const atMs = [...deaths.atMs.filter(death => nowMs - death < policy.withinMs), nowMs]
  const streak = nowMs - upSinceMs >= policy.stableAfterMs ? 1 : deaths.streak + 1
  if (atMs.length > policy.restartsMax) return { deaths: { atMs, streak }, verdict: { action: 'give up' } }
  const delayMs = Math.min(policy.firstDelayMs * 2 ** (streak - 1), policy.delayMsMax)
  return { deaths: { atMs, streak }, verdict: { action: 'restart', delayMs: delayMs * (0.75 + jitter / 2) } }
}
