// A profile defines how pods are scheduled. Each pod selects its profile with `schedulerName`.

import type { Plugin } from '../framework/plugin.js'
import { defaultPlugins } from '../plugins/index.js'

export const defaultSchedulerName = 'default-scheduler'

export interface SchedulerProfile {
  readonly schedulerName: string
  /** The plugins, in the order in which their filters run. */
  readonly plugins: readonly Plugin[]
  /** This is undefined if preemption is disabled for the profile. */
  readonly preemption: PreemptionRules | undefined
  /** Whether claims are deallocated when their pods cannot run where the devices are. */
  readonly deallocates: boolean
  /**
   * The search stops once this percentage of the nodes is feasible. 0 selects upstream's default of 50%, minus one
   * point per 125 nodes.
   */
  readonly percentageOfNodesToScore: number
}

/** How many candidate nodes preemption collects before it chooses one. The larger of the two limits applies. */
export interface PreemptionRules {
  readonly candidatesPercentage: number
  readonly candidatesMin: number
}

export const defaultPreemption: PreemptionRules = { candidatesPercentage: 10, candidatesMin: 100 }

export const defaultProfile: SchedulerProfile = {
  schedulerName: defaultSchedulerName,
  plugins: defaultPlugins,
  preemption: defaultPreemption,
  deallocates: true,
  percentageOfNodesToScore: 0
}
