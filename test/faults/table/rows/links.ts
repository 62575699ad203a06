// Table rows for link faults.

import { callControl, controlSocketPath } from '../../../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../../../lib/kubernetes/health/index.js'
import { named, neededMembers, nodes } from '../aims.js'
import type { Row } from '../row.js'
import { becomes, type Subject } from '../subject.js'
import { works } from '../works.js'

/** Returns the links on which the host currently duplicates or reorders messages. */
async function waysThat({ simulated, threads }: Subject, fate: 'duplicate' | 'reorder'): Promise<string[]> {
  if (threads === undefined)
    return [...(simulated?.world.network.lanes() ?? [])].flatMap(lane => (lane[fate] > 0 ? [`${lane.from}>${lane.to}`] : []))
  const { noise = {} } = (await callControl(controlSocketPath(threads.dataDir), { method: 'status', params: {} }, 60_000)) as ClusterStatus
  return Object.keys(noise).filter(way => noise[way]?.[fate] !== undefined)
}

/**
 * Components are designed to tolerate duplication and reordering, so the victim must keep working, and we ask the host
 * which links have the fault. test/runtime/actor/faults.ts tests the effect on messages, on both hosts.
 */
const isSpared = (fate: 'duplicate' | 'reorder') => async (cluster: Subject, victim: string) => {
  const ways = await waysThat(cluster, fate)
  if (!(await becomes(cluster, () => works(cluster, victim), 60_000))) throw new Error(`${victim} does not work`)
  return !ways.includes(`${victim}>control-2`)
}

const one = Object.fromEntries(Object.entries(named).slice(0, 1))

export const linkRows: readonly Row[] = [
  { fault: { action: 'partition' }, aims: [nodes, neededMembers], isWell: works },
  { fault: { action: 'partition', oneWay: true }, aims: [named], isWell: works, mend: 'heal' },
  { fault: { action: 'cut' }, aims: [nodes, neededMembers], isWell: works },
  { fault: { action: 'cut', oneWay: true }, aims: [named], isWell: works, mend: 'heal' },
  { fault: { action: 'slow', delayMs: 3_000 }, aims: [nodes, neededMembers], isWell: works },
  { fault: { action: 'slow', jitterMs: 20_000, oneWay: true }, isCostly: true, aims: [one], isWell: works },
  { fault: { action: 'lose', share: 1 }, aims: [nodes, neededMembers], isWell: works },
  { fault: { action: 'duplicate', share: 1 }, aims: [nodes, neededMembers], isWell: isSpared('duplicate') },
  { fault: { action: 'reorder', share: 0.3 }, aims: [nodes, neededMembers], isWell: isSpared('reorder') }
]
