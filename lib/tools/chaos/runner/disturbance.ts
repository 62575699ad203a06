// Notices when kabuki or its machine fails during a run. Calls and waits then time out through no fault of the
// application.

import { watchForOverload } from '../../../runtime/platform/index.js'
import type { ProbeReport } from '../probe/index.js'
import type { TargetCluster } from './target-cluster.js'

/**
 * Describes what has gone wrong, if anything has. A crash always counts, and an overload only if it overlaps the
 * period, whose times are those of `performance.now()`.
 */
export type FindDisturbance = (period?: { fromMs?: number; untilMs?: number }) => Promise<string | undefined>

export async function watchForDisturbance(
  target: Pick<TargetCluster, 'call'>,
  signal: AbortSignal
): Promise<FindDisturbance> {
  const readCrashes = () =>
    target.call({ method: 'crashes', params: {} }) as Promise<{ count: number; latest?: string }>
  const before = await readCrashes()
  const listOverloads = watchForOverload(signal)
  return async ({ fromMs = 0, untilMs = Number.POSITIVE_INFINITY } = {}) => {
    const overload = listOverloads().findLast(one => one.untilMs >= fromMs && one.fromMs <= untilMs)
    // If the cluster is gone, the run reports that itself.
    const { count, latest } = await readCrashes().catch(() => before)
    if (count > before.count) return `a component of kabuki crashed (${latest})`
    return overload && `this machine was too busy (kabuki ${overload.text})`
  }
}

/** Returns a probe's share and longest outage as if the outages that overlap a disturbance had not happened. */
export async function withoutDisturbedOutages(
  report: ProbeReport,
  startedMs: number,
  find: FindDisturbance
): Promise<ProbeReport> {
  const calm = { ...report, answered: report.calls, longestOutageMs: 0 }
  for (const { atMs, lastedMs, calls } of report.outages) {
    if ((await find({ fromMs: startedMs + atMs, untilMs: startedMs + atMs + lastedMs })) !== undefined) continue
    calm.answered -= calls
    calm.longestOutageMs = Math.max(calm.longestOutageMs, lastedMs)
  }
  return { ...calm, share: calm.answered / calm.calls }
}
