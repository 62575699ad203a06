// Table rows for link faults.

import { callControl, controlSocketPath } from '../../../../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../../../../lib/kubernetes/health/index.js'
import { type ClusterUnderTest, eventually } from '../cluster-under-test.js'
import { isWorking } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import { namedNodes, neededMembers, nodes } from '../target-cases.js'

/** Returns the links on which the host currently duplicates or reorders messages. */
async function linksWith({ simulated, threads }: ClusterUnderTest, effect: 'duplicate' | 'reorder'): Promise<string[]> {
  if (threads === undefined)
    return Object.entries(simulated?.world.network.conditions ?? {}).flatMap(([link, condition]) =>
      condition[effect] === undefined ? [] : [link]
    )
  const { noise = {} } = (await callControl(
    controlSocketPath(threads.dataDir),
    { method: 'status', params: {} },
    60_000
  )) as ClusterStatus
  return Object.keys(noise).filter(link => noise[link]?.[effect] !== undefined)
}

/**
 * Connections hide duplication and reordering, so the victim must keep working, and we ask the host
 * which links have the fault. test/unit/runtime/actor/fault-cases.ts tests the effect on messages, on both hosts.
 */
const isUnaffected = (effect: 'duplicate' | 'reorder') => async (cluster: ClusterUnderTest, victim: string) => {
  const links = await linksWith(cluster, effect)
  const patient = { ...cluster, timeoutMs: 20_000 } // A reordered message is also late, and may have to be sent again.
  if (!(await eventually(cluster, () => isWorking(patient, victim), 60_000))) throw new Error(`${victim} does not work`)
  return !links.includes(`${victim}>control-2`)
}

const singleNode = Object.fromEntries(Object.entries(namedNodes).slice(0, 1))

export const linkRows: readonly FaultRow[] = [
  { fault: { action: 'partition' }, targetCases: [nodes, neededMembers], isHealthy: isWorking },
  { fault: { action: 'partition', oneWay: true }, targetCases: [namedNodes], isHealthy: isWorking, healAction: 'heal' },
  { fault: { action: 'cut' }, targetCases: [nodes, neededMembers], isHealthy: isWorking },
  { fault: { action: 'cut', oneWay: true }, targetCases: [namedNodes], isHealthy: isWorking, healAction: 'heal' },
  { fault: { action: 'slow', delayMs: 3_000 }, targetCases: [nodes, neededMembers], isHealthy: isWorking },
  {
    fault: { action: 'slow', jitterMs: 20_000, oneWay: true },
    isCostly: true,
    targetCases: [singleNode],
    isHealthy: isWorking
  },
  { fault: { action: 'lose', share: 1 }, targetCases: [nodes, neededMembers], isHealthy: isWorking },
  {
    fault: { action: 'duplicate', share: 1 },
    targetCases: [nodes, neededMembers],
    isHealthy: isUnaffected('duplicate')
  },
  { fault: { action: 'reorder', share: 0.3 }, targetCases: [nodes, neededMembers], isHealthy: isUnaffected('reorder') }
]
