// Estimates how long the rest of an exploration will take, from the plans that have run.

import type { Plan } from './fault-plan.js'

export interface ExplorationBacklog {
  readonly steps: readonly string[]
  /** `ms` is how long a plan's run took, or 0 if it has not finished. */
  readonly plans: readonly {
    readonly plan: Pick<Plan, 'step' | 'lastStep' | 'skips'>
    readonly ms: number
    readonly outcome: string
  }[]
  /** For each run that waits for the operator's timers, the time until it ends. */
  readonly waitsMs: readonly number[]
  readonly jobs: number
}

export function estimateTimeLeftMs({ steps, plans, waitsMs, jobs }: ExplorationBacklog): number {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
  // Every run starts from the first step, so a plan costs more the later it ends.
  const stepCountOf = ({ plan }: ExplorationBacklog['plans'][number]): number =>
    steps.indexOf(plan.lastStep ?? plan.step) + (plan.skips && !plan.lastStep ? 2 : 1)
  const done = plans.filter(({ ms }) => ms > 0)
  const stepMs = sum(done.map(({ ms }) => ms)) / Math.max(1, sum(done.map(stepCountOf)))
  const runsMs = plans.filter(({ outcome }) => outcome === 'not-played').map(entry => stepMs * stepCountOf(entry))
  const waits = waitsMs.filter(ms => ms > 0)
  // The runs that are under way are half done on average.
  const workMs = sum(runsMs) - sum(runsMs.slice(0, jobs)) / 2 + sum(waits)
  return Math.max(workMs / jobs, (runsMs.at(-1) ?? 0) / 2, ...waits)
}
