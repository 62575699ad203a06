// Replaces the clocks and timers of a Node program with ones that can be moved forward. Node's own timers still do the
// waiting.

import { AsyncResource } from 'node:async_hooks'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers'
import promises from 'node:timers/promises'
import { promisify } from 'node:util'

export const realTime = { setTimeout, clearTimeout, nowMs: performance.now.bind(performance), Date }

const delayMsMax = 2 ** 31 - 1
const pending = new Map<number, Timer>()
let lastId = 2 ** 40 // Our timer ids start above those of Node's own timers.
let skippedMs = 0
let aheadMs = 0

export const nowMs = (): number => realTime.nowMs() + skippedMs
export const dueTimes = (): number[] => [...pending.values()].map(({ dueMs }) => dueMs)

/** Sets how far the wall clock is ahead of the machine's, and moves the monotonic clock forward. */
export function moveClock(newAheadMs: number, byMs: number): void {
  aheadMs = newAheadMs
  skippedMs += byMs
  if (byMs > 0) for (const timer of [...pending.values()].sort((a, b) => a.dueMs - b.dueMs)) timer.arm()
}

/** A timer that follows the moved clock. It has the same methods as Node's `Timeout`. */
class Timer {
  dueMs = 0
  readonly #id = ++lastId
  readonly #callback: () => void
  readonly #delayMs: number
  readonly #repeats: boolean
  #real: NodeJS.Timeout | undefined
  #hasRef = true
  #isClosed = false

  constructor(callback: (...args: unknown[]) => void, delay: unknown, args: unknown[], repeats: boolean) {
    if (typeof callback !== 'function') realTime.setTimeout(callback) // Throws Node's own error.
    // Binding preserves the callback's async context when moving the clock re-arms the timer from a different context.
    this.#callback = AsyncResource.bind(() => callback.apply(this, args))
    this.#delayMs = Number(delay) >= 1 && Number(delay) <= delayMsMax ? Number(delay) : 1
    this.#repeats = repeats
    this.refresh()
  }

  arm(remainingMs = Math.max(1, Math.ceil(this.dueMs - nowMs()))): void {
    realTime.clearTimeout(this.#real)
    this.#real = realTime.setTimeout(() => {
      if (this.#repeats) this.refresh()
      else pending.delete(this.#id)
      this.#callback()
    }, remainingMs)
    if (!this.#hasRef) this.#real.unref()
  }

  refresh(): this {
    if (this.#isClosed) return this
    this.dueMs = nowMs() + this.#delayMs
    pending.set(this.#id, this)
    this.arm(this.#delayMs)
    return this
  }

  close(): this {
    this.#isClosed = true
    pending.delete(this.#id)
    realTime.clearTimeout(this.#real)
    return this
  }

  ref(): this {
    this.#hasRef = true
    this.#real?.ref()
    return this
  }

  unref(): this {
    this.#hasRef = false
    this.#real?.unref()
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  [Symbol.toPrimitive](): number {
    return this.#id
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

function clear(timer: unknown): void {
  const movableTimer =
    timer instanceof Timer ? timer : typeof timer === 'object' ? undefined : pending.get(Number(timer))
  if (movableTimer === undefined) realTime.clearTimeout(timer as NodeJS.Timeout)
  else movableTimer.close()
}

interface SleepOptions {
  readonly signal?: AbortSignal
  readonly ref?: boolean
}

function sleep<V>(delay?: number, value?: V, { signal, ref = true }: SleepOptions = {}): Promise<V | undefined> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      reject(
        Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), {
          name: 'AbortError',
          code: 'ABORT_ERR'
        })
      )
    }
    const wake = (): void => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }
    const timer = new Timer(wake, delay, [], false)
    if (!ref) timer.unref()
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

async function* ticks<V>(delay = 1, value?: V, options?: SleepOptions): AsyncGenerator<V | undefined> {
  for (let dueMs = nowMs() + delay; ; dueMs = Math.max(dueMs + delay, nowMs()))
    yield await sleep(dueMs - nowMs(), value, options)
}

export function replaceTimers(): void {
  const timerFactory =
    (repeats: boolean) =>
    (callback: () => void, delay: unknown, ...args: unknown[]) =>
      new Timer(callback, delay, args, repeats)
  const setTimeout = Object.assign(timerFactory(false), { [promisify.custom]: sleep })
  for (const target of [globalThis, timers])
    Object.assign(target, { setTimeout, setInterval: timerFactory(true), clearTimeout: clear, clearInterval: clear })
  Object.assign(promises, { setTimeout: sleep, setInterval: ticks })
  promises.scheduler.wait = (delay, options) => sleep<void>(delay, undefined, options as SleepOptions)
  AbortSignal.timeout = delay => {
    const controller = new AbortController()
    setTimeout(
      () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
      delay
    ).unref()
    return controller.signal
  }
  replaceClocks()
  syncBuiltinESMExports()
}

function replaceClocks(): void {
  const realDateMs = realTime.Date.now
  const realNs = process.hrtime.bigint
  const bigint = (): bigint => realNs() + BigInt(skippedMs) * 1_000_000n
  const hrtime = ([seconds, nanos]: readonly [number, number] = [0, 0]): [number, number] => {
    const ns = bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanos)
    return [Number(ns / 1_000_000_000n), Number(ns % 1_000_000_000n)]
  }
  const realUptime = process.uptime
  Object.assign(process, { hrtime: Object.assign(hrtime, { bigint }), uptime: () => realUptime() + skippedMs / 1_000 })
  performance.now = nowMs
  realTime.Date.now = () => realDateMs() + aheadMs
  globalThis.Date = new Proxy(realTime.Date, {
    construct: (target, args, subclass) =>
      Reflect.construct(target, args.length === 0 ? [target.now()] : args, subclass),
    apply: target => new target(target.now()).toString()
  })
  realTime.Date.prototype.constructor = globalThis.Date
}
