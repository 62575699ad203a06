// Throttles a derived value that is too expensive to compute on every frame. After each computation it waits ten times
// as long as the computation took, but at most `delayMsMax`.

import { effect, type ReadonlySignal, type Signal, signal, untracked } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'

const busyFractionMax = 0.1
const delayMsMax = 400 // With a longer delay, the user could mistake a stale value for the current one.

/**
 * Returns a signal with the throttled result of `compute`. `dependencies` must read the signals that the result depends
 * on. The first value is computed immediately, and the last change is never missed.
 */
export function useThrottled<T>(dependencies: () => unknown, compute: () => T): ReadonlySignal<T> {
  const throttled = useMemo(() => new ThrottledSignal(dependencies, compute), [])
  useEffect(() => () => throttled.stop(), [])
  return throttled.value
}

class ThrottledSignal<T> {
  readonly value: Signal<T>
  readonly stop: () => void
  readonly #compute: () => T
  #timer: ReturnType<typeof setTimeout> | undefined
  #nextRunMs = 0

  constructor(dependencies: () => unknown, compute: () => T) {
    this.#compute = compute
    this.value = signal(this.#computeTimed())
    let isFirst = true
    const stop = effect(() => {
      dependencies()
      if (!isFirst) untracked(() => this.#handleChange())
      isFirst = false
    })
    this.stop = () => {
      stop()
      clearTimeout(this.#timer)
    }
  }

  #handleChange(): void {
    if (this.#timer !== undefined) return
    const waitMs = this.#nextRunMs - performance.now()
    if (waitMs <= 0) this.value.value = this.#computeTimed()
    else
      this.#timer = setTimeout(() => {
        this.#timer = undefined
        this.value.value = this.#computeTimed()
      }, waitMs)
  }

  #computeTimed(): T {
    const startedMs = performance.now()
    const result = untracked(this.#compute)
    const endedMs = performance.now()
    this.#nextRunMs = endedMs + Math.min(delayMsMax, (endedMs - startedMs) / busyFractionMax)
    return result
  }
}
