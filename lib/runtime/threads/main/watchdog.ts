// The watchdog detects threads that are stuck in one turn.
//
// A thread counts as hung if it has been busy with the same turn for `hungAfterMs`. This does not apply while a
// debugger is attached, or if the main thread's own timers are late, which means that the whole computer is slow.

import * as inspector from 'node:inspector'
import { busySlot, pauseSlot, turnCountSlot } from '../control-protocol.js'

interface WatchedThread {
  readonly name: string
  turns: number
  sinceMs: number
}

const lateMsMax = 500

export class Watchdog {
  readonly #watched = new Map<SharedArrayBuffer, WatchedThread>()
  readonly #timer: NodeJS.Timeout
  #lastMs = performance.now()

  constructor(hungAfterMs: number, onHung: (name: string) => void) {
    const periodMs = Math.max(20, Math.min(1000, hungAfterMs / 5))
    this.#timer = setInterval(() => {
      const nowMs = performance.now()
      const late = nowMs - this.#lastMs - periodMs > lateMsMax
      this.#lastMs = nowMs
      for (const [shared, watched] of this.#watched) {
        const control = new Int32Array(shared)
        const turns = control[turnCountSlot] as number
        const idle = Atomics.load(control, busySlot) === 0 || Atomics.load(control, pauseSlot) === 1
        if (late || idle || turns !== watched.turns || inspector.url() !== undefined) {
          watched.turns = turns
          watched.sinceMs = nowMs
        } else if (nowMs - watched.sinceMs > hungAfterMs) {
          watched.sinceMs = nowMs
          onHung(watched.name)
        }
      }
    }, periodMs)
    this.#timer.unref()
  }

  watch(name: string, control: SharedArrayBuffer): void {
    this.#watched.set(control, { name, turns: 0, sinceMs: performance.now() })
  }

  unwatch(control: SharedArrayBuffer): void {
    this.#watched.delete(control)
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}
