// `kabuki clock` advances the cluster's time or changes its speed.

import { advanceClockInSteps, type ClockParams, type ClockResponse } from '../../lib/hosts/threads/index.js'
import { formatDuration } from '../../lib/runtime/std/index.js'
import { Interruption } from '../interrupt-signals.js'
import { Progress } from '../progress.js'
import { type CommandOptions, callCluster, printResult } from './control-client.js'

const timeoutMs = 120_000

export async function scaleClock({ scale }: { readonly scale: number }, options: CommandOptions): Promise<void> {
  const { clusterTime, timeScale } = await callCluster<ClockResponse>(options, 'clock', { scale })
  printResult(options, { clusterTime, timeScale }, formatClock({ clusterTime, timeScale }))
}

/** Ctrl-C stops the clock advance at the time it has reached. */
export async function advanceClock(advanceMs: number, options: CommandOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  const sendRequest = (params: ClockParams): Promise<ClockResponse> => callCluster(options, 'clock', params, timeoutMs)
  const { clusterTime, timeScale } = await advanceClockInSteps(sendRequest, advanceMs, doneMs => {
    progress.update(`${formatDuration(doneMs)} of ${formatDuration(advanceMs)}`)
    return !signal.aborted
  })
  progress.end()
  printResult(options, { clusterTime, timeScale }, formatClock({ clusterTime, timeScale }))
}

const formatClock = ({ clusterTime, timeScale }: ClockResponse): string =>
  `cluster time is ${clusterTime}${timeScale === 1 ? '' : `, at ${timeScale} times real time`}`
