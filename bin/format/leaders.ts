// Lists the leaders that `kabuki status` prints.

import type { ClusterStatus } from '../../lib/kubernetes/health/index.js'

/** Returns the elected leader of each component, followed by any other replica that acts as its leader. */
export const leadersByComponent = ({ leaders, actingLeaders }: ClusterStatus): Map<string, string[]> =>
  new Map(
    Object.entries(leaders).map(([component, elected]) => [
      component,
      [...new Set([elected, ...(actingLeaders?.[component] ?? [])])]
    ])
  )
