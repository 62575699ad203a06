// Table rows for disk faults.

import { callControl, controlSocketPath } from '../../../../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../../../../lib/kubernetes/health/index.js'
import { markFileOf, readMark } from '../../../../../lib/runtime/threads/index.js'
import { type ClusterUnderTest, eventually } from '../cluster-under-test.js'
import { canWrite } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import { members, neededMembers } from '../target-cases.js'

const statusOf = (dataDir: string) =>
  callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, 60_000) as Promise<ClusterStatus>

/** Returns a store member's facts, as `kabuki status --all` shows them. */
async function factsOf(
  { threads, simulated }: ClusterUnderTest,
  machine: string
): Promise<Readonly<Record<string, unknown>>> {
  const address = `${machine}/store`
  if (threads !== undefined)
    return (await statusOf(threads.dataDir)).actors.find(actor => actor.address === address) ?? {}
  const actors = simulated?.world.threadOf(address)?.dispatcher?.metrics()
  return actors?.find(actor => actor.address === address)?.facts ?? {}
}

const isVoter = ({ role }: Readonly<Record<string, unknown>>): boolean => role === 'leader' || role === 'follower'

async function hasNoAlarm(cluster: ClusterUnderTest, machine: string): Promise<boolean> {
  const facts = await factsOf(cluster, machine)
  return !String(facts.alarms).includes('NOSPACE') && isVoter(facts) && canWrite(cluster)
}

/**
 * The last journal segment of each member before the fault. A member that rejoins starts a new segment after its
 * damaged log.
 */
const segments = new Map<string, number | undefined>()

function segmentOf({ threads, simulated }: ClusterUnderTest, machine: string): number | undefined {
  const address = `${machine}/store`
  if (threads !== undefined) return readMark(markFileOf(threads.dataDir, address))?.sequence
  return simulated?.world.machine(machine).disk.volume(address).mark?.sequence
}

const machines = ['control-0', 'control-1', 'control-2']

/**
 * Waits until all members are healthy, because corrupt-disk is rejected otherwise, and then records their last
 * segments.
 */
async function recordSegments(cluster: ClusterUnderTest): Promise<void> {
  const areAllHealthy = async () =>
    (await Promise.all(machines.map(machine => factsOf(cluster, machine)))).every(isVoter) && canWrite(cluster)
  if (!(await eventually(cluster, areAllHealthy, 60_000))) throw new Error('a member does not vote')
  for (const machine of machines) segments.set(machine, segmentOf(cluster, machine))
}

async function hasSameLog(cluster: ClusterUnderTest, machine: string): Promise<boolean> {
  if (segments.size === 0) await recordSegments(cluster)
  return segments.get(machine) === segmentOf(cluster, machine)
}

export const diskRows: readonly FaultRow[] = [
  { fault: { action: 'slow-disk', delayMs: 2_000 }, targetCases: [neededMembers], isHealthy: canWrite },
  { fault: { action: 'fill-disk' }, targetCases: [neededMembers], isHealthy: hasNoAlarm },
  { fault: { action: 'fail-disk' }, targetCases: [neededMembers], isHealthy: canWrite },
  {
    fault: { action: 'corrupt-disk' },
    targetCases: [members],
    isOnce: true,
    isHealthy: hasSameLog,
    recover: recordSegments
  }
]
