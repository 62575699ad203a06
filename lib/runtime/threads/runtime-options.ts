// RuntimeOptions: what a runtime is given at its start: where its actors and ports come from, and its limits.

import type { PortTable } from './port-services.js'
import type { Roster } from './worker.js'

export interface HeapLimits {
  /** Covers heap and off-heap memory. A thread is terminated at 70% of this. */
  readonly budgetBytes: number
  /** The most room for what is new: V8's young generation. */
  readonly youngBytes: number
}

export interface RuntimeOptions {
  /** Holds journals and logs. Undefined: a temporary directory, removed at the end. */
  readonly dataDir?: string
  readonly rosterUrl: string // That module is a `Roster`.
  /** What a worker thread runs that is started for that actor. Default: the host alone, which loads the roster. */
  readonly workerUrl?: string | ((actor: string) => string)
  readonly seed?: number
  readonly clusterMs?: number // Where cluster time starts; default: now.
  readonly scale?: number
  readonly heapBudgetBytes?: number // Per thread.
  /** What is otherwise for a thread that is started for that actor. */
  readonly heapLimitsOf?: (actor: string) => Partial<HeapLimits>
  readonly hungAfterMs?: number
  /** Whether its threads remember what happens in them, for the port `trace`. Default: false. */
  readonly isTraced?: boolean
}

/** The runtime knows no port: whoever starts it hands them over. */
export interface HostPorts {
  /** The ports of the main thread. A worker hands the same function to `runWorker`. */
  readonly portsOf: (roster: Roster) => PortTable
  /** The size of `PortServices.portMemory`. */
  readonly memoryBytes: number
  /** What a worker runs unless `RuntimeOptions.workerUrl` names another module. */
  readonly workerUrl: URL
}
