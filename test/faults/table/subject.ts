// The interface to the cluster under test, which is the same on threads and in the simulator.

import type { Injected } from '../../../lib/faults/index.js'
import type { SimulatedCluster } from '../../../lib/faults/sim/index.js'
import type { RunningCluster } from '../../../lib/testing/index.js'

/** `worker-1` and `worker-3` are in zone a. A node that is silent for 4 s is not ready, and renews its Lease every second. */
export const shape = { nodes: 3, stores: 3, zones: ['a', 'b'], nodeGraceMs: 4_000 } as const

export interface Reply {
  /** 0: no answer came within `patienceMs`. */
  readonly code: number
  readonly body: any
}

export interface Subject {
  /** Rejects if the fault is refused. */
  inject(fault: object): Promise<Injected>
  /** One attempt, as the administrator. The body of a PATCH is a merge patch. */
  request(method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<Reply>
  sleep(ms: number): Promise<void>
  /** Moves the cluster's clock on. */
  advance(ms: number): Promise<void>
  /** The time of day by a clock that no fault touches. */
  nowMs(): number
  /** Who leads the store, by the members' own word. */
  storeLeader(): Promise<string | undefined>
  /** By the address of each actor that runs, a number that is another in its next life. */
  lives(): Promise<ReadonlyMap<string, number>>
  /** What is not struck does its work within this time. */
  readonly patienceMs: number
  /** One of these two is there, for a row that has to look at what the API does not show. */
  readonly threads?: RunningCluster
  readonly simulated?: SimulatedCluster
}

const lookMs = 50

/** Whether it is so within that time. */
export async function becomes(cluster: Subject, isSo: () => Promise<unknown>, withinMs = cluster.patienceMs): Promise<boolean> {
  const untilMs = cluster.nowMs() + withinMs
  for (let pauseMs = lookMs; !(await isSo()); pauseMs = Math.min(2 * pauseMs, 20 * lookMs)) {
    if (cluster.nowMs() >= untilMs) return false
    await cluster.sleep(pauseMs)
  }
  return true
}
