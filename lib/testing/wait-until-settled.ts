// Waits until a cluster and its programs have nothing left to do. The check itself runs in the cluster's process.

import type { SettleParams, SettleReply } from '../hosts/threads/index.js'
import { errorWithCode, firstLines, waitTimeoutCode } from '../runtime/std/index.js'

export interface SettledOptions {
  /**
   * How long there must be no requests or changes. Make it longer than your program's short timers. Default: 100.
   * Maximum: 30,000.
   */
  readonly quietMs?: number
  /** Default: 30,000. A quiet period that starts before the timeout is allowed to finish. */
  readonly timeoutMs?: number
  /**
   * If false, pods wait in real time, so the call may resolve while they are still starting or stopping. Default: true.
   */
  readonly skipWaits?: boolean
  readonly signal?: AbortSignal
}

/**
 * Each call to the cluster is kept short, because a call in progress cannot learn of an abort or of a program's new
 * pid.
 */
const callMsMax = 1_000
const quietMsMax = 30_000
const reasonsMax = 5

/** Resolves to the store's revision. Rejects with a `TimeoutError`, whose `busy` field lists what was still active. */
export async function waitUntilSettled(
  callCluster: (params: SettleParams) => Promise<SettleReply>,
  programs: () => SettleParams['programs'],
  { quietMs = 100, timeoutMs = 30_000, skipWaits = true, signal }: SettledOptions
): Promise<number> {
  if (!(quietMs >= 0 && quietMs <= quietMsMax))
    throw new RangeError(`quietMs must be between 0 and ${quietMsMax}, not ${quietMs}`)
  if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs must be a number of milliseconds, not ${timeoutMs}`)
  for (const untilMs = performance.now() + timeoutMs; ;) {
    signal?.throwIfAborted()
    const forMs = Math.min(callMsMax, untilMs - performance.now())
    const programsBefore = programs()
    const reply = await unlessAborted(callCluster({ quietMs, forMs, skipWaits, programs: programsBefore }), signal)
    const started = programs().filter(({ pid }) => !programsBefore.some(program => program.pid === pid))
    if (reply.busy === undefined && started.length === 0) return reply.revision
    if (performance.now() < untilMs) continue
    const busy = [...new Set(reply.busy ?? started.map(({ user }) => `${user} has just started`))]
    const error = errorWithCode(
      `the cluster has not settled after ${timeoutMs / 1_000} s: ${firstLines(busy, reasonsMax).join('; ')}`,
      waitTimeoutCode
    )
    throw Object.assign(error, { name: 'TimeoutError', busy })
  }
}

function unlessAborted<V>(work: Promise<V>, signal: AbortSignal | undefined): Promise<V> {
  if (signal === undefined) return work
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason)
    signal.addEventListener('abort', onAbort)
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}
