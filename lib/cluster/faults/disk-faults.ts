// Injects disk faults into store members that run on threads. It makes a disk slow, full or failing, or corrupts the log.
// It also cuts the power of pods' faulty volumes.

import type { EarlySave, LostData } from '../../containers/faulty-volume/index.js'
import type { FaultConditions } from '../../faults/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { corruptDisk, type Runtime, setDiskConditions } from '../../runtime/threads/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'
import type { FaultyVolumes } from '../faulty-volumes.js'

/** This timeout is long so that a paused member still gets the message when it resumes. The call also ends if the member exits. */
const notifyTimeoutMs = 86_400_000

export async function applyDiskConditions(runtime: Runtime, disks: FaultConditions['disks']): Promise<void> {
  await setDiskConditions(runtime, disks)
  for (const [machine, { isFull }] of Object.entries(disks))
    if (isFull === true) void runtime.call(`${machine}/store` as Ref<StoreMemberProtocol>, notifyTimeoutMs, 'checkRoom')
}

export function corruptMemberLog({ dataDir }: Runtime, member: string): string {
  if (!corruptDisk(dataDir, member)) throw new Error(`${member} has no log to corrupt yet: try again when it has joined`)
  return `corrupted the log of ${member}`
}

/** Returns lines that say what each faulty volume of the machine lost. */
export async function cutVolumePower(volumes: FaultyVolumes, machine: string): Promise<string[]> {
  return (await volumes.cutPower(machine)).flatMap(({ claim, lost }) => [
    describeLoss(claim, lost),
    ...(lost?.earlySave ? [describeEarlySave(lost.earlySave)] : [])
  ])
}

const earlySaveCauses = { sync: 'a volume-wide sync', memory: 'the 64 MiB limit' }

const describeEarlySave = ({ cause, agoMs }: EarlySave): string =>
  `${earlySaveCauses[cause]} saved its data ${Math.ceil(agoMs / 1000)}s earlier, which can hide a loss`

function describeLoss(claim: string, lost: LostData | undefined): string {
  if (lost === undefined) return `claim ${claim} did not respond, and may keep its unsynced data`
  if (lost.files === 0) return `claim ${claim} had no unsynced writes`
  return `claim ${claim} lost ${lost.bytes} unsynced bytes in ${lost.files} ${lost.files === 1 ? 'file' : 'files'}`
}
