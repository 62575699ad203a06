// A workload defines what to simulate, which faults apply and which events its runs should cover. `workloads.ts` lists
// all workloads.

import { readFaultNames } from '../../../faults/index.js'

export interface Workload {
  readonly name: string
  /** A one-line description for the list of workloads. */
  readonly description: string
  /** Whether the workload runs only the store or a whole cluster. */
  readonly scope: 'store' | 'cluster'
  /** The default duration of fault injection. `forMsMin` is the shortest useful duration. */
  readonly forMs: number
  readonly forMsMin: number
  /** The faults that a seed can enable, by their names in the catalogue, and `strand`. */
  readonly faults: readonly string[]
  /** The narrower names that it accepts besides the common ones. */
  readonly variants: readonly string[]
  /** The coverage events that runs count. A passing workload proves little if they never occur. */
  readonly events: readonly string[]
  /** Each of these events, like each fault, must occur in a minimum fraction of seeds. */
  readonly requiredEvents: readonly string[]
}

/** Parses a comma-separated list of faults. Throws a `FaultError` if the workload does not support one of them. */
export const readWorkloadFaults = ({ name, faults, variants }: Workload, text: string): string[] =>
  readFaultNames(text, {
    faults,
    variants,
    unsupportedReason: fault => `the ${name} workload does not support ${fault}`
  })
