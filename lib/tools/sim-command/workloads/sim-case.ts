// A case identifies one run, and can be formatted as the command that repeats it.

import type { RunOptions } from './run-options-and-result.js'
import type { WorkloadName } from './workloads.js'

export interface SimCase<Name extends string = WorkloadName> {
  /** The name of a built-in workload, or the file of a user's system. */
  readonly workload: Name
  readonly seed: number
  readonly options: RunOptions
}

/**
 * Returns the command that reruns the case. Omitted options are derived from the seed or take the workload's defaults.
 */
export const replayCommandOf = (simCase: SimCase): string =>
  `kabuki sim --workload ${simCase.workload} ${replayFlagsOf(simCase)}`

export function replayFlagsOf({ seed, options }: SimCase<string>): string {
  const { forMs, faults, strikes, steps, clients, watchers, operations } = options
  const list = (items: readonly unknown[]): string => (items.length === 0 ? 'none' : items.join(','))
  return [
    `--seed ${seed}`,
    ...(forMs === undefined ? [] : [`--for ${forMs % 1000 === 0 ? `${forMs / 1000}s` : `${forMs}ms`}`]),
    ...(faults === undefined ? [] : [`--faults ${list(faults)}`]),
    ...(strikes === undefined ? [] : [`--strikes ${list(strikes)}`]),
    ...(steps === undefined ? [] : [`--steps ${steps}`]),
    ...(clients === undefined ? [] : [`--clients ${clients}`]),
    ...(watchers === undefined ? [] : [`--watchers ${watchers}`]),
    ...(operations === undefined ? [] : [`--operations ${operations}`])
  ].join(' ')
}
