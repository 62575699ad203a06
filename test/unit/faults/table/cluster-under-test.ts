// The interface to the cluster under test, which is the same on threads and in the simulator.

import type { Injected } from '../../../../lib/faults/index.js'
import type { SimulatedCluster } from '../../../../lib/faults/sim/index.js'
import type { RunningCluster } from '../../../../lib/testing/index.js'

/**
 * `worker-1` and `worker-3` are in zone a. A node renews its Lease every second, and becomes NotReady after 4 s without
 * a renewal. Quick timing lets a health check start a pod within `timeoutMs`.
 */
export const clusterConfig = { nodes: 3, stores: 3, zones: ['a', 'b'], nodeGraceMs: 4_000, timing: 'quick' } as const

export interface ApiResult {
  /** The HTTP status, or 0 if no response arrived within `timeoutMs`. */
  readonly code: number
  readonly body: any
}

export interface ClusterUnderTest {
  /** Rejects if the cluster does not accept the fault. */
  inject(fault: object): Promise<Injected>
  /** Sends a request as the administrator, without retries. The body of a PATCH is a merge patch. */
  request(method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<ApiResult>
  sleep(ms: number): Promise<void>
  /** Advances the cluster's clock. */
  advance(ms: number): Promise<void>
  /** The current time, on a clock that no fault affects. */
  nowMs(): number
  /** Returns the address of the store's leader, as the members report it. */
  storeLeader(): Promise<string | undefined>
  /** Returns the incarnation number of each running actor by address. It changes when the actor restarts. */
  incarnations(): Promise<ReadonlyMap<string, number>>
  /** Describes the state of the cluster, to explain a failure. */
  describe?(): Promise<unknown>
  /** A healthy component completes its work within this time. */
  readonly timeoutMs: number
  /** Exactly one of these two is set, for rows that inspect state which the API does not expose. */
  readonly threads?: RunningCluster
  readonly simulated?: SimulatedCluster
}

const pollMs = 50

/** Polls the condition, and returns whether it became true within `withinMs`. */
export async function eventually(
  cluster: ClusterUnderTest,
  condition: () => Promise<unknown>,
  withinMs = cluster.timeoutMs
): Promise<boolean> {
  const untilMs = cluster.nowMs() + withinMs
  for (let pauseMs = pollMs; !(await condition()); pauseMs = Math.min(2 * pauseMs, 20 * pollMs)) {
    if (cluster.nowMs() >= untilMs) return false
    await cluster.sleep(pauseMs)
  }
  return true
}
