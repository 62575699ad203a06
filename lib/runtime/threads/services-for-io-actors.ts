// Defines the services that a thread offers to its real (not simulated) I/O ports, and how each kind of port is loaded.

import type { PortFactory } from '../actor/index.js'
import type { PauseChange } from './check-pause-exit-and-memory.js'
import type { ClusterClock } from './clocks/cluster-clock.js'
import type { Scheduler } from './clocks/host-timers.js'
import type { ThreadDirectory } from './control-protocol.js'
import type { Journal } from './disk/journal.js'
import type { NetworkFaults } from './links/network-faults.js'

export interface PortServices extends Pick<Scheduler, 'after'> {
  journal(owner: string): Journal
  readonly dataDir: string
  readonly faults: NetworkFaults
  /** Calls back whenever `faults` changes. Returns a function that unsubscribes. */
  onFaults(listener: () => void): () => void
  /**
   * Calls back just before the thread pauses, resumes or is killed, so that a port can do the same to its child
   * processes. The callback must finish synchronously and must not throw.
   */
  onPause(listener: (change: PauseChange) => void): () => void
  /** The latest value that a port of any thread has published under each name (`directory.publish`). */
  readonly published: ReadonlyMap<string, unknown>
  /** Memory that the ports of all threads share. The runtime neither reads nor writes it. */
  readonly portMemory: SharedArrayBuffer
  /** The memory of the cluster's history, if it keeps one. */
  readonly historyMemory?: SharedArrayBuffer | undefined
  /** Reads the time of the trace, if the program is traced. */
  readonly tracer?: { nowUs(): number } | undefined
  readonly clock: ClusterClock
  /** Returns the cluster time on the given machine's clock, which a fault may have skewed. */
  clusterMsOf(machine: string): number
  readonly directory: Pick<ThreadDirectory, 'publish' | 'recollect' | 'setChildPaused'>
  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void
}

export interface PortLoader<S = PortServices> {
  (): Promise<(services: S) => PortFactory>
  /** The port handles requests at once and gets no outside events, so its thread may busy-wait for messages. */
  readonly isImmediate?: true
}

/** The ports that are passed to a host, by kind. */
export type PortTable = Readonly<Record<string, PortLoader>>

export const immediatePort = (load: () => ReturnType<PortLoader>): PortLoader =>
  Object.assign(load, { isImmediate: true as const })
