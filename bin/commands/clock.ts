// `kabuki clock` advances the cluster's time or changes its speed.

import { advance, type ClockParams } from '../../lib/cluster/index.js'
import { formatDuration } from '../../lib/runtime/std/index.js'
import { Interruption } from '../interruption.js'
import { Progress } from '../progress.js'
import { type CommandOptions, call, print } from './call.js'

interface ClockAnswer {
  readonly clusterTime: string
  readonly timeScale: number
}

const timeoutMs = 120_000

export async function clock({ scale }: { readonly scale: number }, options: CommandOptions): Promise<void> {
  tell(await call<ClockAnswer>(options, 'clock', { scale }), options)
}

/** Ctrl-C stops the clock advance at the time it has reached. */
export async function advanceClock(advanceMs: number, options: CommandOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  const ask = (params: ClockParams): Promise<ClockAnswer> => call(options, 'clock', params, timeoutMs)
  const answer = await advance(ask, advanceMs, doneMs => {
    progress.tell(`${formatDuration(doneMs)} of ${formatDuration(advanceMs)}`)
    return !signal.aborted
  })
  progress.end()
  tell(answer, options)
}

const tell = (answer: ClockAnswer, options: CommandOptions): void =>
  print(options, answer, `cluster time is ${answer.clusterTime}${answer.timeScale === 1 ? '' : `, at ${answer.timeScale} times real time`}`)
