// The values of `--timing quick`. Each component keeps upstream's defaults beside the code that uses them, and this
// table replaces some of them. No component knows which timing it has.

import type { StoreClientTiming } from '../apiserver/index.js'
import type { ClientTiming } from '../client/index.js'
import type { ControllerOptions } from '../controllers/index.js'
import type { KubeletTiming } from '../kubelet/index.js'
import type { ProxyTiming } from '../proxy/index.js'

export const timingNames = ['kubernetes', 'quick'] as const
export type TimingName = (typeof timingNames)[number]

interface Timing {
  readonly store?: { readonly electionTimeoutMs: number }
  readonly storeClient?: Partial<StoreClientTiming>

  readonly client?: Partial<ClientTiming>

  readonly kubelet?: Partial<KubeletTiming>
  readonly proxy?: Partial<ProxyTiming>

  readonly controllers?: Partial<ControllerOptions>
}

const timings: Readonly<Record<TimingName, Timing>> = {
  kubernetes: {},
  quick: {
    // A shorter timeout would need more heartbeats, and a busy machine would cause elections.
    store: { electionTimeoutMs: 500 },
    storeClient: { resendAfterMs: 1_000, keepaliveMs: 0, keepaliveTimeoutMs: 1_000 },

    // An informer needs two waits to recover, and both fit into the 30 s for which a test waits by default.
    client: { qps: -1, informerBackOffMsMax: 5_000 },

    kubelet: {
      relistPeriodMs: 0,
      mountPollMs: 0,
      firstProbeWaitMsMax: 0,
      syncPeriodMs: 0,
      syncJitter: 0,
      mountRetryWaitMsMax: 0,
      unhandledStopWaitMsMax: 0,
      parallelPullsMax: 1_000,
      registryRate: { qps: -1, burst: 0 },
      standInPullMs: 0
    },
    proxy: { minSyncPeriodMs: 0, syncDurationMs: 0 },

    controllers: {}
  }
}

export const timingOf = ({ timing }: { readonly timing: TimingName }): Timing => timings[timing]
