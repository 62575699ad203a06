// Runs one seed of a user's system in a thread pool. Its caller is a module generated from the user's file (see modules.ts).

import { supervisorOf } from '../../../actors/supervisor.js'
import type { Judged, RunListener, RunOptions } from '../../proof/workloads/index.js'
import type { LogRecord } from '../../runtime/sim/index.js'
import { type Compiled, type Failure, loadSystem, type Strike, simulate } from '../../system/index.js'
import { TurnWatchdog } from './turn-watchdog.js'

export interface SystemAnswer extends Judged {
  /** The one violation, if there is one, with its moment. */
  readonly failure: Failure | undefined
  readonly strikes: readonly Strike[]
  readonly operations: number
  /** A watchdog ended it: to run it again takes as long. */
  readonly isHung: boolean
  /** The last that actors logged, if the history is asked for. */
  readonly logs?: readonly LogRecord[]
}

interface Order {
  readonly options: RunOptions
  readonly history?: boolean
}

const logsMax = 100_000

export function seedsOf(compiled: Compiled): (seed: number, order: Order, listener?: RunListener) => SystemAnswer {
  const watchdog = new TurnWatchdog()
  const { onCall, watched } = watchdog
  const system = { ...loadSystem(compiled), onCall }
  return (seed, { options, history }, listener) => {
    const logs: LogRecord[] = []
    const logged = (record: LogRecord): void => {
      if (record.event === 'log' && logs.push(record) > logsMax) logs.splice(0, logsMax / 2)
    }
    const run = simulate(system, supervisorOf, seed, {
      ...options,
      watched,
      onlooker: listener?.onlooker,
      logged: history ? logged : undefined
    })
    const { failure, unknown, operations } = run.verdict
    const violations = failure === undefined ? [] : [{ guarantee: failure.guarantee, excerpt: failure.excerpt }]
    const { strikes, traceHash } = run
    const isHung = watchdog.hasEnded
    return {
      seed,
      violations,
      unknown,
      failure,
      strikes,
      operations,
      isHung,
      virtualMs: run.endUs / 1000,
      traceHash,
      ...(history && { logs })
    }
  }
}
