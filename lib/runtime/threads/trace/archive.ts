// Holds the trace data in the main thread. It keeps the trace memory of all running and recently exited threads, and a
// log of the state changes of actors, the network and the cluster clock.
//
// A new reader always receives the current state of each of these, however long ago it last changed. The clock has
// its own log, because an advance has thousands of steps, and a reader needs all of them to show the cluster's time.

import type { ActorFacts } from '../../actor/index.js'
import { type ActorRecord, type ClockRecord, type TraceRecord, thinClockRecords } from '../../trace/index.js'
import type { ClusterClock } from '../clocks/cluster-clock.js'
import type { NetworkFaults } from '../links/network-faults.js'
import { exitedWord, traceMemoryBytes } from './memory-layout.js'

// At least this many recent changes are kept in full. Older ones are compacted to the last state of each actor.
const statesMax = 4096
const exitedThreadsMax = 8

/** The settings that a thread needs for tracing. */
export interface TraceSetup {
  readonly memory: SharedArrayBuffer
  /** When the trace began, by the machine's monotonic clock. */
  readonly beganMs: number
}

/** How far a reader has got in the trace. */
export interface TraceCursor {
  readonly thread: number
  readonly state: number
  /** The time of the last clock record that the reader has. */
  readonly clockUs?: number | undefined
}

export interface TraceUpdate {
  /** The current time on the trace clock. */
  readonly nowUs: number
  /** The threads that have started since the previous read. */
  readonly threads: readonly TracedThread[]
  readonly states: readonly TraceRecord[]
  readonly progress: TraceCursor
}

export interface TracedThread {
  readonly ordinal: number // Threads that start later have higher ordinals.
  readonly name: string
  readonly memory: SharedArrayBuffer
}

export class TraceArchive {
  readonly nowUs: () => number
  readonly #threads = new Map<number, TracedThread>()
  readonly #exitedThreads: number[] = []
  readonly #actors = new Map<string, ActorRecord>() // The latest record of each actor that has not exited.
  /** The actors that are paused individually rather than through their thread. */
  readonly #pausedActors = new Set<string>()
  #states: TraceRecord[] = []
  #compactedCount = 0 // The number of records that were compacted out of `#states`.
  #compactedUs = 0 // The time of the latest of those.
  /** The last compacted record of each actor and of the network. */
  readonly #compactedStates = new Map<string, TraceRecord>()
  #clocks: ClockRecord[] = []

  constructor(nowUs: () => number) {
    this.nowUs = nowUs
  }

  /** The shared memory in which this thread records its events. */
  memoryFor(ordinal: number, name: string): SharedArrayBuffer {
    const memory = new SharedArrayBuffer(traceMemoryBytes)
    this.#threads.set(ordinal, { ordinal, name, memory })
    return memory
  }

  threadEnded(ordinal: number, reason: string, actors: Iterable<string>): void {
    this.endedNow(actors, reason)
    const thread = this.#threads.get(ordinal)
    if (thread === undefined) return
    Atomics.store(new Int32Array(thread.memory), exitedWord, 1)
    this.#exitedThreads.push(ordinal)
    if (this.#exitedThreads.length > exitedThreadsMax) this.#threads.delete(this.#exitedThreads.shift() as number)
  }

  started(thread: number, address: string, actor: string, atUs: number): void {
    const { name = '' } = this.#threads.get(thread) ?? {}
    this.#appendActor({ what: 'actor', atUs, address, actor, thread: name, state: 'running', reason: '', facts: {} })
  }

  shown(address: string, facts: ActorFacts, atUs: number): void {
    this.#updateActor(address, atUs, { facts })
  }

  ended(address: string, reason: string, atUs: number): void {
    this.#updateActor(address, atUs, { state: 'down', reason })
    this.#actors.delete(address)
    this.#pausedActors.delete(address)
  }

  endedNow(actors: Iterable<string>, reason: string): void {
    for (const address of actors) this.ended(address, reason, this.nowUs())
  }

  /** Records that the matching dead actors will not restart. This reason replaces the reason for their death. */
  retired(matches: (address: string) => boolean, reason: string): void {
    const last = new Map<string, ActorRecord>()
    for (const record of [...this.#compactedStates.values(), ...this.#states])
      if (record.what === 'actor' && matches(record.address)) last.set(record.address, record)
    for (const record of last.values())
      if (record.state === 'down' && record.reason !== reason) this.#append({ ...record, atUs: this.nowUs(), reason })
  }

  actorPaused(address: string, isPaused: boolean): void {
    if (isPaused) this.#pausedActors.add(address)
    else this.#pausedActors.delete(address)
    this.#updateActor(address, this.nowUs(), { state: isPaused ? 'paused' : 'running' })
  }

  threadPaused(actors: Iterable<string>, isPaused: boolean): void {
    const atUs = this.nowUs()
    for (const address of actors)
      this.#updateActor(address, atUs, { state: isPaused || this.#pausedActors.has(address) ? 'paused' : 'running' })
  }

  network({ cut: cuts, slowMs }: NetworkFaults): void {
    this.#append({ what: 'network', atUs: this.nowUs(), cuts, slowMs })
  }

  clock(clock: ClusterClock, isAdvancing = false): void {
    // A cursor names a record by its time, so no two records may share one.
    const atUs = Math.max(this.nowUs(), (this.#clocks.at(-1)?.atUs ?? -1) + 1)
    const record = { what: 'clock', atUs, clusterMs: clock.nowMs(), scale: clock.scale } as const
    this.#clocks.push(isAdvancing ? { ...record, isAdvancing } : record)
    this.#clocks = thinClockRecords(this.#clocks)
  }

  /** Returns the trace data after a cursor. A cursor of all zeros returns everything. */
  since({ thread, state, clockUs = -1 }: TraceCursor): TraceUpdate {
    const threads = [...this.#threads.values()].filter(({ ordinal }) => ordinal > thread)
    const snapshot = { what: 'snapshot', atUs: this.#compactedUs } as const
    const old = state < this.#compactedCount ? [...this.#compactedStates.values(), snapshot] : []
    const clocks = this.#clocks.slice(this.#clocks.findLastIndex(({ atUs }) => atUs <= clockUs) + 1)
    return {
      nowUs: this.nowUs(),
      threads,
      states: [...clocks, ...old, ...this.#states.slice(Math.max(0, state - this.#compactedCount))],
      progress: {
        thread: Math.max(thread, ...threads.map(({ ordinal }) => ordinal)),
        state: this.#compactedCount + this.#states.length,
        clockUs: this.#clocks.at(-1)?.atUs
      }
    }
  }

  #updateActor(address: string, atUs: number, change: Partial<ActorRecord>): void {
    const before = this.#actors.get(address)
    if (before !== undefined) this.#appendActor({ ...before, ...change, atUs: Math.max(atUs, before.atUs) })
  }

  #appendActor(record: ActorRecord): void {
    this.#actors.set(record.address, record)
    this.#append(record)
  }

  #append(record: TraceRecord): void {
    this.#states.push(record)
    if (this.#states.length <= 2 * statesMax) return
    for (const old of this.#states.splice(0, statesMax)) this.#compact(old)
    this.#compactedCount += statesMax
  }

  #compact(old: TraceRecord): void {
    this.#compactedUs = Math.max(this.#compactedUs, old.atUs)
    const key = old.what === 'actor' ? old.address : old.what
    // Keep the record of a dead actor only if it had its own thread, so that it is still shown as down. The records of
    // other dead actors would pile up without limit.
    if (old.what === 'actor' && old.state === 'down' && old.thread !== old.address) this.#compactedStates.delete(key)
    else this.#compactedStates.set(key, old)
  }
}
