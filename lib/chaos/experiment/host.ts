// The interface that an experiment needs from a cluster, on threads (lib/chaos/runner) or in the simulator (lib/simulation/node). The
// runner is a generator that the host resumes on every tick, so it needs no promises or clock, and is deterministic in virtual time.

import type { Fault, FaultList, Injected, Topology, Wanted } from '../../faults/index.js'
import type { Result, WatchEvent } from '../../kubernetes/client/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import type { Probe, ProbeAnswer } from '../probe/index.js'

export interface ExperimentHost {
  readonly name: 'threads' | 'simulator'
  /** Time that passes evenly, whatever is done to the cluster's clock. */
  nowMs(): number
  /** Asks as the administrator. */
  request(call: ApiCall, timeoutMs: number): Later<Result<unknown>>
  /** Tells of each event until the watch ends or the time is up. */
  watch(path: string, timeoutMs: number, told: (event: WatchEvent<ApiObject>) => void): Later<Result<unknown>>
  topology(wanted: Wanted): Later<Topology>
  inject(fault: Fault): Later<Injected>
  faults(): Later<FaultList>
  advanceClock(byMs: number): Later<unknown>
  /** Calls a Service once, from inside the cluster. */
  probe(probe: Probe): Later<ProbeAnswer>
  /** Absent: no outside program can reach this cluster. */
  run?(command: string): Command
}

export interface ApiCall {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly contentType?: string
}

/** An answer that is there once it is `done`. With an `error` there is none. */
export interface Later<V> {
  readonly done: boolean
  readonly value: V | undefined
  readonly error?: string | undefined
}

export interface Command {
  readonly exitCode: Later<number>
  /** The end of what it has printed. */
  output(): string
  /** Ends it with all that it started. */
  stop(): void
}

/** Work that spans ticks: each `yield` waits for the next one. */
export type Task<R> = Generator<void, R, void>

/** The host refused or could not answer, or the experiment names what the cluster lacks. There is no verdict then. */
export class Obstacle extends Error {
  readonly path: string | undefined

  constructor(message: string, path?: string) {
    super(message)
    this.path = path
  }
}

export function* answerOf<V>(later: Later<V>, path?: string): Task<V> {
  while (!later.done) yield
  if (later.error !== undefined) throw new Obstacle(later.error, path)
  return later.value as V
}

export function* sleep(host: ExperimentHost, forMs: number): Task<void> {
  for (const untilMs = host.nowMs() + forMs; host.nowMs() < untilMs; ) yield
}

/** Runs tasks side by side. If one answers false or throws, the others are ended through their `finally` blocks. */
export function* together(tasks: readonly Task<boolean>[]): Task<boolean> {
  const running = new Set(tasks)
  try {
    for (;;) {
      for (const task of running) {
        const { done, value } = task.next()
        if (done === true && !value) return false
        if (done === true) running.delete(task)
      }
      if (running.size === 0) return true
      yield
    }
  } finally {
    for (const task of running) task.return(false)
  }
}
