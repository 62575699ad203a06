// The periods and waits of a kubelet, with upstream's defaults. All are on the cluster clock.

import type { RateLimit } from '../client/index.js'

export interface KubeletTiming {
  /** How often the kubelet lists the containers, and so learns of their starts and exits (pkg/kubelet/pleg). */
  readonly relistPeriodMs: number
  /** A new pod's worker looks this often whether its volumes are mounted, and its first look is too early. */
  readonly mountPollMs: number
  /** The longest time until the first probe of a container runs, once it may. It otherwise waits for its tick. */
  readonly firstProbeWaitMsMax: number
  /** How often a pod is synced although it has not changed. A sync updates the files of its volumes. */
  readonly syncPeriodMs: number
  /** Each wait for a pod's next sync is longer by a random share, up to this one. */
  readonly syncJitter: number
  /** The longest time until a failed mount is retried, once its source has changed. It otherwise backs off. */
  readonly mountRetryWaitMsMax: number
  /** The longest time until a container without a handler for its stop signal is killed, within its grace period. */
  readonly unhandledStopWaitMsMax: number
  readonly parallelPullsMax: number
  /** A pull fails if it exceeds this rate. */
  readonly registryRate: RateLimit
  /** How long a pull takes if the runtime asks no registry. */
  readonly standInPullMs: number
  /** How often the metrics server scrapes the node. With 0, it has the present usage. */
  readonly metricsResolutionMs: number
}

export const defaultKubeletTiming: KubeletTiming = {
  relistPeriodMs: 1_000,
  mountPollMs: 300,
  firstProbeWaitMsMax: Number.POSITIVE_INFINITY,
  syncPeriodMs: 60_000,
  syncJitter: 0.5,
  mountRetryWaitMsMax: Number.POSITIVE_INFINITY,
  unhandledStopWaitMsMax: Number.POSITIVE_INFINITY,
  parallelPullsMax: 1,
  registryRate: { qps: 5, burst: 10 },
  // Faster pulls would exceed the rate, which those from a real registry rarely do.
  standInPullMs: 200,
  // This is the value in metrics-server's manifests.
  metricsResolutionMs: 15_000
}

/** Returns the time until the next tick of a ticker that has ticked `sinceMs` ago. A period of 0 leaves no wait. */
export function untilNextTickMs(sinceMs: number, periodMs: number): number {
  const ticks = Math.floor(sinceMs / periodMs) + 1
  return Number.isFinite(ticks) ? ticks * periodMs - sinceMs : 0
}
