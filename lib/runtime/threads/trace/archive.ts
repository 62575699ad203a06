// Archive: what the main thread keeps for those who want to know what happened: the memory of every thread, also of the last that died, and
// whatever has a state: actors, the network, the cluster's clock.
//
// Guarantee: who asks for the first time is told every state that still is, however long ago it began.

import type { Facts } from '../../actor/index.js'
import type { ActorRecord, TraceRecord } from '../../trace/index.js'
import type { ClusterClock } from '../clocks/clock.js'
import type { NetworkFaults } from '../links/network-faults.js'
import { memoryBytes, overAt } from './memory.js'

const statesMax = 4096 // Each change; of older ones the last state of each actor.
const deadMax = 8

/** What a thread needs to know to be traced. */
export interface TraceSetup {
  readonly memory: SharedArrayBuffer
  /** When the trace began, by the machine's monotonic clock. */
  readonly beganMs: number
}

/** How far a reader has got in the trace. */
export interface Progress {
  readonly thread: number
  readonly state: number
}

export interface Recollection {
  /** On the trace's clock. */
  readonly nowUs: number
  /** The threads that have started since the reader's progress. */
  readonly threads: readonly Remembered[]
  readonly states: readonly TraceRecord[]
  readonly progress: Progress
}

export interface Remembered {
  readonly ordinal: number // They ascend.
  readonly name: string
  readonly memory: SharedArrayBuffer
}

export class Archive {
  readonly nowUs: () => number
  readonly #threads = new Map<number, Remembered>()
  readonly #dead: number[] = []
  readonly #actors = new Map<string, ActorRecord>() // Those that live.
  readonly #held = new Set<string>() // Who is paused alone, not with its thread.
  #states: TraceRecord[] = []
  #forgotten = 0 // How many there were before these.
  readonly #old = new Map<string, TraceRecord>() // How everything was by then.

  constructor(nowUs: () => number) {
    this.nowUs = nowUs
  }

  /** The shared memory in which this thread records its events. */
  memoryFor(ordinal: number, name: string): SharedArrayBuffer {
    const memory = new SharedArrayBuffer(memoryBytes)
    this.#threads.set(ordinal, { ordinal, name, memory })
    return memory
  }

  threadEnded(ordinal: number, reason: string, actors: Iterable<string>): void {
    this.endedNow(actors, reason)
    const thread = this.#threads.get(ordinal)
    if (thread === undefined) return
    Atomics.store(new Int32Array(thread.memory), overAt, 1)
    this.#dead.push(ordinal)
    if (this.#dead.length > deadMax) this.#threads.delete(this.#dead.shift() as number)
  }

  started(thread: number, address: string, actor: string, atUs: number): void {
    const { name = '' } = this.#threads.get(thread) ?? {}
    this.#tellActor({ what: 'actor', atUs, address, actor, thread: name, state: 'running', reason: '', facts: {} })
  }

  shown(address: string, facts: Facts, atUs: number): void {
    this.#change(address, atUs, { facts })
  }

  ended(address: string, reason: string, atUs: number): void {
    this.#change(address, atUs, { state: 'down', reason })
    this.#actors.delete(address)
    this.#held.delete(address)
  }

  endedNow(actors: Iterable<string>, reason: string): void {
    for (const address of actors) this.ended(address, reason, this.nowUs())
  }

  /** Records that the matching dead actors will not restart. This reason replaces the reason for their death. */
  retired(isMeant: (address: string) => boolean, reason: string): void {
    const last = new Map<string, ActorRecord>()
    for (const record of [...this.#old.values(), ...this.#states])
      if (record.what === 'actor' && isMeant(record.address)) last.set(record.address, record)
    for (const record of last.values())
      if (record.state === 'down' && record.reason !== reason) this.#tell({ ...record, atUs: this.nowUs(), reason })
  }

  actorPaused(address: string, isPaused: boolean): void {
    if (isPaused) this.#held.add(address)
    else this.#held.delete(address)
    this.#change(address, this.nowUs(), { state: isPaused ? 'paused' : 'running' })
  }

  threadPaused(actors: Iterable<string>, isPaused: boolean): void {
    const atUs = this.nowUs()
    for (const address of actors) this.#change(address, atUs, { state: isPaused || this.#held.has(address) ? 'paused' : 'running' })
  }

  network({ cut: cuts, slowMs }: NetworkFaults): void {
    this.#tell({ what: 'network', atUs: this.nowUs(), cuts, slowMs })
  }

  clock(clock: ClusterClock): void {
    this.#tell({ what: 'clock', atUs: this.nowUs(), clusterMs: clock.nowMs(), scale: clock.scale })
  }

  /** Returns everything if the progress is all zeros. */
  since({ thread, state }: Progress): Recollection {
    const threads = [...this.#threads.values()].filter(({ ordinal }) => ordinal > thread)
    const old = state < this.#forgotten ? [...this.#old.values()] : []
    return {
      nowUs: this.nowUs(),
      threads,
      states: [...old, ...this.#states.slice(Math.max(0, state - this.#forgotten))],
      progress: { thread: Math.max(thread, ...threads.map(({ ordinal }) => ordinal)), state: this.#forgotten + this.#states.length }
    }
  }

  #change(address: string, atUs: number, change: Partial<ActorRecord>): void {
    const before = this.#actors.get(address)
    if (before !== undefined) this.#tellActor({ ...before, ...change, atUs: Math.max(atUs, before.atUs) })
  }

  #tellActor(record: ActorRecord): void {
    this.#actors.set(record.address, record)
    this.#tell(record)
  }

  #tell(record: TraceRecord): void {
    this.#states.push(record)
    if (this.#states.length <= 2 * statesMax) return
    for (const old of this.#states.splice(0, statesMax)) this.#forget(old)
    this.#forgotten += statesMax
  }

  #forget(old: TraceRecord): void {
    const of = old.what === 'actor' ? old.address : old.what
    // An actor with a thread of its own is missed for as long as it is down. Others come and go without a limit.
    if (old.what === 'actor' && old.state === 'down' && old.thread !== old.address) this.#old.delete(of)
    else this.#old.set(of, old)
  }
}
