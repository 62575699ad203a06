// The values of `--timing quick`. Each component keeps upstream's defaults beside the code that uses them, and this
// table replaces some of them. No component knows which timing it has.

import type { StoreClientTiming } from '../apiserver/index.js'
import type { ClientTiming } from '../client/index.js'
import type { ControllerOptions } from '../controllers/index.js'
import type { KubeletTiming } from '../kubelet/index.js'
import type { ProxyTiming } from '../proxy/index.js'
import type { RestartTimes } from './restart-timing.js'

export const timingNames = ['kubernetes', 'quick'] as const
export type TimingName = (typeof timingNames)[number]

interface Timing {
  readonly restart?: RestartTimes

  readonly store?: { readonly electionTimeoutMs: number; readonly requestTimeoutBaseMs: number }
  readonly storeClient?: Partial<StoreClientTiming>

  readonly client?: Partial<ClientTiming>

  readonly kubelet?: Partial<KubeletTiming>
  readonly nodeCpu?: { readonly isFree: boolean }
  readonly proxy?: Partial<ProxyTiming>

  readonly controllers?: Partial<ControllerOptions>
}

const unlimited = { qps: -1 }
/** Shorter timeouts of the store would fail requests on a busy machine. */
const requestTimeoutBaseMs = 2_000
const quickClient = {
  // An informer needs two waits to recover, and both fit into the 30 s for which a test waits by default.
  informerBackOffMsMax: 5_000,
  // Without a rate limit, thousands of writes at once would be rejected or time out.
  writesInFlightMax: 64
}

const timings: Readonly<Record<TimingName, Timing>> = {
  kubernetes: {},
  quick: {
    restart: { waitMs: 0, startupMs: {}, apiserverWarmUpMs: 0 },

    // A shorter timeout would need more heartbeats, and a busy machine would cause elections.
    store: { electionTimeoutMs: 500, requestTimeoutBaseMs },
    storeClient: {
      requestTimeoutBaseMs,
      keepaliveMs: 2_000,
      keepaliveTimeoutMs: 4_000,
      connectTimeoutMs: 4_000,
      progressPeriodMs: 0
    },

    client: { ...unlimited, ...quickClient },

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
      standInPullMs: 0,
      metricsResolutionMs: 0
    },
    nodeCpu: { isFree: true },
    proxy: { minSyncPeriodMs: 0, syncDurationMs: 0 },

    controllers: {
      kubeApiQps: unlimited.qps,
      client: quickClient,
      retryLimit: { ...unlimited, burst: 0 },
      namespaceDelayMs: 0,
      namespaceRecheckMsMax: 20,
      jobBatchMs: 0,
      sliceDelayMs: 5,
      binderRetryMs: 100,
      podGcPeriodMs: 5_000
    }
  }
}

export const timingOf = ({ timing }: { readonly timing: TimingName }): Timing => timings[timing]
