// Advances the cluster's clock in a series of calls, so that the caller can report progress and stop.

import { fineStepMs } from '../../../runtime/actor/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import type { AdvanceOutcome, AdvanceProgress, Stall } from '../../../runtime/threads/index.js'

export interface ClockParams {
  readonly advanceMs?: number
  /** The step size. Timers that are due within one step fire together. */
  readonly stepMs?: number
  /** The `progress` of the last response, if this call continues that advance. */
  readonly progress?: AdvanceProgress | undefined
  readonly scale?: number
}

/** Only the response to an advance has its outcome. */
export interface ClockResponse extends Partial<AdvanceOutcome> {
  readonly clusterTime: string
  readonly timeScale: number
  /** For how long the last fault may still have effects that need fine steps. */
  readonly unsettledMs?: number
}

export interface AdvanceResult extends Pick<ClockResponse, 'clusterTime' | 'timeScale'> {
  /** The size of the longest steps. */
  readonly stepMs: number
  /** Says what could not follow the clock. */
  readonly warnings: readonly string[]
}

const fineMsMax = 3_600_000
const coarseSteps = 100
/**
 * Each call wakes every thread, so calls grow while they are quick. They stay short enough to report progress and to
 * stop.
 */
const stepsPerCallMin = 50
const stepsPerCallMax = 200
const quickCallMsMax = 300
/** Waiting varies by this much anyway. */
const stallMsMin = 3_000

/**
 * A duration of up to an hour advances in steps of at most a second. A longer one does so while a fault takes effect,
 * and otherwise takes a hundred steps. If `onProgress` returns false, the advance stops at the time reached so far.
 */
export async function advanceClockInSteps(
  callCluster: (params: ClockParams) => Promise<unknown>,
  advanceMs: number,
  onProgress: (doneMs: number) => boolean = () => true
): Promise<AdvanceResult> {
  const call = callCluster as (params: ClockParams) => Promise<ClockResponse>
  const fineMs = advanceMs > fineMsMax ? ((await call({})).unsettledMs ?? 0) : advanceMs
  const stalls: Stall[] = []
  let progress: AdvanceProgress | undefined
  for (let doneMs = 0, stepsPerCall = stepsPerCallMin; ; ) {
    const startMs = performance.now()
    const isFine = doneMs < fineMs || advanceMs <= fineMsMax
    const stepMs = isFine ? fineStepMs : Math.ceil(advanceMs / coarseSteps)
    const batchMs = Math.min((isFine ? fineMs : advanceMs) - doneMs, stepMs * stepsPerCall)
    const { clusterTime, timeScale, ...response } = await call({ advanceMs: batchMs, stepMs, progress })
    progress = response.progress
    stalls.push(...(response.stalls ?? []))
    doneMs += batchMs
    if (!onProgress(doneMs) || doneMs >= advanceMs)
      return { clusterTime, timeScale, stepMs, warnings: describeStalls(stalls) }
    const isQuick = performance.now() - startMs <= quickCallMsMax
    stepsPerCall = isQuick ? Math.min(stepsPerCallMax, 2 * stepsPerCall) : stepsPerCallMin
  }
}

const explanations: Readonly<Record<Stall['reason'], (name: string) => string>> = {
  busy: name => `${name} was too busy to wait for. Advance again when the cluster is quiet`,
  io: name => `${name} was waiting for a program, which takes real time. Wait for that, and advance again`
}

/** Returns one sentence for each reason, which names the longest obstacle. */
export function describeStalls(stalls: readonly Stall[]): string[] {
  const totalMs = (some: readonly Stall[]): number => some.reduce((sum, { ms }) => sum + ms, 0)
  if (totalMs(stalls) < stallMsMin) return []
  return Object.entries(explanations).flatMap(([reason, explain]) => {
    const own = stalls.filter(stall => stall.reason === reason)
    const msOf = (name: string): number => totalMs(own.filter(stall => stall.name === name))
    const [name] = [...new Set(own.map(stall => stall.name))].sort((a, b) => msOf(b) - msOf(a))
    if (name === undefined) return []
    return `timeouts and elections missed ${formatDuration(totalMs(own))} of the advance, because ${explain(name)}`
  })
}
