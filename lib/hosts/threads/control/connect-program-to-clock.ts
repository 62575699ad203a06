// The cluster's connection to one process that follows its clock. The other end, for Go and for Node, is in
// lib/testing/clock.
//
// A command is four big-endian 64-bit integers, and the response is one line. All times are in milliseconds.
// - `0 0 0 0` asks whether the process is idle. The response is `busy`, or `idle TRANSFERS NOW DUE...`. TRANSFERS is a
//   counter that changes with each use of the network, NOW is the monotonic clock, and each DUE is a timer's due time
//   on that clock.
// - `1 AHEAD BY TRANSFERS` sets the wall clock AHEAD of the machine's, and advances the monotonic clock by BY. The
//   response is `moved`, or `busy` if the process is working or its counter has changed. A counter of -1 forces the
//   move. This is always the first command.
//
// A Go test can also send `sleep UNTIL`, to ask the cluster to skip idle time until then.

import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { TimerHistory } from './clock-step-size.js'

/** One program, whose processes connect to the same socket. */
export interface FollowingProgram {
  readonly user: string
  /** Replicas have the same group. */
  readonly group: string
  /** The pids of the processes that relay the program's requests. */
  readonly relays: readonly number[]
  isPaused: boolean
}

/**
 * A process that does not respond within this time counts as busy. Later polls also report `busy` until the response
 * arrives.
 */
const responseTimeoutMs = 250

export class ClockFollower {
  readonly program: FollowingProgram
  /** How far this process's clock lags behind the cluster's. */
  behindMs = 0
  /** The monotonic time until which a test sleeps. */
  sleepsUntilMs = 0
  readonly timers = new TimerHistory()
  #transfers = 0
  readonly #socket: Socket
  readonly #waiting: ((line: string) => void)[] = []

  constructor(socket: Socket, program: FollowingProgram, onSleep: () => void) {
    this.#socket = socket
    this.program = program
    socket.on('close', () => {
      for (const resolve of this.#waiting.splice(0)) resolve('')
    })
    createInterface({ input: socket })
      .on('error', () => socket.destroy())
      .on('line', line => {
        if (!line.startsWith('sleep ')) return this.#waiting.shift()?.(line)
        this.sleepsUntilMs = Math.max(this.sleepsUntilMs, Number(line.slice('sleep '.length)))
        onSleep()
      })
  }

  /** Resolves to `idle` only if the process was also idle at the previous poll, and has not used the network since. */
  async poll(): Promise<'idle' | 'changed' | 'busy'> {
    const line = this.#waiting.length > 0 ? '' : await withTimeout(this.#send(0, 0, 0, 0))
    if (!line.startsWith('idle ')) return 'busy'
    const [transfers = 0, nowMs = 0, ...dueTimes] = line.split(' ').slice(1).map(Number)
    const isSame = transfers === this.#transfers
    this.#transfers = transfers
    this.timers.observe(nowMs, dueTimes)
    return isSame ? 'idle' : 'changed'
  }

  /**
   * Moves the process's clock to the cluster's time. Unless forced, the process rejects the move if it has been active
   * since the last poll, because a request may be in flight.
   */
  async catchUp(aheadMs: number, isForced: boolean): Promise<void> {
    const byMs = this.behindMs
    this.behindMs = 0
    if (byMs > 0) this.timers.recordStep()
    const moving = this.#send(1, aheadMs, byMs, isForced ? -1 : this.#transfers).then(line => {
      if (line === 'busy') this.behindMs += byMs
      return line
    })
    if (!this.program.isPaused) await withTimeout(moving)
  }

  close(): void {
    this.#socket.destroy()
  }

  #send(...values: readonly number[]): Promise<string> {
    if (!this.#socket.writable) return Promise.resolve('')
    const bytes = Buffer.alloc(8 * values.length)
    for (const [at, value] of values.entries()) bytes.writeBigInt64BE(BigInt(Math.round(value)), 8 * at)
    this.#socket.write(bytes)
    return new Promise(resolve => this.#waiting.push(resolve))
  }
}

function withTimeout(response: Promise<string>): Promise<string> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, responseTimeoutMs, '')
    void response.then(resolve).finally(() => clearTimeout(timer))
  })
}
