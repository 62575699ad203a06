// Notices when kabuki or its machine fails during a run. Calls and waits then time out through no fault of the application.

import { watchForOverload } from '../../../runtime/platform/index.js'
import type { TargetCluster } from './target-cluster.js'

/**
 * Starts to watch. The function that it returns stops watching, and describes what went wrong, if anything did.
 * It ignores load that ended more than `withinLastMs` ago.
 */
export async function watchForDisturbance(
  target: Pick<TargetCluster, 'call'>
): Promise<(withinLastMs?: number) => Promise<string | undefined>> {
  // A running cluster of an earlier release does not know this request.
  const readCrashes = () =>
    target.call({ method: 'crashes', params: {} }).catch(() => ({ count: 0 })) as Promise<{ count: number; latest?: string }>
  const before = await readCrashes()
  const findOverload = watchForOverload()
  return async withinLastMs => {
    const overload = findOverload(withinLastMs)
    const { count, latest } = await readCrashes()
    return count > before.count ? `a component of kabuki crashed (${latest})` : overload
  }
}
