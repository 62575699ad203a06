// Rows of the faults of disks.

import { markFileOf, readMark } from '../../../../lib/runtime/threads/index.js'
import { members, neededMembers } from '../aims.js'
import type { Row } from '../row.js'
import { becomes, type Subject } from '../subject.js'
import { writes } from '../works.js'

/** As `kabuki status --all` shows them. */
async function factsOf({ threads, simulated }: Subject, machine: string): Promise<Readonly<Record<string, unknown>>> {
  const address = `${machine}/store`
  const actors = threads === undefined ? simulated?.world.place(address)?.dispatcher?.metrics() : (await threads.status()).actors
  return actors?.find(actor => actor.address === address)?.facts ?? {}
}

const votes = ({ role }: Readonly<Record<string, unknown>>): boolean => role === 'leader' || role === 'follower'

async function hasNoAlarm(cluster: Subject, machine: string): Promise<boolean> {
  const facts = await factsOf(cluster, machine)
  return !String(facts.alarms).includes('NOSPACE') && votes(facts) && writes(cluster)
}

/** The segments in which the members' logs ended before. One that rejoins begins a new log behind its damaged one. */
const segments = new Map<string, number | undefined>()

async function hasSameLog(cluster: Subject, machine: string): Promise<boolean> {
  const { threads, simulated } = cluster
  const address = `${machine}/store`
  const mark =
    threads === undefined ? simulated?.world.machine(machine).disk.volume(address).mark : readMark(markFileOf(threads.dataDir, address))
  if (!segments.has(machine)) segments.set(machine, mark?.sequence)
  return segments.get(machine) === mark?.sequence
}

/** Until all members are whole again, the next corruption would be refused. */
async function rejoined(cluster: Subject): Promise<void> {
  const areAllWhole = async () =>
    (await Promise.all([0, 1, 2].map(at => factsOf(cluster, `control-${at}`)))).every(votes) && writes(cluster)
  segments.clear()
  if (!(await becomes(cluster, areAllWhole, 60_000))) throw new Error('the member does not vote again')
}

export const diskRows: readonly Row[] = [
  { fault: { action: 'slow-disk', delayMs: 2_000 }, aims: [neededMembers], isWell: writes },
  { fault: { action: 'fill-disk' }, aims: [neededMembers], isWell: hasNoAlarm },
  { fault: { action: 'fail-disk' }, aims: [neededMembers], isWell: writes },
  { fault: { action: 'corrupt-disk' }, aims: [members], isOnce: true, isWell: hasSameLog, afterwards: rejoined }
]
