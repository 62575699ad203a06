// Sets up a worker thread as a `Thread` that the main thread controls.

import { writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import type { AnyActor } from '../actor/index.js'
import { hasLinuxKernel } from '../platform/index.js'
import { type ThreadListener, ThreadWithListener } from './actor-event-listener.js'
import { ClusterClock } from './clocks/cluster-clock.js'
import { exitReasonSlot, type ThreadDirectory, type ThreadExitReason, threadExitReasons } from './control-protocol.js'
import { LogFile } from './log-file.js'
import { createRemoteProxy, expose } from './remote-calls.js'
import type { PortTable } from './services-for-io-actors.js'
import { Thread } from './thread.js'
import type { ThreadOptions } from './thread-options.js'
import type { TraceSetup } from './trace/archive.js'

export interface WorkerSetup {
  readonly ordinal: number
  readonly name: string
  readonly directory: MessagePort
  readonly clock: SharedArrayBuffer
  readonly portMemory: SharedArrayBuffer
  readonly control: SharedArrayBuffer
  readonly catalogUrl: string
  readonly journalRoot: string
  readonly logFile: string | undefined
  readonly seed: number // Seeds the random numbers of the thread's actors.
  readonly heapBudgetBytes: number
  readonly trace: TraceSetup | undefined
  readonly history: SharedArrayBuffer | undefined
}

/** Loads actor definitions by name. The module at `catalogUrl` must export this interface. */
export interface ActorCatalog {
  load(actor: string): Promise<AnyActor>
}

/** Call this once from the worker's entry module. `catalog` loads the actors, and `portsOf` provides their ports. */
export function runWorker<R extends ActorCatalog>(
  catalog: R | Promise<R>,
  portsOf: (catalog: R) => PortTable,
  listener?: ThreadListener
): void {
  const { directory, clock, logFile, ...setup } = workerData as WorkerSetup
  const log = new LogFile(logFile)
  nameThread(setup.name)

  // Exit immediately, so that no further turn runs. The main thread reads the reason from shared memory when it sees
  // the exit.
  const exit = (reason: ThreadExitReason): void => {
    Atomics.store(new Int32Array(setup.control), exitReasonSlot, threadExitReasons.indexOf(reason))
    log.flush()
    process.exit(0)
  }
  const options: ThreadOptions = {
    ...setup,
    directory: createRemoteProxy<ThreadDirectory>(directory, ['started', 'shown', 'ended', 'journalOpened', 'parking']),
    clock: new ClusterClock(clock),
    load: async actor => (await catalog).load(actor),
    ports: async () => portsOf(await catalog),
    log,
    maySpin: availableParallelism() > 1,
    exit
  }
  expose(
    listener === undefined ? new Thread(options) : new ThreadWithListener(options, listener),
    parentPort as MessagePort
  )
}

/**
 * Sets the thread's name on Linux, for `top -H` and benchmarks. Linux keeps only 15 characters, so the machine name is
 * omitted.
 */
function nameThread(name: string): void {
  try {
    if (hasLinuxKernel) writeFileSync('/proc/thread-self/comm', name.slice(name.indexOf('/') + 1))
  } catch {} // If /proc is not writable, the thread keeps the name of its process.
}
