// Injects disk faults into store members that run on threads. It makes a disk slow, full or failing, or corrupts the
// log.

import type { FaultConditions } from '../../../faults/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { corruptDisk, type Runtime, setDiskConditions } from '../../../runtime/threads/index.js'
import type { StoreMemberProtocol } from '../../../store/member/index.js'

/**
 * This timeout is long so that a paused member still gets the message when it resumes. The call also ends if the member
 * exits.
 */
const notifyTimeoutMs = 86_400_000

export async function applyDiskConditions(runtime: Runtime, disks: FaultConditions['disks']): Promise<void> {
  await setDiskConditions(runtime, disks)
  for (const [machine, { isFull }] of Object.entries(disks))
    if (isFull === true) void runtime.call(`${machine}/store` as Ref<StoreMemberProtocol>, notifyTimeoutMs, 'checkRoom')
}

export function corruptMemberLog({ dataDir }: Runtime, member: string): string {
  if (!corruptDisk(dataDir, member))
    throw new Error(`${member} has no log to corrupt yet: try again when it has joined`)
  return `corrupted the log of ${member}`
}
