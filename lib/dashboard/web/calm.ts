// Throttles a derived value that is too expensive to compute on every frame, so that it takes about a tenth of the time at most.

import { effect, type ReadonlySignal, type Signal, signal, untracked } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'

const shareMax = 0.1
const restMsMax = 400 // With a longer delay, the user could mistake a stale value for the current one.

/**
 * Returns a signal with the throttled result of `make`. `changes` must read the signals that the result depends on. The
 * first value is computed immediately, and the last change is never missed.
 */
export function useCalm<T>(changes: () => unknown, make: () => T): ReadonlySignal<T> {
  const calm = useMemo(() => new Calm(changes, make), [])
  useEffect(() => () => calm.stop(), [])
  return calm.value
}

class Calm<T> {
  readonly value: Signal<T>
  readonly stop: () => void
  readonly #make: () => T
  #timer: ReturnType<typeof setTimeout> | undefined
  #restUntilMs = 0

  constructor(changes: () => unknown, make: () => T) {
    this.#make = make
    this.value = signal(this.#made())
    let isFirst = true
    const stop = effect(() => {
      changes()
      if (!isFirst) untracked(() => this.#changed())
      isFirst = false
    })
    this.stop = () => {
      stop()
      clearTimeout(this.#timer)
    }
  }

  #changed(): void {
    if (this.#timer !== undefined) return
    const waitMs = this.#restUntilMs - performance.now()
    if (waitMs <= 0) this.value.value = this.#made()
    else
      this.#timer = setTimeout(() => {
        this.#timer = undefined
        this.value.value = this.#made()
      }, waitMs)
  }

  #made(): T {
    const beganMs = performance.now()
    const made = untracked(this.#make)
    const endedMs = performance.now()
    this.#restUntilMs = endedMs + Math.min(restMsMax, (endedMs - beganMs) / shareMax)
    return made
  }
}
