// Table rows for the faults that stop a machine, a thread or an actor.

import type { ClusterUnderTest } from '../cluster-under-test.js'
import { isWorking } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import {
  components,
  controlMachines,
  dns,
  namedNodes,
  neededMembers,
  nodes,
  stoppable,
  unstarted
} from '../target-cases.js'

const addressOf = (victim: string): string =>
  victim.startsWith('worker-')
    ? `${victim}/kubelet`
    : victim.startsWith('control-')
      ? `${victim}/store`
      : `control-0/${victim}`

/** The first incarnation seen of each actor since the last kill. */
const incarnations = new Map<string, number>()

/**
 * A supervisor restarts an actor too quickly to observe it down, so a kill is detected by the new incarnation number.
 */
async function worksWithoutRestart(cluster: ClusterUnderTest, victim: string): Promise<boolean | undefined> {
  const doesWork = await isWorking(cluster, victim)
  const current = await cluster.incarnations()
  for (const [address, incarnation] of current) if (!incarnations.has(address)) incarnations.set(address, incarnation)
  const address = victim === 'dns' ? 'root/dns' : addressOf(victim)
  return doesWork && current.has(address) ? current.get(address) === incarnations.get(address) : undefined
}

export const componentRows: readonly FaultRow[] = [
  {
    fault: { action: 'kill' },
    isOnce: true,
    targetCases: [nodes, components, neededMembers, dns],
    isHealthy: worksWithoutRestart,
    recover: async () => incarnations.clear()
  },
  {
    fault: { action: 'kill' },
    untimed: { stayDown: true },
    targetCases: [nodes, components, unstarted('statefulset-controller'), neededMembers, dns],
    isHealthy: isWorking
  },
  {
    fault: { action: 'kill', stayDown: true, power: true },
    targetCases: [namedNodes, dns],
    isHealthy: isWorking,
    healAction: 'resume'
  },
  {
    fault: { action: 'pause' },
    targetCases: [nodes, components, unstarted('replication-controller'), neededMembers, dns],
    isHealthy: isWorking
  }
]

export const stopRows: readonly FaultRow[] = [
  { fault: { action: 'stop' }, targetCases: [stoppable, controlMachines], isHealthy: isWorking },
  { fault: { action: 'shutdown' }, targetCases: [controlMachines], isHealthy: isWorking }
]
