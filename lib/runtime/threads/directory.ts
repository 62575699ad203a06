// Directory: what threads and the main thread ask of each other. The main thread alone creates workers, knows
// which actor runs in which thread, and introduces threads to each other; envelopes never pass through it.
//
// Both sides are plain asynchronous calls: by comlink between a worker and the main thread, directly within it.

import type { Activity, ActorMetrics, ClockSettings, Counters, Facts } from '../actor/index.js'
import type { LinkSide } from './links/link.js'
import type { NetworkFaults } from './links/network-faults.js'
import type { Progress, Recollection } from './trace/archive.js'

/** The services that the main thread offers other threads. `atUs` is on the trace's clock. */
export interface Directory {
  /** Sets up a link to the actor's thread and returns that thread, or null if the actor is not running. */
  route(from: number, address: string): Promise<number | null>
  /** Starts an actor in a thread. Rejects if it never started. A later exit is reported to its parent. */
  spawn(request: SpawnRequest): Promise<void>
  /** Reports that an actor started another one in the same thread. */
  started(thread: number, address: string, actor: string, parent: string, atUs: number): Promise<void>
  /** Reports that an actor's published facts changed. */
  shown(address: string, facts: Facts, atUs: number): Promise<void>
  ended(thread: number, address: string, reason: string, atUs: number): Promise<void>
  /** Reports the location of an actor's journal, and the shared memory that says how much of it is synced. */
  journalOpened(address: string, directory: string, synced: SharedArrayBuffer): Promise<void>
  /** Once the thread has exited, returns the reason and the actors that died with it. */
  epitaph(thread: number): Promise<Epitaph>
  /** Passes the value to the ports of all threads, including threads that start later. */
  publish(name: string, value: unknown): Promise<void>
  /** Pauses or resumes the thread of a child that has one to itself. The pause ends if its parent does. */
  setChildPaused(address: string, isPaused: boolean): Promise<void>
  /** Returns the trace data that the caller has not read yet. Rejects if tracing is off. */
  recollect(progress: Progress): Promise<Recollection>
}

export interface Epitaph {
  readonly reason: string
  readonly addresses: readonly string[]
}

export interface SpawnRequest {
  readonly address: string
  readonly actor: string // Its name in the roster.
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
  setFaults(faults: NetworkFaults): Promise<void>
  setClocks(clocks: ClockSettings): Promise<void>
  setPublished(name: string, value: unknown): Promise<void>
  /** Parks the thread if its pause flag is set. A busy thread sees the flag by itself, but an idle one needs this call. */
  hold(): Promise<void>
  /** Resolves once everything that became due through a change of the cluster clock has run. */
  clockMoved(): Promise<void>
  activity(): Promise<Activity>
  /** Skips the skippable delays that would end within this time. */
  skipDelays(withinMs: number): Promise<void>
}

export interface ThreadReport {
  readonly actors: readonly ActorMetrics[]
  readonly counters: Counters
  readonly heapUsedBytes: number
  readonly externalBytes: number
}

/** Shared with the main thread: 32-bit words. */
export const controlBytes = 32
export const pauseAt = 0 // 1: hold still before the next turn. 2: end before it.
export const parkedAt = 1 // 1: it does.
export const turnsAt = 2 // Turns begun, modulo 2^32.
export const busyAt = 3 // 1: between the start of a batch of turns and its end.
export const endingAt = 4 // Why the thread ended itself: a place in `endings`.

export const endings = ['', 'empty', 'memory', 'killed'] as const
export type Ending = Exclude<(typeof endings)[number], ''>
