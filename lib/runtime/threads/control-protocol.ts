// Defines the calls between the main thread and the threads that host actors. Only the main thread creates workers,
// knows which actor runs in which thread, and links threads to each other. It never relays envelopes.
//
// All calls are asynchronous. They go through comlink between a worker and the main thread, and are direct within the
// main thread.

import type {
  Activity,
  ActorFacts,
  ActorInspection,
  ActorMetrics,
  ActorScrape,
  ClockSettings,
  DispatcherCounters
} from '../actor/index.js'
import { stepStatusBytes } from './clocks/step-status.js'
import type { LinkSide } from './links/link.js'
import type { NetworkFaults } from './links/network-faults.js'
import type { TraceCursor, TraceUpdate } from './trace/archive.js'

/** The services that the main thread offers other threads. `atUs` is on the trace's clock. */
export interface ThreadDirectory {
  /** Sets up a link to the actor's thread and returns that thread, or null if the actor is not running. */
  route(from: number, address: string): Promise<number | null>
  /** Starts an actor in a thread. Rejects if it never started. A later exit is reported to its parent. */
  spawn(request: SpawnRequest): Promise<void>
  /** Reports that an actor started another one in the same thread. */
  started(thread: number, address: string, actor: string, parent: string, atUs: number): Promise<void>
  /** Reports that an actor's published facts changed. */
  shown(address: string, facts: ActorFacts, atUs: number): Promise<void>
  ended(thread: number, address: string, reason: string, atUs: number): Promise<void>
  /** Reports the location of an actor's journal, and the shared memory that says how much of it is synced. */
  journalOpened(address: string, directory: string, synced: SharedArrayBuffer): Promise<void>
  /** Delivers the last report of a thread that is about to pause, because it cannot respond until it resumes. */
  parking(thread: number, report: ThreadReport): Promise<void>
  /** Once the thread has exited, returns the reason and the actors that died with it. */
  epitaph(thread: number): Promise<ThreadExit>
  /** Passes the value to the I/O ports of all threads, including threads that start later. */
  publish(name: string, value: unknown): Promise<void>
  /** Pauses or resumes a child actor that has its own thread. The pause ends if the parent exits. */
  setChildPaused(address: string, isPaused: boolean): Promise<void>
  /** Returns the trace data that the caller has not read yet. Rejects if tracing is off. */
  recollect(progress: TraceCursor): Promise<TraceUpdate>
}

export interface ThreadExit {
  readonly reason: string
  readonly addresses: readonly string[]
}

export interface SpawnRequest {
  readonly address: string
  readonly actor: string // The actor's name in the actor catalog.
  readonly args: unknown
  readonly thread: string
  readonly parent: string
}

/** The operations that the main thread can call on a thread. */
export interface ThreadControl {
  /** Resolves after `init` has run, with the reason if the actor has already exited. Rejects if it never started. */
  start(request: SpawnRequest): Promise<string | undefined>
  link(peer: number, side: LinkSide): Promise<void>
  stop(address: string, reason: string): Promise<void>
  kill(address: string, reason: string): Promise<boolean>
  pause(address: string): Promise<boolean>
  resume(address: string): Promise<boolean>
  /** Reports that the child of a local actor died with a thread to which this one has no link. */
  down(address: string, reason: string): Promise<void>
  inspect(): Promise<ThreadReport>
  scrape(names: readonly string[]): Promise<ActorScrape[]>
  inspectActor(address: string, object?: string): Promise<ActorInspection | undefined>
  setFaults(faults: NetworkFaults): Promise<void>
  setClocks(clocks: ClockSettings): Promise<void>
  setPublished(name: string, value: unknown): Promise<void>
  /**
   * Parks the thread if its pause flag is set. A busy thread sees the flag by itself, but an idle one needs this call.
   */
  hold(): Promise<void>
  /** Resolves once everything that became due through a change of the cluster clock has run. */
  clockMoved(): Promise<void>
  /** Makes the thread fire its due timers. It is a one-way call. */
  wake(): Promise<void>
  activity(): Promise<Activity>
  /** Skips the skippable delays that would end within this time. */
  skipDelays(withinMs: number): Promise<void>
  /** Ends the waits before retries. */
  skipBackOffs(): Promise<void>
}

/** A number is `unknownCount` if the thread is paused or stuck, and its last report no longer holds. */
export interface ThreadReport {
  readonly actors: readonly ActorMetrics[]
  readonly counters: DispatcherCounters
  readonly heapUsedBytes: number
  readonly externalBytes: number
}

/**
 * The size of the control block, an array of 32-bit words that each thread shares with the main thread. The slot
 * constants below index it.
 */
export const controlBytes = 24 + stepStatusBytes
/** The main thread writes 1 here to pause the thread before its next turn, or 2 to make it exit. */
export const pauseSlot = 0
export const parkedSlot = 1 // This word is 1 while the thread is paused.
export const turnCountSlot = 2 // The number of turns started, modulo 2^32.
export const busySlot = 3 // This word is 1 while the thread is running a batch of turns.
export const exitReasonSlot = 4 // The reason why the thread exited, as an index into `threadExitReasons`.
export const stepStatusOffset = 24 // The remaining bytes hold the thread's `StepStatus`.

export const threadExitReasons = ['', 'empty', 'memory', 'killed'] as const
export type ThreadExitReason = Exclude<(typeof threadExitReasons)[number], ''>
