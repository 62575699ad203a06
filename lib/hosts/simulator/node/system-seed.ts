// Runs one seed of a user's actor system in a thread pool. Its caller is a module generated from the user's file (see
// `module-urls.ts`).

import { supervisorOf } from '../../../../actors/supervisor.js'
import type { LogRecord } from '../../../runtime/sim/index.js'
import type { RunListener, RunOptions, RunVerdict } from '../../../tools/sim-command/workloads/index.js'
import { parseSteps, type StoryLine } from '../../../tools/user-actors/fault-steps/index.js'
import {
  type CompiledModule,
  loadSystem,
  type RunFailure,
  type Strike,
  simulate
} from '../../../tools/user-actors/index.js'
import { createPlanRunner, type PlanResult, type SearchPlan } from '../../../tools/user-actors/search/index.js'
import { TurnWatchdog } from './abort-stuck-handler.js'

export interface HandlerCoverage {
  /** The handlers that this thread ran for the first time, if any. */
  ran?: readonly string[] | undefined
}

export interface SystemSeedResult extends RunVerdict, HandlerCoverage {
  /** The violation that the run found, if any, and the time at which it occurred. */
  readonly failure: RunFailure | undefined
  readonly strikes: readonly Strike[]
  /** A description of what each planned fault step (`options.steps`) did. It is absent if the run has no such steps. */
  readonly story?: readonly StoryLine[]
  /** The number of planned fault steps whose triggering events never occurred. */
  readonly stepsMissed?: number
  readonly operations: number
  /** Whether the watchdog aborted the run. Repeating such a run would hang for just as long. */
  readonly isHung: boolean
  /** The most recent log records of the actors. They are present only if the history was requested. */
  readonly logs?: readonly LogRecord[]
}

interface SystemSeedRequest {
  readonly options: RunOptions
  readonly history?: boolean
  /** Present for a run of the guided search. */
  readonly plan?: SearchPlan
}

const logsMax = 100_000

export function seedsOf(
  compiled: CompiledModule
): (
  seed: number,
  order: SystemSeedRequest,
  listener?: RunListener
) => SystemSeedResult | (PlanResult & HandlerCoverage) {
  const watchdog = new TurnWatchdog()
  const { onCall, watched: runWithWatchdog } = watchdog
  const system = { ...loadSystem(compiled), onCall, executedHandlers: new Set<string>() }
  const runPlan = createPlanRunner(system, supervisorOf)
  let reported = 0
  const takeNewCoverage = (): HandlerCoverage => {
    const from = reported
    reported = system.executedHandlers.size
    return from === reported ? {} : { ran: [...system.executedHandlers].slice(from) }
  }
  return (seed, { options: { steps: text = '', ...options }, history, plan }, listener) => {
    if (plan !== undefined)
      return { ...runPlan(plan, { ...options, runWithWatchdog }), isHung: watchdog.hasAborted, ...takeNewCoverage() }
    const steps = parseSteps(text)
    const logs: LogRecord[] = []
    const onLog = (record: LogRecord): void => {
      if (record.event === 'log' && logs.push(record) > logsMax) logs.splice(0, logsMax / 2)
    }
    const run = simulate(system, supervisorOf, seed, {
      ...options,
      steps,
      runWithWatchdog,
      observer: listener?.observer,
      onLog: history ? onLog : undefined
    })
    const { failure, unknown, operations } = run.verdict
    const violations = failure === undefined ? [] : [{ guarantee: failure.guarantee, excerpt: failure.excerpt }]
    const { strikes, stepper, traceHash } = run
    const isHung = watchdog.hasAborted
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
      ...(stepper && {
        story: stepper.storyUntil(failure?.atUs ?? run.endUs),
        stepsMissed: steps.length - stepper.taken.length
      }),
      ...(history && { logs }),
      ...takeNewCoverage()
    }
  }
}
