// The options for creating a `Thread`, in the main thread or in a worker.

import type { AnyActor } from '../actor/index.js'
import type { ClusterClock } from './clocks/cluster-clock.js'
import type { ThreadDirectory, ThreadExitReason } from './control-protocol.js'
import type { PortTable } from './services-for-io-actors.js'
import type { TraceSetup } from './trace/archive.js'

export interface ThreadOptions {
  readonly ordinal: number // A number that identifies the thread and is never reused in this process.
  readonly name: string
  readonly directory: ThreadDirectory
  readonly clock: ClusterClock
  readonly portMemory: SharedArrayBuffer
  readonly control: SharedArrayBuffer
  readonly load: (actor: string) => Promise<AnyActor>
  readonly ports: () => Promise<PortTable>
  /** The directory that holds the actors' journals, each in a subdirectory `machine/actor`. */
  readonly journalRoot: string
  readonly seed: number
  readonly log: { write(line: string): void; flush(): void }
  readonly heapBudgetBytes: number
  /**
   * Whether the thread may busy-wait for messages. That requires more than one processor, and a thread that runs only
   * actors.
   */
  readonly maySpin: boolean
  /** This is undefined if tracing is off. */
  readonly trace: TraceSetup | undefined
  /** The memory of the cluster's history, if it keeps one. */
  readonly history: SharedArrayBuffer | undefined
  /** Ends the thread at once. */
  readonly exit: (reason: ThreadExitReason) => void
}
