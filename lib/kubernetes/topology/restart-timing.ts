// Says how long each component needs to come back after it has exited, or after its machine has booted.
//
// The times of the programs are measured on Kubernetes 1.34 and etcd 3.6, from their start to their first work. The
// wait before a restart is that of a kubelet, which needs up to a second to notice that a static pod has exited.

import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import { timingOf } from './timing.js'

export interface RestartTimes {
  readonly waitMs: number
  /** The time until a program listens or sends its first request, by the name of its actor. */
  readonly startupMs: Readonly<Record<string, number>>
  /** An API server holds its first requests for this long, while it loads its caches. */
  readonly apiserverWarmUpMs: number
}

const restartTimesDefault: RestartTimes = {
  waitMs: 1_000,
  startupMs: {
    store: 100,
    etcd: 100,
    apiserver: 200,
    'controller-manager': 200,
    scheduler: 300,
    kubelet: 1_200,
    'kube-proxy': 200,
    containers: 200
  },
  apiserverWarmUpMs: 2_500
}

export const restartTimesOf = (config: ClusterConfig): RestartTimes => timingOf(config).restart ?? restartTimesDefault

export function restartTimingOf(config: ClusterConfig, actor: string): ChildSpec['restartTiming'] {
  const { waitMs, startupMs: times } = restartTimesOf(config)
  const startupMs = times[actor]
  return startupMs === undefined ? undefined : { waitMs, startupMs }
}
