// Table rows for disk faults.

import { callControl, controlSocketPath } from '../../../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../../../lib/kubernetes/health/index.js'
import { markFileOf, readMark } from '../../../../lib/runtime/threads/index.js'
import { members, neededMembers } from '../aims.js'
import type { Row } from '../row.js'
import { becomes, type Subject } from '../subject.js'
import { writes } from '../works.js'

const statusOf = (dataDir: string) =>
  callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, 60_000) as Promise<ClusterStatus>

/** Returns a store member's facts, as `kabuki status --all` shows them. */
async function factsOf({ threads, simulated }: Subject, machine: string): Promise<Readonly<Record<string, unknown>>> {
  const address = `${machine}/store`
  if (threads !== undefined) return (await statusOf(threads.dataDir)).actors.find(actor => actor.address === address) ?? {}
  const actors = simulated?.world.place(address)?.dispatcher?.metrics()
  return actors?.find(actor => actor.address === address)?.facts ?? {}
}

const votes = ({ role }: Readonly<Record<string, unknown>>): boolean => role === 'leader' || role === 'follower'

async function hasNoAlarm(cluster: Subject, machine: string): Promise<boolean> {
  const facts = await factsOf(cluster, machine)
  return !String(facts.alarms).includes('NOSPACE') && votes(facts) && writes(cluster)
}

/** The last journal segment of each member before the fault. A member that rejoins starts a new segment after its damaged log. */
const segments = new Map<string, number | undefined>()

function segmentOf({ threads, simulated }: Subject, machine: string): number | undefined {
  const address = `${machine}/store`
  if (threads !== undefined) return readMark(markFileOf(threads.dataDir, address))?.sequence
  return simulated?.world.machine(machine).disk.volume(address).mark?.sequence
}

const machines = ['control-0', 'control-1', 'control-2']

/** Waits until all members are healthy, because corrupt-disk is rejected otherwise, and then records their last segments. */
async function noteLogs(cluster: Subject): Promise<void> {
  const areAllWhole = async () => (await Promise.all(machines.map(machine => factsOf(cluster, machine)))).every(votes) && writes(cluster)
  if (!(await becomes(cluster, areAllWhole, 60_000))) throw new Error('a member does not vote')
  for (const machine of machines) segments.set(machine, segmentOf(cluster, machine))
}

async function hasSameLog(cluster: Subject, machine: string): Promise<boolean> {
  if (segments.size === 0) await noteLogs(cluster)
  return segments.get(machine) === segmentOf(cluster, machine)
}

export const diskRows: readonly Row[] = [
  { fault: { action: 'slow-disk', delayMs: 2_000 }, aims: [neededMembers], isWell: writes },
  { fault: { action: 'fill-disk' }, aims: [neededMembers], isWell: hasNoAlarm },
  { fault: { action: 'fail-disk' }, aims: [neededMembers], isWell: writes },
  { fault: { action: 'corrupt-disk' }, aims: [members], isOnce: true, isWell: hasSameLog, afterwards: noteLogs }
]
