// Measures the load of this machine. It never reads the load average, which ignores a container's quota.
//
// `watchForOverload` only observes, so it can run beside calls that are being timed. `detectOverload` asks for CPU
// time, so it also works in a thread that has been idle. Both notice load only when it does harm, so `hasSpareCores`
// decides whether to add more.

import { readFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { formatDuration } from '../std/index.js'

const sampleMs = 50
/** This is the default timeout of a kubelet's probe. */
const stallMsMax = 1_000
const windowMs = 3_000
const waitingShareMax = 0.5
const overloadsMax = 10_000
const workMs = 30
const measureMsMax = 300
/** Below this share of a core, timeouts of a few seconds begin to expire. */
const coreShareMin = 0.3
const spareWindowMs = 6_000
const spareCoresMin = 0.4

/** Only Linux tells how long a thread has waited for a core. Elsewhere, only stalls are noticed. */
function threadWaitedMs(): number {
  try {
    return Number(readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')[1]) / 1e6
  } catch {
    return 0
  }
}

function processBusyMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1_000
}

const machineBusyMs = (): number =>
  cpus().reduce((sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq, 0)

/** Returns a function that tells how much a counter has grown since this call, and in what time. */
function startMeter(readMs: () => number): () => { readonly countedMs: number; readonly elapsedMs: number } {
  const [startedMs, beforeMs] = [performance.now(), readMs()]
  return () => ({ countedMs: readMs() - beforeMs, elapsedMs: performance.now() - startedMs })
}

/** Its times are those of `performance.now()`. */
interface Overload {
  readonly text: string
  readonly fromMs: number
  readonly untilMs: number
}

/** Watches until the signal is aborted. The function that this returns lists the overloads so far. */
export function watchForOverload(signal: AbortSignal): () => readonly Overload[] {
  const overloads: Overload[] = []
  let lastMs = performance.now()
  let window = { sinceMs: lastMs, read: startMeter(threadWaitedMs) }
  const sample = (): readonly Overload[] => {
    const nowMs = performance.now()
    if (nowMs - window.sinceMs >= windowMs) {
      if (window.read().countedMs > waitingShareMax * windowMs)
        overloads.push({
          text: 'spent most of its time waiting for a core',
          fromMs: window.sinceMs,
          untilMs: nowMs
        })
      window = { sinceMs: nowMs, read: startMeter(threadWaitedMs) }
    }
    if (nowMs - lastMs > stallMsMax)
      overloads.push({
        text: `stood still for ${formatDuration(nowMs - lastMs)}`,
        fromMs: lastMs,
        untilMs: nowMs
      })
    overloads.splice(0, overloads.length - overloadsMax)
    lastMs = nowMs
    return overloads
  }
  const timer = setInterval(sample, sampleMs).unref()
  signal.addEventListener('abort', () => clearInterval(timer))
  return sample
}

/** Returns a message if a short busy loop gets too little CPU time. */
export function detectOverload(): string | undefined {
  const read = startMeter(processBusyMs)
  let usage = read()
  while (usage.countedMs < workMs && usage.elapsedMs < measureMsMax) usage = read()
  const share = usage.countedMs / usage.elapsedMs
  return share < coreShareMin
    ? `The machine is overloaded: a process gets only ${Math.ceil(100 * share)}% of a core.`
    : undefined
}

export async function hasSpareCores(): Promise<boolean> {
  const read = startMeter(machineBusyMs)
  await sleep(spareWindowMs, undefined, { ref: false })
  return availableParallelism() - read().countedMs / spareWindowMs >= spareCoresMin
}
