// A process that follows the cluster's clock. lib/testing/clock has the other end, for Go and for Node.
//
// A command is four big-endian 64-bit integers, and gets one line in response. All times are milliseconds.
//
//   0 0 0 0               Are you idle? `busy`, or `idle TRANSFERS NOW DUE...`: a count that changes with each use of the network, the
//                         monotonic clock, and when each timer is due on that clock.
//   1 AHEAD BY TRANSFERS  Set your wall clock AHEAD of the machine's, and move your monotonic clock BY. `moved`, or `busy` if you are at
//                         work or the count has changed. The count -1 forces the move. This is the first command.
//
// A Go test also sends `sleep UNTIL`, to ask that idle time be skipped until then.

import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { lastingTimers, type TimerSight } from './pace.js'

/** One program, whose processes connect to the same socket. */
export interface FollowingProgram {
  readonly user: string
  /** Replicas have the same group. */
  readonly group: string
  /** The processes that relay its requests. */
  readonly relays: readonly number[]
  isPaused: boolean
}

/** A process that has not responded for this long counts as busy. Its response is awaited again at the next look. */
const responseMs = 250

export class Follower {
  readonly program: FollowingProgram
  /** How far the cluster has moved without it. */
  behindMs = 0
  /** The monotonic time until which a test sleeps. */
  sleepsUntilMs = 0
  /** What it reported when it was last idle. */
  sight: TimerSight = { nowMs: 0, dues: [], lasting: [] }
  #transfers = 0
  #duesAtMove: readonly number[] = []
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

  /** Resolves to `idle` only if it was idle at the previous look too, and has not used the network since. */
  async look(): Promise<'idle' | 'changed' | 'busy'> {
    const line = this.#waiting.length > 0 ? '' : await inTime(this.#ask(0, 0, 0, 0))
    if (!line.startsWith('idle ')) return 'busy'
    const [transfers = 0, nowMs = 0, ...dues] = line.split(' ').slice(1).map(Number)
    const isSame = transfers === this.#transfers
    this.#transfers = transfers
    this.sight = { nowMs, dues, lasting: lastingTimers(this.#duesAtMove, dues) }
    return isSame ? 'idle' : 'changed'
  }

  /** Unless it is forced, the process refuses if it has done anything since the last look, because a request may be in flight. */
  async catchUp(aheadMs: number, isForced: boolean): Promise<void> {
    const byMs = this.behindMs
    this.behindMs = 0
    this.#duesAtMove = this.sight.dues
    const moving = this.#ask(1, aheadMs, byMs, isForced ? -1 : this.#transfers).then(line => {
      if (line === 'busy') this.behindMs += byMs
      return line
    })
    if (!this.program.isPaused) await inTime(moving)
  }

  close(): void {
    this.#socket.destroy()
  }

  #ask(...words: readonly number[]): Promise<string> {
    if (!this.#socket.writable) return Promise.resolve('')
    const bytes = Buffer.alloc(8 * words.length)
    for (const [at, word] of words.entries()) bytes.writeBigInt64BE(BigInt(Math.round(word)), 8 * at)
    this.#socket.write(bytes)
    return new Promise(resolve => this.#waiting.push(resolve))
  }
}

function inTime(response: Promise<string>): Promise<string> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, responseMs, '')
    void response.then(resolve).finally(() => clearTimeout(timer))
  })
}
