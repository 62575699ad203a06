// Profile: how pods of one `schedulerName` are decided on. Which one says so is a pod's own choice.

import type { Plugin } from '../framework/plugin.js'
import { defaultPlugins } from '../plugins/index.js'

export const defaultSchedulerName = 'default-scheduler'

export interface Profile {
  readonly schedulerName: string
  /** In the order filters are asked. */
  readonly plugins: readonly Plugin[]
  /** Undefined: its pods send nobody away. */
  readonly preemption: PreemptionRules | undefined
  /** Claims give back devices that their pods cannot reach. */
  readonly deallocates: boolean
  /** How many nodes are enough to choose from; 0: upstream's rule, 50 % less one for each 125 nodes. */
  readonly percentageOfNodesToScore: number
}

/** How many nodes preemption looks at before it chooses among them: the larger of the two. */
export interface PreemptionRules {
  readonly candidatesPercentage: number
  readonly candidatesMin: number
}

export const defaultPreemption: PreemptionRules = { candidatesPercentage: 10, candidatesMin: 100 }

export const defaultProfile: Profile = {
  schedulerName: defaultSchedulerName,
  plugins: defaultPlugins,
  preemption: defaultPreemption,
  deallocates: true,
  percentageOfNodesToScore: 0
}
