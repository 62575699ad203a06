// The cluster's wall clock, which all threads read from shared memory. It can be scaled and advanced.
//
// It uses a seqlock with one writer (the main thread) and any number of readers. A read takes about 50 ns. Cluster time
// goes backwards only through `setBack`. A thread sees that change when it calls `catchUp`, and shifts its timers at
// the same moment.
//
// A thread's monotonic clock is its own `performance.now()` plus the time that advances have skipped, so only durations
// can be passed between threads.

import { setImmediate as nextIteration } from 'node:timers/promises'

const sequenceSlot = 0
const heldSlot = 1 // Like the sequence, this is a 32-bit word. The other slots hold 64-bit numbers.
const realBaseSlot = 1
const clusterBaseSlot = 2
const scaleSlot = 3
const setBackSlot = 4 // The total amount by which the clock has been set back. The other slots do not include it.
const skippedSlot = 5
const idleCountSlot = 12 // This is a 32-bit word too.
export const clockBytes = 56
export const scaleMax = 60

/** Milliseconds of the machine's monotonic clock, the same in every thread. */
export function machineMs(): number {
  const [seconds, nanos] = process.hrtime()
  return seconds * 1e3 + nanos / 1e6
}

/** Returns the offset to add to this thread's `performance.now()` to get the machine's monotonic time. */
function calibrate(): number {
  let best = Number.POSITIVE_INFINITY
  let offsetMs = 0
  for (let i = 0; i < 50; i++) {
    const before = machineMs()
    const threadMs = performance.now()
    const after = machineMs()
    if (after - before >= best) continue
    best = after - before
    offsetMs = (before + after) / 2 - threadMs
  }
  return offsetMs
}

export class ClusterClock {
  readonly #ints: Int32Array
  readonly #floats: Float64Array
  readonly #offsetMs = calibrate()
  #sequence = -1
  #originMs = 0 // Cluster time at this thread's performance.now() = 0.
  #scale = 1
  #lastMs = 0
  #backMs: number

  constructor(shared: SharedArrayBuffer) {
    this.#ints = new Int32Array(shared)
    this.#floats = new Float64Array(shared)
    this.#backMs = this.#floats[setBackSlot] as number
  }

  nowMs(): number {
    const sequence = Atomics.load(this.#ints, sequenceSlot)
    if (sequence !== this.#sequence) this.#read()
    const nowMs = this.#originMs + performance.now() * this.#scale
    // Calibration differs by a few microseconds between threads, so make sure that a clock change never appears as a
    // step backwards.
    if (nowMs > this.#lastMs) this.#lastMs = nowMs
    return this.#lastMs - this.#backMs
  }

  /** How long, in real milliseconds, until cluster time reaches `atMs`. */
  realDelayMs(atMs: number): number {
    const now = this.nowMs()
    return Math.max(0, (atMs - now) / this.#scale)
  }

  /** Converts a time on the machine's monotonic clock to this thread's `performance.now()`. */
  hereMs(machineMs: number): number {
    return machineMs - this.#offsetMs
  }

  /** Converts a time on this thread's `performance.now()` to the machine's monotonic clock. */
  toMachineMs(hereMs: number): number {
    return hereMs + this.#offsetMs
  }

  /** The total time that the monotonic clocks have skipped. */
  get skippedMs(): number {
    return this.#floats[skippedSlot] as number
  }

  /** Makes the monotonic clocks skip ahead. Only the main thread may call this, inside `whileHeld`. */
  skip(byMs: number): void {
    this.#floats[skippedSlot] = this.skippedMs + byMs
  }

  /** Keeps the other threads from beginning a batch of turns during `change`. Only the main thread may call this. */
  whileHeld<V>(change: () => V): V {
    Atomics.store(this.#ints, heldSlot, 1)
    try {
      return change()
    } finally {
      Atomics.store(this.#ints, heldSlot, 0)
      Atomics.notify(this.#ints, heldSlot)
    }
  }

  /** Blocks the thread until `whileHeld` has returned, which takes microseconds. */
  waitWhileHeld(): void {
    while (Atomics.load(this.#ints, heldSlot) === 1) Atomics.wait(this.#ints, heldSlot, 1)
  }

  /** This number changes whenever a thread becomes idle during an advance. */
  get idleCount(): number {
    return Atomics.load(this.#ints, idleCountSlot)
  }

  reportIdle(): void {
    Atomics.add(this.#ints, idleCountSlot, 1)
    Atomics.notify(this.#ints, idleCountSlot)
  }

  /** Resolves when `idleCount` has changed, or after the timeout. */
  async untilThreadIsIdle(idleCount: number, timeoutMs: number): Promise<void> {
    const { async, value } = Atomics.waitAsync(this.#ints, idleCountSlot, idleCount, timeoutMs)
    await (async ? value : nextIteration())
  }

  get scale(): number {
    this.nowMs()
    return this.#scale
  }

  #read(): void {
    for (;;) {
      const sequence = Atomics.load(this.#ints, sequenceSlot)
      if (sequence & 1) continue
      const realBaseMs = this.#floats[realBaseSlot] as number
      const clusterBaseMs = this.#floats[clusterBaseSlot] as number
      const scale = this.#floats[scaleSlot] as number
      if (Atomics.load(this.#ints, sequenceSlot) !== sequence) continue
      this.#sequence = sequence
      this.#scale = scale
      this.#originMs = clusterBaseMs + (this.#offsetMs - realBaseMs) * scale
      return
    }
  }

  /**
   * Continues from `clusterMs`, or from the current time if that is later, at `scale` times real speed. Only the main
   * thread may call this.
   */
  set(clusterMs: number, scale: number): void {
    if (!(scale > 0 && scale <= scaleMax))
      throw new RangeError(`the clock scale must be above 0 and at most ${scaleMax}, not ${scale}`)
    const nowMs = this.nowMs()
    this.#write(Math.max(clusterMs, nowMs) + this.#backMs, scale)
  }

  /** Moves the clock backwards. Only the main thread may call this. */
  setBack(byMs: number): void {
    this.#floats[setBackSlot] = (this.#floats[setBackSlot] as number) + byMs
  }

  /** Applies the effect of `setBack` to this thread. Returns how far the clock went back since the last call. */
  catchUp(): number {
    const byMs = (this.#floats[setBackSlot] as number) - this.#backMs
    this.#backMs += byMs
    return byMs
  }

  #write(clusterMs: number, scale: number): void {
    Atomics.add(this.#ints, sequenceSlot, 1)
    this.#floats[realBaseSlot] = machineMs()
    this.#floats[clusterBaseSlot] = clusterMs
    this.#floats[scaleSlot] = scale
    Atomics.add(this.#ints, sequenceSlot, 1)
  }
}
