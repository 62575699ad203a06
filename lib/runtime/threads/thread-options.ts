// ThreadOptions: what a thread is given at its start, by the main thread or by its worker.

import type { AnyActor } from '../actor/index.js'
import type { ClusterClock } from './clocks/clock.js'
import type { Directory, Ending } from './directory.js'
import type { PortTable } from './port-services.js'
import type { TraceSetup } from './trace/archive.js'

export interface ThreadOptions {
  readonly ordinal: number // No other thread of this process ever has it.
  readonly name: string
  readonly directory: Directory
  readonly clock: ClusterClock
  readonly portMemory: SharedArrayBuffer
  readonly control: SharedArrayBuffer
  readonly load: (actor: string) => Promise<AnyActor>
  readonly ports: () => Promise<PortTable>
  /** Where the journals of actors are kept, each in `machine/actor`. */
  readonly journalRoot: string
  readonly seed: number
  readonly log: { write(line: string): void; flush(): void }
  readonly heapBudgetBytes: number
  /** Whether it may wait for messages awake: there are other processors, and nothing but actors runs here. */
  readonly maySpin: boolean
  /** Undefined: nothing of it is traced. */
  readonly trace: TraceSetup | undefined
  /** Ends the thread at once. */
  readonly exit: (ending: Ending) => void
}
