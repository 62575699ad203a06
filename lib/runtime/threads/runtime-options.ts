// The options for starting a runtime, including where to load its actors and ports from, and its limits.

import type { PortTable } from './services-for-io-actors.js'
import type { ActorCatalog } from './worker.js'

export interface HeapLimits {
  /** Covers heap and off-heap memory. A thread is terminated at 70% of this. */
  readonly budgetBytes: number
  /** The size limit of V8's young generation. */
  readonly youngBytes: number
}

export interface RuntimeOptions {
  /** The directory for journals and logs. Default: a temporary directory that is removed on stop. */
  readonly dataDir?: string
  readonly catalogUrl: string // The URL of a module that implements `ActorCatalog`.
  /** The entry module of an actor's worker thread. The default is a generic worker that loads the actor catalog. */
  readonly workerUrl?: string | ((actor: string) => string)
  readonly seed?: number
  readonly clusterMs?: number // The initial cluster time. The default is the current time.
  readonly scale?: number
  readonly heapBudgetBytes?: number // The memory budget of each thread.
  /** Overrides the heap limits of the thread that is started for this actor. */
  readonly heapLimitsOf?: (actor: string) => Partial<HeapLimits>
  readonly hungAfterMs?: number
  /** Whether threads record their events for the `trace` port. Default: false. */
  readonly isTraced?: boolean
  /** Whether the entries that actors record are kept. Default: false. */
  readonly keepsHistory?: boolean
}

/** The runtime has no built-in I/O ports. The code that starts it supplies them. */
export interface HostPorts {
  /** The ports of the main thread. A worker passes the same function to `runWorker`. */
  readonly portsOf: (catalog: ActorCatalog) => PortTable
  /** The size of `PortServices.portMemory`. */
  readonly memoryBytes: number
  /** The module that a worker runs unless `RuntimeOptions.workerUrl` names another. */
  readonly workerUrl: URL
}
