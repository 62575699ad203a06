// `kabuki clock` advances the cluster's time or changes its speed.

import { advanceClockInSteps, type ClockParams } from '../../lib/hosts/threads/index.js'
import { formatDuration } from '../../lib/runtime/std/index.js'
import { Interruption } from '../interrupt-signals.js'
import { Progress } from '../progress.js'
import { type CommandOptions, callCluster, printResult } from './control-client.js'

interface ClockResponse {
  readonly clusterTime: string
  readonly timeScale: number
}

const timeoutMs = 120_000

export async function scaleClock({ scale }: { readonly scale: number }, options: CommandOptions): Promise<void> {
  printClock(await callCluster<ClockResponse>(options, 'clock', { scale }), options)
}

/** Ctrl-C stops the clock advance at the time it has reached. */
export async function advanceClock(advanceMs: number, options: CommandOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  const sendRequest = (params: ClockParams): Promise<ClockResponse> => callCluster(options, 'clock', params, timeoutMs)
  const response = await advanceClockInSteps(sendRequest, advanceMs, doneMs => {
    progress.update(`${formatDuration(doneMs)} of ${formatDuration(advanceMs)}`)
    return !signal.aborted
  })
  progress.end()
  printClock(response, options)
}

const printClock = (response: ClockResponse, options: CommandOptions): void =>
  printResult(
    options,
    response,
    `cluster time is ${response.clusterTime}${response.timeScale === 1 ? '' : `, at ${response.timeScale} times real time`}`
  )
