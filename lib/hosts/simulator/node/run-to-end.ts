// Drives a simulation that yields after each tick, and aborts it if one tick does not end, or if it fills the
// machine's memory.

import { totalmem } from 'node:os'
import { runWithin, timedOut } from './time-limit.js'

/** A tick usually takes less than a millisecond. This leaves room for a large cluster on a busy machine. */
const tickMsMax = 20_000
/** Each slice starts a timer thread, and a caller can handle signals only between two slices. */
const sliceMs = 100
/** The heap's limit does not cover the bytes on simulated disks, and the system would kill the process unannounced. */
const residentBytesMax = 0.9 * Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)

export class StuckSimulationError extends Error {
  constructor(forMs: number) {
    super(
      `the simulation was stuck at one moment for ${forMs / 1000} s of real time: look for a loop or a regular expression that does not end in your code`
    )
  }
}

/** Runs ticks for a short time, and returns the last one's result. */
export function runSlice<Y, R>(ticks: Iterator<Y, R, void>): IteratorResult<Y, R> {
  const endMs = performance.now() + sliceMs
  const last = runWithin(sliceMs + tickMsMax, () => {
    let next = ticks.next()
    while (next.done !== true && performance.now() < endMs) next = ticks.next()
    return next
  })
  if (last === timedOut) throw new StuckSimulationError(tickMsMax)
  if (last.done !== true && process.memoryUsage.rss() > residentBytesMax)
    throw new Error(
      `the simulation ran out of memory (${Math.round(residentBytesMax / 2 ** 20)} MB): make it shorter or smaller`
    )
  return last
}

/** `onSlice` gets what the last tick of each slice has yielded. */
export function runToEnd<Y, R>(ticks: Iterator<Y, R, void>, onSlice?: (value: Y) => void): R {
  for (;;) {
    const next = runSlice(ticks)
    if (next.done === true) return next.value
    onSlice?.(next.value)
  }
}
