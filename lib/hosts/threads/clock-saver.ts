// Saves the cluster's time before the clock gets there, as a write-ahead log does for data.
//
// A cluster that crashes therefore resumes later than every time in its store. It may skip the rest of an advance.

import type { ClockPlan } from '../../runtime/threads/index.js'
import type { ClusterFacts } from './data-dir.js'

export type SavedClock = Pick<ClusterFacts, 'clockOffsetMs' | 'clusterMs'>

interface ClockSource {
  now(): SavedClock
  plan(): ClockPlan
  write(clock: SavedClock): void
}

/** A series of short advances is saved once for each such part. */
const advanceMsMin = 60_000
/** A fast clock is saved this far ahead in real time, so that a busy main thread still saves it in time. */
const scaleHorizonMs = 10_000
const checkEveryMs = 1_000
/** The saved time matters to a clock at normal speed only if the machine's clock is set back. */
const saveEveryMs = 60_000

/** Returns how much the clock will gain on the machine's within `horizonMs` of real time. */
const leadMsOf = ({ advanceMs, scale }: ClockPlan, horizonMs: number): number =>
  advanceMs + Math.max(0, scale - 1) * horizonMs

export class ClockSaver {
  readonly #source: ClockSource
  readonly #timer = setInterval(() => this.#check(), checkEveryMs).unref()
  #savedOffsetMs = Number.NEGATIVE_INFINITY
  #savedAtMs = performance.now()

  constructor(source: ClockSource) {
    this.#source = source
  }

  /** Saves the time with the lead that the clock's plan needs, and no more. `write` can save other facts with it. */
  save(write = this.#source.write): void {
    this.#write(leadMsOf(this.#source.plan(), scaleHorizonMs), write)
  }

  /** Makes sure that the saved time covers a plan. It throws if the time cannot be saved. */
  cover(plan: ClockPlan): void {
    const leadMs = leadMsOf(plan, scaleHorizonMs / 2)
    if (leadMs === 0 || this.#source.now().clockOffsetMs + leadMs <= this.#savedOffsetMs) return
    const advanceMs = plan.advanceMs > 0 ? Math.max(plan.advanceMs, advanceMsMin) : 0
    this.#write(leadMsOf({ ...plan, advanceMs }, scaleHorizonMs))
  }

  /** Saves the exact time. Call it when nothing can write to the store any more. */
  stop(): void {
    clearInterval(this.#timer)
    ignoreWriteError(() => this.#write(0))
  }

  #check(): void {
    ignoreWriteError(() => {
      if (performance.now() - this.#savedAtMs >= saveEveryMs) this.save()
      else this.cover(this.#source.plan())
    })
  }

  #write(leadMs: number, write = this.#source.write): void {
    const { clockOffsetMs, clusterMs } = this.#source.now()
    write({ clockOffsetMs: clockOffsetMs + leadMs, clusterMs: clusterMs + leadMs })
    this.#savedOffsetMs = clockOffsetMs + leadMs
    this.#savedAtMs = performance.now()
  }
}

function ignoreWriteError(write: () => void): void {
  try {
    write()
  } catch {
    // The directory was removed, or its disk is full. The store then cannot write there either.
  }
}
